/**
 * Where one is in a list that may be longer than a browser can make an element. (Some end at 16 million
 * pixels; a million rows take twice that.)
 *
 * The element is at most `ELEMENT_MAX` high. Beyond that its place and the place in the list differ by
 * `shift`: small steps move both alike, so that scrolling feels as in any list, and a leap of the bar goes to
 * the same share of the list. Once scrolling rests, `settle` brings both back to the same share, so that
 * neither end is reached before the other; near the ends both count in the same pixels.
 */
const ELEMENT_MAX = 8_000_000;
/** Further than this no wheel and no finger goes in one step. */
const JUMP_PX = 4_000;
/** At both ends; no single gesture goes further. */
const EDGE_PX = 100_000;

export class LongScroll {
  #viewHeight = 0;
  #height = 0;
  /** Of the element and of the list, how far each can be scrolled. */
  #elementEnd = 0;
  #listEnd = 0;
  #elementTop = 0;
  /** Place in the list minus that in the element. */
  shift = 0;

  /** Of the list, and of what one sees of it. Afterwards `settle`. */
  resize(height: number, viewHeight: number): void {
    this.#height = height;
    this.#viewHeight = viewHeight;
    this.#elementEnd = Math.max(0, this.elementHeight - viewHeight);
    this.#listEnd = Math.max(0, height - viewHeight);
  }

  get elementHeight(): number {
    return Math.min(this.#height, ELEMENT_MAX);
  }

  /** Place in the list. */
  get top(): number {
    return this.#elementTop + this.shift;
  }

  /** The element was scrolled to here. */
  scrolled(elementTop: number): void {
    const isJump = Math.abs(elementTop - this.#elementTop) > Math.max(JUMP_PX, this.#viewHeight);
    this.#elementTop = elementTop;
    if (isJump) this.shift = this.#toListTop(elementTop) - elementTop;
    // At an end of the element there is nothing behind it in the list, either.
    const top = Math.min(Math.max(this.top, 0), this.#listEnd);
    this.shift = top - elementTop;
  }

  /** Goes to a place in the list; answers where the element has to be scrolled to. */
  goTo(top: number): number {
    const to = Math.min(Math.max(top, 0), this.#listEnd);
    this.#elementTop = Math.round(this.#toElementTop(to));
    this.shift = to - this.#elementTop;
    return this.#elementTop;
  }

  /** Scrolling rests: where the element has to be scrolled to, with the list staying where it is. */
  settle(): number {
    return this.goTo(this.top);
  }

  /** Both ends count alike, and what lies between is stretched. */
  #toElementTop(top: number): number {
    if (this.#listEnd === this.#elementEnd || top <= EDGE_PX) return top;
    if (top >= this.#listEnd - EDGE_PX) return top - this.#listEnd + this.#elementEnd;
    return EDGE_PX + (top - EDGE_PX) / this.#stretch;
  }

  #toListTop(position: number): number {
    if (this.#listEnd === this.#elementEnd || position <= EDGE_PX) return position;
    if (position >= this.#elementEnd - EDGE_PX) return position - this.#elementEnd + this.#listEnd;
    return EDGE_PX + (position - EDGE_PX) * this.#stretch;
  }

  get #stretch(): number {
    return (this.#listEnd - 2 * EDGE_PX) / (this.#elementEnd - 2 * EDGE_PX);
  }
}

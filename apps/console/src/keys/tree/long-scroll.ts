/**
 * Scrolls a list that is taller than a browser allows an element to be. Some browsers stop at 16
 * million pixels, and a million rows need twice that.
 *
 * The element is at most `ELEMENT_MAX` high, and `shift` is the difference between the two scroll
 * positions. Small steps move both by the same number of pixels, so scrolling feels normal.
 * Dragging the scrollbar jumps to the same fraction of the list. When scrolling stops, `settle`
 * realigns the element, so that both reach their ends together. Near the ends, the mapping is 1:1.
 */
const ELEMENT_MAX = 8_000_000;
/** Larger than any single step of a mouse wheel or touch gesture. */
const JUMP_PX = 4_000;
/** The length of the 1:1 zone at each end. No single gesture scrolls farther. */
const EDGE_PX = 100_000;

export class LongScroll {
  #viewHeight = 0;
  #height = 0;
  /** The maximum scroll positions of the element and of the list. */
  #elementEnd = 0;
  #listEnd = 0;
  #elementTop = 0;
  /** The list position minus the element position. */
  shift = 0;

  /** Sets the heights of the list and the viewport. Call `settle` afterwards. */
  resize(height: number, viewHeight: number): void {
    this.#height = height;
    this.#viewHeight = viewHeight;
    this.#elementEnd = Math.max(0, this.elementHeight - viewHeight);
    this.#listEnd = Math.max(0, height - viewHeight);
  }

  get elementHeight(): number {
    return Math.min(this.#height, ELEMENT_MAX);
  }

  /** The scroll position in the list. */
  get top(): number {
    return this.#elementTop + this.shift;
  }

  /** Records the element's new scroll position. */
  scrolled(elementTop: number): void {
    const isJump = Math.abs(elementTop - this.#elementTop) > Math.max(JUMP_PX, this.#viewHeight);
    this.#elementTop = elementTop;
    if (isJump) this.shift = this.#toListTop(elementTop) - elementTop;
    // Keep the position within the list.
    const top = Math.min(Math.max(this.top, 0), this.#listEnd);
    this.shift = top - elementTop;
  }

  /** Moves to a list position, and returns the scroll position for the element. */
  goTo(top: number): number {
    const to = Math.min(Math.max(top, 0), this.#listEnd);
    this.#elementTop = Math.round(this.#toElementTop(to));
    this.shift = to - this.#elementTop;
    return this.#elementTop;
  }

  /** Returns the element position that corresponds to the current list position. */
  settle(): number {
    return this.goTo(this.top);
  }

  /** Maps both ends 1:1, and scales the part between them. */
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

/**
 * An unbounded FIFO queue, for owners that limit it by other means, such as flow control. `shift`
 * takes amortized constant time.
 */
export class Fifo<T> {
  #items: (T | undefined)[] = [];
  #head = 0;

  get length(): number {
    return this.#items.length - this.#head;
  }

  push(item: T): void {
    this.#items.push(item);
  }

  /** Returns the item at position `at` from the front. */
  peek(at = 0): T | undefined {
    return this.#items[this.#head + at];
  }

  shift(): T | undefined {
    if (this.#head === this.#items.length) return undefined;
    const item = this.#items[this.#head];
    this.#items[this.#head++] = undefined;
    if (this.#head === this.#items.length) {
      this.#items.length = 0;
      this.#head = 0;
    } else if (this.#head > 64 && this.#head * 2 > this.#items.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }

  /** Removes the newest item. */
  pop(): T | undefined {
    return this.length > 1 ? this.#items.pop() : this.shift();
  }

  clear(): void {
    this.#items.length = 0;
    this.#head = 0;
  }
}

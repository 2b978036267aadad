import { assert } from '../assert.js';

/** Each watch stream has a queue, and most are nearly always empty. */
const INITIAL_SLOTS = 2;

/**
 * A FIFO queue in a ring buffer that grows up to a limit. At the limit, `push` returns false, and
 * the caller must apply backpressure or return an error.
 */
export class BoundedQueue<T> {
  readonly max: number;
  #items: (T | undefined)[];
  #head = 0;
  #length = 0;

  constructor(max: number) {
    assert(max >= 1, 'BoundedQueue: the limit is at least 1');
    this.max = max;
    this.#items = new Array<T | undefined>(Math.min(INITIAL_SLOTS, max));
  }

  get length(): number {
    return this.#length;
  }

  push(item: T): boolean {
    if (this.#length === this.max) return false;
    if (this.#length === this.#items.length) this.#grow();
    this.#items[(this.#head + this.#length) % this.#items.length] = item;
    this.#length++;
    return true;
  }

  peek(): T | undefined {
    return this.#length === 0 ? undefined : this.#items[this.#head];
  }

  shift(): T | undefined {
    if (this.#length === 0) return undefined;
    const item = this.#items[this.#head];
    this.#items[this.#head] = undefined;
    this.#head = (this.#head + 1) % this.#items.length;
    this.#length--;
    return item;
  }

  clear(): void {
    this.#items = new Array<T | undefined>(Math.min(INITIAL_SLOTS, this.max));
    this.#head = 0;
    this.#length = 0;
  }

  #grow(): void {
    const grown = new Array<T | undefined>(Math.min(this.max, this.#items.length * 2));
    for (let i = 0; i < this.#length; i++) {
      grown[i] = this.#items[(this.#head + i) % this.#items.length];
    }
    this.#items = grown;
    this.#head = 0;
  }
}

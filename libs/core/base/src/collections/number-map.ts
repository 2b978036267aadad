/**
 * An open-addressing hash map with integer keys, for tables that every request passes through.
 *
 * V8's `Map` replaces its table every few hundred changes, and the old table points to the new one.
 * Once one table is in the old generation, all its successors and their values survive until a full
 * garbage collection. This map avoids such chains.
 *
 * Evenly spaced keys, such as IDs, spread well. Adversarial keys cost a linear probe, so an owner
 * that accepts keys from clients must limit their number.
 *
 * Invariants: at least half of the slots are free, and there is no free slot between a key and its
 * home slot.
 */
import { assert } from '../assert.js';

const SLOTS_MIN = 4;
/** 2^32 divided by the golden ratio. */
const SPREAD = 0x9e37_79b1;
/** A large table is halved below this load. Small tables are not, because they refill quickly. */
const SPARSE = 1 / 16;
const LARGE = 1_024;

export class NumberMap<T extends object> {
  size = 0;
  #numbers = new Float64Array(SLOTS_MIN);
  #values: (T | null)[] = new Array<null>(SLOTS_MIN).fill(null);
  /** Reduces a 32-bit hash to a slot index. */
  #shift = 32 - Math.log2(SLOTS_MIN);
  #lastAdded = 0;

  has(number: number): boolean {
    return this.#values[this.#find(number)] !== null;
  }

  get(number: number): T | undefined {
    return this.#values[this.#find(number)] ?? undefined;
  }

  set(number: number, value: T): void {
    assert(Number.isSafeInteger(number), 'NumberMap: the key is a safe integer');
    const at = this.#find(number);
    const isNew = this.#values[at] === null;
    this.#numbers[at] = number;
    this.#values[at] = value;
    if (isNew && ++this.size * 2 > this.#values.length) this.#resize(this.#values.length * 2);
  }

  /** Stores a value under the next key of the sequence 1, 2, 3, and returns that key. */
  add(value: T): number {
    this.set(++this.#lastAdded, value);
    return this.#lastAdded;
  }

  /** Returns false if the key was not present. */
  delete(number: number): boolean {
    const numbers = this.#numbers;
    const values = this.#values;
    const mask = values.length - 1;
    let hole = this.#find(number);
    if (values[hole] === null) return false;
    // Shift back the entries that were displaced past the hole.
    for (let at = (hole + 1) & mask; values[at] !== null; at = (at + 1) & mask) {
      const home = this.#homeSlot(numbers[at] as number);
      if (((at - home) & mask) < ((at - hole) & mask)) continue;
      numbers[hole] = numbers[at] as number;
      values[hole] = values[at] as T;
      hole = at;
    }
    values[hole] = null;
    this.size--;
    const isSparse = values.length > LARGE && this.size < values.length * SPARSE;
    if (isSparse) this.#resize(values.length / 2);
    return true;
  }

  clear(): void {
    this.size = 0;
    this.#resize(SLOTS_MIN);
  }

  /** Returns a new array, sorted by key. */
  values(): T[] {
    if (this.size === 0) return [];
    const numbers = this.#numbers.filter((_, at) => this.#values[at] !== null).sort();
    return Array.from(numbers, (number) => this.get(number) as T);
  }

  /** Returns a new array in no particular order, which is much faster for a large map. */
  unorderedValues(): T[] {
    return this.#values.filter((value) => value !== null);
  }

  #homeSlot(number: number): number {
    return Math.imul(number, SPREAD) >>> this.#shift;
  }

  /** Returns the slot that holds `number`, or the free slot where it belongs. */
  #find(number: number): number {
    const mask = this.#values.length - 1;
    let at = this.#homeSlot(number);
    while (this.#values[at] !== null && this.#numbers[at] !== number) at = (at + 1) & mask;
    return at;
  }

  #resize(slots: number): void {
    const numbers = this.#numbers;
    const values = this.#values;
    this.#numbers = new Float64Array(slots);
    this.#values = new Array<null>(slots).fill(null);
    this.#shift = 32 - Math.log2(slots);
    if (this.size === 0) return;
    for (let i = 0; i < values.length; i++) {
      const value = values[i] as T | null;
      if (value === null) continue;
      const at = this.#find(numbers[i] as number);
      this.#numbers[at] = numbers[i] as number;
      this.#values[at] = value;
    }
  }
}

/**
 * Collects the checksums of versions in any order, and combines them in revision order.
 *
 * The columns are typed arrays, and are ordered with a radix sort that can pause, so millions of
 * versions neither load the garbage collector nor block the event loop. The sort moves the values
 * themselves: following a sorted list of positions would miss the CPU's cache for each one.
 */
import { crc32c, encodeUtf8, joinCrc32c } from '@conclave/base';
import { writeVersionRow } from '../encoding/rows.js';
import type { StoredVersion } from '../types.js';

/** The hash of no versions: etcd starts with the name of its bucket. */
const SEED = crc32c(encodeUtf8('key'));
const DIGIT_BITS = 8;
const DIGIT_MASK = 2 ** DIGIT_BITS - 1;
const WORD_BITS = 32;
const WORD = 2 ** WORD_BITS;
/** A pass of the sort takes at most this fraction of the time that hashing takes. */
const SORT_COST = 1 / 16;

type Steps<T> = Generator<void, T, void>;

class Column {
  values: Uint32Array;
  /** The bitwise OR of the values. */
  bits = 0;

  constructor(capacity: number) {
    this.values = new Uint32Array(capacity);
  }

  /** Pages that are never written need no memory, and some columns usually hold only zeros. */
  set(at: number, value: number): void {
    if (value === 0) return;
    this.values[at] = value;
    this.bits |= value;
  }

  get(at: number): number {
    return this.bits === 0 ? 0 : (this.values[at] as number);
  }

  grow(capacity: number): void {
    const values = new Uint32Array(capacity);
    if (this.bits !== 0) values.set(this.values);
    this.values = values;
  }

  clear(): void {
    if (this.bits !== 0) this.values.fill(0);
    this.bits = 0;
  }
}

export class ChecksumTable {
  /** The words of the sub revision and of the main revision, least significant first. */
  readonly #revision: readonly [Column, Column, Column, Column];
  readonly #crcs: Column;
  /** 2 * size + (tombstone ? 1 : 0). */
  readonly #sizes: Column;
  /** The position of each version after the current pass. */
  #targets: Uint32Array;
  #spare: Uint32Array;
  #length = 0;
  #hash = SEED;

  constructor(capacity: number) {
    const column = (): Column => new Column(capacity);
    this.#revision = [column(), column(), column(), column()];
    this.#crcs = column();
    this.#sizes = column();
    this.#targets = new Uint32Array(capacity);
    this.#spare = new Uint32Array(capacity);
  }

  add({ main, sub, crc, size, tombstone }: StoredVersion): void {
    const at = this.#length++;
    if (at === this.#targets.length) this.#grow(2 * at + 1);
    const revision = this.#revision;
    revision[0].set(at, sub | 0);
    revision[1].set(at, Math.floor(sub / WORD));
    revision[2].set(at, main | 0);
    revision[3].set(at, Math.floor(main / WORD));
    this.#crcs.set(at, crc);
    this.#sizes.set(at, 2 * size + (tombstone ? 1 : 0));
  }

  /**
   * Returns the hash of all versions so far, and empties the table for later ones. It yields after about
   * as much work as hashing `slice` versions.
   */
  *hash(slice: number): Steps<number> {
    for (const column of this.#revision) {
      for (let shift = 0; shift < WORD_BITS && column.bits >>> shift !== 0; shift += DIGIT_BITS) {
        yield* this.#sort(column.values, shift, slice / SORT_COST);
      }
    }
    yield* this.#inSlices(slice, (from, to) => (this.#hash = this.#extend(this.#hash, from, to)));
    for (const column of this.#columns) column.clear();
    this.#length = 0;
    return this.#hash;
  }

  get #columns(): Column[] {
    return [...this.#revision, this.#crcs, this.#sizes];
  }

  #grow(capacity: number): void {
    for (const column of this.#columns) column.grow(capacity);
    this.#targets = new Uint32Array(capacity);
    this.#spare = new Uint32Array(capacity);
  }

  #extend(previous: number, from: number, to: number): number {
    const [subLow, subHigh, mainLow, mainHigh] = this.#revision;
    const row = new Uint8Array(19);
    let hash = previous;
    for (let at = from; at < to; at++) {
      const main = mainHigh.get(at) * WORD + mainLow.get(at);
      const sub = subHigh.get(at) * WORD + subLow.get(at);
      const size = this.#sizes.get(at);
      const end = writeVersionRow(row, main, sub, size % 2 === 1);
      hash = joinCrc32c(crc32c(row, hash | 0, 1, end) | 0, this.#crcs.get(at) | 0, size >>> 1);
    }
    return hash;
  }

  /** Sorts all columns stably by the digit of `keys` that starts at bit `shift`. */
  *#sort(keys: Uint32Array, shift: number, slice: number): Steps<void> {
    const targets = this.#targets;
    const digit = (at: number): number => ((keys[at] as number) >>> shift) & DIGIT_MASK;
    const starts = new Uint32Array(DIGIT_MASK + 2);
    yield* this.#inSlices(slice, (from, to) => {
      for (let at = from; at < to; at++) (starts[digit(at) + 1] as number)++;
    });
    for (let i = 1; i <= DIGIT_MASK; i++) (starts[i] as number) += starts[i - 1] as number;
    yield* this.#inSlices(slice, (from, to) => {
      for (let at = from; at < to; at++) targets[at] = (starts[digit(at)] as number)++;
    });
    for (const column of this.#columns) {
      if (column.bits === 0) continue;
      const [values, sorted] = [column.values, this.#spare];
      yield* this.#inSlices(slice, (from, to) => {
        for (let at = from; at < to; at++) sorted[targets[at] as number] = values[at] as number;
      });
      column.values = sorted;
      this.#spare = values;
    }
  }

  *#inSlices(slice: number, visit: (from: number, to: number) => void): Steps<void> {
    for (let from = 0; from < this.#length; from += slice) {
      const to = Math.min(from + slice, this.#length);
      visit(from, to);
      // The passes over a tiny table need no pauses between them.
      if (this.#length > slice * SORT_COST) yield;
    }
  }
}

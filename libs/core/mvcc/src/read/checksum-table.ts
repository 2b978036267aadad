/**
 * Collects the checksums of versions in any order, and combines them in revision order.
 *
 * The columns are typed arrays, and are ordered with a radix sort that can pause, so millions of
 * versions neither load the garbage collector nor block the event loop.
 */
import { crc32c, encodeUtf8, joinCrc32c } from '@conclave/base';
import { writeVersionRow } from '../encoding/rows.js';
import type { StoredVersion } from '../types.js';

/** The hash of no versions: etcd starts with the name of its bucket. */
const SEED = crc32c(encodeUtf8('key'));
const RADIX = 2_048;

type Steps<T> = Generator<void, T, void>;

export class ChecksumTable {
  readonly #mains: Float64Array;
  readonly #subs: Float64Array;
  readonly #crcs: Int32Array;
  /** 2 * size + (tombstone ? 1 : 0). */
  readonly #sizes: Uint32Array;
  #order: Uint32Array;
  #spare: Uint32Array;
  #length = 0;
  #mainMax = 0;
  #subMax = 0;

  constructor(capacity: number) {
    this.#mains = new Float64Array(capacity);
    this.#subs = new Float64Array(capacity);
    this.#crcs = new Int32Array(capacity);
    this.#sizes = new Uint32Array(capacity);
    this.#order = new Uint32Array(capacity);
    this.#spare = new Uint32Array(capacity);
  }

  add({ main, sub, crc, size, tombstone }: StoredVersion): void {
    const at = this.#length++;
    this.#mains[at] = main;
    this.#crcs[at] = crc;
    this.#sizes[at] = 2 * size + (tombstone ? 1 : 0);
    this.#order[at] = at;
    // Pages that are never written need no memory, and most sub revisions are 0.
    if (sub > 0) this.#subs[at] = sub;
    if (main > this.#mainMax) this.#mainMax = main;
    if (sub > this.#subMax) this.#subMax = sub;
  }

  /** Returns the hash. It yields after every `slice` versions of a pass. */
  *hash(slice: number): Steps<number> {
    for (let unit = 1; unit <= this.#subMax; unit *= RADIX)
      yield* this.#sort(this.#subs, unit, slice);
    for (let unit = 1; unit <= this.#mainMax; unit *= RADIX)
      yield* this.#sort(this.#mains, unit, slice);
    const row = new Uint8Array(19);
    let hash = SEED;
    yield* this.#each(slice, (at) => {
      const size = this.#sizes[at] as number;
      const end = writeVersionRow(
        row,
        this.#mains[at] as number,
        this.#subs[at] as number,
        size % 2 === 1,
      );
      hash = joinCrc32c(crc32c(row, hash, 1, end), this.#crcs[at] as number, size >>> 1);
    });
    return hash;
  }

  /** Sorts stably by the digit of `column` that has the weight `unit`. */
  *#sort(column: Float64Array, unit: number, slice: number): Steps<void> {
    const digit = (at: number): number => ((column[at] as number) / unit) & (RADIX - 1);
    const starts = new Uint32Array(RADIX + 1);
    yield* this.#each(slice, (at) => (starts[digit(at) + 1] as number)++);
    for (let i = 1; i < RADIX; i++) (starts[i] as number) += starts[i - 1] as number;
    const sorted = this.#spare;
    yield* this.#each(slice, (at) => (sorted[(starts[digit(at)] as number)++] = at));
    this.#spare = this.#order;
    this.#order = sorted;
  }

  /** Visits the versions in the current order. */
  *#each(slice: number, visit: (at: number) => void): Steps<void> {
    for (let from = 0; from < this.#length; from += slice) {
      if (from > 0) yield;
      const to = Math.min(from + slice, this.#length);
      for (let i = from; i < to; i++) visit(this.#order[i] as number);
    }
  }
}

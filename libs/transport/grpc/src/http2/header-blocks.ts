/**
 * Header blocks of one connection before they are decoded: put together from their frames, and recognized.
 *
 * Peers send nearly the same block again and again. Blocks that did not change the decoder's table are
 * remembered with what they meant, and found by their bytes as long as the table stays.
 */

/** Puts together what comes in HEADERS and CONTINUATION. */
export class BlockCollector {
  readonly #bytesMax: number;
  readonly #continuationsMax: number;
  #block: Buffer | null = null;
  #blockBytes = 0;
  #continuations = 0;

  constructor(bytesMax: number, continuationsMax: number) {
    this.#bytesMax = bytesMax;
    this.#continuationsMax = continuationsMax;
  }

  /** Adds a fragment; false if the block has too many or too large ones. */
  collect(bytes: Buffer, lo: number, hi: number): boolean {
    if (this.#block === null) {
      this.#block = Buffer.allocUnsafeSlow(Math.max(256, (hi - lo) * 2));
      this.#blockBytes = 0;
      this.#continuations = 0;
    } else if (++this.#continuations > this.#continuationsMax) return false;
    const needed = this.#blockBytes + hi - lo;
    if (needed > this.#bytesMax) return false;
    if (needed > this.#block.length) {
      const grown = Buffer.allocUnsafeSlow(needed * 2);
      this.#block.copy(grown, 0, 0, this.#blockBytes);
      this.#block = grown;
    }
    bytes.copy(this.#block, this.#blockBytes, lo, hi);
    this.#blockBytes = needed;
    return true;
  }

  /** The block collected so far; the next fragment begins another. */
  take(): Buffer {
    const block = this.#block as Buffer;
    this.#block = null;
    return block.subarray(0, this.#blockBytes);
  }
}

/** Blocks remembered of each connection, and how long one may be. */
const CACHED_BLOCKS = 8;
const CACHED_BYTES_MAX = 256;

interface CachedBlock<T> {
  readonly bytes: Uint8Array;
  readonly generation: number;
  readonly value: T;
}

/** What blocks meant, by their bytes and the generation of the decoder's table. */
export class HeaderBlockCache<T> {
  readonly #cache: CachedBlock<T>[] = [];
  #next = 0;

  find(bytes: Buffer, lo: number, hi: number, generation: number): T | null {
    const length = hi - lo;
    if (length > CACHED_BYTES_MAX) return null;
    for (let i = 0; i < this.#cache.length; i++) {
      const cached = this.#cache[i] as CachedBlock<T>;
      if (cached.generation !== generation || cached.bytes.length !== length) continue;
      let same = 0;
      while (same < length && cached.bytes[same] === bytes[lo + same]) same++;
      if (same === length) return cached.value;
    }
    return null;
  }

  /** Too long ones are not kept. The block must have left the table as it was. */
  store(bytes: Buffer, lo: number, hi: number, generation: number, value: T): void {
    if (hi - lo > CACHED_BYTES_MAX) return;
    const copy = new Uint8Array(bytes.subarray(lo, hi));
    this.#cache[this.#next] = { bytes: copy, generation, value };
    this.#next = (this.#next + 1) % CACHED_BLOCKS;
  }
}

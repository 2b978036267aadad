/**
 * Assembles, decodes and caches the header blocks of one connection.
 *
 * Peers repeat nearly identical blocks. If a block does not modify the dynamic table, its decoded
 * result can be reused until the table changes.
 */
import { type HeaderLimits, HpackDecoder } from '../hpack/hpack-decoder.js';

/** Joins the fragments of HEADERS and CONTINUATION frames. */
class BlockCollector {
  readonly #bytesMax: number;
  readonly #continuationsMax: number;
  #block: Buffer | null = null;
  #blockBytes = 0;
  #continuations = 0;

  constructor(bytesMax: number, continuationsMax: number) {
    this.#bytesMax = bytesMax;
    this.#continuationsMax = continuationsMax;
  }

  /** Adds a fragment. Returns false if the block has too many fragments or bytes. */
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

  /** Returns the collected block and resets the collector. */
  take(): Buffer {
    const block = this.#block as Buffer;
    this.#block = null;
    return block.subarray(0, this.#blockBytes);
  }
}

/** The number of cached blocks per connection, and the size limit of each. */
const CACHED_BLOCKS = 8;
const CACHED_BYTES_MAX = 256;

interface CachedBlock<T> {
  readonly bytes: Uint8Array;
  readonly generation: number;
  readonly value: T;
}

/** Decoded results, keyed by the block's bytes and the generation of the dynamic table. */
class HeaderBlockCache<T> {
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

  /** Ignores a block that is too long. The block must not have modified the dynamic table. */
  store(bytes: Buffer, lo: number, hi: number, generation: number, value: T): void {
    if (hi - lo > CACHED_BYTES_MAX) return;
    const copy = new Uint8Array(bytes.subarray(lo, hi));
    this.#cache[this.#next] = { bytes: copy, generation, value };
    this.#next = (this.#next + 1) % CACHED_BLOCKS;
  }
}

/** The result of decoding a header block. `T` is that of a valid block. */
export type HeaderOutcome<T> =
  | T
  /** A field is invalid, which is a stream error (PROTOCOL_ERROR). */
  | { readonly type: 'malformed' }
  | { readonly type: 'too-large' }
  /** HPACK decoding failed, which is a connection error (COMPRESSION_ERROR). */
  | { readonly type: 'broken' };

export const MALFORMED = Object.freeze({ type: 'malformed' });
const TOO_LARGE = Object.freeze({ type: 'too-large' });
const BROKEN = Object.freeze({ type: 'broken' });

/** Decodes header blocks. The client and the server each interpret the fields. */
export abstract class HeaderReader<T> {
  readonly fragments: BlockCollector;
  readonly #decoder: HpackDecoder;
  readonly #cache = new HeaderBlockCache<HeaderOutcome<T>>();

  constructor(limits: HeaderLimits, continuationsMax: number, scratch: Buffer) {
    this.fragments = new BlockCollector(limits.headerBlockBytesMax, continuationsMax);
    this.#decoder = new HpackDecoder(limits, scratch);
  }

  /** `fields` alternates names and values, and is valid only during the call. */
  protected abstract parse(fields: readonly string[]): HeaderOutcome<T>;

  /** Returns the outcome for repetitions of a block of this size, or null to decode them again. */
  protected abstract toCached(outcome: HeaderOutcome<T>, bytes: number): HeaderOutcome<T> | null;

  /** Decodes the complete block `bytes[lo, hi)`. The caller must have checked its size. */
  read(bytes: Buffer, lo: number, hi: number): HeaderOutcome<T> {
    const decoder = this.#decoder;
    const { generation } = decoder;
    const cached = this.#cache.find(bytes, lo, hi, generation);
    if (cached !== null) return cached;
    if (!decoder.decode(bytes, lo, hi)) return BROKEN;
    if (decoder.isTooLarge) return TOO_LARGE;
    if (decoder.isMalformed) return MALFORMED;
    const outcome = this.parse(decoder.fields);
    const kept = decoder.generation === generation ? this.toCached(outcome, hi - lo) : null;
    if (kept !== null) this.#cache.store(bytes, lo, hi, generation, kept);
    return outcome;
  }
}

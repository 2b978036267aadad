/** Assembles and decodes a server's header blocks as response headers or trailers. */
import { BlockCollector, HeaderBlockCache } from '../http2/header-blocks.js';
import { type HeaderLimits, HpackDecoder, huffmanScratch } from '../hpack/hpack-decoder.js';
import { type ResponseStatus, isInterim, readResponseStatus } from './response-status.js';

/** The result of decoding a header block. */
export type ResponseHeaderOutcome =
  | {
      readonly type: 'fields';
      /** Null if the block contains no status, so trailers must follow. */
      readonly end: ResponseStatus | null;
      /** An informational (1xx) response, which other headers will follow. */
      readonly isInterim: boolean;
    }
  /** A field is invalid. */
  | { readonly type: 'malformed' }
  | { readonly type: 'too-large' }
  /** HPACK decoding failed, which is a connection error. */
  | { readonly type: 'broken' };

const MALFORMED: ResponseHeaderOutcome = Object.freeze({ type: 'malformed' });
const TOO_LARGE: ResponseHeaderOutcome = Object.freeze({ type: 'too-large' });
const BROKEN: ResponseHeaderOutcome = Object.freeze({ type: 'broken' });

/** Announced as SETTINGS_MAX_HEADER_LIST_SIZE. */
export const HEADER_LIST_BYTES_MAX = 64 * 1024;
/** An encoded block may be larger than its header list, but never twice as large. */
const LIMITS: HeaderLimits = Object.freeze({
  headerFieldsMax: 1000,
  headerBytesMax: HEADER_LIST_BYTES_MAX,
  headerBlockBytesMax: 2 * HEADER_LIST_BYTES_MAX,
});
/** A server may split a block into arbitrarily small frames. */
const CONTINUATIONS_MAX = 2 * HEADER_LIST_BYTES_MAX;

export class ResponseHeaderReader {
  readonly #decoder = new HpackDecoder(LIMITS, huffmanScratch(LIMITS.headerBlockBytesMax));
  readonly #blocks = new BlockCollector(LIMITS.headerBlockBytesMax, CONTINUATIONS_MAX);
  readonly #cache = new HeaderBlockCache<ResponseHeaderOutcome>();

  /** Adds a fragment. Returns false if the block is too large. */
  collect(bytes: Buffer, lo: number, hi: number): boolean {
    return this.#blocks.collect(bytes, lo, hi);
  }

  /** Decodes the collected fragments. */
  readCollected(): ResponseHeaderOutcome {
    const block = this.#blocks.take();
    return this.read(block, 0, block.length);
  }

  /** Decodes the complete block `bytes[lo, hi)`. */
  read(bytes: Buffer, lo: number, hi: number): ResponseHeaderOutcome {
    const generation = this.#decoder.generation;
    const cached = this.#cache.find(bytes, lo, hi, generation);
    if (cached !== null) return cached;
    const outcome = this.#decode(bytes, lo, hi);
    if (outcome.type === 'fields' && this.#decoder.generation === generation) {
      this.#cache.store(bytes, lo, hi, generation, outcome);
    }
    return outcome;
  }

  #decode(bytes: Buffer, lo: number, hi: number): ResponseHeaderOutcome {
    const decoder = this.#decoder;
    if (!decoder.decode(bytes, lo, hi)) return BROKEN;
    if (decoder.isTooLarge) return TOO_LARGE;
    if (decoder.isMalformed) return MALFORMED;
    const { fields } = decoder;
    return { type: 'fields', end: readResponseStatus(fields), isInterim: isInterim(fields) };
  }
}

/**
 * The header blocks of one server: put together from their frames, decoded, and read as the head or the
 * trailers of an answer.
 */
import { BlockCollector, HeaderBlockCache } from '../http2/header-blocks.js';
import { type HeaderLimits, HpackDecoder, huffmanScratch } from '../hpack/hpack-decoder.js';
import { type ResponseStatus, isInterim, readResponseStatus } from './response-status.js';

/** What a header block turned out to be. */
export type ResponseHeaderOutcome =
  | {
      readonly type: 'fields';
      /** Null: this is the head of an answer that goes on. */
      readonly end: ResponseStatus | null;
      /** Another head will follow. */
      readonly isInterim: boolean;
    }
  /** Against the rules for fields, or more of them than we said we take. */
  | { readonly type: 'malformed' }
  | { readonly type: 'too-large' }
  /** The connection's tables are out of step. */
  | { readonly type: 'broken' };

const MALFORMED: ResponseHeaderOutcome = Object.freeze({ type: 'malformed' });
const TOO_LARGE: ResponseHeaderOutcome = Object.freeze({ type: 'too-large' });
const BROKEN: ResponseHeaderOutcome = Object.freeze({ type: 'broken' });

/** What we tell the server that we take. */
export const HEADER_LIST_BYTES_MAX = 64 * 1024;
/** Literals that are not compressed need more than the list counts for them, but never twice as much. */
const LIMITS: HeaderLimits = Object.freeze({
  headerFieldsMax: 1000,
  headerBytesMax: HEADER_LIST_BYTES_MAX,
  headerBlockBytesMax: 2 * HEADER_LIST_BYTES_MAX,
});
/** A server may cut a block into frames as small as it likes. */
const CONTINUATIONS_MAX = 2 * HEADER_LIST_BYTES_MAX;

export class ResponseHeaderReader {
  readonly #decoder = new HpackDecoder(LIMITS, huffmanScratch(LIMITS.headerBlockBytesMax));
  readonly #blocks = new BlockCollector(LIMITS.headerBlockBytesMax, CONTINUATIONS_MAX);
  readonly #cache = new HeaderBlockCache<ResponseHeaderOutcome>();

  /** Adds a fragment that is not the last; false if they are too many bytes. */
  collect(bytes: Buffer, lo: number, hi: number): boolean {
    return this.#blocks.collect(bytes, lo, hi);
  }

  /** Reads the block collected so far. */
  readCollected(): ResponseHeaderOutcome {
    const block = this.#blocks.take();
    return this.read(block, 0, block.length);
  }

  /** Reads the whole block `bytes[lo, hi)`. */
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

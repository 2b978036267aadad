/**
 * The header blocks of one server: put together from their frames, decoded, and read as the head or the
 * trailers of an answer.
 */
import { BlockCollector, KeptBlocks } from '../http2/header-blocks.js';
import { type HeaderLimits, HpackDecoder, huffmanScratch } from '../hpack/hpack-decoder.js';
import { type AnswerEnd, isInterim, readAnswerEnd } from './response-status.js';

/** What a header block turned out to be. */
export type AnswerOutcome =
  | {
      readonly type: 'fields';
      /** Null: this is the head of an answer that goes on. */
      readonly end: AnswerEnd | null;
      /** Another head will follow. */
      readonly isInterim: boolean;
    }
  /** Against the rules for fields, or more of them than we said we take. */
  | { readonly type: 'malformed' }
  | { readonly type: 'too-large' }
  /** The connection's tables are out of step. */
  | { readonly type: 'broken' };

const MALFORMED: AnswerOutcome = Object.freeze({ type: 'malformed' });
const TOO_LARGE: AnswerOutcome = Object.freeze({ type: 'too-large' });
const BROKEN: AnswerOutcome = Object.freeze({ type: 'broken' });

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

export class AnswerHeads {
  readonly #decoder = new HpackDecoder(LIMITS, huffmanScratch(LIMITS.headerBlockBytesMax));
  readonly #blocks = new BlockCollector(LIMITS.headerBlockBytesMax, CONTINUATIONS_MAX);
  readonly #kept = new KeptBlocks<AnswerOutcome>();

  /** Adds a fragment that is not the last; false if they are too many bytes. */
  collect(bytes: Buffer, lo: number, hi: number): boolean {
    return this.#blocks.collect(bytes, lo, hi);
  }

  /** Reads the block collected so far. */
  readCollected(): AnswerOutcome {
    const block = this.#blocks.take();
    return this.read(block, 0, block.length);
  }

  /** Reads the whole block `bytes[lo, hi)`. */
  read(bytes: Buffer, lo: number, hi: number): AnswerOutcome {
    const generation = this.#decoder.generation;
    const kept = this.#kept.find(bytes, lo, hi, generation);
    if (kept !== null) return kept;
    const outcome = this.#decode(bytes, lo, hi);
    if (outcome.type === 'fields' && this.#decoder.generation === generation) {
      this.#kept.keep(bytes, lo, hi, generation, outcome);
    }
    return outcome;
  }

  #decode(bytes: Buffer, lo: number, hi: number): AnswerOutcome {
    const decoder = this.#decoder;
    if (!decoder.decode(bytes, lo, hi)) return BROKEN;
    if (decoder.isTooLarge) return TOO_LARGE;
    if (decoder.isMalformed) return MALFORMED;
    const { fields } = decoder;
    return { type: 'fields', end: readAnswerEnd(fields), isInterim: isInterim(fields) };
  }
}

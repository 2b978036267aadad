/**
 * Splits a request body into JSON messages, regardless of chunk boundaries. Whitespace between
 * messages is ignored, and an incomplete message is buffered.
 *
 * Invariant: `heldBytes` is the size of the unread chunks, at most `bytesMax` plus one chunk.
 */
import { announceAllocation } from '@conclave/base';
import { JsonError } from './json-values.js';
import type { MessagePlan } from './message-plan.js';
import { MessageReader } from './message-reader.js';
import { JsonScanner } from './scanner.js';

export type BodyResult =
  | { readonly type: 'message'; readonly message: object }
  /** More input is needed. */
  | { readonly type: 'more' }
  /** The body has ended, and all messages have been read. */
  | { readonly type: 'end' }
  | { readonly type: 'invalid'; readonly text: string }
  | { readonly type: 'too-large' };

const MORE: BodyResult = Object.freeze({ type: 'more' });
const END: BodyResult = Object.freeze({ type: 'end' });

export class JsonBody {
  heldBytes = 0;
  readonly #bytesMax: number;
  readonly #scanner = new JsonScanner();
  #chunks: Uint8Array[] = [];
  /** The index of the first unscanned chunk. */
  #chunk = 0;
  /** The total size of the scanned chunks. */
  #scanned = 0;
  #isEnded = false;

  /** `bytesMax` limits one message, including the whitespace before it. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Whether a message has been partly received. */
  get hasPartialMessage(): boolean {
    return this.#scanner.lo >= 0;
  }

  push(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.heldBytes += chunk.length;
  }

  end(): void {
    this.#isEnded = true;
  }

  /** Releases the buffered chunks. The body must not be read afterwards. */
  clear(): void {
    this.#chunks = [];
    this.heldBytes = 0;
  }

  next(plan: MessagePlan): BodyResult {
    const scanner = this.#scanner;
    let result = this.#scan();
    if (result === 'more' && this.heldBytes > this.#bytesMax) return { type: 'too-large' };
    if (result === 'more' && this.#isEnded) {
      if (scanner.lo < 0) return END;
      result = scanner.end(this.#scanned);
    }
    if (result === 'more') return MORE;
    if (result === 'bad') return { type: 'invalid', text: scanner.error };
    const bytes = this.#joined();
    announceAllocation(bytes.length);
    try {
      const message = new MessageReader(bytes, scanner.lo, scanner.ends).read(plan);
      this.#restartWith(bytes.subarray(scanner.hi));
      return { type: 'message', message };
    } catch (error) {
      if (!(error instanceof JsonError)) throw error;
      return { type: 'invalid', text: error.message };
    }
  }

  #scan(): 'more' | 'value' | 'bad' {
    while (this.#chunk < this.#chunks.length) {
      const chunk = this.#chunks[this.#chunk] as Uint8Array;
      const result = this.#scanner.scan(chunk, 0, chunk.length, this.#scanned);
      if (result !== 'more') return result;
      this.#scanned += chunk.length;
      this.#chunk++;
    }
    return 'more';
  }

  #joined(): Uint8Array {
    return this.#chunks.length === 1
      ? (this.#chunks[0] as Uint8Array)
      : Buffer.concat(this.#chunks);
  }

  /** Restarts with the bytes that follow a message. */
  #restartWith(rest: Uint8Array): void {
    this.#scanner.reset();
    this.#chunks = rest.length === 0 ? [] : [rest];
    this.#chunk = 0;
    this.#scanned = 0;
    this.heldBytes = rest.length;
  }
}

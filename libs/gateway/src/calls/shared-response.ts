/**
 * A complete response that several clients read, each at its own speed. Its bytes exist once, and count
 * toward the response budget until the last client has finished. It is evicted only if all remaining
 * clients have stalled.
 */
import { ChunkedMessage, Status, StreamedMessage } from '@conclave/base';
import {
  type BudgetHolder,
  RESPONSE_MEMORY_EXHAUSTED,
  type ResponseBudget,
} from '@conclave/memory';

const CHUNK_BYTES_MAX = 1024 * 1024;

export class SharedResponse implements BudgetHolder {
  readonly #budget: ResponseBudget;
  readonly #original: Uint8Array | ChunkedMessage;
  readonly #chunks: Uint8Array[] = [];
  readonly #unread = new Set<StreamedMessage>();
  #isSealed = false;

  constructor(budget: ResponseBudget, response: Uint8Array | ChunkedMessage) {
    this.#budget = budget;
    this.#original = response;
    if (!(response instanceof ChunkedMessage)) return;
    while (response.available > 0) this.#chunks.push(response.next(CHUNK_BYTES_MAX));
    if (response instanceof StreamedMessage) budget.inherit(this, response.length);
  }

  get hasUnreadBytes(): boolean {
    return this.#isSealed;
  }

  /** Returns the message for one client. */
  view(): Uint8Array | ChunkedMessage {
    const original = this.#original;
    if (!(original instanceof ChunkedMessage)) return original;
    if (!(original instanceof StreamedMessage))
      return new ChunkedMessage([...this.#chunks], original.length);
    const ended = (): void => {
      this.#unread.delete(message);
      this.#releaseIfRead();
    };
    const message: StreamedMessage = new StreamedMessage(original.length, {
      consumed: (bytes) => {
        this.#budget.consumed(this, bytes);
        if (message.available === 0) ended();
      },
      cancel: ended,
    });
    for (const chunk of this.#chunks) message.push(chunk);
    this.#unread.add(message);
    return message;
  }

  /** Must be called after the last `view`. */
  seal(): void {
    this.#isSealed = true;
    this.#releaseIfRead();
  }

  admitted(): void {}

  evicted(): void {
    for (const message of this.#unread) message.fail(Status.UNAVAILABLE, RESPONSE_MEMORY_EXHAUSTED);
  }

  #releaseIfRead(): void {
    if (this.#isSealed && this.#unread.size === 0) this.#budget.release(this);
  }
}

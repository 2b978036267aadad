/**
 * A message whose length is known in advance, and whose bytes are produced at the reader's speed.
 *
 * The receiver of such a message must `open` or `cancel` it at once, and must `cancel` it if it stops
 * reading early. Otherwise the source keeps its memory.
 */
import { assertLe } from '../assert.js';
import { allocateBytes } from '../large-allocations.js';
import { ChunkedMessage } from './chunked-message.js';
import type { StatusCode } from './status.js';

export interface MessageSource {
  /** The reader took `bytes`. It may be in the middle of a write, so do not push synchronously. */
  consumed(bytes: number): void;
  /** The reader no longer wants the message. */
  cancel(): void;
}

export interface MessageSink {
  /** Another `bytes` are available. */
  readable(bytes: number): void;
  /** The message will never be complete, and its unread bytes were discarded. */
  failed(code: StatusCode, text: string): void;
}

export class StreamedMessage extends ChunkedMessage {
  /** Null once the message is consumed, cancelled or failed. */
  #source: MessageSource | null;
  #sink: MessageSink | null = null;
  #missing: number;
  #onProduced: ((isComplete: boolean) => void) | null = null;

  constructor(length: number, source: MessageSource) {
    super([], 0);
    this.length = length;
    this.#missing = length;
    this.#source = source;
  }

  /** The number of bytes that have not been pushed yet. */
  get missing(): number {
    return this.#missing;
  }

  /** `sink` is notified only of later chunks. Some bytes may be available already. */
  open(sink: MessageSink): void {
    this.#sink = sink;
  }

  /** Calls `listener` once: when all bytes have been pushed, or when they never will be. */
  whenProduced(listener: (isComplete: boolean) => void): void {
    this.#onProduced = listener;
    if (this.#missing === 0 || this.#source === null) this.#produced();
  }

  /** Reads the whole message into memory, for a receiver that cannot forward it in parts. */
  collect(done: (bytes: Uint8Array) => void, failed: MessageSink['failed']): void {
    const bytes = allocateBytes(this.available + this.#missing);
    const readable = (): void => {
      const { available } = this;
      this.take(bytes, bytes.length - this.#missing - available, available);
      if (this.#missing === 0) done(bytes);
    };
    this.open({ readable, failed });
    readable();
  }

  cancel(): void {
    const source = this.#source;
    this.#close();
    source?.cancel();
  }

  // Called by the source.

  push(chunk: Uint8Array): void {
    if (this.#source === null || chunk.length === 0) return;
    assertLe(chunk.length, this.#missing, 'a streamed message has the announced length');
    this.#missing -= chunk.length;
    this.append(chunk);
    if (this.#missing === 0) this.#produced();
    this.#sink?.readable(chunk.length);
  }

  fail(code: StatusCode, text: string): void {
    const sink = this.#sink;
    this.#close();
    sink?.failed(code, text);
  }

  protected override consumed(bytes: number): void {
    const source = this.#source;
    if (this.#missing === 0 && this.available === 0) this.#close();
    source?.consumed(bytes);
  }

  #produced(): void {
    const listener = this.#onProduced;
    this.#onProduced = null;
    listener?.(this.#missing === 0);
  }

  #close(): void {
    this.#produced();
    this.#source = null;
    this.#sink = null;
    this.discard();
  }
}

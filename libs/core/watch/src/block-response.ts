/** Produces a response that contains blocks, at most `windowBytes` ahead of its reader. */
import {
  type MessageSource,
  type Scheduler,
  Status,
  type StatusCode,
  StreamedMessage,
} from '@conclave/base';
import { EventBlock } from './event-block.js';

const HISTORY_LOST =
  'conclave: a large revision was compacted while it was being sent; resume the watch';

export interface BlockResponseEvents {
  /** The window is full, or the message is complete. */
  produced(): void;
  /** The message cannot be completed. */
  failed(code: StatusCode, text: string): void;
}

export class BlockResponse implements MessageSource {
  readonly message: StreamedMessage;
  /** True while it waits for the store instead of its reader. */
  isLoading = false;
  readonly #parts: readonly (Uint8Array | EventBlock)[];
  readonly #windowBytes: number;
  readonly #scheduler: Scheduler;
  readonly #events: BlockResponseEvents;
  #next = 0;
  #isScheduled = false;
  #isStopped = false;

  constructor(
    parts: readonly (Uint8Array | EventBlock)[],
    windowBytes: number,
    scheduler: Scheduler,
    events: BlockResponseEvents,
  ) {
    const length = parts.reduce((bytes, part) => bytes + part.length, 0);
    this.message = new StreamedMessage(length, this);
    this.#parts = parts;
    this.#windowBytes = windowBytes;
    this.#scheduler = scheduler;
    this.#events = events;
  }

  produce(): void {
    const { message } = this;
    if (this.#isStopped || this.isLoading) return;
    while (message.missing > 0 && message.available <= this.#windowBytes) {
      const part = this.#parts[this.#next++] as Uint8Array | EventBlock;
      const bytes = part instanceof EventBlock ? part.bytes : part;
      if (bytes === null) return this.#reload(part as EventBlock);
      message.push(bytes);
    }
    this.#isStopped = message.missing === 0;
    this.#events.produced();
  }

  consumed(): void {
    if (this.#isStopped || this.#isScheduled) return;
    this.#isScheduled = true;
    this.#scheduler.yieldTo(() => {
      this.#isScheduled = false;
      this.produce();
    });
  }

  cancel(): void {
    this.#isStopped = true;
  }

  #reload(block: EventBlock): void {
    this.isLoading = true;
    block.reload((bytes) => {
      if (this.#isStopped) return;
      this.isLoading = false;
      if (bytes === null) return this.#events.failed(Status.UNAVAILABLE, HISTORY_LOST);
      this.message.push(bytes);
      this.consumed();
    });
  }
}

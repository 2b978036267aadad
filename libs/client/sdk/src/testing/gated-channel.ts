/**
 * A channel that can reject new calls to simulate an outage. It counts completed calls by method.
 */
import {
  type Channel,
  type ClientCall,
  type ClientCallEvents,
  type Metadata,
  NO_CALL,
  Status,
  type StatusCode,
} from '@conclave/base';

export class GatedChannel implements Channel {
  isBlocked = false;
  readonly createdAt = performance.now();
  /** When the last call completed, by `performance.now()`. */
  lastCompletedAt = this.createdAt;
  readonly #inner: Channel;
  readonly #completed = new Map<string, number>();
  #waiting: (() => void)[] = [];

  constructor(inner: Channel) {
    this.#inner = inner;
  }

  /** Resolves when `count` calls of `method` have completed. */
  async waitForCalls(method: string, count: number): Promise<void> {
    while ((this.#completed.get(method) ?? 0) < count) {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
  }

  open(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): ClientCall {
    if (this.isBlocked) {
      queueMicrotask(() => events.ended(Status.UNAVAILABLE, 'the channel is blocked', 'unsent'));
      return NO_CALL;
    }
    return this.#inner.open(method, metadata, timeoutMs, {
      message: (bytes) => events.message(bytes),
      drained: () => events.drained(),
      ended: (code: StatusCode, message, origin) => {
        events.ended(code, message, origin);
        this.lastCompletedAt = performance.now();
        this.#completed.set(method, (this.#completed.get(method) ?? 0) + 1);
        const waiting = this.#waiting;
        this.#waiting = [];
        for (const resolve of waiting) resolve();
      },
    });
  }
}

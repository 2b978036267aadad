/** A channel that randomly fails calls, just before or after it delivers a response. */
import {
  type Channel,
  type ClientCall,
  type ClientCallEvents,
  type Metadata,
  type Random,
  Status,
} from '@conclave/base';

export class FlakyChannel implements Channel {
  readonly #inner: Channel;
  readonly #random: Random;
  /** The probability, from 0 to 1, that a response fails its call. */
  lossRate = 0;
  losses = 0;

  constructor(inner: Channel, random: Random) {
    this.#inner = inner;
    this.#random = random;
  }

  open(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): ClientCall {
    let call: ClientCall | null = null;
    let isOver = false;
    const lose = (): void => {
      isOver = true;
      this.losses++;
      setImmediate(() => {
        call?.cancel();
        events.ended(Status.UNAVAILABLE, 'the connection was lost', 'lost');
      });
    };
    call = this.#inner.open(method, metadata, timeoutMs, {
      message: (bytes) => {
        if (isOver) return;
        const isLost = this.#random.chance(this.lossRate);
        if (!isLost || this.#random.chance(0.5)) events.message(bytes);
        if (isLost) lose();
      },
      ended: (...end) => {
        if (!isOver) events.ended(...end);
        isOver = true;
      },
      drained: () => {
        if (!isOver) events.drained();
      },
    });
    return call;
  }
}

/** The deadlines of one connection's unary calls, by call ID. */
import { type DeadlineWheel, type Timer, NumberMap } from '@conclave/base';

export class UnaryDeadlines {
  readonly #wheel: DeadlineWheel;
  readonly #exceeded: (callId: number) => void;
  readonly #waiting = new NumberMap<UnaryDeadline>();

  constructor(wheel: DeadlineWheel, exceeded: (callId: number) => void) {
    this.#wheel = wheel;
    this.#exceeded = exceeded;
  }

  add(callId: number, timeoutMs: number): void {
    const deadline = new UnaryDeadline(callId, this);
    this.#waiting.set(callId, deadline);
    this.#wheel.add(deadline, timeoutMs);
  }

  /** Does nothing if the call has no deadline. */
  remove(callId: number): void {
    const deadline = this.#waiting.get(callId);
    if (deadline === undefined) return;
    this.#waiting.delete(callId);
    this.#wheel.remove(deadline);
  }

  clear(): void {
    for (const deadline of this.#waiting.values()) this.#wheel.remove(deadline);
    this.#waiting.clear();
  }

  exceeded(callId: number): void {
    this.#waiting.delete(callId);
    this.#exceeded(callId);
  }
}

class UnaryDeadline implements Timer {
  timerBucket = -1;
  readonly #callId: number;
  readonly #owner: UnaryDeadlines;

  constructor(callId: number, owner: UnaryDeadlines) {
    this.#callId = callId;
    this.#owner = owner;
  }

  timerFired(): void {
    this.#owner.exceeded(this.#callId);
  }
}

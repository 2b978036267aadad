/** Polls a member when its next poll is due, and reschedules when the member wakes up. */
import type { Clock } from '@conclave/base';

export interface PulsePorts {
  readonly clock: Clock;
  /**
   * Runs `task` after `ms`, once pending input has been read. Returns a function that cancels it.
   */
  after(ms: number, task: () => void): () => void;
}

export interface PulseMember {
  nextBeatMs(stirred: () => void): number;
  beat(): void;
}

export class Pulse {
  readonly #member: PulseMember;
  readonly #ports: PulsePorts;
  readonly #late: (lateMs: number, nowMs: number) => void;
  #callOff: () => void = () => undefined;
  #stopped = false;

  /** `late` is called before each poll with its delay. */
  constructor(
    member: PulseMember,
    ports: PulsePorts,
    late: (lateMs: number, nowMs: number) => void = () => undefined,
  ) {
    this.#member = member;
    this.#ports = ports;
    this.#late = late;
  }

  start(): void {
    this.#wait();
  }

  stop(): void {
    this.#stopped = true;
    this.#callOff();
  }

  #wait(): void {
    this.#callOff();
    if (this.#stopped) return;
    const { clock } = this.#ports;
    const dueMs = this.#member.nextBeatMs(() => this.#wait());
    // Round up, because an early poll would only have to be repeated.
    const waitMs = Math.ceil(Math.max(0, dueMs - clock.monotonicMs()));
    this.#callOff = this.#ports.after(waitMs, () => {
      const nowMs = clock.monotonicMs();
      this.#late(Math.max(0, nowMs - dueMs), nowMs);
      this.#member.beat();
      this.#wait();
    });
  }
}

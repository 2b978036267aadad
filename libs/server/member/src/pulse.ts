/** Gives a member its time: a beat when the member says that one is due, and sooner when it is stirred. */
import type { Clock } from '@conclave/base';

export interface PulsePorts {
  readonly clock: Clock;
  /** Runs `task` after `ms`, behind what has arrived from others by then; answers what calls it off. */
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

  /** `late` is told of each beat, before it, how long it is overdue. */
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
    // Whole milliseconds, and never before the time: a beat too early would be one more.
    const waitMs = Math.ceil(Math.max(0, dueMs - clock.monotonicMs()));
    this.#callOff = this.#ports.after(waitMs, () => {
      const nowMs = clock.monotonicMs();
      this.#late(Math.max(0, nowMs - dueMs), nowMs);
      this.#member.beat();
      this.#wait();
    });
  }
}

/** Polls a server when its next poll is due, and reschedules when the server wakes up. */
import type { Clock } from './ports/clock.js';

export interface PollLoopPorts {
  readonly clock: Clock;
  /**
   * Runs `task` after `ms`, once pending input has been read. Returns a function that cancels it.
   */
  after(ms: number, task: () => void): () => void;
}

export interface Pollable {
  nextPollMs(wake: () => void): number;
  poll(): void;
}

export class PollLoop {
  readonly #server: Pollable;
  readonly #ports: PollLoopPorts;
  readonly #late: (lateMs: number, nowMs: number) => void;
  #cancel: () => void = () => undefined;
  #stopped = false;

  /** `late` is called before each poll with its delay. */
  constructor(
    server: Pollable,
    ports: PollLoopPorts,
    late: (lateMs: number, nowMs: number) => void = () => undefined,
  ) {
    this.#server = server;
    this.#ports = ports;
    this.#late = late;
  }

  start(): void {
    this.#wait();
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel();
  }

  #wait(): void {
    this.#cancel();
    if (this.#stopped) return;
    const { clock } = this.#ports;
    const dueMs = this.#server.nextPollMs(() => this.#wait());
    // Round up, because an early poll would only have to be repeated.
    const waitMs = Math.ceil(Math.max(0, dueMs - clock.monotonicMs()));
    this.#cancel = this.#ports.after(waitMs, () => {
      const nowMs = clock.monotonicMs();
      this.#late(Math.max(0, nowMs - dueMs), nowMs);
      this.#server.poll();
      this.#wait();
    });
  }
}

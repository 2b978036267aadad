/** An event loop in virtual time, for tests of `InputScheduler`. It is idle unless a task calls `work`. */
import { NO_PROBE } from '@conclave/base';
import { InputScheduler } from '../input-scheduler.js';

export class VirtualLoop {
  nowMs = 0;
  /** The longest iteration of the last run. */
  longestMs = 0;
  /** The value of `conclave_overloaded` for each type. */
  readonly overloaded = new Map<string | undefined, number>();
  readonly input: InputScheduler;
  #idleMs = 0;
  #tasks: { readonly dueMs: number; task(): void }[] = [];

  constructor() {
    const after = (ms: number, task: () => void): void =>
      void this.#tasks.push({ dueMs: this.nowMs + ms, task });
    this.input = new InputScheduler({
      probe: {
        ...NO_PROBE,
        gauge: (name, value, labels) =>
          void (name === 'conclave_overloaded' && this.overloaded.set(labels?.['type'], value)),
      },
      clock: { monotonicMs: () => this.nowMs, idleMs: () => this.#idleMs },
      scheduler: { yieldTo: (task) => after(0, task) },
      after,
    });
  }

  get hasTimers(): boolean {
    return this.#tasks.length > 0;
  }

  work(ms: number): void {
    this.nowMs += ms;
  }

  /** Calls `poll` in each iteration, with the time since the previous one. */
  run(ms: number, poll: (elapsedMs: number) => void = () => {}): void {
    this.longestMs = 0;
    const endMs = this.nowMs + ms;
    for (let lastMs = this.nowMs; this.nowMs < endMs;) {
      const startMs = this.nowMs;
      poll(startMs - lastMs);
      lastMs = startMs;
      const due = this.#tasks.filter(({ dueMs }) => dueMs <= this.nowMs);
      this.#tasks = this.#tasks.filter(({ dueMs }) => dueMs > this.nowMs);
      for (const one of due) one.task();
      this.longestMs = Math.max(this.longestMs, this.nowMs - startMs);
      if (this.nowMs > startMs) continue;
      this.nowMs++;
      this.#idleMs++;
    }
  }
}

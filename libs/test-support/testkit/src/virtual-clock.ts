/** Time that passes when a test says so, and what is to happen in its course. */
import { type Clock, assert } from '@conclave/base';

const STEPS_MAX = 5_000_000;

interface Task {
  readonly atMs: number;
  readonly run: () => void;
}

export class VirtualClock implements Clock {
  nowMs: number;
  /** By time; those of one moment in the order in which they were asked for. */
  readonly #tasks: Task[] = [];

  constructor(nowMs = 0) {
    this.nowMs = nowMs;
  }

  /** How many tasks wait. */
  get waiting(): number {
    return this.#tasks.length;
  }

  monotonicMs(): number {
    return this.nowMs;
  }

  wallMs(): number {
    return this.nowMs;
  }

  /** Runs a task once `ms` have passed, unless the answer is called before. */
  after(ms: number, run: () => void): () => void {
    const task = { atMs: this.nowMs + ms, run };
    this.#tasks.splice(this.#tasks.findLastIndex((t) => t.atMs <= task.atMs) + 1, 0, task);
    return () => {
      const at = this.#tasks.indexOf(task);
      if (at >= 0) this.#tasks.splice(at, 1);
    };
  }

  /** Lets `ms` pass, and everything happen that is due meanwhile. */
  run(ms: number): void {
    const endMs = this.nowMs + ms;
    for (let steps = 0; (this.#tasks[0]?.atMs ?? Infinity) <= endMs; steps++) {
      assert(steps < STEPS_MAX, 'VirtualClock: no end in sight');
      const task = this.#tasks.shift() as Task;
      this.nowMs = task.atMs;
      task.run();
    }
    this.nowMs = endMs;
  }
}

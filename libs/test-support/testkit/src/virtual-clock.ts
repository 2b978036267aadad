/** A clock with timers that advances only when the test calls `run`. */
import { type Clock, assert } from '@conclave/base';

const STEPS_MAX = 5_000_000;

interface Task {
  readonly atMs: number;
  readonly run: () => void;
}

export class VirtualClock implements Clock {
  nowMs: number;
  /** Sorted by time, then by insertion. */
  readonly #tasks: Task[] = [];

  constructor(nowMs = 0) {
    this.nowMs = nowMs;
  }

  /** The number of pending tasks. */
  get waiting(): number {
    return this.#tasks.length;
  }

  monotonicMs(): number {
    return this.nowMs;
  }

  wallMs(): number {
    return this.nowMs;
  }

  /** Runs a task after `ms`. Returns a function that cancels it. */
  after(ms: number, run: () => void): () => void {
    const task = { atMs: this.nowMs + ms, run };
    this.#tasks.splice(this.#tasks.findLastIndex((t) => t.atMs <= task.atMs) + 1, 0, task);
    return () => {
      const at = this.#tasks.indexOf(task);
      if (at >= 0) this.#tasks.splice(at, 1);
    };
  }

  /** Advances time by `ms` and runs the tasks that become due. */
  run(ms: number): void {
    const endMs = this.nowMs + ms;
    for (let steps = 0; (this.#tasks[0]?.atMs ?? Infinity) <= endMs; steps++) {
      assert(steps < STEPS_MAX, 'VirtualClock: step limit exceeded');
      const task = this.#tasks.shift() as Task;
      // A task runs late if the test has moved `nowMs` past it.
      this.nowMs = Math.max(this.nowMs, task.atMs);
      task.run();
    }
    this.nowMs = endMs;
  }
}

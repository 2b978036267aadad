/**
 * A FIFO `Scheduler` whose tasks run only when the test runs them. It is bounded, so an endless
 * loop between two ports fails instead of hanging. To model latency, use another `Scheduler`.
 */
import { assert, type Scheduler } from '@conclave/base';

export class TaskQueue implements Scheduler {
  readonly #tasks: (() => void)[] = [];
  readonly #tasksMax: number;

  constructor(tasksMax = 100_000) {
    this.#tasksMax = tasksMax;
  }

  get length(): number {
    return this.#tasks.length;
  }

  yieldTo(task: () => void): void {
    assert(this.#tasks.length < this.#tasksMax, 'TaskQueue: bound reached');
    this.#tasks.push(task);
  }

  /** Runs the oldest task. Returns false if there is none. */
  runOne(): boolean {
    const task = this.#tasks.shift();
    if (task === undefined) return false;
    task();
    return true;
  }

  /**
   * Runs tasks until the queue is empty and returns their number. Throws after `stepsMax` tasks.
   */
  run(stepsMax = 1_000_000): number {
    let steps = 0;
    while (this.runOne()) {
      steps++;
      assert(steps < stepsMax, 'TaskQueue: step limit exceeded');
    }
    return steps;
  }

  /** Discards all pending tasks, as a crash does. */
  clear(): void {
    this.#tasks.length = 0;
  }
}

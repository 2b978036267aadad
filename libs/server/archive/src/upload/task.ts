/**
 * Runs generators that wait for callbacks. Pure packages cannot use promises, and unlike a promise,
 * a task can be cancelled between any two steps.
 */
import type { StoreDone } from './ports.js';

type Operation<T> = (done: StoreDone<T>) => void;

export type Steps<T = void> = Generator<Operation<unknown>, T, unknown>;

/** An expected failure, which ends a task. Any other exception is a bug and stops the process. */
export class TaskFailure extends Error {}

/** Starts `operation` and returns its result, or throws its error as a `TaskFailure`. */
export function* wait<T = void>(operation: Operation<T>): Steps<T> {
  return (yield operation as Operation<unknown>) as T;
}

/** Runs one task at a time. */
export class TaskSlot {
  #steps: Steps | null = null;

  get isBusy(): boolean {
    return this.#steps !== null;
  }

  /** `done` receives null on success. It is not called if the task is cancelled. */
  start(steps: Steps, done: (failure: TaskFailure | null) => void): void {
    const resume: StoreDone<unknown> = (error, result) => {
      if (this.#steps !== steps) return;
      let operation: Operation<unknown> | void = undefined;
      let failure: TaskFailure | null = null;
      try {
        const step = error === null ? steps.next(result) : steps.throw(new TaskFailure(error));
        operation = step.value;
      } catch (thrown) {
        if (!(thrown instanceof TaskFailure)) throw thrown;
        failure = thrown;
      }
      if (operation) return operation(resume);
      this.#steps = null;
      done(failure);
    };
    this.#steps = steps;
    resume(null);
  }

  /** Runs the task's `finally` blocks, and ignores the result of its pending operation. */
  cancel(): void {
    const steps = this.#steps;
    this.#steps = null;
    steps?.return();
  }
}

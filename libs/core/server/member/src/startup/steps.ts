/** The steps of the start-up, as generators. */
import { ConclaveError, type Operation, runGenerator } from '@conclave/base';
import type { Done } from './ports.js';

export type Steps<T> = Generator<Operation, T, unknown>;

/** Returns the result of an operation, which may be an error. */
export function* attempt<T>(start: (done: Done<T>) => void): Steps<T | Error> {
  return (yield start) as T | Error;
}

/** Ends the steps with a failure that is meant for the operator, unlike any other exception. */
export class StepFailure extends Error {
  readonly error: Error;

  constructor(error: Error) {
    super(error.message);
    this.error = error;
  }
}

/** Returns the result of an operation, or ends the steps with its error. */
export function* perform<T>(start: (done: Done<T>) => void): Steps<T> {
  const result = yield* attempt(start);
  if (result instanceof Error) throw new StepFailure(result);
  return result;
}

/** Starts all operations at once, and returns their results in order. */
export function parallel<T, R>(
  items: readonly T[],
  start: (item: T, done: (result: R) => void) => void,
): Steps<R[]> {
  return perform<R[]>((done) => {
    const results: R[] = [];
    let pending = items.length;
    if (pending === 0) done(results);
    items.forEach((item, i) =>
      start(item, (result) => {
        results[i] = result;
        if (--pending === 0) done(results);
      }),
    );
  });
}

export function runSteps<T>(steps: Steps<T>, done: Done<T>): void {
  runGenerator(steps, {
    returned: done,
    threw(error) {
      if (error instanceof StepFailure) return done(error.error);
      if (error instanceof ConclaveError) return done(error);
      throw error;
    },
  });
}

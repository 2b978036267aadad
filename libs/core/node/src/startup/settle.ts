/** Converts between promises and the callbacks of the pure packages. */
import type { Done } from '@conclave/member';

/** Calls `done` outside the promise, so that an exception in it stops the process. */
export function settle<T>(work: Promise<T>, done: Done<T>): void {
  work.then(
    (value) => process.nextTick(done, value),
    (error: unknown) =>
      process.nextTick(done, error instanceof Error ? error : Object.assign(new Error(), error)),
  );
}

export function asPromise<T>(start: (done: Done<T>) => void): Promise<T> {
  return new Promise((resolve, reject) =>
    start((result) => (result instanceof Error ? reject(result) : resolve(result))),
  );
}

/** Sequential code over callbacks, because a pure package cannot use promises. */

/** Starts something, and then calls `resume` once. */
export type Operation = (resume: (result: unknown) => void) => void;

export interface GeneratorEvents<T> {
  returned(value: T): void;
  /** Should throw an unexpected error again. */
  threw(error: unknown): void;
  /** While this is true, the results of operations are ignored. */
  isCancelled?(): boolean;
}

/** Starts each operation that `steps` yields, and resumes the generator with its result. */
export function runGenerator<T>(
  steps: Generator<Operation, T, unknown>,
  events: GeneratorEvents<T>,
): void {
  const resume = (result?: unknown): void => {
    if (events.isCancelled?.() === true) return;
    let next;
    try {
      next = steps.next(result);
    } catch (error) {
      return events.threw(error);
    }
    if (next.done) events.returned(next.value);
    else next.value(resume);
  };
  resume();
}

/** Receives the progress of a long read, in bytes. */
export interface ProgressReporter {
  show(done: number, total: number): void;
  end(): void;
}

export const NO_PROGRESS: ProgressReporter = { show: () => undefined, end: () => undefined };

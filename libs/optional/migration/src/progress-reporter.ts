/** Receives the progress of a long read, in bytes. */
export interface ProgressReporter {
  readonly show: (done: number, total: number) => void;
  end(): void;
}

export const NO_PROGRESS: ProgressReporter = { show: () => undefined, end: () => undefined };

/** Receives the messages and the progress of a live migration. */
export interface MigrationReporter {
  /** Reports a message for the operator. */
  log(text: string): void;
  /** Starts the progress report of one transfer. */
  bar(label: string): ProgressReporter;
  /** Called about once a second with the current revisions of both clusters. */
  lag(targetRevision: number, sourceRevision: number): void;
  /** Called when replication stops. */
  end(): void;
}

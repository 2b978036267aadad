import type { ProgressReporter } from '../../progress-reporter.js';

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

/** The results of a client during one failure, for the `failover` and `service` commands. */
import { log } from '../../command.js';
import type { Program } from '../cluster.js';
import { figuresText } from '../page.js';
import type { ResultsFile } from '../results.js';

/** The `result` of `../client/main.go`. */
export interface Outcome {
  readonly failed: Partial<Record<'write' | 'read' | 'renewal' | 'watch' | 'lock', number>>;
  readonly errors: Record<string, number>;
  readonly slowestMs: number;
  readonly slowestSuccessMs?: number;
  readonly acknowledged: number;
  readonly lost: number;
  readonly duplicated: number;
}

/** Makes the command fail if Conclave lost a write or applied one twice. */
export function recordOutcome(file: ResultsFile, id: string, program: Program, outcome: Outcome) {
  const { failed, errors, ...measured } = outcome;
  const { write = 0, read = 0, renewal = 0, lock = 0, watch = 0 } = failed;
  const failures = { writes: write, reads: read, renewals: renewal, locks: lock, watches: watch };
  const figures = { ...failures, ...measured };
  log(`${program.name}, ${id}: ${figuresText(figures)}`);
  for (const [message, count] of Object.entries(errors)) log(`  ${count} x ${message}`);
  file.record(id, { x: null }, program.name, figures);
  if (program.isConclave && outcome.lost + outcome.duplicated > 0) process.exitCode = 1;
}

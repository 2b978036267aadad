/** How a run went, and how it may be asked for; the same for both levels. */
import type { Coverage } from './coverage.js';
import type { ExitCode } from './failure.js';

export interface RunOptions {
  /** Stop after so many events. */
  readonly until?: number;
  /** Gets a line for each thing that happens. */
  readonly trace?: (line: string) => void;
}

export interface Outcome {
  readonly exitCode: ExitCode;
  /** The invariant that failed; `crash` for an exception; empty when all is well. */
  readonly rule: string;
  readonly message: string;
  /** A run that fails ends with the event that shows it. */
  readonly events: number;
  /** Virtual time at the end, in microseconds. */
  readonly virtualUs: number;
  readonly hash: string;
  readonly coverage: Coverage;
  readonly commits: number;
  readonly reads: number;
  readonly elections: number;
}

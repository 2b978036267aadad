/** The options and outcome of a run, shared by both levels. */
import type { Coverage } from './coverage.js';
import type { ExitCode } from './failure.js';

export interface RunOptions {
  /** Stops the run after this many events. */
  readonly until?: number;
  /** Receives each line of the transcript. */
  readonly trace?: (line: string) => void;
}

export interface Outcome {
  readonly exitCode: ExitCode;
  /** The violated invariant, `crash` or `assert` for an exception, or empty on success. */
  readonly rule: string;
  readonly message: string;
  /** The number of events run. A failing run stops at the event that exposes the failure. */
  readonly events: number;
  /** Virtual time at the end, in microseconds. */
  readonly virtualUs: number;
  readonly hash: string;
  readonly coverage: Coverage;
  readonly commits: number;
  readonly reads: number;
  readonly elections: number;
}

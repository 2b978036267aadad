/**
 * The ways in which a run can fail. Each has its own exit code, so that scripts can distinguish
 * them.
 */

/**
 * CRASH: an assertion or exception in the code under test. SAFETY: a violated invariant (see
 * docs/internals/invariants.md). LIVENESS: no progress without faults. CORRECTNESS: a client received a
 * wrong response.
 */
export const ExitCode = {
  OK: 0,
  CRASH: 1,
  SAFETY: 2,
  LIVENESS: 3,
  CORRECTNESS: 4,
} as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

/** Thrown by a checker. `rule` is the ID of the invariant, such as `I5` or `C6`. */
export class Violation extends Error {
  override readonly name = 'Violation';
  readonly exitCode: ExitCode;
  readonly rule: string;

  constructor(exitCode: ExitCode, rule: string, message: string) {
    super(`${rule}: ${message}`);
    this.exitCode = exitCode;
    this.rule = rule;
  }
}

export function failSafety(rule: string, message: string): never {
  throw new Violation(ExitCode.SAFETY, rule, message);
}

/** `rule` names the part of C5 that was violated. */
export function failLiveness(rule: string, message: string): never {
  throw new Violation(ExitCode.LIVENESS, rule, message);
}

export function failCorrectness(rule: string, message: string): never {
  throw new Violation(ExitCode.CORRECTNESS, rule, message);
}

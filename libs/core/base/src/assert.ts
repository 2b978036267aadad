/**
 * Assertions that stay enabled in production, so that a broken invariant stops the process before
 * it corrupts data.
 *
 * Pass a constant message: the comparing forms add the values only on failure. Never assert on
 * external input; validate it and return an error.
 */

/** A broken internal invariant. It is not caught, so the process exits. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}

function fail(message: string): never {
  throw new AssertionError(message);
}

export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) fail(message);
}

export function assertDefined<T>(value: T | null | undefined, message: string): T {
  if (value === null || value === undefined) fail(message);
  return value;
}

export function assertEq(a: number | bigint, b: number | bigint, message: string): void {
  if (a !== b) fail(`${message}: ${a} != ${b}`);
}

export function assertLt(a: number, b: number, message: string): void {
  if (!(a < b)) fail(`${message}: ${a} >= ${b}`);
}

export function assertLe(a: number, b: number, message: string): void {
  if (!(a <= b)) fail(`${message}: ${a} > ${b}`);
}

/** Ends an exhaustive `switch`, with a check at compile time and at run time. */
export function unreachable(value: never): never {
  return fail(`unreachable: ${String(value)}`);
}

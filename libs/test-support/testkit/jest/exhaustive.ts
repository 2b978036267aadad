/**
 * Selects the cases that are too slow for every change. They run only with ALL=1. `.ci/run --search` sets
 * the variable, and runs every test file that imports this module.
 */
export const isExhaustive = process.env['ALL'] !== undefined;

/** Returns a runner whose tests are listed as skipped unless ALL is set. */
export function exhaustiveOnly<Runner extends jest.It | jest.Describe>(runner: Runner): Runner {
  // A runner that already skips has no `skip`.
  return isExhaustive ? runner : ((runner.skip as Runner | undefined) ?? runner);
}

type Body<Row> = (...args: Row extends readonly unknown[] ? Row : [Row]) => unknown;

/** Like `runner.each` of all rows, but lists the `others` as skipped unless ALL is set. */
export function sampledEach<const Row>(
  runner: jest.It | jest.Describe,
  sample: readonly Row[],
  others: readonly NoInfer<Row>[],
): (name: string, body: Body<Row>, timeoutMs?: number) => void {
  const otherRunner = exhaustiveOnly(runner);
  return (name, body, timeoutMs) => {
    const untyped = body as (row: Row) => void;
    if (sample.length > 0) runner.each(sample)(name, untyped, timeoutMs);
    if (others.length > 0) otherRunner.each(others)(name, untyped, timeoutMs);
  };
}

/** Adds a skipped test unless ALL is set. For a file that uses `isExhaustive` to reduce a count. */
export function listOmittedCases(name: string): void {
  if (!isExhaustive) test.skip.each([name])('%s', () => undefined);
}

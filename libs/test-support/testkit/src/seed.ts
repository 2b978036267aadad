/**
 * Returns the seed for a randomized test, given `process.env`: `SEED` to reproduce a run, otherwise
 * `FRESH_SEED`, which `.ci/run --search` sets, otherwise 1. The test should print it.
 */
export function testSeed(environment: Readonly<Record<string, string | undefined>>): number {
  return Number(environment['SEED'] ?? environment['FRESH_SEED'] ?? 1);
}

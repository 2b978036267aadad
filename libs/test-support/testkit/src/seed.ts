/**
 * The seed of a random test: `SEED` where somebody wants one again, else `FRESH_SEED`, which continuous
 * integration draws for each run, else always the same. A test prints or names it. Pass `process.env`.
 */
export function seedOf(environment: Readonly<Record<string, string | undefined>>): number {
  return Number(environment['SEED'] ?? environment['FRESH_SEED'] ?? 1);
}

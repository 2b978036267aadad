/** Seeds for random tests. A failure reports its seed, and `SEED=` selects one. */
import { Random } from '@conclave/base';

/** Runs `body` with seeds 1 to `count`, or only with `seed` if it is set. */
export function withSeeds(
  seed: string | undefined,
  count: number,
  body: (random: Random) => void,
): void {
  const first = seed === undefined ? 1 : Number(seed);
  const last = seed === undefined ? count : first;
  for (let s = first; s <= last; s++) {
    try {
      body(new Random(s));
    } catch (error) {
      const reason = error instanceof Error ? (error.stack ?? error.message) : String(error);
      throw new Error(`SEED=${s}: ${reason}`);
    }
  }
}

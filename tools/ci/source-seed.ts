import { spawnSync } from 'node:child_process';
import { createHash, randomInt } from 'node:crypto';

const SEED_MAX = 999_999;

/**
 * Derives a seed from the committed source. Every change to the code explores new cases, and a
 * developer who runs CI on the same code gets the same cases. Outside a Git checkout, it is random.
 */
export function sourceSeed(root: string): number {
  const trees = spawnSync('git', ['rev-parse', 'HEAD:apps', 'HEAD:libs'], { cwd: root });
  if (trees.status !== 0) return 1 + randomInt(SEED_MAX);
  return 1 + (createHash('sha256').update(trees.stdout).digest().readUInt32BE() % SEED_MAX);
}

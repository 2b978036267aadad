/** Decides whether memory or disk use is flat. */
import { median } from '../../bench/results.js';

/** By default, growth below this many MiB or MB is noise at any size. */
const SLACK = 32;

export interface Growth {
  readonly early: number;
  readonly late: number;
  readonly isFlat: boolean;
}

/**
 * Compares the medians of the second and the last quarter of evenly spaced samples. The first quarter is
 * the warm-up, and medians ignore the peaks of compactions and recoveries. Requires 4 samples.
 */
export function growthOf(samples: readonly number[], percentMax: number, slack = SLACK): Growth {
  const quarter = Math.floor(samples.length / 4);
  const early = median(samples.slice(quarter, 2 * quarter));
  const late = median(samples.slice(-quarter));
  return { early, late, isFlat: late - early <= Math.max(slack, (early * percentMax) / 100) };
}

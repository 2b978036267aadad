/** Decides whether a request is traced, before anything is allocated for it. */
import type { Sampling } from './settings.js';
import type { TraceContext } from './trace-context.js';

/**
 * The number of hex digits of the trace ID that ratio sampling uses, so that all processes agree.
 */
const CHANCE_DIGITS = 13;
const CHANCES = 16 ** CHANCE_DIGITS;

/** Decides for a request that has a trace context. */
export function isSampled(sampling: Sampling, parent: TraceContext): boolean {
  if (sampling.parentBased) return parent.sampled;
  return Number.parseInt(parent.traceId.slice(-CHANCE_DIGITS), 16) / CHANCES < sampling.ratio;
}

/** Decides for a request that has no trace context. `random` is in [0, 1). */
export function mayBegin(sampling: Sampling, chance: number): boolean {
  return chance < sampling.ratio;
}

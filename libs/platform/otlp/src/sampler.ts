/** Decides whether a request is traced, before anything is allocated for it. */
import type { Sampling } from './settings.js';
import type { TraceContext } from './trace-context.js';

/**
 * The number of hex digits of the trace ID that ratio sampling uses, so that all processes agree.
 */
const SAMPLING_DIGITS = 13;
const SAMPLING_RANGE = 16 ** SAMPLING_DIGITS;

/** Decides for a request that has a trace context. */
export function isSampled(sampling: Sampling, parent: TraceContext): boolean {
  if (sampling.parentBased) return parent.sampled;
  return (
    Number.parseInt(parent.traceId.slice(-SAMPLING_DIGITS), 16) / SAMPLING_RANGE < sampling.ratio
  );
}

/** Decides for a request that has no trace context. `random` is in [0, 1). */
export function mayBegin(sampling: Sampling, random: number): boolean {
  return random < sampling.ratio;
}

/** The delays between the retries of requests, watches and recipes. */
const BACKOFF_MS_MIN = 50;
const BACKOFF_MS_MAX = 1_000;

/** The delay after `round` failed rounds (from 1): exponential, with 50% jitter. */
export function backoffMs(round: number): number {
  const ms = Math.min(BACKOFF_MS_MAX, BACKOFF_MS_MIN * 2 ** Math.min(round - 1, 10));
  return ms * (0.5 + Math.random() / 2);
}

/** The longest supported timer delay, about 24.8 days. A longer timer fires immediately. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

/** Clamps a delay to `TIMER_MS_MAX`. Use it for every duration from a flag, deadline or TTL. */
export function timerMs(ms: number): number {
  return ms < TIMER_MS_MAX ? ms : TIMER_MS_MAX;
}

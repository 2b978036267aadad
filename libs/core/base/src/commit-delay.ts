/**
 * A member's *commit delay* is the time that it would add to each write as the leader, apart from its
 * distance to the other members (ADR 19). Leaders, gateways and `doctor` compare it with the same
 * thresholds.
 *
 * A member between "comparable" and "much slower" is neither abandoned nor chosen, so a delay near
 * one threshold causes no flapping.
 */

export const DELAY_CAUSES = ['disk', 'cpu', 'network'] as const;
export type DelayCause = (typeof DELAY_CAUSES)[number];
/** In milliseconds. */
export type CommitDelay = Readonly<Record<DelayCause, number>>;

/** A member with a lower delay is never considered slow, however fast the others are. */
export const SLOW_MEMBER_MS = 50;
const SLOW_MEMBER_FACTOR = 4;

export function totalDelayMs({ disk, cpu, network }: CommitDelay): number {
  return disk + cpu + network;
}

export function mainCause(delay: CommitDelay): DelayCause {
  return DELAY_CAUSES.reduce((main, cause) => (delay[cause] > delay[main] ? cause : main));
}

export function isMuchSlower(delayMs: number, otherMs: number): boolean {
  return delayMs >= SLOW_MEMBER_MS && delayMs >= SLOW_MEMBER_FACTOR * otherMs;
}

export function isComparableDelay(delayMs: number, fastestMs: number): boolean {
  return !isMuchSlower(2 * delayMs, fastestMs);
}

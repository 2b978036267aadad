/**
 * Compares the disk latencies of two members. Leaders and gateways use the same thresholds.
 *
 * A disk between "comparable" and "much slower" is neither abandoned nor chosen, so a latency near
 * one threshold causes no flapping.
 */

/** A disk with a lower latency is never considered slow, however fast the others are. */
export const SLOW_DISK_MS = 50;
const SLOW_DISK_FACTOR = 4;

export function isMuchSlowerDisk(latencyMs: number, otherMs: number): boolean {
  return latencyMs >= SLOW_DISK_MS && latencyMs >= SLOW_DISK_FACTOR * otherMs;
}

export function isComparableDisk(latencyMs: number, fastestMs: number): boolean {
  return !isMuchSlowerDisk(2 * latencyMs, fastestMs);
}

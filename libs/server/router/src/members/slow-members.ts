/**
 * Marks the members whose disks are much slower than the fastest one. Such a member applies entries
 * late, which delays its watch events and linearizable reads. If all disks are slow, none is marked.
 */
import { isComparableDisk, isMuchSlowerDisk } from '@conclave/base';
import type { LinkEntry } from './member-link.js';

/** A mark is set or cleared after the reports have contradicted it for this long. */
const CHANGE_AFTER_MS = 2_000;

/** `voters` are the healthy voting members. At least one of them is left unmarked. */
export function markSlowMembers(voters: readonly LinkEntry[], nowMs: number): void {
  const fastestMs = Math.min(...voters.map((entry) => entry.diskLatencyMs));
  for (const entry of voters) {
    const isSlow = entry.isSlow
      ? !isComparableDisk(entry.diskLatencyMs, fastestMs)
      : isMuchSlowerDisk(entry.diskLatencyMs, fastestMs);
    if (isSlow === entry.isSlow) entry.slowConfirmedMs = nowMs;
    else if (nowMs - entry.slowConfirmedMs >= CHANGE_AFTER_MS) mark(entry, isSlow, nowMs);
  }
  if (voters.some((entry) => !entry.isSlow)) return;
  for (const entry of voters) if (entry.diskLatencyMs === fastestMs) mark(entry, false, nowMs);
}

function mark(entry: LinkEntry, isSlow: boolean, nowMs: number): void {
  entry.isSlow = isSlow;
  entry.slowConfirmedMs = nowMs;
}

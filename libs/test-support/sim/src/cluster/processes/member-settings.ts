/** The randomized settings of a member, and their translation to `MemberOptions`. */
import { assert } from '@conclave/base';
import {
  type MemberOptions,
  type MemberSettings,
  SETTINGS_DEFAULT,
  memberOptions,
} from '@conclave/member';
import type { DiskLatency } from './member-disk.js';

/** Settings drawn from the seed. They are the same on every member. */
export interface DrawnMemberSettings {
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly snapshotCount: number;
  readonly catchUpEntries: number;
  readonly flushIntervalMs: number;
  readonly flushBytes: number;
  readonly overlayBytesMax: number;
  readonly segmentBytes: number;
  readonly compactionBatchRows: number;
  readonly cacheBytesMax: number;
  readonly chunkBytes: number;
  readonly streamQueueBytesMax: number;
  readonly historyRowsMax: number;
  readonly fragmentBytesMax: number;
  /** Enables etcd's strict reconfiguration check. */
  readonly strictReconfig: boolean;
  readonly maxLearners: number;
  /** Absent or 0: no quota. */
  readonly quotaBytes?: number;
  readonly disk: DiskLatency;
}

/** Returns the production options, overridden by the drawn settings. */
export function toMemberOptions(
  shape: DrawnMemberSettings,
  name: string,
  advertisePeerURLs: readonly string[],
): MemberOptions {
  const settings: MemberSettings = {
    ...SETTINGS_DEFAULT,
    // A false CORRUPT alarm blocks writes, which fails the liveness checks.
    scrubIntervalMs: 2_000,
    name,
    advertisePeerURLs,
    advertiseClientURLs: clientURLs(advertisePeerURLs),
    heartbeatMs: shape.tickMs,
    electionMs: shape.tickMs * shape.electionTicks,
    snapshotCount: shape.snapshotCount,
    catchUpEntries: shape.catchUpEntries,
    quotaBytes: shape.quotaBytes ?? 0,
    maxLearners: shape.maxLearners,
    strictReconfigCheck: shape.strictReconfig,
    watchProgressMs: 5_000,
    // The minimum interval, so that leases of a few seconds get checkpoints.
    leaseCheckpointMs: 1_000,
  };
  const defaults = memberOptions(settings, '3.6.9');
  const { flushBytes, flushIntervalMs, overlayBytesMax, chunkBytes } = shape;
  const { fragmentBytesMax, historyRowsMax, streamQueueBytesMax } = shape;
  return {
    ...defaults,
    replica: { ...defaults.replica, flushBytes, flushIntervalMs, overlayBytesMax },
    watch: { ...defaults.watch, fragmentBytesMax, historyRowsMax, streamQueueBytesMax },
    snapshots: {
      sender: {
        ...defaults.snapshots.sender,
        chunkBytes,
        fileBlockBytes: chunkBytes,
        retentionTicks: 50,
        silenceTicksMax: 50,
      },
      receiver: {
        rowBytesMax: 1 << 20,
        creditChunks: 4,
        flushBytes: 4 * chunkBytes,
        retentionTicks: 100,
      },
    },
  };
}

export function peerURL(id: bigint): string {
  return `http://10.0.0.${id}:2380`;
}

/** Derives client URLs from peer URLs, so that they change when a member moves. */
export function clientURLs(peerURLs: readonly string[]): readonly string[] {
  return peerURLs.map((url) => url.replace('10.0.0.', '10.0.1.'));
}

/** Returns the URL with the next port number. */
export function nextURL(url: string): string {
  return url.replace(/\d+$/, (port) => String(Number(port) + 1));
}

/**
 * Extracts the member ID from a peer URL. With derived IDs, a retried MemberAdd adds the member
 * only once.
 */
export function memberOfURL(url: string): bigint {
  const digits = url.split('10.0.0.')[1]?.split(':')[0] ?? '';
  assert(digits !== '', 'a peer URL of the simulator');
  return BigInt(digits);
}

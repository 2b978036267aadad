/** The randomized settings of a member, and their translation to `MemberOptions`. */
import { assert, type Random } from '@conclave/base';
import {
  type MemberOptions,
  type MemberSettings,
  SETTINGS_DEFAULT,
  memberOptions,
} from '@conclave/member';
import type { DrawnArchiveSettings } from '../archive/archive-settings.js';
import type { DiskLatency } from './member-disk.js';

/** Settings drawn from the seed. Except for `placement`, they are the same on every member. */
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
  /** By member, repeating for higher IDs. Absent: no priorities and no slow disks. */
  readonly placement?: readonly MemberPlacement[];
  /** If set, the cluster starts with the previous release and is upgraded. */
  readonly autoFinalizeMs?: number;
  /** Absent: no continuous backup. */
  readonly archive?: DrawnArchiveSettings;
}

export interface MemberPlacement {
  readonly priority: number;
  /** Added to every log operation, for the whole run. */
  readonly slowDiskMs: number;
}

/** Draws priorities and slow disks. A slow disk needs an election timeout of several writes. */
export function drawPlacement(random: Random): Partial<DrawnMemberSettings> {
  const slowChance = random.pick([0, 0.3, 0.3, 1]);
  const placement = Array.from({ length: 5 }, () => ({
    priority: random.below(3),
    slowDiskMs: random.chance(slowChance) ? 90 : 0,
  }));
  return { placement, electionTicks: 10 };
}

export function placementOf({ placement = [] }: DrawnMemberSettings, id: bigint): MemberPlacement {
  return placement[Number(id - 1n) % placement.length] ?? { priority: 0, slowDiskMs: 0 };
}

/** Returns the production options, overridden by the drawn settings. */
export function toMemberOptions(
  shape: DrawnMemberSettings,
  id: bigint,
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
    leaderPriority: placementOf(shape, id).priority,
    autoFinalizeMs: shape.autoFinalizeMs ?? SETTINGS_DEFAULT.autoFinalizeMs,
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
  // With the smallest record cache, a block is evicted as soon as the next one is encoded.
  const blockCacheBytesMax = shape.cacheBytesMax / 16;
  return {
    ...defaults,
    replica: {
      ...defaults.replica,
      flushBytes,
      flushIntervalMs,
      overlayBytesMax,
      manualLeaderHoldMs: 5_000,
    },

    watch: {
      ...defaults.watch,
      fragmentBytesMax,
      historyRowsMax,
      streamQueueBytesMax,
      blockCacheBytesMax,
    },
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

/** What a seed draws of a member, and what it means for its rooms. */
import { assert } from '@conclave/base';
import {
  type MemberOptions,
  type MemberSettings,
  SETTINGS_DEFAULT,
  memberOptions,
} from '@conclave/member';
import type { DiskShape } from './member-disk.js';

/** Settings that a seed draws; the same on every member unless said otherwise. */
export interface MemberShape {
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
  /** etcd's check before a change of members. */
  readonly strictReconfig: boolean;
  readonly maxLearners: number;
  /** Absent or 0: no quota. */
  readonly quotaBytes?: number;
  readonly disk: DiskShape;
}

/** As production has it, but for what was drawn. */
export function optionsOf(
  shape: MemberShape,
  name: string,
  advertisePeerURLs: readonly string[],
): MemberOptions {
  const settings: MemberSettings = {
    ...SETTINGS_DEFAULT,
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
    // The shortest there is, so that leases of a few seconds have checkpoints.
    leaseCheckpointMs: 1_000,
  };
  const usual = memberOptions(settings, '3.6.9');
  const { flushBytes, flushIntervalMs, overlayBytesMax, chunkBytes } = shape;
  const { fragmentBytesMax, historyRowsMax, streamQueueBytesMax } = shape;
  return {
    ...usual,
    replica: { ...usual.replica, flushBytes, flushIntervalMs, overlayBytesMax },
    watch: { ...usual.watch, fragmentBytesMax, historyRowsMax, streamQueueBytesMax },
    snapshots: {
      sender: { ...usual.snapshots.sender, chunkBytes, keptTicks: 50, silenceTicksMax: 50 },
      receiver: {
        rowBytesMax: 1 << 20,
        creditChunks: 4,
        flushBytes: 4 * chunkBytes,
        keptTicks: 100,
      },
    },
  };
}

export function peerURL(id: bigint): string {
  return `http://10.0.0.${id}:2380`;
}

/** Where clients reach a member that moved: elsewhere as well. */
export function clientURLs(peerURLs: readonly string[]): readonly string[] {
  return peerURLs.map((url) => url.replace('10.0.0.', '10.0.1.'));
}

/** Another port on the same machine. */
export function nextURL(url: string): string {
  return url.replace(/\d+$/, (port) => String(Number(port) + 1));
}

/** In the simulator a member's id is in its address, so that a repeated MemberAdd adds it once. */
export function memberOfURL(url: string): bigint {
  const digits = url.split('10.0.0.')[1]?.split(':')[0] ?? '';
  assert(digits !== '', 'a peer URL of the simulator');
  return BigInt(digits);
}

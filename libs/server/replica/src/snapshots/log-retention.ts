import { assertLe } from '@conclave/base';
import type { Clock, Index } from '@conclave/base';
import type { PeerProgress, RawNode } from '@conclave/raft';
import type { ReplicaOptions, ReplicaPorts } from '../options.js';
import type { SlotTable } from '../raft/slot-table.js';

/**
 * The most entries that a lagging member can retain. Beyond this it needs a snapshot, which keeps
 * the disk from filling.
 */
const RETAINED_ENTRIES_MAX = 1_000_000;
/**
 * As in etcd: the time that a member has to install a snapshot and request the following entries.
 */
const FOLLOW_UP_MS = 30_000;

export interface LogRetentionPorts {
  readonly clock: Clock;
  /** The progress of all members. Empty unless this member is the leader. */
  progress(): readonly PeerProgress[];
  /** This member's slot. */
  readonly slot: number;
  isConnected(slot: number): boolean;
  /** The log starts after this index. */
  cutIndex(): Index;
  /** See `SnapshotTransfer.retainedIndex`. */
  snapshotIndex(): Index | null;
}

/**
 * Limits how far the log is cut, so that followers do not need a snapshot, or one snapshot after
 * another. Entries are retained for active followers and for members that are receiving or have
 * just received a snapshot, but not for disconnected members.
 */
export class LogRetention {
  readonly #ports: LogRetentionPorts;
  /** By slot: snapshots that were delivered but not yet acknowledged. */
  readonly #delivered = new Map<number, { readonly index: Index; readonly untilMs: number }>();

  constructor(ports: LogRetentionPorts) {
    this.#ports = ports;
  }

  /** Records that `slot` has received a snapshot at `index`. */
  delivered(slot: number, index: Index): void {
    this.#delivered.set(slot, { index, untilMs: this.#ports.clock.monotonicMs() + FOLLOW_UP_MS });
  }

  /** The index, at most `wanted`, up to which the log may be cut. */
  limit(wanted: Index): Index {
    const { clock, slot: self } = this.#ports;
    const nowMs = clock.monotonicMs();
    let limit = Math.min(wanted, this.#ports.snapshotIndex() ?? wanted);
    const peers = this.#ports.progress();
    if (peers.length === 0) this.#delivered.clear();
    for (const peer of peers) {
      if (peer.slot !== self)
        limit = Math.min(limit, this.#retainedIndexFor(peer, nowMs) ?? wanted);
    }
    limit = Math.max(limit, wanted - RETAINED_ENTRIES_MAX);
    assertLe(limit, wanted, 'retention never raises the cut index');
    return limit;
  }

  /** The index after which `peer` needs entries, or null if none are retained for it. */
  #retainedIndexFor(peer: PeerProgress, nowMs: number): Index | null {
    const { slot, match, recentActive } = peer;
    const delivered = this.#delivered.get(slot);
    if (delivered !== undefined) {
      if (match < delivered.index && nowMs < delivered.untilMs) return delivered.index;
      this.#delivered.delete(slot);
    }
    // A peer that is behind the cut needs a snapshot anyway.
    if (match < this.#ports.cutIndex()) return null;
    return recentActive || this.#ports.isConnected(slot) ? match : null;
  }
}

/** Creates the retention policy of a replica. */
export function createLogRetention(
  { memberId }: ReplicaOptions,
  { clock, log, snapshots, transport }: ReplicaPorts,
  raft: RawNode,
  slots: SlotTable,
): LogRetention {
  return new LogRetention({
    clock,
    progress: () => raft.status().progress,
    slot: slots.slotOf(memberId),
    isConnected: (slot) => transport.connectedSinceMs(slots.idOf(slot)) !== null,
    cutIndex: () => log.cut.index,
    snapshotIndex: () => snapshots.retainedIndex,
  });
}

import type { Clock, Index, Probe } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import type { PeerProgress } from '@conclave/raft';
import type { LogArchiver, SnapshotTransfer } from '../options.js';

/**
 * The budget for the retained log is a multiple of the state size. A longer log costs more to
 * replay than a new snapshot costs to send, and the leader's disk is sized for its state.
 */
const BUDGET_PER_STATE_BYTE = 2;
const BUDGET_BYTES_MIN = 2 * 1024 ** 3;
/** An entry counts as at least this size, because the log's index needs memory for each one. */
const ENTRY_BYTES_MIN = 512;
/** Transfers stop being throttled at this share of the budget, so that they finish within it. */
const URGENT_SHARE = 0.25;
/** How long a member that is catching up from a snapshot may be unreachable, as for a restart. */
const ABSENCE_MS_MAX = 30_000;
/**
 * The log that is retained for any other unreachable member, per byte of state above `SMALL_STATE_BYTES`.
 * In a busy cluster, a restart of a few seconds would otherwise cost a snapshot that takes minutes.
 */
const RESTART_BUDGET_PER_STATE_BYTE = 0.25;
const SMALL_STATE_BYTES = 64 * 1024 ** 2;

export interface LogRetentionPorts {
  readonly clock: Clock;
  readonly probe: Probe;
  readonly log: Pick<DurableLog, 'cut' | 'lastIndex' | 'cutIndexFor'>;
  readonly snapshots: Pick<SnapshotTransfer, 'retainedIndex' | 'setUrgent'>;
  readonly archivers: readonly Pick<LogArchiver, 'retainedIndex'>[];
  /** The progress of all members. Empty unless this member is the leader. */
  progress(): readonly PeerProgress[];
  /** This member's slot. */
  readonly slot: number;
  isConnected(slot: number): boolean;
  stateBytes(): number;
}

/** A member that has received a snapshot, and is installing it or replaying the log after it. */
interface CatchUp {
  readonly snapshotIndex: Index;
  /** The member has caught up once it has this entry, which was the last at the previous poll. */
  targetIndex: Index;
  reachableMs: number;
}

/**
 * Limits how far the log is cut, so that followers do not need a snapshot, or one snapshot after
 * another. Entries are retained for reachable followers, and for a member that needs a snapshot
 * from the start of the transfer until it has caught up. They are also retained until they are in
 * the continuous backup. Only the budget limits how long that may take.
 */
export class LogRetention {
  readonly #ports: LogRetentionPorts;
  readonly #catchUps = new Map<number, CatchUp>();
  #isOverBudget = false;

  constructor(ports: LogRetentionPorts) {
    this.#ports = ports;
  }

  /** Records that `slot` has received a snapshot at `index`. */
  delivered(slot: number, index: Index): void {
    const { log, clock } = this.#ports;
    this.#catchUps.set(slot, {
      snapshotIndex: index,
      targetIndex: Math.max(index, log.lastIndex),
      reachableMs: clock.monotonicMs(),
    });
  }

  /** Stops tracking the members that have caught up or are gone, and all of them on a follower. */
  poll(nowMs: number): void {
    for (const [slot, catchUp] of this.#catchUps) {
      const peer = this.#ports.progress().find((one) => one.slot === slot);
      if (peer !== undefined && this.#isReachable(peer)) catchUp.reachableMs = nowMs;
      const isGone = peer === undefined || nowMs - catchUp.reachableMs >= ABSENCE_MS_MAX;
      if (isGone || peer.match >= catchUp.targetIndex) this.#catchUps.delete(slot);
      else catchUp.targetIndex = Math.max(catchUp.snapshotIndex, this.#ports.log.lastIndex);
    }
  }

  /** The index, at most `wanted`, up to which the log may be cut. */
  limit(wanted: Index): Index {
    const { snapshots, probe } = this.#ports;
    const needed = this.#neededIndex(wanted);
    const budget = Math.max(BUDGET_BYTES_MIN, BUDGET_PER_STATE_BYTE * this.#ports.stateBytes());
    snapshots.setUrgent(needed < Math.min(wanted, this.#cutIndexFor(URGENT_SHARE * budget)));
    const forced = Math.min(wanted, this.#cutIndexFor(budget));
    if (needed < forced && !this.#isOverBudget) {
      probe.log('warn', 'log retention limit reached; a lagging member will need a new snapshot', {
        'needed-index': needed,
        'limit-bytes': budget,
      });
    }
    this.#isOverBudget = needed < forced;
    return Math.max(Math.min(needed, this.#archivedIndex()), forced);
  }

  /** A backup that is behind the cut has a missing range anyway, so nothing is retained for it. */
  #archivedIndex(): Index {
    const { archivers, log } = this.#ports;
    const indexes = archivers.map(({ retainedIndex }) => retainedIndex ?? -1);
    return Math.min(...indexes.filter((index) => index >= log.cut.index));
  }

  #cutIndexFor(bytes: number): Index {
    const { log } = this.#ports;
    return Math.max(log.cutIndexFor(bytes), log.lastIndex - Math.floor(bytes / ENTRY_BYTES_MIN));
  }

  /** The lowest index, at most `wanted`, after which a member needs entries. */
  #neededIndex(wanted: Index): Index {
    const { snapshots, log, slot: self } = this.#ports;
    let needed = Math.min(wanted, Math.max(log.cut.index, snapshots.retainedIndex ?? wanted));
    for (const peer of this.#ports.progress()) {
      const index = peer.slot === self ? null : this.#indexFor(peer);
      // A peer that is behind the cut needs a snapshot anyway.
      if (index !== null && index >= log.cut.index) needed = Math.min(needed, index);
    }
    return needed;
  }

  /** The index after which `peer` needs entries, or null if none are retained for it. */
  #indexFor(peer: PeerProgress): Index | null {
    const catchUp = this.#catchUps.get(peer.slot);
    if (catchUp !== undefined) return Math.max(peer.match, catchUp.snapshotIndex);
    const budget = RESTART_BUDGET_PER_STATE_BYTE * (this.#ports.stateBytes() - SMALL_STATE_BYTES);
    // A new leader has no match index for a member that has not responded yet, such as its predecessor.
    const index = peer.match === 0 ? this.#ports.log.cut.index : peer.match;
    if (budget > 0 && index >= this.#cutIndexFor(budget)) return index;
    return this.#isReachable(peer) ? peer.match : null;
  }

  #isReachable({ slot, recentActive }: PeerProgress): boolean {
    return recentActive || this.#ports.isConnected(slot);
  }
}

import { hexId, type Probe } from '@conclave/base';
import { type RawNode, isTermBound } from '@conclave/raft';
import { EntryType, MessageType, type RaftMessage } from '@conclave/wire';
import type { Leadership } from './leadership.js';
import type { SlotTable } from '../raft/slot-table.js';
import type { Cancel, ReplicaDone } from '../types.js';
import { PROPOSAL_GROUP_MAX } from '../proposals/proposer.js';

export type TransferReason = 'requested' | 'shutdown' | 'slow-disk' | 'priority';

export interface LeadershipTransferPorts {
  readonly raft: RawNode;
  readonly slots: SlotTable;
  readonly leadership: Leadership;

  readonly probe: Probe;
  /** Called when a transfer starts. */
  started(): void;
  after(delayMs: number, task: () => void): Cancel;
  wake(): void;
}

/** Performs leadership transfers. `LeaderPlacement` decides when, and to which member. */
export class LeadershipTransfer {
  readonly #memberId: bigint;
  readonly #ports: LeadershipTransferPorts;

  constructor(memberId: bigint, ports: LeadershipTransferPorts) {
    this.#memberId = memberId;
    this.#ports = ports;
  }

  /**
   * Transfers leadership to `to` (thesis 3.10), and waits up to `timeoutMs` for it to lead. A
   * follower can only request a transfer to itself. Returns false if the request was rejected.
   */
  transferTo(to: bigint, reason: TransferReason, timeoutMs: number, done: ReplicaDone): boolean {
    const { raft, slots, leadership, probe } = this.#ports;
    if (leadership.isLeader && to === this.#memberId) {
      done(null);
      return true;
    }
    const result = raft.transferLeader(slots.slotOf(to));
    if (result === 'not-leader' || result === 'unknown' || result === 'learner') {
      done(result === 'not-leader' ? result : 'bad-transferee');
      return false;
    }
    probe.count('conclave_leader_transfers_total', 1, { reason });
    this.#ports.started();
    let cancelTimer: Cancel = () => undefined;
    const stopListening = leadership.onChange(() => {
      if (leadership.leaderId !== to) return;
      cancelTimer();
      stopListening();
      probe.log('info', 'leadership transfer finished', {
        'local-member-id': hexId(this.#memberId),
        'new-leader-member-id': hexId(to),
        reason,
      });
      done(null);
    });
    cancelTimer = this.#ports.after(timeoutMs, () => {
      stopListening();
      done('transfer-timeout');
    });
    this.#ports.wake();
    return true;
  }

  /** Returns the other active voters, the most up-to-date first. Empty on a follower. */
  activeVoters(): bigint[] {
    const { raft, slots } = this.#ports;
    return raft
      .status()
      .progress.filter(({ learner, recentActive }) => !learner && recentActive)
      .sort((a, b) => b.match - a.match)
      .map(({ slot }) => slots.idOf(slot))
      .filter((id) => id !== this.#memberId);
  }
}

/** Limits for one transfer. Further proposals are left to Raft. */
const BYTES_MAX = 16 * 1024 * 1024;
const MESSAGES_MAX = 16_384;

/**
 * Passes on the proposals that followers forward during a leadership transfer.
 *
 * Raft drops them, so their clients would wait for a timeout. This member has not appended them, so
 * proposing them once a leader accepts proposals again is equivalent to a delay in the network. A
 * term-bound proposal is held only in case the transfer fails: in a later term, its origin repeats it.
 */
export class ProposalRelay {
  readonly #raft: RawNode;
  #held: RaftMessage[] = [];
  #bytes = 0;
  /** Null unless a transfer started recently. */
  #endMs: number | null = null;

  constructor(raft: RawNode) {
    this.#raft = raft;
  }

  /** Call this when a transfer starts. Proposals that are still held at `endMs` are dropped. */
  open(endMs: number): void {
    this.#endMs = endMs;
  }

  /** Returns true if the relay took the message, which must then not be passed to Raft. */
  take(message: RaftMessage): boolean {
    const { type, term, entries } = message;
    if (this.#endMs === null || type !== MessageType.PROPOSE || term > this.#raft.term)
      return false;
    if (entries.length === 0 || entries.length > PROPOSAL_GROUP_MAX) return false;
    if (entries.some((entry) => entry.type !== EntryType.NORMAL)) return false;
    const bytes = entries.reduce((sum, entry) => sum + entry.data.length, this.#bytes);
    if (bytes > BYTES_MAX || this.#held.length === MESSAGES_MAX) return false;
    this.#held.push(message);
    this.#bytes = bytes;
    this.#propose();
    return true;
  }

  poll(nowMs: number): void {
    if (this.#endMs === null) return;
    this.#propose();
    if (nowMs < this.#endMs) return;
    this.#endMs = null;
    this.#held = [];
    this.#bytes = 0;
  }

  #propose(): void {
    const raft = this.#raft;
    const isObsolete = (m: RaftMessage): boolean => isTermBound(m) && m.term !== raft.term;
    const refused = this.#held.findIndex(
      (m) => !isObsolete(m) && !raft.propose(m.entries, isTermBound(m)).ok,
    );
    this.#held.splice(0, refused < 0 ? this.#held.length : refused);
    if (refused < 0) this.#bytes = 0;
  }
}

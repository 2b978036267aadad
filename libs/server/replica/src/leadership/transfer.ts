import { hexId, type Probe } from '@conclave/base';
import type { RawNode } from '@conclave/raft';
import type { Leadership } from './leadership.js';
import type { SlotTable } from '../raft/slot-table.js';
import type { Cancel, ReplicaDone } from '../types.js';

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

import type { RawNode } from '@conclave/raft';
import type { RaftMessage } from '@conclave/wire';
import type { LeaderRole } from '../leadership/leader-role.js';
import type { ForkGuard } from '../lineage/fork-guard.js';
import type { ReplicaPorts } from '../options.js';
import type { PollScheduler } from '../time/poll-scheduler.js';
import type { ReplicaView } from '../types.js';
import type { SlotTable } from './slot-table.js';
import { saveWatermarks } from './watermarks.js';

export interface PeerSignalsParts {
  readonly raft: RawNode;
  readonly slots: SlotTable;
  readonly lineage: ForkGuard;
  readonly role: LeaderRole;
  readonly pollScheduler: PollScheduler;
  stopped(): boolean;
  /** Schedules a drain of Raft's output. */
  wake(): void;
}

/** The replica's inputs from the peer network: Raft messages and the state of each connection. */
export class PeerSignals {
  readonly #replica: ReplicaView;
  readonly #ports: Pick<ReplicaPorts, 'watermarks'>;
  readonly #parts: PeerSignalsParts;

  constructor(
    replica: ReplicaView,
    ports: Pick<ReplicaPorts, 'watermarks'>,
    parts: PeerSignalsParts,
  ) {
    this.#replica = replica;
    this.#ports = ports;
    this.#parts = parts;
  }

  /** Handles messages from a peer that has passed the handshake. `from` is its member ID. */
  receive(from: bigint, messages: readonly RaftMessage[]): void {
    const { raft, slots, lineage, role, pollScheduler, stopped, wake } = this.#parts;
    if (stopped() || this.#replica.machine.isRemoved(from)) return;
    pollScheduler.beforeMessages(messages, this.#replica.nowMs);
    for (const message of messages) {
      if (!lineage.admits(from, message) || role.relay.take(message)) continue;
      raft.step(message, slots.snapshotOf(message));
      role.placement.incoming(from, message);
    }
    wake();
  }

  /** Reports that a message from a peer is arriving slowly. */
  peerSending(id: bigint): void {
    const { raft, slots, lineage, pollScheduler, stopped, wake } = this.#parts;
    if (stopped() || this.#replica.machine.isRemoved(id) || lineage.isForked(id)) return;
    pollScheduler.beforeMessages([], this.#replica.nowMs);
    raft.reportSending(slots.slotOf(id));
    wake();
  }

  /** Reports that a peer became unreachable or reachable. */
  peerState(id: bigint, isReachable: boolean): void {
    const { raft, slots, lineage, role, pollScheduler, stopped, wake } = this.#parts;
    if (stopped()) return;
    const slot = slots.slotOf(id);
    if (isReachable) {
      lineage.reconnected(id);
      raft.reportReachable(slot);
      pollScheduler.markAlert(this.#replica.nowMs);
      if (id === this.#replica.leaderId) role.resumeRequests();
    } else {
      raft.reportUnreachable(slot);
      pollScheduler.markActive(this.#replica.nowMs);
      saveWatermarks(this.#ports.watermarks, raft, slots, [id]);
    }
    wake();
  }

  /** Reports that the connection on which a peer sends has closed, and that none replaces it. */
  peerClosed(id: bigint): void {
    const { raft, slots, role, stopped, wake } = this.#parts;
    if (stopped() || slots.idOf(raft.leader) !== id) return;
    role.election.leaderDisconnected(id);
    wake();
  }
}

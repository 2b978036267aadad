import type { RawNode, SoftState } from '@conclave/raft';
import type { Term } from '@conclave/base';
import { removalChange } from '../membership/configuration.js';
import { FastElection } from './fast-election.js';
import { LeaderDuties } from './leader-duties.js';
import { Leadership } from './leadership.js';
import { LeaseGrace } from '../leases/lease-grace.js';
import { requestTimeoutMs } from '../proposals/member-proposal.js';
import type { ReplicaOptions, ReplicaPorts } from '../options.js';
import { saveWatermarks } from '../raft/watermarks.js';
import { Proposer } from '../proposals/proposer.js';
import { ReadQueue } from '../reads/read-queue.js';
import { SlotTable } from '../raft/slot-table.js';
import type { DiskMeter } from './disk-meter.js';
import { LeaderPlacement } from './placement.js';
import { LeadershipTransfer, ProposalRelay } from './transfer.js';
import type { ReplicaView } from '../types.js';

export interface LeaderRoleParts {
  readonly replica: ReplicaView;
  readonly raft: RawNode;
  readonly slots: SlotTable;
  readonly leadership: Leadership;
  readonly proposer: Proposer;
  readonly reads: ReadQueue;
  readonly disk: DiskMeter;
  readonly isPublished: () => boolean;
  /** Schedules a drain of Raft's output. */
  readonly wake: () => void;
}

/** Reacts to changes of leadership, and runs the work that only the leader does. */
export class LeaderRole {
  readonly placement: LeaderPlacement;
  readonly relay: ProposalRelay;
  readonly election: FastElection;
  readonly #ports: ReplicaPorts;
  readonly #parts: LeaderRoleParts;
  readonly #grace: LeaseGrace;
  readonly #duties: LeaderDuties;
  /** 0 disables lease checkpoints. */
  readonly #checkpointMs: number;
  #refreshedTerm: Term = 0;

  constructor(options: ReplicaOptions, ports: ReplicaPorts, parts: LeaderRoleParts) {
    this.#ports = ports;
    this.#parts = parts;
    const { replica, proposer } = parts;
    const timeoutMs = requestTimeoutMs(replica.electionMs);
    this.#checkpointMs = options.leaseCheckpointMs ?? 0;
    this.relay = new ProposalRelay(parts.raft);
    this.election = new FastElection(options, parts.raft, replica);
    const transfer = new LeadershipTransfer(options.memberId, {
      ...parts,
      probe: ports.probe,
      // One election timeout for the transfer, and one for the election.
      started: () => this.relay.open(replica.nowMs + 2 * replica.electionMs),
      after: (delayMs, task) => replica.after(delayMs, task),
    });
    this.placement = new LeaderPlacement(options, { ...parts, probe: ports.probe, transfer });
    this.#grace = new LeaseGrace(replica.electionMs, 2 * options.tickMs, replica.nowMs);
    this.#duties = new LeaderDuties(
      {
        replica,
        propose: (p, done) => proposer.proposeInternal(p, timeoutMs, done),
        tasks: ports.hooks.leaderTasks,
        removeLeaving: (id, done) => {
          const requestId = proposer.nextRequestId();
          proposer.proposeConfChange(removalChange(id, requestId), requestId, timeoutMs, done);
        },
      },
      { clusterVersion: options.clusterVersion, leaseRetryMs: timeoutMs },
    );
  }

  /** Whether this member leads or is connected to the leader. Otherwise, a request would be lost. */
  get reachesLeader(): boolean {
    const { raft, replica, slots } = this.#parts;
    return raft.isLeader || (raft.leader !== 0 && replica.isConnected(slots.idOf(raft.leader)));
  }

  /** When the leader's background work is next due. It is in the past in any other role. */
  get dueMs(): number {
    return this.#duties.dueMs;
  }

  /** Handles a change of this member's role or of the leader. */
  update(state: SoftState): void {
    const { replica, raft, slots, leadership, reads } = this.#parts;
    const { nowMs, isLeader: wasLeader } = replica;
    const isLeader = state.role === 'leader';
    const leaderId = slots.idOf(state.leader);
    const changed = leadership.update(leaderId, isLeader, raft.term, nowMs);
    if (isLeader && !wasLeader) this.#promoteLessor(nowMs);
    if (!isLeader && wasLeader) {
      this.#ports.machine.leases.demote();
      this.#duties.stop();
      this.placement.stepDown();
      // These reads wait for entries that this member cannot apply.
      if (raft.isDiskStalled) reads.failAll('leader-changed');
    }
    if (!changed) return;
    if (!isLeader) {
      const ids = replica.machine.members.map((member) => member.id);
      saveWatermarks(this.#ports.watermarks, raft, slots, ids);
    }
    leadership.notifyListeners();
    if (leaderId !== 0n) this.resumeRequests();
  }

  /** Submits the requests that were waiting for a leader, or for a connection to it. */
  resumeRequests(): void {
    const { replica, proposer, reads } = this.#parts;
    proposer.proposeWaiting();
    reads.leaderKnown(replica.nowMs);
  }

  /**
   * Call this after applying an entry of the term that this member leads.
   *
   * A new leader may still have to apply entries of earlier terms, such as renewals that clear a
   * checkpoint. It therefore recomputes all lease deadlines when it applies the first entry of its own
   * term. No lease can be renewed before that, because a renewal waits for a linearizable read, which
   * waits for the same entry. No lease expires or is checkpointed before that either.
   */
  appliedOwn(term: Term): void {
    if (term === this.#refreshedTerm) return;
    this.#refreshedTerm = term;
    this.#promoteLessor(this.#parts.replica.nowMs);
  }

  /** Makes this member's lessor the primary. Deadlines are extended to allow for the election. */
  #promoteLessor(nowMs: number): void {
    this.#ports.machine.leases.promote(nowMs, this.#parts.replica.electionMs, this.#checkpointMs);
  }

  /** Call this on every poll, in any role. See `LeaseGrace`. */
  enforceLeaseDeadlines(nowMs: number, wasPaused: boolean): void {
    const { appliedIndex, lastIndex, machine } = this.#parts.replica;
    machine.leases.enforceDeadlines(this.#grace.poll(nowMs, wasPaused, appliedIndex, lastIndex));
  }

  poll(nowMs: number): void {
    const { replica, raft } = this.#parts;
    this.election.poll(nowMs);
    this.relay.poll(nowMs);
    this.placement.poll(nowMs);
    // Raft may have stepped down since the last drain, and an expiry must never carry the next
    // leader's term.
    if (!replica.isLeader || !raft.isLeader) return;
    if (replica.machine.appliedTerm === raft.term) this.#duties.poll(nowMs, raft.term);
  }
}

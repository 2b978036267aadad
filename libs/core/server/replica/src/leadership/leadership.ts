import { type Term, hexId, quorumOf } from '@conclave/base';
import type { SoftState } from '@conclave/raft';
import type { ReplicaContext } from '../context.js';
import { saveWatermarks } from '../raft/watermarks.js';
import type { Cancel, ReplicaErrorCode } from '../types.js';
import { FastElection } from './fast-election.js';
import { LeaderDuties } from './leader-duties.js';
import { LeaseGrace } from './lease-grace.js';

/** In election timeouts. The follower with the longest log may be the last to time out. */
const ELECTION_DURATION = 2;
/** Longer than a connection outlives a peer that has lost power. */
const FORMER_LEADER_MS = 10_000;

/** Tracks the current leader, replaces one that has disconnected, and runs the leader's own work. */
export class Leadership {
  readonly election: FastElection;
  readonly #context: ReplicaContext;
  readonly #grace: LeaseGrace;
  readonly #duties: LeaderDuties;
  readonly #listeners = new Set<() => void>();
  /** When this member lost each of its recent leaders. */
  readonly #formerLeaders = new Map<bigint, number>();
  leaderId = 0n;
  isLeader = false;
  /** When the current leader, or the last one if there is none, became known. */
  sinceMs = 0;
  /** When this member last lost its leader. */
  lostMs = Number.NEGATIVE_INFINITY;
  /** The term of the last known leader. */
  #term = 0;
  #isDiskStalled = false;
  /** The last term in which this member has applied an entry as the leader. */
  #refreshedTerm: Term = 0;

  constructor(context: ReplicaContext) {
    const { options, raft, replica } = context;
    this.#context = context;
    this.election = new FastElection(options, raft, replica);
    this.#grace = new LeaseGrace(replica.electionMs, 2 * options.tickMs, replica.nowMs);
    this.#duties = new LeaderDuties(context);
  }

  /** When the leader's background work is next due. It is in the past in any other role. */
  get dueMs(): number {
    return this.#duties.dueMs;
  }

  get hasUsableLeader(): boolean {
    return this.isLeader || (this.leaderId !== 0n && !this.#isDiskStalled);
  }

  /** Logs a change and notifies the listeners, because it affects `hasUsableLeader`. */
  setDiskStalled(isStalled: boolean): void {
    if (isStalled === this.#isDiskStalled) return;
    this.#isDiskStalled = isStalled;
    if (isStalled)
      this.#context.probe.log('warn', 'the disk has stalled; this member cannot store writes', {});
    else this.#context.probe.log('info', 'the disk has resumed', {});
    this.notifyListeners();
  }

  /** Returns whether the leader changed, which includes losing it. The caller notifies the listeners. */
  update(state: SoftState, nowMs: number): boolean {
    const { raft, slots, machine, watermarks } = this.#context;
    const { leaderId: before, isLeader: wasLeader } = this;
    this.leaderId = slots.idOf(state.leader);
    this.isLeader = state.role === 'leader';
    if (this.isLeader && !wasLeader) this.#promoteLessor(nowMs);
    if (!this.isLeader && wasLeader) {
      machine.leases.demote();
      this.#duties.stop();
    }
    if (this.leaderId === before) return false;
    this.#recordChange(before, this.leaderId, raft.term, nowMs);
    const ids = machine.members.map(({ id }) => id);
    if (!this.isLeader) saveWatermarks(watermarks, raft, slots, ids);
    return true;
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
    this.#promoteLessor(this.#context.replica.nowMs);
  }

  /** Makes this member's lessor the primary. Deadlines are extended to allow for the election. */
  #promoteLessor(nowMs: number): void {
    const { machine, replica, options } = this.#context;
    machine.leases.promote(nowMs, replica.electionMs, options.leaseCheckpointMs ?? 0);
  }

  /** Call this on every poll, in any role. See `LeaseGrace`. */
  enforceLeaseDeadlines(nowMs: number, wasPaused: boolean): void {
    const { appliedIndex, lastIndex, machine } = this.#context.replica;
    machine.leases.enforceDeadlines(this.#grace.poll(nowMs, wasPaused, appliedIndex, lastIndex));
  }

  poll(nowMs: number): void {
    const { replica, raft } = this.#context;
    this.election.poll(nowMs);
    // Raft may have stepped down since the last drain, and an expiry must never carry the next
    // leader's term.
    if (!replica.isLeader || !raft.isLeader) return;
    if (replica.machine.appliedTerm === raft.term) this.#duties.poll(nowMs, raft.term);
  }

  #recordChange(before: bigint, leaderId: bigint, term: Term, nowMs: number): void {
    this.#logChange(before, leaderId, term);
    for (const [id, lostMs] of this.#formerLeaders) {
      if (nowMs - lostMs >= FORMER_LEADER_MS) this.#formerLeaders.delete(id);
    }
    this.#formerLeaders.set(before, nowMs);
    if (leaderId === 0n) this.lostMs = nowMs;
    // The same leader returns in the same term after a connection was reset.
    if (leaderId === 0n || term === this.#term) return;
    this.#term = term;
    this.sinceMs = nowMs;
    this.#context.probe.count('etcd_server_leader_changes_seen_total');
  }

  /**
   * Reports whether a peer has stopped sending the messages that this member expects: a follower while
   * this member leads, or a leader that was replaced for that reason. After a freeze or a power loss,
   * its connections stay open for several seconds. `receivedMs` is the time of its last message.
   */
  #isSilent(id: bigint, receivedMs: number): boolean {
    const { nowMs, electionMs } = this.#context.replica;
    if (this.isLeader && nowMs - Math.max(receivedMs, this.sinceMs) >= electionMs) return true;
    const lostMs = this.#formerLeaders.get(id) ?? Number.NEGATIVE_INFINITY;
    return nowMs - lostMs < FORMER_LEADER_MS && lostMs - receivedMs >= electionMs / 2;
  }

  /** Logs etcd's exact messages, because alert rules match on them. */
  #logChange(before: bigint, leaderId: bigint, term: number): void {
    const self = hexId(this.#context.options.memberId);
    const [from, to] = [hexId(before), hexId(leaderId)];
    const what =
      leaderId === 0n
        ? `lost leader ${from}`
        : before === 0n
          ? `elected leader ${to}`
          : `changed leader from ${from} to ${to}`;
    const leader = leaderId === 0n ? from : to;
    const fields = { caller: 'raft/node', 'local-member-id': self, term, leader };
    this.#context.probe.log('info', `raft.node: ${self} ${what} at term ${term}`, fields);
  }

  onChange(listener: () => void): Cancel {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  notifyListeners(): void {
    // A listener can cancel another one.
    for (const listener of [...this.#listeners]) if (this.#listeners.has(listener)) listener();
  }

  /** See `ReplicaView.connectedForMs`. */
  connectedForMs(id: bigint): number {
    const { transport, replica } = this.#context;
    if (id === replica.memberId) return Number.POSITIVE_INFINITY;
    const sinceMs = transport.connectedSinceMs(id);
    if (sinceMs === null || this.#isSilent(id, transport.receivedMs(id))) return 0;
    return Math.max(1, replica.nowMs - sinceMs);
  }

  /** See `ReplicaView.electionLeftMs`. */
  get electionLeftMs(): number {
    if (this.leaderId !== 0n || !this.#isConnectedToQuorum()) return 0;
    const { electionMs, nowMs } = this.#context.replica;
    return Math.max(0, this.lostMs + ELECTION_DURATION * electionMs - nowMs);
  }

  /** Returns the most likely reason why a proposal made at `startMs` timed out. */
  timeoutReason(startMs: number): ReplicaErrorCode {
    const { replica } = this.#context;
    const { leaderId, isLeader, sinceMs } = this;
    const lostMs = sinceMs - ELECTION_DURATION * replica.electionMs;
    if (startMs > lostMs && startMs < sinceMs) return 'timeout-leader-failed';
    if (leaderId === 0n) return 'timeout-connection-lost';
    const isConnected = isLeader ? this.#isConnectedToQuorum() : replica.isConnected(leaderId);
    return isConnected ? 'timeout' : 'timeout-connection-lost';
  }

  #isConnectedToQuorum(): boolean {
    const { replica, machine } = this.#context;
    const voters = machine.members.filter((member) => !member.isLearner);
    return voters.filter(({ id }) => replica.isConnected(id)).length >= quorumOf(voters.length);
  }
}

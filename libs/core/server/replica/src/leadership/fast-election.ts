/**
 * Starts an election as soon as the leader's connection closes, instead of after the election timeout
 * (ADR 27). This is safe because neither reads nor lease renewals depend on time.
 *
 * The follower forgets the leader, so it queues its requests and is free to vote. It campaigns with
 * PreVote only. If just this connection broke, the other members ignore the request, and the next
 * heartbeat restores the leader in the same term.
 *
 * Voters campaign in turn, at a pace that follows the round-trip time. Campaigns that overlap anyway are
 * resolved during PreVote, before any term is spent: see `preVoteRequested`. If the vote is split
 * nevertheless, it is repeated at the same pace. Both also apply to an election after a timeout.
 */
import { type Term, quorumOf } from '@conclave/base';
import type { RawNode } from '@conclave/raft';
import type { RaftMessage } from '@conclave/wire';
import type { ReplicaOptions } from '../options.js';
import type { ReplicaView } from '../types.js';

/** In ticks. The first delay lets the other followers notice the loss too. */
const FIRST_DELAY = 0.1;
/** In ticks. Voters campaign in the order of their IDs, this far apart plus the travel time of a request. */
const RANK_DELAY = 0.4;
/** A rival repeats its request in every round until it has a quorum, which extends this delay. */
const DEFERRED_ROUNDS = 2;
/** In election timeouts. After that, only Raft's own timer starts elections. */
const DURATION = 2;

type Options = Pick<ReplicaOptions, 'preVote' | 'tickMs'>;

interface Attempt {
  /** The term of the lost leader, or of the split vote. */
  readonly lostTerm: Term;
  readonly endMs: number;
  /** The time from the start of a term's first round to this member's campaign. */
  readonly delayMs: number;
  /** The time in which every voter campaigns once. */
  readonly roundMs: number;
  /** The next campaign, or null while an election is in progress. */
  next: { readonly term: Term; dueMs: number } | null;
}

export class FastElection {
  readonly #options: Options;
  readonly #raft: RawNode;
  readonly #replica: ReplicaView;
  #attempt: Attempt | null = null;
  /** Whether an attempt has started since the last leader was known. A split vote starts no second one. */
  #hasAttempted = false;

  constructor(options: Options, raft: RawNode, replica: ReplicaView) {
    this.#options = options;
    this.#raft = raft;
    this.#replica = replica;
  }

  /** Call this when the connection on which Raft's current leader sends has closed. */
  leaderDisconnected(leaderId: bigint): void {
    const voters = this.#connectedVoters().filter((id) => id !== leaderId);
    if (!this.#canAttempt(voters)) return;
    this.#raft.forgetLeader();
    this.#start(voters);
  }

  /**
   * Call this after Raft has handled a PreVote request. If Raft granted it, the sender is about to start an
   * election, and a campaign of this member would only split the vote.
   *
   * Of two pre-candidates, the one with the shorter log, or else the higher ID, withdraws. Messages arrive
   * in order, so it sees the rival's request before the rival's grant.
   */
  preVoteRequested(from: bigint, { term, index, logTerm }: RaftMessage): void {
    const raft = this.#raft;
    if (raft.leader !== 0 || term <= raft.term || !this.#isEnabled) return;
    const lead = raft.compareLog(index, logTerm);
    if (lead < 0) return;
    const { memberId, nowMs } = this.#replica;
    if (raft.role === 'pre-candidate' && lead === 0 && memberId < from) return;
    raft.withdrawPreVote();
    const attempt = this.#attempt;
    if (attempt?.next == null) return;
    attempt.next.dueMs = Math.max(attempt.next.dueMs, nowMs + DEFERRED_ROUNDS * attempt.roundMs);
  }

  #connectedVoters(): bigint[] {
    return this.#replica.machine.confState.voters.filter((id) => this.#replica.isConnected(id));
  }

  get #isEnabled(): boolean {
    return this.#options.preVote;
  }

  #canAttempt(voters: readonly bigint[]): boolean {
    return this.#isEnabled && voters.includes(this.#replica.memberId);
  }

  #start(voters: readonly bigint[]): void {
    const { tickMs } = this.#options;
    const { machine, memberId, nowMs, electionMs } = this.#replica;
    const quorum = quorumOf(machine.confState.voters.length);
    // Without a quorum, the campaigns would only fill the log.
    if (voters.length < quorum) return;
    // A campaign waits for the nearest quorum, so a single distant voter does not slow the others down.
    const roundTrips = voters.map((id) => this.#replica.roundTripMs([id])).sort((a, b) => a - b);
    const roundTripMs = roundTrips[quorum - 1] as number;
    const turnMs = RANK_DELAY * tickMs + roundTripMs / 2;
    const { term } = this.#raft;
    const rank = voters.filter((id) => id < memberId).length;
    const delayMs = FIRST_DELAY * tickMs + rank * turnMs;
    this.#hasAttempted = true;
    this.#attempt = {
      lostTerm: term,
      endMs: nowMs + DURATION * electionMs,
      delayMs,
      roundMs: voters.length * turnMs,
      next: { term, dueMs: nowMs + delayMs },
    };
  }

  /** Whether the rejections leave a candidate no quorum, given that the lost leader does not vote. */
  #isVoteSplit(): boolean {
    const rejections = this.#raft.voteRejections;
    if (rejections === 0) return false;
    const all = this.#replica.machine.confState.voters.length;
    return Math.min(this.#connectedVoters().length, all - 1) - rejections < quorumOf(all);
  }

  poll(nowMs: number): void {
    const raft = this.#raft;
    if (raft.leader !== 0) this.#hasAttempted = false;
    else if (!this.#hasAttempted && raft.role === 'candidate' && this.#isVoteSplit()) {
      const voters = this.#connectedVoters();
      if (this.#canAttempt(voters)) this.#start(voters);
    }
    const attempt = this.#attempt;
    if (attempt === null) return;
    if (raft.leader !== 0 || nowMs >= attempt.endMs) {
      this.#attempt = null;
      return;
    }
    // An election that can still succeed is never interrupted, however slow the disks or links are.
    const isElecting =
      raft.role === 'candidate'
        ? !this.#isVoteSplit()
        : raft.role === 'follower' && raft.term > attempt.lostTerm;
    if (isElecting) attempt.next = null;
    else if (attempt.next?.term !== raft.term) {
      attempt.next = { term: raft.term, dueMs: nowMs + attempt.delayMs };
    } else if (nowMs >= attempt.next.dueMs) {
      attempt.next.dueMs = nowMs + attempt.roundMs;
      raft.campaign();
    }
  }
}

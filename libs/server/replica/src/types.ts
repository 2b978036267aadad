import type { Channel, Clock, Index, Revision, StatusCode, Term, TraceSpan } from '@conclave/base';
import type { Caller } from '@conclave/auth';
import type { Machine } from '@conclave/statemachine';
import type { WatchHub } from '@conclave/watch';
import type { ApplyResult } from '@conclave/statemachine';
import type { ConfChange } from '@conclave/wire';
import type { Timeline } from './timeline.js';

/** Why a proposal or read got no result. `api` maps these to etcd's code and text. */
export type ReplicaErrorCode =
  | 'no-leader'
  /** Time ran out; outcome unknown for a proposal. */
  | 'timeout'
  | 'timeout-leader-failed'
  | 'timeout-connection-lost'
  | 'leader-changed'
  | 'too-many-requests'
  | 'request-too-large'
  | 'stopped'
  | 'not-leader'
  | 'bad-transferee'
  | 'transfer-timeout'
  /** The client's own deadline or cancellation. */
  | 'deadline'
  | 'cancelled';

export type ProposalResult =
  | { readonly ok: true; readonly result: ApplyResult; readonly term: Term }
  | { readonly ok: false; readonly code: ReplicaErrorCode };

/** Where a request came from, for the trail. */
export interface Origin {
  /** As the connection of the client is called. */
  readonly client: string;
  /** As that of its gateway is called; '': it came without one. */
  readonly gateway: string;
}

export const NO_ORIGIN: Origin = Object.freeze({ client: '', gateway: '' });

/** A request to go through the log: InternalRaftRequest.<field> = body, under a header. */
export interface Proposal {
  /** Field number inside InternalRaftRequest (4 put, 5 delete_range, 6 txn, ...). */
  readonly field: number;
  /** The request's own bytes; not changed afterwards. */
  readonly body: Uint8Array;
  /** 0n: not under a session. */
  readonly session: bigint;
  readonly sequence: number;
  readonly lowestUnanswered: number;
  /** By whose rights it is judged where it is applied. Absent: nobody's. */
  readonly caller?: Caller;
  /** Where whoever asks is. Absent: nobody asks. */
  readonly origin?: Origin;
  /** The span of the request, which the entry made of it continues; null or absent: not traced. */
  readonly trace?: TraceSpan | null;
}

/** Told once: null when it worked. */
export type ReplicaDone = (error: ReplicaErrorCode | null) => void;

/** Cancels what was asked; its callback is not called any more. */
export type Cancel = () => void;

/** Told once of each proposal of a group, by its place there. */
export type GroupDone = (result: ProposalResult, at: number) => void;

/** Cancels the one at this place. */
export type GroupCancel = (at: number) => void;

/** What `api` needs of its member. All callbacks run at most once, in a later turn or this one. */
export interface ReplicaView {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly machine: Machine;
  readonly watches: WatchHub;
  readonly term: Term;
  /** 0n: unknown. */
  readonly leaderId: bigint;
  /** False without a leader, and on a follower with a stalled disk: clients should use another member. */
  readonly hasUsableLeader: boolean;
  /** True while a write to the log has been pending for an election timeout or longer. */
  readonly isDiskStalled: boolean;
  readonly isLeader: boolean;
  readonly isLearner: boolean;
  readonly commitIndex: Index;
  readonly lastIndex: Index;
  readonly appliedIndex: Index;
  readonly clock: Clock;
  /** Monotonic milliseconds of this turn. */
  readonly nowMs: number;
  /** Election timeout in milliseconds. */
  readonly electionMs: number;
  /** Where requests waited, for those that turn out slow. */
  readonly timeline: Timeline;

  propose(proposal: Proposal, timeoutMs: number, done: (result: ProposalResult) => void): Cancel;
  /** The same for some that came together, at most `PROPOSAL_GROUP_MAX`: each costs less so. */
  proposeGroup(group: readonly Proposal[], timeoutMs: number, done: GroupDone): GroupCancel;
  proposeConfChange(
    change: ConfChange,
    requestId: bigint,
    timeoutMs: number,
    done: (result: ProposalResult) => void,
  ): Cancel;
  /** A number no other request of the cluster has; for ConfChange contexts and the like. */
  nextRequestId(): bigint;
  /** Calls done(null) once a linearizable read may be served from `machine.store`. */
  linearizableRead(timeoutMs: number, done: ReplicaDone, trace?: TraceSpan | null): Cancel;
  /** Hands the lead to the voter `to`; done(null) once it has it. */
  transferLeader(to: bigint, timeoutMs: number, done: ReplicaDone): void;
  /** Runs once applied >= index; for TimeToLive's wait. */
  whenApplied(index: Index, timeoutMs: number, done: (ok: boolean) => void): Cancel;
  /** Calls to another member; null: not linked, or it is ourselves. The first question dials. */
  memberChannel(id: bigint): Channel | null;
  /** True while Raft hears `id` (or it is ourselves). */
  isConnected(id: bigint): boolean;
  /** Milliseconds since `id` was last connected without a break; 0 when it is not. */
  connectedForMs(id: bigint): number;
  /** Match index of a member as the leader knows it; null when not leading. */
  matchIndex(id: bigint): Index | null;
  /**
   * Gives back the disk space that compactions free, which happens by itself, only later; `done` once the
   * sizes say so, at once if there is nothing to give back.
   */
  freeSpace(done: () => void): void;
  /** Told on every change of leader or term, until the returned Cancel is called. */
  onLeaderChange(listener: () => void): Cancel;
  /** Calls `task` once, `delayMs` of ticks later. */
  after(delayMs: number, task: () => void): Cancel;
}

export interface CallFailure {
  readonly code: StatusCode;
  readonly message: string;
}

export type { Revision };

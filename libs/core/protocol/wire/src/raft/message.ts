import type { Index, Term } from '@conclave/base';
import type { TimelineStamp } from './timeline.js';
import type { TimingStamp } from './timing.js';

/**
 * The types of Raft's messages and persistent state.
 *
 * Member IDs are `bigint` on the wire and on disk. Inside the `raft` package, a member is a small
 * *slot* number that the replica assigns, so `from` and `to` in a `RaftMessage` are slots.
 */

export const EntryType = {
  /** An InternalRaftRequest, or no data for the first entry of a term without an epoch. */
  NORMAL: 0,
  /** An encoded `ConfChange`, or no data to leave a joint configuration. */
  CONF_CHANGE: 1,
} as const;
export type EntryType = (typeof EntryType)[keyof typeof EntryType];

/** Immutable, because the log, messages and the state machine share the same object. */
export interface Entry {
  readonly term: Term;
  readonly index: Index;
  readonly type: EntryType;
  readonly data: Uint8Array;
}

/** The stored form, in which `vote` is a member ID or 0n. */
export interface HardState {
  readonly term: Term;
  readonly vote: bigint;
  readonly commit: Index;
}

/** The stored form. IDs are sorted, and no learner is an incoming or outgoing voter. */
export interface ConfState {
  readonly voters: readonly bigint[];
  readonly learners: readonly bigint[];
  readonly votersOutgoing: readonly bigint[];
  readonly learnersNext: readonly bigint[];
  readonly autoLeave: boolean;
}

export const ConfChangeType = { ADD_VOTER: 0, REMOVE: 1, ADD_LEARNER: 2 } as const;
export type ConfChangeType = (typeof ConfChangeType)[keyof typeof ConfChangeType];

/**
 * `AUTO` applies a single change directly, and several through a joint configuration that is left
 * automatically. `SOLE` replaces the configuration with one voter; only the last surviving member
 * of a cluster writes it, to its own log.
 */
export const ConfChangeTransition = {
  AUTO: 0,
  JOINT_AUTO_LEAVE: 1,
  JOINT_EXPLICIT: 2,
  SOLE: 3,
} as const;
export type ConfChangeTransition = (typeof ConfChangeTransition)[keyof typeof ConfChangeTransition];

export interface ConfChange {
  readonly transition: ConfChangeTransition;
  /** At most 64. An empty list leaves the joint configuration. */
  readonly changes: readonly { readonly type: ConfChangeType; readonly id: bigint }[];
  /** Opaque to Raft. Holds the member attributes and request ID for the state machine. */
  readonly context: Uint8Array;
}

/** A snapshot replaces the log up to and including `index`. */
export interface SnapshotMeta {
  readonly index: Index;
  readonly term: Term;
  readonly confState: ConfState;
}

export const MessageType = {
  APPEND: 1,
  APPEND_RESPONSE: 2,
  HEARTBEAT: 3,
  /** Follower to leader: acknowledges a heartbeat, and may have a `report`. */
  HEARTBEAT_RESPONSE: 4,
  VOTE: 5,
  VOTE_RESPONSE: 6,
  PRE_VOTE: 7,
  PRE_VOTE_RESPONSE: 8,
  /** Leader to follower: announces `snapshot`, which is streamed on a separate connection. */
  SNAPSHOT: 9,
  TIMEOUT_NOW: 10,
  /** Follower to leader: requests a read index. `context` identifies the request. */
  READ_INDEX: 11,
  READ_INDEX_RESPONSE: 12,
  /** Follower to leader: a forwarded proposal in `entries` (index and term 0). */
  PROPOSE: 13,
  /** Follower to leader: transfer leadership to the slot in `context`, or to `from` if it is 0. */
  TRANSFER_LEADER: 14,

  // These types have no term and no number on the link. See `heartbeat-response.ts`.

  /** To any peer: requests the peer's record of what the sender has acknowledged. */
  WATERMARK_REQUEST: 101,
  /** Has a `watermark`. */
  WATERMARK_RESPONSE: 102,
  /** To any peer: has only the stamps, needs no response, and is not passed to Raft. */
  NOTICE: 103,
} as const;
export type MessageType = (typeof MessageType)[keyof typeof MessageType];

/** The values of `context` in the types that use it as a flag. It is 0 if the flag is not set. */
export const ContextFlag = {
  /** VOTE: the leader has requested this election, so voters disregard its lease. */
  LEADER_TRANSFER: 1,
  /** PROPOSE: the entries may be appended only in the message's term. */
  TERM_BOUND: 1,
  /**
   * APPEND: it is empty and only advances the commit index. The follower responds only to reject it,
   * which saves a quarter of the messages of a write. If an earlier acknowledgement was lost, the
   * next heartbeat response makes the leader send an ordinary append.
   */
  COMMIT_ONLY: 1,
} as const;

/** What a follower reports to the leader for leader placement (ADR 19). */
export interface FollowerReport {
  readonly priority: number;
  readonly diskLatencyMs: number;
  readonly appliedIndex: Index;
  /** The number of voters that the member is connected to, including itself. */
  readonly connectedVoters: number;
  /** False if the member is starting or stopping, or its disk has stalled. */
  readonly canLead: boolean;
  /** True if the member recently chose the current leader on an operator's request. */
  readonly holdsLeader: boolean;
  /** True if the member recently gave up leadership because it was slow. */
  readonly hasYielded: boolean;
}

/** What the sender has recorded about the receiver, which compares it with its own log. */
export interface WatermarkReport {
  /** The highest term and committed index that the receiver has acknowledged. */
  readonly term: Term;
  readonly index: Index;
  readonly senderTerm: Term;
  /** The receiver's match index if the sender leads `senderTerm`, and otherwise 0. */
  readonly match: Index;
}

/** All message types share one object shape. Unused fields are 0, false, null or empty. */
export interface RaftMessage {
  readonly type: MessageType;
  /** The receiver's slot. Implied by the frame and not encoded. */
  readonly to: number;
  /** The sender's slot. Implied by the frame and not encoded. */
  readonly from: number;
  readonly term: Term;
  /** APPEND: the term of the preceding entry. Votes: the candidate's last term. */
  readonly logTerm: Term;
  /**
   * APPEND: the index of the preceding entry. APPEND_RESPONSE: the acknowledged or rejected index.
   * Votes: the candidate's last index. READ_INDEX_RESPONSE: the read index.
   */
  readonly index: Index;
  /** A rejected vote may carry the voter's commit index, with its term in `logTerm`. */
  readonly commit: Index;
  readonly reject: boolean;
  /** In a rejected append: the last index that may match, with its term in `logTerm`. */
  readonly rejectHint: Index;
  /**
   * Heartbeats: the leader's read context. READ_INDEX and its response: the request's number. VOTE,
   * PROPOSE and APPEND: a `ContextFlag`. Otherwise 0. Always a safe integer.
   */
  readonly context: number;
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMeta | null;
  /** Only in a WATERMARK_RESPONSE. */
  readonly watermark?: WatermarkReport | undefined;
  /** Only in a HEARTBEAT_RESPONSE. Added and read by the replica; Raft ignores it. */
  readonly report?: FollowerReport | undefined;
  /** Added and checked by the replica; Raft ignores it. */
  readonly timeline?: TimelineStamp | undefined;
  /** Like `timeline`. */
  readonly timing?: TimingStamp | undefined;
}

/** The prepared states from which the search starts, and the bounds of each search. */
import type { RaftConfig } from '@conclave/raft';
import { type ConfChange, ConfChangeTransition, ConfChangeType } from '@conclave/wire';

/**
 * A crash loses pending writes, and the member restarts at once. Its state machine retains as much as
 * Raft allowed it to persist, or nothing with `crash-unflushed`.
 */
export type Action =
  | 'campaign'
  | 'heartbeat'
  | 'propose'
  | 'read'
  | 'change'
  | 'leave-joint'
  | 'crash'
  | 'crash-unflushed';
export type Event = readonly [slot: number, action: Action];

/** `deliver` and `settle` also complete all pending writes and batches. */
interface Preparation {
  run(...event: Event): void;
  deliver(from: number, to: number): void;
  /** Delivers messages among these members until none is left. */
  settle(...slots: number[]): void;
  dropMessages(): void;
}

export interface Scenario {
  readonly name: string;
  /** Slots are consecutive from 1, voters first. */
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  /** On these members, a write is a separate step, and entries are applied ahead of it. */
  readonly slowDisks: readonly number[];
  /** On these members, applying a batch is a separate step. */
  readonly slowStateMachines: readonly number[];
  /** After the preparation, all messages between the members of each pair are lost. */
  readonly brokenLinks: readonly (readonly [number, number])[];
  readonly config?: Partial<RaftConfig>;
  /** The membership change that the action `change` proposes. */
  readonly change?: Omit<ConfChange, 'context'>;
  prepare(cluster: Preparation): void;
  /** Each occurs at most once, at any point of the search. */
  readonly events: readonly Event[];
  /** A deep search adds one of these to `events`. */
  readonly deepEvents: readonly Event[];
  /** The IDs of the mutants that the search must detect, each with the invariant that it violates. */
  readonly mutants: Readonly<Record<string, string>>;
}

const { ADD_VOTER, REMOVE } = ConfChangeType;
const THREE_VOTERS = {
  voters: [1, 2, 3],
  learners: [],
  slowDisks: [],
  slowStateMachines: [],
  brokenLinks: [],
};

/** Member 1 has an uncommitted entry of term 2 at index 2. Member 3 leads term 3, and has another. */
function divergeLogs(cluster: Preparation): void {
  cluster.run(1, 'campaign');
  cluster.settle(1, 2, 3);
  cluster.run(1, 'propose');
  cluster.dropMessages();
  cluster.run(3, 'campaign');
  cluster.deliver(3, 1);
  cluster.deliver(3, 2);
  cluster.deliver(2, 3);
  cluster.dropMessages();
}

/**
 * Member 4 replaces member 3, and the leader is about to commit the joint configuration.
 * Members 1 and 4 are a majority of the new voters, while 2 and 3 can still elect a leader of the old.
 */
const FOLLOWER_READ: Scenario = {
  ...THREE_VOTERS,
  name: 'follower-read',
  learners: [4],
  brokenLinks: [
    [1, 3],
    [2, 4],
  ],
  change: {
    transition: ConfChangeTransition.JOINT_EXPLICIT,
    changes: [
      { type: ADD_VOTER, id: 4n },
      { type: REMOVE, id: 3n },
    ],
  },
  prepare(cluster) {
    cluster.run(1, 'campaign');
    cluster.settle(1, 2, 3, 4);
    cluster.run(1, 'change');
    for (const slot of [2, 3, 4]) cluster.deliver(1, slot);
    cluster.deliver(4, 1);
  },
  events: [
    [2, 'campaign'],
    [4, 'read'],
  ],
  deepEvents: [
    [4, 'crash'],
    [1, 'leave-joint'],
    [1, 'crash-unflushed'],
  ],
  mutants: { 534: 'a read includes all earlier commits' },
};

/**
 * Member 3 has committed its own removal, and its last messages are lost. Its rejections carry that
 * commit index to member 2, whose log matches, and to member 1, whose log is as long but differs.
 */
const REJECTED_VOTE: Scenario = {
  ...THREE_VOTERS,
  name: 'rejected-vote',
  slowStateMachines: [2],
  config: { preVote: true },
  change: { transition: ConfChangeTransition.AUTO, changes: [{ type: REMOVE, id: 3n }] },
  prepare(cluster) {
    cluster.run(1, 'campaign');
    cluster.settle(1, 2, 3);
    cluster.run(1, 'propose');
    cluster.run(1, 'propose');
    cluster.run(1, 'crash');
    cluster.run(3, 'campaign');
    cluster.settle(2, 3);
    cluster.run(3, 'change');
    cluster.deliver(3, 2);
    cluster.run(3, 'propose');
    cluster.deliver(2, 3);
    cluster.dropMessages();
  },
  events: [
    [1, 'campaign'],
    [2, 'campaign'],
  ],
  deepEvents: [[2, 'crash-unflushed']],
  mutants: { 540: 'committed entries agree' },
};

/** A new leader replaces an entry of member 1, whose disk may still have the old one when it applies. */
const APPLY_AHEAD: Scenario = {
  ...THREE_VOTERS,
  name: 'apply-ahead',
  slowDisks: [1, 3],
  change: { transition: ConfChangeTransition.AUTO, changes: [{ type: REMOVE, id: 2n }] },
  prepare(cluster) {
    divergeLogs(cluster);
    cluster.run(3, 'heartbeat');
    cluster.settle(2, 3);
    cluster.deliver(3, 1);
    cluster.deliver(1, 3);
  },
  events: [
    [3, 'change'],
    [1, 'crash'],
  ],
  deepEvents: [[3, 'crash']],
  mutants: { 541: 'an applied configuration is durable', 542: 'a flushed entry is durable' },
};

/** Figure 8 of the Raft paper. With one entry per append, an old entry reaches a quorum by itself. */
const EARLIER_TERM: Scenario = {
  ...THREE_VOTERS,
  name: 'earlier-term',
  brokenLinks: [[1, 3]],
  config: { messageBytesMax: 1 },
  prepare(cluster) {
    divergeLogs(cluster);
    cluster.run(1, 'campaign');
    cluster.deliver(1, 3);
    cluster.deliver(1, 2);
    cluster.deliver(2, 1);
  },
  events: [[3, 'campaign']],
  deepEvents: [
    [1, 'crash'],
    [2, 'crash'],
    [3, 'heartbeat'],
    [1, 'propose'],
  ],
  mutants: { 4: 'every quorum has the committed entries' },
};

export const SCENARIOS = [FOLLOWER_READ, REJECTED_VOTE, APPLY_AHEAD, EARLIER_TERM];

/** The Raft checker's model of a member, built from the member's writes and messages. */
import type { RawNode, SlotConfState, SlotHardState } from '@conclave/raft';
import type { Entry } from '@conclave/wire';
import { ShadowLog } from './shadow-log.js';

/** The view of a member that a checker may inspect. */
export interface CheckedMember {
  readonly slot: number;
  readonly node: RawNode;
  readonly confState: SlotConfState;
}

/** An append that was emitted but is not durable yet. */
export interface EmittedAppend {
  readonly sequence: number;
  readonly hardState: SlotHardState | null;
  /** Index of the first entry; 0 without entries. */
  readonly first: number;
  readonly chains: readonly number[];
  readonly terms: readonly number[];
}

export class MemberModel {
  term = 0;
  vote = 0;
  commit = 0;
  applied = 0;
  durableTerm = 0;
  durableVote = 0;
  /** By past term, the last index that was durable in that term. */
  readonly heldIn = new Map<number, number>();
  readonly log = new ShadowLog();
  readonly durable = new ShadowLog();
  /** By index: entries not yet known to be committed. */
  readonly entries: (Entry | undefined)[] = [];
  readonly inFlight: EmittedAppend[] = [];
  readonly votes = new Map<number, number>();
  elected = 0;
  /** Whether it is a leader that has committed entries that it has not emitted for writing yet. */
  holding = false;
  leading = 0;
  /** Whether it was the leader at any time since the last check. */
  led = false;
  /** Its previous configuration, if it has applied a change since the last check. */
  before: SlotConfState | null = null;

  votedDurably(term: number, vote: number): boolean {
    return this.durableTerm > term || (this.durableTerm === term && this.durableVote === vote);
  }
}

export function isMember(
  { voters, votersOutgoing, learners }: SlotConfState,
  slot: number,
): boolean {
  return voters.includes(slot) || learners.includes(slot) || votersOutgoing.includes(slot);
}

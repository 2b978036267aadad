/** What the judge of Raft keeps of each member, from what went to its disk and out. */
import type { SlotConfState, SlotHardState } from '@conclave/raft';
import type { Entry } from '@conclave/wire';
import { ShadowLog } from './shadow-log.js';

/** An append that was given out and is not durable. */
export interface Emitted {
  readonly sequence: number;
  readonly hardState: SlotHardState | null;
  /** Index of the first entry; 0 without entries. */
  readonly first: number;
  readonly chains: readonly number[];
  readonly terms: readonly number[];
}

/** All that is known of one member. */
export class Picture {
  term = 0;
  vote = 0;
  commit = 0;
  applied = 0;
  durableTerm = 0;
  durableVote = 0;
  /** By term that went by: the last index that was durable in it. */
  readonly heldIn = new Map<number, number>();
  readonly log = new ShadowLog();
  readonly durable = new ShadowLog();
  /** By index: entries not yet known to be committed. */
  readonly entries: (Entry | undefined)[] = [];
  readonly inFlight: Emitted[] = [];
  readonly votes = new Map<number, number>();
  elected = 0;
  /** It leads, and committed more than it could give out to be written. */
  holding = false;
  leading = 0;
  /** It led at some time since it was looked at last. */
  led = false;
  /** Its configuration before a change that it applied since it was looked at last. */
  before: SlotConfState | null = null;

  votedDurably(term: number, vote: number): boolean {
    return this.durableTerm > term || (this.durableTerm === term && this.durableVote === vote);
  }
}

/**
 * Tracks the active configuration, the `Progress` of each member and the votes of the current
 * election. All quorum decisions are made here, over both halves of a joint configuration.
 */
import { type Index } from '@conclave/base';
import { assertConfState, EMPTY_CONF_STATE } from '../membership/conf-change.js';
import { Inflights } from './inflights.js';
import { Progress } from './progress.js';
import { type AckedIndexes, jointIndex, jointVote, type VoteResult } from './quorum.js';
import type { Slot, SlotConfState } from '../types.js';

export class Tracker {
  confState: SlotConfState = EMPTY_CONF_STATE;
  /** Sorted by slot, so that the leader sends in a deterministic order. */
  peers: readonly Progress[] = [];
  readonly votes = new Map<Slot, boolean>();
  readonly #bySlot = new Map<Slot, Progress>();
  readonly #messagesMax: number;
  readonly #bytesMax: number;
  readonly #matches: AckedIndexes;
  readonly #readAcks: AckedIndexes;

  constructor(inflightMessagesMax: number, inflightBytesMax: number) {
    this.#messagesMax = inflightMessagesMax;
    this.#bytesMax = inflightBytesMax;
    this.#matches = { acked: (slot) => this.#bySlot.get(slot)?.match ?? 0 };
    this.#readAcks = { acked: (slot) => this.#bySlot.get(slot)?.readAck ?? 0 };
  }

  get(slot: Slot): Progress | undefined {
    return this.#bySlot.get(slot);
  }

  /**
   * Switches to a new configuration. Remaining members keep their progress; new ones start at
   * `next`.
   */
  change(confState: SlotConfState, next: Index): void {
    assertConfState(confState);
    const learners = new Set(confState.learners);
    const members = new Set([
      ...confState.voters,
      ...confState.votersOutgoing,
      ...confState.learners,
    ]);
    for (const slot of this.#bySlot.keys()) {
      if (!members.has(slot)) this.#bySlot.delete(slot);
    }
    for (const slot of members) {
      let peer = this.#bySlot.get(slot);
      if (peer === undefined) {
        const window = new Inflights(this.#messagesMax, this.#bytesMax);
        peer = new Progress(slot, next, learners.has(slot), window);
        // Start as active, so that CheckQuorum does not fail before the new member can respond.
        peer.recentActive = true;
        this.#bySlot.set(slot, peer);
      }
      peer.learner = learners.has(slot);
    }
    this.peers = [...this.#bySlot.values()].sort((a, b) => a.slot - b.slot);
    this.confState = confState;
  }

  isVoter(slot: Slot): boolean {
    return this.confState.voters.includes(slot) || this.confState.votersOutgoing.includes(slot);
  }

  /** True if these one or two members are a quorum. */
  isQuorum(one: Slot, other: Slot = one): boolean {
    const present = { acked: (slot: Slot) => (slot === one || slot === other ? 1 : 0) };
    return jointIndex(this.confState.voters, this.confState.votersOutgoing, present) === 1;
  }

  /** The highest index that is durable on a quorum. */
  quorumMatch(): Index {
    return jointIndex(this.confState.voters, this.confState.votersOutgoing, this.#matches);
  }

  /** The highest read round that a quorum has confirmed. */
  quorumReadAck(): number {
    return jointIndex(this.confState.voters, this.confState.votersOutgoing, this.#readAcks);
  }

  /**
   * Returns whether a quorum, counting `self`, was active since the last call, and resets the
   * flags.
   */
  takeQuorumActive(self: Slot): boolean {
    const active = new Map<Slot, boolean>();
    for (const peer of this.peers) {
      active.set(peer.slot, peer.slot === self || peer.recentActive);
      peer.recentActive = peer.slot === self;
    }
    return jointVote(this.confState.voters, this.confState.votersOutgoing, active) === 'won';
  }

  voteResult(): VoteResult {
    return jointVote(this.confState.voters, this.confState.votersOutgoing, this.votes);
  }
}

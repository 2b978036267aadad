/** Checks each outgoing Raft message against the models of its sender and its leader. */
import { MessageType, type RaftMessage } from '@conclave/wire';
import { failSafety } from '../../failure.js';
import { recordVote } from './durability.js';
import { type CheckedMember, type MemberModel, isMember } from './member-model.js';

export class MessageChecker {
  /** By term, the slot that was elected. */
  readonly #leaders: ReadonlyMap<number, number>;
  readonly #model: (slot: number) => MemberModel;

  constructor(leaders: ReadonlyMap<number, number>, modelOf: (slot: number) => MemberModel) {
    this.#leaders = leaders;
    this.#model = modelOf;
  }

  /** I8, I26: a message must be backed by durable state, and a leader sends only to members. */
  check(member: CheckedMember, m: RaftMessage): void {
    const model = this.#model(member.slot);
    switch (m.type) {
      case MessageType.VOTE:
        recordVote(model, member.slot, m.term, member.slot);
        if (!model.votedDurably(m.term, member.slot)) {
          failSafety('I8', `member ${member.slot} requests votes before its own vote is durable`);
        }
        return;
      case MessageType.VOTE_RESPONSE:
        if (m.reject) return;
        recordVote(model, member.slot, m.term, m.to);
        if (!model.votedDurably(m.term, m.to)) {
          failSafety('I8', `member ${member.slot} grants a vote that is not durable`);
        }
        return;
      case MessageType.APPEND_RESPONSE:
        this.#acknowledged(model, member.slot, m);
        return;
      case MessageType.HEARTBEAT_RESPONSE:
        if (model.durableTerm < m.term) {
          failSafety('I8', `member ${member.slot} follows in term ${m.term}, which is not durable`);
        }
        return;
      case MessageType.APPEND:
      case MessageType.HEARTBEAT:
      case MessageType.SNAPSHOT:
        this.#checkLeader(member, m);
    }
  }

  #acknowledged(model: MemberModel, slot: number, m: RaftMessage): void {
    if (model.durableTerm < m.term) {
      failSafety('I8', `member ${slot} acknowledges in term ${m.term}, which is not durable`);
    }
    if (m.reject || m.index === 0) return;
    // The disk may be ahead of the process, so compare with what was durable in the message's term.
    const isPast = m.term < model.durableTerm;
    const held = (isPast ? model.heldIn.get(m.term) : undefined) ?? model.durable.last;
    if (held < m.index) {
      failSafety('I8', `member ${slot} acknowledges ${m.index}; durable up to ${held}`);
    }
    // If the recipient is still the leader, both logs must match at that index.
    const leader = this.#leaders.get(m.term);
    if (leader !== m.to || isPast || this.#model(leader).leading !== m.term) return;
    if (this.#model(leader).log.chain(m.index) !== model.durable.chain(m.index)) {
      failSafety('I11', `member ${slot} acknowledges ${m.index}, which differs from its leader's`);
    }
  }

  #checkLeader({ slot, confState }: CheckedMember, { term, to }: RaftMessage): void {
    const { before, leading } = this.#model(slot);
    // Messages are sent at the end of an iteration, when the recipient may just have been removed.
    if (!isMember(confState, to) && (before === null || !isMember(before, to))) {
      failSafety('I26', `leader ${slot} sends to ${to}, which is not a member`);
    }
    if (leading !== term && this.#leaders.get(term) !== slot) {
      failSafety('I1', `${slot} sends as the leader of term ${term} without being elected`);
    }
  }
}

/** Checks each outgoing Raft message against the models of its sender and its leader. */
import { MessageType, type RaftMessage } from '@conclave/wire';
import { unsafe } from '../../failure.js';
import { recordVote } from './durability.js';
import { type Judged, type Picture, isMember } from './member-model.js';

export class MessageChecker {
  /** By term, the slot that was elected. */
  readonly #leaders: ReadonlyMap<number, number>;
  readonly #of: (slot: number) => Picture;

  constructor(leaders: ReadonlyMap<number, number>, modelOf: (slot: number) => Picture) {
    this.#leaders = leaders;
    this.#of = modelOf;
  }

  /** I8, I26: a message must be backed by durable state, and a leader sends only to members. */
  check(member: Judged, m: RaftMessage): void {
    const p = this.#of(member.slot);
    switch (m.type) {
      case MessageType.VOTE:
        recordVote(p, member.slot, m.term, member.slot);
        if (!p.votedDurably(m.term, member.slot)) {
          unsafe('I8', `member ${member.slot} asks for votes; its own is not durable`);
        }
        return;
      case MessageType.VOTE_RESPONSE:
        if (m.reject) return;
        recordVote(p, member.slot, m.term, m.to);
        if (!p.votedDurably(m.term, m.to)) {
          unsafe('I8', `member ${member.slot} answers with a vote that is not durable`);
        }
        return;
      case MessageType.APPEND_RESPONSE:
        this.#acknowledged(p, member.slot, m);
        return;
      case MessageType.HEARTBEAT_RESPONSE:
        if (p.durableTerm < m.term) {
          unsafe('I8', `member ${member.slot} follows in term ${m.term}, which is not durable`);
        }
        return;
      case MessageType.APPEND:
      case MessageType.HEARTBEAT:
      case MessageType.SNAPSHOT:
        this.#checkLeader(member, m);
    }
  }

  #acknowledged(p: Picture, slot: number, m: RaftMessage): void {
    if (p.durableTerm < m.term) {
      unsafe('I8', `member ${slot} acknowledges in term ${m.term}, which is not durable`);
    }
    if (m.reject || m.index === 0) return;
    // The disk may be ahead of the process, so compare with what was durable in the message's term.
    const isPast = m.term < p.durableTerm;
    const held = (isPast ? p.heldIn.get(m.term) : undefined) ?? p.durable.last;
    if (held < m.index) {
      unsafe('I8', `member ${slot} acknowledges ${m.index}; durable up to ${held}`);
    }
    // If the recipient is still the leader, both logs must match at that index.
    const leader = this.#leaders.get(m.term);
    if (leader !== m.to || isPast || this.#of(leader).leading !== m.term) return;
    if (this.#of(leader).log.chain(m.index) !== p.durable.chain(m.index)) {
      unsafe('I11', `member ${slot} acknowledges ${m.index}, which differs from its leader's`);
    }
  }

  #checkLeader({ slot, confState }: Judged, { term, to }: RaftMessage): void {
    const { before, leading } = this.#of(slot);
    // Messages are sent at the end of an iteration, when the recipient may just have been removed.
    if (!isMember(confState, to) && (before === null || !isMember(before, to))) {
      unsafe('I26', `leader ${slot} sends to ${to}, which is no member`);
    }
    if (leading !== term && this.#leaders.get(term) !== slot) {
      unsafe('I1', `${slot} speaks as leader of term ${term}`);
    }
  }
}

/**
 * Checks Raft's invariants (I1 to I11, I14, I25, I26 in docs/internals/invariants.md) after every event. It
 * keeps its own model of each member, built only from what the member exposes through its ports.
 *
 * The cost is a few comparisons per event, and one small hash per entry and member.
 */
import { assertDefined } from '@conclave/base';
import type { RaftAppend, SlotConfState, SlotHardState } from '@conclave/raft';
import { type Entry, EntryType, type RaftMessage } from '@conclave/wire';
import { failSafety } from '../../failure.js';
import { confText } from '../transcript.js';
import type { RaftOracle } from './raft-oracle.js';
import { quorumsOverlap, reachesQuorum } from '../../quorum-check.js';
import { matchRecovered, persist, recordHardState } from './durability.js';
import { MessageChecker } from './message-checker.js';
import { type CheckedMember, MemberModel } from './member-model.js';
import { ShadowLog, extendChain } from './shadow-log.js';

/** Terms stay far below this, so (index, term) fits in one safe integer. */
const TERMS_MAX = 1_000_000;

export class RaftChecker {
  readonly #oracle: RaftOracle;
  readonly #models: MemberModel[] = [];
  readonly #leaders = new Map<number, number>();
  readonly #messages = new MessageChecker(this.#leaders, (slot) => this.#model(slot));
  readonly #chains = new Map<number, number>();
  /** The highest index that was acknowledged to a client. */
  acknowledged = 0;
  electedCount = 0;

  constructor(oracle: RaftOracle, members: number) {
    this.#oracle = oracle;
    for (let slot = 0; slot <= members; slot++) this.#models.push(new MemberModel());
  }

  #model(slot: number): MemberModel {
    return assertDefined(this.#models[slot], 'RaftChecker: unknown member');
  }

  /** Initializes a member with the oracle's committed log. */
  initMember(slot: number, hardState: SlotHardState): void {
    const model = this.#model(slot);
    model.log.copy(this.#oracle.log, this.#oracle.commit);
    model.durable.copy(this.#oracle.log, this.#oracle.commit);
    recordHardState(model, slot, hardState);
    model.term = hardState.term;
    model.commit = hardState.commit;
  }

  /**
   * I2, I8: a recovered log contains everything that was durable, and nothing that was not written.
   */
  recovered(slot: number, hardState: SlotHardState, last: number, entries: readonly Entry[]): void {
    const model = this.#model(slot);
    const recoveredLog = new ShadowLog();
    const before = last - entries.length;
    matchRecovered(model, slot, hardState, last, before, entries, recoveredLog);
    model.log.copy(model.durable, model.durable.last);
    model.inFlight.length = 0;
    model.entries.length = 0;
    for (const entry of entries) {
      if (entry.index > this.#oracle.commit) model.entries[entry.index] = entry;
    }
    model.term = model.durableTerm;
    model.vote = model.durableVote;
    model.commit = 0;
    model.applied = 0;
    model.leading = 0;
    model.led = false;
    model.holding = false;
    model.elected = 0;
  }

  /**
   * Checks a log recovered from a damaged disk. Returns true if it is complete, and false if it is
   * an earlier state of the same history, which peers would detect. An entry that was never written
   * is a violation.
   */
  isComplete(
    slot: number,
    hardState: SlotHardState,
    last: number,
    entries: readonly Entry[],
  ): boolean {
    const model = this.#model(slot);
    const { log } = this.#oracle;
    let at = last - entries.length;
    let chain = at <= log.last ? log.chain(at) : undefined;
    for (const entry of entries) {
      at++;
      if (entry.index !== at)
        failSafety('I3', `member ${slot}: recovered entry ${entry.index} at index ${at}`);
      chain = extendChain(chain as number, entry);
      const written = at <= log.last && log.chain(at) === chain;
      if (!written && this.#chains.get(at * TERMS_MAX + entry.term) !== chain) {
        failSafety(
          'I3',
          `member ${slot} recovered entry ${at} from a damaged disk, but it was never written`,
        );
      }
    }
    const { term, vote } = hardState;
    const same = term === model.durableTerm && vote === model.durableVote;
    return same && last === model.durable.last && chain === model.durable.chain(last);
  }

  /** Records the append of a Ready, which updates the in-memory log. */
  emitted(member: CheckedMember, append: RaftAppend): void {
    const model = this.#model(member.slot);
    const { entries } = append;
    const first = entries[0];
    const chains: number[] = [];
    const terms: number[] = [];
    if (first !== undefined) {
      this.#checkAppendPosition(model, member, first);
      model.log.truncate(first.index - 1);
      for (const entry of entries) this.#push(model, member.slot, entry, chains, terms);
    }
    model.inFlight.push({
      sequence: append.sequence,
      hardState: append.hardState,
      first: first === undefined ? 0 : first.index,
      chains,
      terms,
    });
  }

  /**
   * Records that the in-memory log dropped `index` and all later entries. Their replacements are
   * emitted later.
   */
  truncated(slot: number, index: number): void {
    const model = this.#model(slot);
    if (index <= model.commit)
      failSafety(
        'I9',
        `member ${slot} truncates at index ${index}, but has committed up to ${model.commit}`,
      );
    if (index <= model.log.last) model.log.truncate(index - 1);
  }

  #checkAppendPosition(model: MemberModel, { slot, node }: CheckedMember, first: Entry): void {
    if (first.index > model.log.last + 1)
      failSafety('I3', `member ${slot} leaves a gap in its log`);
    if (first.index <= model.commit) {
      failSafety(
        'I9',
        `member ${slot} replaces ${first.index}, but has committed up to ${model.commit}`,
      );
    }
    if (node.isLeader && model.leading === node.term && first.index !== model.log.last + 1) {
      failSafety(
        'I6',
        `leader ${slot} of term ${node.term} replaces ${first.index} of its own log`,
      );
    }
  }

  #push(model: MemberModel, slot: number, entry: Entry, chains: number[], terms: number[]): void {
    const { log } = model;
    const last = log.last;
    if (entry.index !== last + 1) failSafety('I3', `member ${slot}: an entry is out of order`);
    const chain = extendChain(log.chain(last) as number, entry);
    if (entry.term < log.term(last))
      failSafety('I3', `member ${slot}: entry terms decrease in its log`);
    const key = entry.index * TERMS_MAX + entry.term;
    const known = this.#chains.get(key);
    if (known === undefined) this.#chains.set(key, chain);
    else if (known !== chain) {
      failSafety('I3', `member ${slot}: log mismatch at index ${entry.index}, term ${entry.term}`);
    }
    log.push(chain, entry.term);
    if (entry.index > this.#oracle.commit) model.entries[entry.index] = entry;
    chains.push(chain);
    terms.push(entry.term);
    if (entry.type === EntryType.CONF_CHANGE) this.#checkOneChange(model, slot, entry.index);
  }

  /** I10: a log holds at most one uncommitted configuration change. */
  #checkOneChange(model: MemberModel, slot: number, index: number): void {
    for (let i = this.#oracle.commit + 1; i < index; i++) {
      if (model.entries[i]?.type === EntryType.CONF_CHANGE && model.log.term(i) !== 0) {
        failSafety(
          'I10',
          `member ${slot}: configuration changes ${i} and ${index} are both uncommitted`,
        );
      }
    }
  }

  /** Records that an append is durable. Appends must complete in order. */
  persisted(slot: number, append: RaftAppend): void {
    const model = this.#model(slot);
    const next = model.inFlight.shift();
    if (next === undefined || next.sequence !== append.sequence) {
      failSafety('I8', `member ${slot}: writes became durable out of order`);
    }
    persist(model, slot, next);
  }

  sent(member: CheckedMember, m: RaftMessage): void {
    this.#messages.check(member, m);
  }

  /** Records an election. The leader's log is checked once its Ready has been processed. */
  elected(slot: number, term: number): void {
    const model = this.#model(slot);
    const other = this.#leaders.get(term);
    if (other !== undefined && other !== slot) {
      failSafety('I1', `${other} and ${slot} both lead in term ${term}`);
    }
    this.#leaders.set(term, slot);
    model.elected = term;
    model.led = true;
    this.electedCount++;
  }

  /** Records that a member does not lead. It may truncate its log before `observe` runs. */
  steppedDown(slot: number): void {
    this.#model(slot).leading = 0;
  }

  /** Checks a member after each event, once its Ready has been processed. */
  observe(member: CheckedMember): void {
    const { node, slot } = member;
    const model = this.#model(slot);
    const { term, commit, applied } = node;
    if (term !== model.term) {
      if (term < model.term) failSafety('I2', `member ${slot}: the term decreased to ${term}`);
      model.term = term;
    }
    model.leading = node.isLeader ? term : 0;
    if (model.elected !== 0) this.#checkElected(model, slot);
    if (commit !== model.commit) this.#checkCommit(model, member, commit);
    model.led = model.leading !== 0;
    if (model.before !== null) model.before = null;
    if (applied !== model.applied) {
      if (applied < model.applied)
        failSafety('I2', `member ${slot}: the applied index decreased to ${applied}`);
      model.applied = applied;
    }
    if (applied > commit)
      failSafety('I7', `member ${slot}: applied index ${applied} exceeds commit index ${commit}`);
  }

  /**
   * I4, I12: a new leader has every entry committed in earlier terms. An election may finish after
   * a later term already has a leader.
   */
  #checkElected(model: MemberModel, slot: number): void {
    const term = model.elected;
    model.elected = 0;
    const { log } = this.#oracle;
    const commit = this.#oracle.committedBefore(term);
    if (model.log.chain(commit) !== log.chain(commit)) {
      const rule = commit > 0 && commit <= this.acknowledged ? 'I12' : 'I4';
      failSafety(
        rule,
        `leader ${slot} of term ${term} lacks entries that are committed up to ${commit}`,
      );
    }
  }

  /** Called before a configuration change, to check earlier commits against the old quorum. */
  confChanging(member: CheckedMember): void {
    const model = this.#model(member.slot);
    if (member.node.commit !== model.commit) this.#checkCommit(model, member, member.node.commit);
  }

  #checkCommit(model: MemberModel, member: CheckedMember, commit: number): void {
    const { slot, node } = member;
    if (commit < model.commit)
      failSafety('I2', `member ${slot}: the commit index decreased to ${commit}`);
    model.holding = node.isLeader && commit > model.log.last;
    if (commit > model.log.last) {
      // With the maximum number of writes in flight, Raft holds entries that it has not emitted
      // yet.
      if (commit > node.lastIndex)
        failSafety('I7', `member ${slot}: commit index ${commit} exceeds its last index`);
      this.#checkCommitTo(model, member, model.log.last);
    } else this.#checkCommitTo(model, member, commit);
  }

  #checkCommitTo(model: MemberModel, member: CheckedMember, commit: number): void {
    const { slot } = member;
    const oracle = this.#oracle;
    const known = commit < oracle.commit ? commit : oracle.commit;
    if (model.log.chain(known) !== oracle.log.chain(known)) {
      failSafety('I5', `member ${slot} committed a conflicting entry at or before ${known}`);
    }
    if (commit > oracle.commit) {
      if (!model.led && !this.#models.some((other) => other.holding)) {
        failSafety('I7', `member ${slot} commits ${commit}, which no leader has committed`);
      }
      if (!this.#isDurable(member.confState, commit, model.log.chain(commit) as number)) {
        failSafety('I7', `leader ${slot} commits ${commit}, which is not durable on a quorum`);
      }
      for (let i = oracle.commit + 1; i <= commit; i++) {
        const entry = assertDefined(
          model.entries[i],
          'RaftChecker: a committed entry was never emitted',
        );
        oracle.commitEntry(entry, model.log.chain(i) as number, model.term);
      }
    }
    for (let i = model.commit + 1; i <= commit; i++) model.entries[i] = undefined;
    model.commit = commit;
  }

  #isDurable(confState: SlotConfState, index: number, chain: number): boolean {
    const has = (slot: number): boolean => this.#model(slot).durable.chain(index) === chain;
    return reachesQuorum(confState, has);
  }

  /** I5, I14: members apply only committed entries, and reach the same state. */
  applied(slot: number, entry: Entry, hash: number): void {
    const { log, hashes } = this.#oracle;
    const { index } = entry;
    if (index > log.last)
      failSafety('I7', `member ${slot} applies ${index}, which is not committed`);
    if (extendChain(log.chain(index - 1) as number, entry) !== log.chain(index)) {
      failSafety('I5', `member ${slot} applies a conflicting entry at ${index}`);
    }
    if (hash !== hashes[index])
      failSafety('I14', `member ${slot}: state mismatch after index ${index}`);
  }

  /** I10: a change has the same result on every member, and old and new quorums intersect. */
  confChanged(slot: number, index: number, before: SlotConfState, after: SlotConfState): void {
    this.#model(slot).before = before;
    const known = this.#oracle.confStates.get(index);
    if (known !== undefined) {
      if (confText(known) !== confText(after)) {
        failSafety('I10', `member ${slot}: configuration mismatch after index ${index}`);
      }
      return;
    }
    this.#oracle.confStates.set(index, after);
    if (before.voters.length > 0 && !quorumsOverlap(before, after)) {
      failSafety('I10', `quorums before and after ${index} do not always intersect`);
    }
  }

  /** Checks that an installed snapshot matches the committed log. */
  installed(slot: number, index: number, term: number, hash: number): void {
    const model = this.#model(slot);
    const { log, hashes } = this.#oracle;
    if (index > log.last || log.term(index) !== term) {
      failSafety('I5', `member ${slot} installs a snapshot of ${index} that is not committed`);
    }
    if (index <= model.commit)
      failSafety(
        'I2',
        `member ${slot} installs a snapshot at ${index}, not after commit index ${model.commit}`,
      );
    if (hash !== hashes[index])
      failSafety('I14', `member ${slot}: the snapshot's state does not match the oracle`);
    model.log.copy(log, index);
    model.entries.length = 0;
    model.commit = index;
    model.applied = index;
  }

  /**
   * Records that the switch to a snapshot is durable. The process may crash before it is notified.
   */
  published(slot: number, index: number): void {
    this.#model(slot).durable.copy(this.#oracle.log, index);
  }

  /** I11: checks a leader's view of its followers. This allocates, so it is only sampled. */
  checkProgress(member: CheckedMember): void {
    const { node, slot } = member;
    if (!node.isLeader) return;
    const status = node.status();
    for (const { slot: peer, match, next } of status.progress) {
      if (next <= match) failSafety('I11', `leader ${slot}: next ${next} <= match ${match}`);
      if (peer === slot) continue;
      const f = this.#model(peer);
      if (f.durableTerm === status.term && match > f.durable.last) {
        failSafety(
          'I11',
          `leader ${slot} has match index ${match} for ${peer}, whose durable log ends at ${f.durable.last}`,
        );
      }
    }
    if (status.durableIndex > this.#model(slot).durable.last) {
      failSafety(
        'I8',
        `leader ${slot} reports durable index ${status.durableIndex}, beyond its durable log`,
      );
    }
  }

  /** The term of `index` in a member's log. */
  termAt(slot: number, index: number): number {
    return this.#model(slot).log.term(index);
  }

  /** Whether some log holds a configuration change that not every member has applied. */
  get isChanging(): boolean {
    const { confIndexes, commit } = this.#oracle;
    const newest = confIndexes[confIndexes.length - 1] ?? 0;
    return this.#models.some((model) => {
      if (model.log.last > 0 && model.applied < newest) return true;
      return model.entries.some((e, i) => i > commit && e?.type === EntryType.CONF_CHANGE);
    });
  }

  /** Returns the size of the uncommitted entries in a member's log. */
  uncommittedBytes(slot: number): number {
    const model = this.#model(slot);
    let bytes = 0;
    for (let i = model.commit + 1; i <= model.log.last; i++)
      bytes += model.entries[i]?.data.length ?? 0;
    return bytes;
  }
}

/**
 * Checks Raft's invariants (I1 to I11, I14, I25, I26 in docs/internals/invariants.md) after every event. It
 * keeps its own model of each member, built only from what the member exposes through its ports.
 *
 * The cost is a few comparisons per event, and one small hash per entry and member.
 */
import { assertDefined } from '@conclave/base';
import type { Append, SlotConfState, SlotHardState } from '@conclave/raft';
import { type Entry, EntryType, type RaftMessage } from '@conclave/wire';
import { unsafe } from '../../failure.js';
import { confText } from '../transcript.js';
import type { RaftOracle } from './raft-oracle.js';
import { quorumsOverlap, reachesQuorum } from '../../quorum-check.js';
import { matchRecovered, persist, recordHardState } from './durability.js';
import { MessageChecker } from './message-checker.js';
import { type Judged, Picture } from './member-model.js';
import { ShadowLog, chainOf } from './shadow-log.js';

/** Terms stay far below this, so (index, term) fits in one safe integer. */
const TERMS_MAX = 1_000_000;

export class RaftJudge {
  readonly #oracle: RaftOracle;
  readonly #pictures: Picture[] = [];
  readonly #leaders = new Map<number, number>();
  readonly #messages = new MessageChecker(this.#leaders, (slot) => this.#of(slot));
  readonly #chains = new Map<number, number>();
  /** The highest index that was acknowledged to a client. */
  acknowledged = 0;
  electedCount = 0;

  constructor(oracle: RaftOracle, members: number) {
    this.#oracle = oracle;
    for (let slot = 0; slot <= members; slot++) this.#pictures.push(new Picture());
  }

  #of(slot: number): Picture {
    return assertDefined(this.#pictures[slot], 'RaftJudge: a known member');
  }

  /** Initializes a member with the oracle's committed log. */
  born(slot: number, hardState: SlotHardState): void {
    const p = this.#of(slot);
    p.log.copy(this.#oracle.log, this.#oracle.commit);
    p.durable.copy(this.#oracle.log, this.#oracle.commit);
    recordHardState(p, slot, hardState);
    p.term = hardState.term;
    p.commit = hardState.commit;
  }

  /**
   * I2, I8: a recovered log contains everything that was durable, and nothing that was not written.
   */
  recovered(slot: number, hardState: SlotHardState, last: number, entries: readonly Entry[]): void {
    const p = this.#of(slot);
    const found = new ShadowLog();
    const before = last - entries.length;
    matchRecovered(p, slot, hardState, last, before, entries, found);
    p.log.copy(p.durable, p.durable.last);
    p.inFlight.length = 0;
    p.entries.length = 0;
    for (const entry of entries) {
      if (entry.index > this.#oracle.commit) p.entries[entry.index] = entry;
    }
    p.term = p.durableTerm;
    p.vote = p.durableVote;
    p.commit = 0;
    p.applied = 0;
    p.leading = 0;
    p.led = false;
    p.holding = false;
    p.elected = 0;
  }

  /**
   * Checks a log recovered from a damaged disk. Returns true if it is complete, and false if it is
   * an earlier state of the same history, which peers would detect. An entry that was never written
   * is a violation.
   */
  isWhole(
    slot: number,
    hardState: SlotHardState,
    last: number,
    entries: readonly Entry[],
  ): boolean {
    const p = this.#of(slot);
    const { log } = this.#oracle;
    let at = last - entries.length;
    let chain = at <= log.last ? log.chain(at) : undefined;
    for (const entry of entries) {
      at++;
      if (entry.index !== at) unsafe('I3', `member ${slot}: entry ${entry.index} at ${at}`);
      chain = chainOf(chain as number, entry);
      const written = at <= log.last && log.chain(at) === chain;
      if (!written && this.#chains.get(at * TERMS_MAX + entry.term) !== chain) {
        unsafe('I3', `member ${slot} came back from a damaged disk with another entry ${at}`);
      }
    }
    const { term, vote } = hardState;
    const same = term === p.durableTerm && vote === p.durableVote;
    return same && last === p.durable.last && chain === p.durable.chain(last);
  }

  /** Records the append of a Ready, which updates the in-memory log. */
  emitted(member: Judged, append: Append): void {
    const p = this.#of(member.slot);
    const { entries } = append;
    const first = entries[0];
    const chains: number[] = [];
    const terms: number[] = [];
    if (first !== undefined) {
      this.#checkPlace(p, member, first);
      p.log.truncate(first.index - 1);
      for (const entry of entries) this.#push(p, member.slot, entry, chains, terms);
    }
    p.inFlight.push({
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
    const p = this.#of(slot);
    if (index <= p.commit) unsafe('I9', `member ${slot} drops ${index}, committed to ${p.commit}`);
    if (index <= p.log.last) p.log.truncate(index - 1);
  }

  #checkPlace(p: Picture, { slot, node }: Judged, first: Entry): void {
    if (first.index > p.log.last + 1) unsafe('I3', `member ${slot} leaves a gap`);
    if (first.index <= p.commit) {
      unsafe('I9', `member ${slot} replaces ${first.index}, committed up to ${p.commit}`);
    }
    if (node.isLeader && p.leading === node.term && first.index !== p.log.last + 1) {
      unsafe('I6', `leader ${slot} of term ${node.term} replaces ${first.index} of its own log`);
    }
  }

  #push(p: Picture, slot: number, entry: Entry, chains: number[], terms: number[]): void {
    const { log } = p;
    const last = log.last;
    if (entry.index !== last + 1) unsafe('I3', `member ${slot}: an entry out of order`);
    const chain = chainOf(log.chain(last) as number, entry);
    if (entry.term < log.term(last)) unsafe('I3', `member ${slot}: the term falls in its log`);
    const key = entry.index * TERMS_MAX + entry.term;
    const known = this.#chains.get(key);
    if (known === undefined) this.#chains.set(key, chain);
    else if (known !== chain) {
      unsafe('I3', `member ${slot}: other log at index ${entry.index}, term ${entry.term}`);
    }
    log.push(chain, entry.term);
    if (entry.index > this.#oracle.commit) p.entries[entry.index] = entry;
    chains.push(chain);
    terms.push(entry.term);
    if (entry.type === EntryType.CONF_CHANGE) this.#checkOneChange(p, slot, entry.index);
  }

  /** I10: a log holds at most one uncommitted configuration change. */
  #checkOneChange(p: Picture, slot: number, index: number): void {
    for (let i = this.#oracle.commit + 1; i < index; i++) {
      if (p.entries[i]?.type === EntryType.CONF_CHANGE && p.log.term(i) !== 0) {
        unsafe('I10', `member ${slot}: changes ${i} and ${index}, neither committed`);
      }
    }
  }

  /** Records that an append is durable. Appends must complete in order. */
  persisted(slot: number, append: Append): void {
    const p = this.#of(slot);
    const next = p.inFlight.shift();
    if (next === undefined || next.sequence !== append.sequence) {
      unsafe('I8', `member ${slot}: writes became durable out of order`);
    }
    persist(p, slot, next);
  }

  sent(member: Judged, m: RaftMessage): void {
    this.#messages.check(member, m);
  }

  /** Records an election. The leader's log is checked once its Ready has been processed. */
  elected(slot: number, term: number): void {
    const p = this.#of(slot);
    const other = this.#leaders.get(term);
    if (other !== undefined && other !== slot) {
      unsafe('I1', `${other} and ${slot} both lead in term ${term}`);
    }
    this.#leaders.set(term, slot);
    p.elected = term;
    p.led = true;
    this.electedCount++;
  }

  /** Checks a member after each event, once its Ready has been processed. */
  observe(member: Judged): void {
    const { node, slot } = member;
    const p = this.#of(slot);
    const { term, commit, applied } = node;
    if (term !== p.term) {
      if (term < p.term) unsafe('I2', `member ${slot}: the term falls to ${term}`);
      p.term = term;
    }
    p.leading = node.isLeader ? term : 0;
    if (p.elected !== 0) this.#checkElected(p, slot);
    if (commit !== p.commit) this.#checkCommit(p, member, commit);
    p.led = p.leading !== 0;
    if (p.before !== null) p.before = null;
    if (applied !== p.applied) {
      if (applied < p.applied) unsafe('I2', `member ${slot}: applied falls to ${applied}`);
      p.applied = applied;
    }
    if (applied > commit) unsafe('I7', `member ${slot}: applied ${applied} beyond ${commit}`);
  }

  /**
   * I4, I12: a new leader has every entry committed in earlier terms. An election may finish after
   * a later term already has a leader.
   */
  #checkElected(p: Picture, slot: number): void {
    const term = p.elected;
    p.elected = 0;
    const { log } = this.#oracle;
    const commit = this.#oracle.committedBefore(term);
    if (p.log.chain(commit) !== log.chain(commit)) {
      const rule = commit > 0 && commit <= this.acknowledged ? 'I12' : 'I4';
      unsafe(rule, `leader ${slot} of term ${term} lacks what is committed up to ${commit}`);
    }
  }

  /** Called before a configuration change, to check earlier commits against the old quorum. */
  confChanging(member: Judged): void {
    const p = this.#of(member.slot);
    if (member.node.commit !== p.commit) this.#checkCommit(p, member, member.node.commit);
  }

  #checkCommit(p: Picture, member: Judged, commit: number): void {
    const { slot, node } = member;
    if (commit < p.commit) unsafe('I2', `member ${slot}: commit falls to ${commit}`);
    p.holding = node.isLeader && commit > p.log.last;
    if (commit > p.log.last) {
      // With the maximum number of writes in flight, Raft holds entries that it has not emitted
      // yet.
      if (commit > node.lastIndex) unsafe('I7', `member ${slot}: commit ${commit} beyond its log`);
      this.#checkCommitTo(p, member, p.log.last);
    } else this.#checkCommitTo(p, member, commit);
  }

  #checkCommitTo(p: Picture, member: Judged, commit: number): void {
    const { slot } = member;
    const oracle = this.#oracle;
    const known = commit < oracle.commit ? commit : oracle.commit;
    if (p.log.chain(known) !== oracle.log.chain(known)) {
      unsafe('I5', `member ${slot} has another entry committed at or before ${known}`);
    }
    if (commit > oracle.commit) {
      if (!p.led && !this.#pictures.some((other) => other.holding)) {
        unsafe('I7', `member ${slot} commits ${commit}, which no leader did`);
      }
      if (!this.#isDurable(member.confState, commit, p.log.chain(commit) as number)) {
        unsafe('I7', `leader ${slot} commits ${commit}, which no quorum has durably`);
      }
      for (let i = oracle.commit + 1; i <= commit; i++) {
        const entry = assertDefined(p.entries[i], 'RaftJudge: the entry was seen');
        oracle.commitEntry(entry, p.log.chain(i) as number, p.term);
      }
    }
    for (let i = p.commit + 1; i <= commit; i++) p.entries[i] = undefined;
    p.commit = commit;
  }

  #isDurable(confState: SlotConfState, index: number, chain: number): boolean {
    const has = (slot: number): boolean => this.#of(slot).durable.chain(index) === chain;
    return reachesQuorum(confState, has);
  }

  /** I5, I14: members apply only committed entries, and reach the same state. */
  applied(slot: number, entry: Entry, hash: number): void {
    const { log, hashes } = this.#oracle;
    const { index } = entry;
    if (index > log.last) unsafe('I7', `member ${slot} applies ${index}, which is not committed`);
    if (chainOf(log.chain(index - 1) as number, entry) !== log.chain(index)) {
      unsafe('I5', `member ${slot} applies another entry at ${index}`);
    }
    if (hash !== hashes[index]) unsafe('I14', `member ${slot}: other state after ${index}`);
  }

  /** I10: a change has the same result on every member, and old and new quorums intersect. */
  confChanged(slot: number, index: number, before: SlotConfState, after: SlotConfState): void {
    this.#of(slot).before = before;
    const known = this.#oracle.confStates.get(index);
    if (known !== undefined) {
      if (confText(known) !== confText(after)) {
        unsafe('I10', `member ${slot}: another configuration after ${index}`);
      }
      return;
    }
    this.#oracle.confStates.set(index, after);
    if (before.voters.length > 0 && !quorumsOverlap(before, after)) {
      unsafe('I10', `quorums before and after ${index} need not meet`);
    }
  }

  /** Checks that an installed snapshot matches the committed log. */
  installed(slot: number, index: number, term: number, hash: number): void {
    const p = this.#of(slot);
    const { log, hashes } = this.#oracle;
    if (index > log.last || log.term(index) !== term) {
      unsafe('I5', `member ${slot} installs a snapshot of ${index} that is not committed`);
    }
    if (index <= p.commit) unsafe('I2', `member ${slot} installs ${index}, behind ${p.commit}`);
    if (hash !== hashes[index]) unsafe('I14', `member ${slot}: the snapshot is another state`);
    p.log.copy(log, index);
    p.entries.length = 0;
    p.commit = index;
    p.applied = index;
  }

  /**
   * Records that the switch to a snapshot is durable. The process may crash before it is notified.
   */
  published(slot: number, index: number): void {
    this.#of(slot).durable.copy(this.#oracle.log, index);
  }

  /** I11: checks a leader's view of its followers. This allocates, so it is only sampled. */
  checkProgress(member: Judged): void {
    const { node, slot } = member;
    if (!node.isLeader) return;
    const status = node.status();
    for (const { slot: peer, match, next } of status.progress) {
      if (next <= match) unsafe('I11', `leader ${slot}: next ${next} <= match ${match}`);
      if (peer === slot) continue;
      const f = this.#of(peer);
      if (f.durableTerm === status.term && match > f.durable.last) {
        unsafe('I11', `leader ${slot} believes ${peer} to hold ${match}; it has ${f.durable.last}`);
      }
    }
    if (status.durableIndex > this.#of(slot).durable.last) {
      unsafe('I8', `leader ${slot} believes itself durable up to ${status.durableIndex}`);
    }
  }

  /** The term of `index` in a member's log. */
  termAt(slot: number, index: number): number {
    return this.#of(slot).log.term(index);
  }

  /** Whether some log holds a configuration change that not every member has applied. */
  get isChanging(): boolean {
    const { confIndexes, commit } = this.#oracle;
    const newest = confIndexes[confIndexes.length - 1] ?? 0;
    return this.#pictures.some((p) => {
      if (p.log.last > 0 && p.applied < newest) return true;
      return p.entries.some((e, i) => i > commit && e?.type === EntryType.CONF_CHANGE);
    });
  }

  /** Returns the size of the uncommitted entries in a member's log. */
  uncommittedBytes(slot: number): number {
    const p = this.#of(slot);
    let bytes = 0;
    for (let i = p.commit + 1; i <= p.log.last; i++) bytes += p.entries[i]?.data.length ?? 0;
    return bytes;
  }
}

/**
 * Raft's view of the log: its indexes and terms, and the tail of entries that is in memory.
 *
 *   1 ... cut | only on disk ... | in memory: cached, unapplied, not yet durable ... last
 *                                  ^memoryFirst     ^applied  ^applying  ^commit
 *
 * Invariants: cut <= applied <= applying <= commit <= last. Entries that are uncommitted or not yet
 * durable are in memory. Entries are immutable, and a conflict replaces only entries after
 * `commit`. `unstable.ts` tracks which entries are durable.
 */
import { assert, assertEq, assertLe, assertLt, type Index, type Term } from '@conclave/base';
import { type Entry, EntryType } from '@conclave/wire';
import { NO_ENTRIES } from '../message.js';
import type { LogObserver } from '../types.js';
import { TermRuns } from './term-runs.js';

/** The term of an entry that is only on disk. */
export const UNKNOWN_TERM: Term = -1;

/** The approximate size of an entry without its data, in a message or in memory. */
const ENTRY_OVERHEAD_BYTES = 32;

export function entryBytes(entry: Entry): number {
  return entry.data.length + ENTRY_OVERHEAD_BYTES;
}

export class RaftLog {
  /** The last index that was removed from the front of the log. */
  cutIndex: Index;
  cutTerm: Term;
  lastIndex: Index;
  commit: Index;
  /** The last index that was returned in a Ready to be applied. */
  applying: Index;
  applied: Index;
  readonly #observer: LogObserver | null;
  readonly #runs = new TermRuns();
  /** Evicted positions are cleared, so that their data can be freed. */
  #entries: (Entry | null)[] = [];
  /** The position in `#entries` of the entry at `memoryFirst`. */
  #head = 0;
  /** Index of the first entry in memory; `lastIndex + 1` if there is none. */
  memoryFirst: Index;
  #bytes = 0;
  /** The size of the applied entries that are still in memory. */
  #cacheBytes = 0;
  /** The indexes of the configuration changes after `applied`, in ascending order. */
  #confIndexes: Index[] = [];

  /** Committed entries of `tail` are evicted while it is loaded, to stay within `bytesMax`. */
  constructor(
    cutIndex: Index,
    cutTerm: Term,
    applied: Index,
    commit: Index,
    tail: Iterable<Entry>,
    bytesMax = Number.POSITIVE_INFINITY,
    observer: LogObserver | null = null,
  ) {
    this.#observer = observer;
    this.cutIndex = cutIndex;
    this.cutTerm = cutTerm;
    this.memoryFirst = cutIndex + 1;
    this.lastIndex = cutIndex;
    this.applied = applied;
    this.applying = applied;
    this.commit = commit;
    this.#load(tail, bytesMax);
    assertLe(cutIndex, applied, 'RaftLog: cut <= applied');
    assertLe(applied, commit, 'RaftLog: applied <= commit');
    assertLe(commit, this.lastIndex, 'RaftLog: commit <= last');
  }

  #load(tail: Iterable<Entry>, bytesMax: number): void {
    for (const entry of tail) {
      if (this.lastIndex === this.cutIndex) {
        assertLt(this.cutIndex, entry.index, 'RaftLog: entries follow the cut');
        assertLe(entry.index, this.applied + 1, 'RaftLog: every entry to apply is given');
        this.memoryFirst = entry.index;
        this.lastIndex = entry.index - 1;
      }
      this.#push(entry);
      if (entry.index <= this.applied) this.#cacheBytes += entryBytes(entry);
      while (this.#bytes > bytesMax && this.memoryFirst <= this.commit) this.#dropFirst();
    }
  }

  get firstIndex(): Index {
    return this.cutIndex + 1;
  }

  get lastTerm(): Term {
    return this.lastIndex === this.cutIndex ? this.cutTerm : this.#runs.term(this.lastIndex);
  }

  get memoryBytes(): number {
    return this.#bytes;
  }

  /** Returns the term at `index`, 0 if there is no such entry, or `UNKNOWN_TERM`. */
  term(index: Index): Term {
    if (index > this.lastIndex || index < this.cutIndex) return 0;
    if (index === this.cutIndex) return this.cutTerm;
    const known = this.#runs.first;
    return known === 0 || index < known ? UNKNOWN_TERM : this.#runs.term(index);
  }

  matches(index: Index, term: Term): boolean {
    if (index > this.lastIndex || index < this.cutIndex) return false;
    return this.term(index) === term;
  }

  /** Thesis 3.6.1: the later term wins, then the longer log. */
  isUpToDate(index: Index, term: Term): boolean {
    const lastTerm = this.lastTerm;
    return term > lastTerm || (term === lastTerm && index >= this.lastIndex);
  }

  /** Returns the position of the first of `entries` that is not in the log, or `entries.length`. */
  findNew(entries: readonly Entry[]): number {
    let at = 0;
    while (at < entries.length) {
      const entry = entries[at] as Entry;
      if (!this.matches(entry.index, entry.term)) break;
      at++;
    }
    return at;
  }

  /**
   * Returns the highest index in [floor, index] whose term is at most `term`, which is where
   * another log with `term` at `index` may match this one (etcd's `findConflictByTerm`). An index
   * with an unknown term counts as a possible match.
   */
  findConflictByTerm(index: Index, term: Term, floor: Index): Index {
    let at = Math.min(index, this.lastIndex);
    while (at > floor && at > this.cutIndex) {
      const own = this.term(at);
      if (own === UNKNOWN_TERM || own <= term) return at;
      at = this.#runs.runFirst(at) - 1;
    }
    return Math.max(at, floor);
  }

  /** Whether a configuration change is committed but not yet applied. */
  get hasUnappliedConfChange(): boolean {
    return this.#confIndexes.length > 0 && (this.#confIndexes[0] as Index) <= this.commit;
  }

  /** The number of configuration changes in (applied, index]. */
  confChangesTo(index: Index): number {
    let n = 0;
    while (n < this.#confIndexes.length && (this.#confIndexes[n] as Index) <= index) n++;
    return n;
  }

  append(entries: readonly Entry[], from = 0): void {
    for (let i = from; i < entries.length; i++) this.#push(entries[i] as Entry);
  }

  /** Removes the entries from `index` on, which conflict with the leader's log. */
  truncate(index: Index): void {
    assertLt(this.commit, index, 'RaftLog.truncate: a committed entry is never replaced');
    assertLe(index, this.lastIndex, 'RaftLog.truncate: the index is in the log');
    assertLe(this.memoryFirst, index, 'RaftLog.truncate: uncommitted entries are in memory');
    const keep = index - this.memoryFirst;
    for (let i = this.#head + keep; i < this.#entries.length; i++) {
      this.#bytes -= entryBytes(this.#entries[i] as Entry);
    }
    this.#entries.length = this.#head + keep;
    this.lastIndex = index - 1;
    this.#runs.truncate(index);
    const conf = this.#confIndexes;
    while (conf.length > 0 && (conf[conf.length - 1] as Index) >= index) conf.pop();
  }

  #push(entry: Entry): void {
    assertEq(entry.index, this.lastIndex + 1, 'RaftLog: entries are contiguous');
    assertLe(
      this.lastIndex === this.cutIndex ? this.cutTerm : 0,
      entry.term,
      'RaftLog: terms never decrease',
    );
    this.#runs.append(entry.index, entry.term);
    this.#entries.push(entry);
    this.#observer?.appended(entry);
    this.lastIndex = entry.index;
    this.#bytes += entryBytes(entry);
    if (entry.type === EntryType.CONF_CHANGE && entry.index > this.applied) {
      this.#confIndexes.push(entry.index);
    }
  }

  /** Returns the entry at `index`, which must be in memory. */
  entry(index: Index): Entry {
    assertLe(this.memoryFirst, index, 'RaftLog.entry: in memory');
    return this.#entries[this.#head + index - this.memoryFirst] as Entry;
  }

  /** Returns entries in [lo, hi) from memory, up to `bytesMax` but at least one. */
  slice(lo: Index, hi: Index, bytesMax: number): readonly Entry[] {
    if (lo >= hi) return NO_ENTRIES;
    assertLe(this.memoryFirst, lo, 'RaftLog.slice: in memory');
    assertLe(hi, this.lastIndex + 1, 'RaftLog.slice: in the log');
    let bytes = entryBytes(this.entry(lo));
    let end = lo + 1;
    while (end < hi) {
      bytes += entryBytes(this.entry(end));
      if (bytes > bytesMax) break;
      end++;
    }
    const offset = this.#head - this.memoryFirst;
    return this.#entries.slice(lo + offset, end + offset) as Entry[];
  }

  commitTo(index: Index): void {
    assertLt(this.commit, index, 'RaftLog.commitTo: forward');
    assertLe(index, this.lastIndex, 'RaftLog.commitTo: commit <= last');
    this.commit = index;
  }

  appliedTo(index: Index): void {
    assertLe(this.applied, index, 'RaftLog.appliedTo: forward');
    assertLe(index, this.applying, 'RaftLog.appliedTo: already returned in a Ready');
    for (let i = Math.max(this.applied + 1, this.memoryFirst); i <= index; i++) {
      this.#cacheBytes += entryBytes(this.entry(i));
    }
    this.applied = index;
    const n = this.confChangesTo(index);
    if (n > 0) this.#confIndexes.splice(0, n);
  }

  /**
   * Evicts entries up to `durable` from memory: applied entries that all peers have (up to `known`)
   * or that exceed `cacheBytesMax`, and any committed entries while the total exceeds `bytesMax`.
   * Unapplied entries are read back from disk later.
   */
  evict(durable: Index, cacheBytesMax: number, bytesMax: number, known = 0): void {
    while (this.memoryFirst <= this.lastIndex && this.memoryFirst <= durable) {
      if (this.memoryFirst > this.commit) return;
      const isUseful =
        this.memoryFirst > this.applied ||
        (this.memoryFirst > known && this.#cacheBytes <= cacheBytesMax);
      if (isUseful && this.#bytes <= bytesMax) return;
      this.#dropFirst();
    }
  }

  #dropFirst(): void {
    const bytes = entryBytes(this.#entries[this.#head] as Entry);
    this.#bytes -= bytes;
    if (this.memoryFirst <= this.applied) this.#cacheBytes -= bytes;
    this.#entries[this.#head++] = null;
    this.memoryFirst++;
    if (this.#head >= 64 && this.#head * 2 >= this.#entries.length) {
      this.#entries.splice(0, this.#head);
      this.#head = 0;
    }
  }

  /** Records that the durable log now starts after `index`. */
  cut(index: Index, term: Term): void {
    if (index <= this.cutIndex) return;
    assertLe(index, this.applied, 'RaftLog.cut: the index is applied');
    const own = this.term(index);
    assert(own === term || own === UNKNOWN_TERM, 'RaftLog.cut: the term matches the log');
    while (this.memoryFirst <= index && this.memoryFirst <= this.lastIndex) this.#dropFirst();
    if (this.memoryFirst <= index) this.memoryFirst = index + 1;
    this.#runs.cut(index, this.lastIndex);
    this.cutIndex = index;
    this.cutTerm = term;
  }

  /** Replaces the whole log with an installed snapshot. */
  reset(index: Index, term: Term): void {
    assertLt(this.commit, index, 'RaftLog.reset: the snapshot is after the commit index');
    this.#runs.clear();
    this.#entries = [];
    this.#head = 0;
    this.#bytes = 0;
    this.#cacheBytes = 0;
    this.#confIndexes = [];
    this.cutIndex = index;
    this.cutTerm = term;
    this.lastIndex = index;
    this.memoryFirst = index + 1;
    this.commit = index;
    this.applying = index;
    this.applied = index;
  }
}

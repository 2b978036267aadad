/**
 * Checks the watch guarantees (I17 to I23) against the committed events. Events must be ordered,
 * unique, atomic per revision and complete. A progress notification must follow all events that it
 * covers. Filters and previous values must be correct. A resumed watch is checked as a separate
 * record.
 */
import { toByteString } from '@conclave/base';
import { type Event, EventType, FilterType, type KeyValue } from '@conclave/wire';
import type { Commit, CommittedEvent, Compaction, Finding, WatchRecord } from './history.js';
import { ModelStore, isInRange } from './model-store.js';
import { sameKv } from './revision.js';

export interface WatchHistory {
  readonly commits: readonly Commit[];
  readonly compactions: readonly Compaction[];
}

/** `atHead` means that every open watcher has had time to catch up with the last commit. */
export function checkWatches(
  history: WatchHistory,
  records: readonly WatchRecord[],
  atHead: boolean,
): Finding[] {
  const store = new ModelStore(history.commits);
  const findings: Finding[] = [];
  for (const record of records) {
    const checker = new WatchChecker(history, store, record, (rule, text) => {
      findings.push({ rule, text: `${record.name}: ${text}` });
    });
    checker.run(atHead);
  }
  return findings.slice(0, 20);
}

class WatchChecker {
  readonly #history: WatchHistory;
  readonly #store: ModelStore;
  readonly #record: WatchRecord;
  readonly #report: (rule: string, text: string) => void;
  /** All matching events below this revision have been delivered. */
  #next: number;
  #lastProgress = 0;

  constructor(
    history: WatchHistory,
    store: ModelStore,
    record: WatchRecord,
    report: (rule: string, text: string) => void,
  ) {
    this.#history = history;
    this.#store = store;
    this.#record = record;
    this.#report = report;
    const { startRevision } = record.create;
    this.#next = startRevision > 0 ? startRevision : record.createdRevision + 1;
  }

  run(atHead: boolean): void {
    const { responses, state, create } = this.#record;
    if (this.#record.createdRevision === 0) return;
    let open: Event[] | null = null;
    for (const response of responses) {
      if (response.canceled) {
        // A cancellation may cut a group of fragments short.
        this.#canceled(response.compactRevision, response.cancelReason);
        return;
      }
      if (response.events.length === 0) {
        if (open !== null) this.#report('I19', 'progress in the middle of a fragmented response');
        this.#progress(response.header?.revision ?? 0);
        continue;
      }
      if (response.fragment && !create.fragment) {
        this.#report('I19', 'fragmented response although fragments were not requested');
      }
      const events: Event[] = open ?? [];
      for (const event of response.events) events.push(event);
      open = response.fragment ? events : null;
      if (open === null) this.#batch(events);
    }
    if (state === 'open' && atHead && open === null) this.#atHead();
  }

  /** Checks that the events form complete revisions, in order, exactly as committed. */
  #batch(events: readonly Event[]): void {
    let at = 0;
    while (at < events.length) {
      const revision = modRevision(events[at] as Event);
      let end = at;
      while (end < events.length && modRevision(events[end] as Event) === revision) end++;
      if (revision < this.#next) {
        const rule = revision === this.#next - 1 ? 'I18' : 'I17';
        this.#report(
          rule,
          `revision ${revision} is duplicated or out of order, expected ${this.#next}`,
        );
        return;
      }
      this.#skipped(revision);
      this.#revision(revision, events.slice(at, end));
      this.#next = revision + 1;
      at = end;
    }
  }

  /** Checks that `[next, revision)` contains no matching event. */
  #skipped(revision: number): void {
    for (let r = this.#next; r < revision; r++) {
      if (this.#matching(r).length === 0) continue;
      this.#report('I20', `revision ${r} is missing, received ${revision}`);
      return;
    }
  }

  #revision(revision: number, events: readonly Event[]): void {
    const expected = this.#matching(revision);
    if (events.length !== expected.length) {
      const text = `revision ${revision} arrived with ${events.length} of ${expected.length} events`;
      this.#report(expected.length === 0 ? 'I23' : 'I19', text);
      return;
    }
    events.forEach((event, i) => {
      this.#event(revision, event, expected[i] as CommittedEvent);
    });
  }

  #event(revision: number, event: Event, expected: CommittedEvent): void {
    const isPut = event.type === EventType.PUT;
    if (isPut !== (expected.type === 'put') || event.kv === null) {
      return this.#report('I20', `revision ${revision} has an event that was not committed`);
    }
    if (!sameKv(event.kv, expected.kv)) {
      return this.#report('I20', `revision ${revision} has a key or value that was not committed`);
    }
    const { prevKv } = this.#record.create;
    if (!prevKv) {
      if (event.prevKv !== null)
        this.#report('I23', `revision ${revision} has an unrequested prev_kv`);
      return;
    }
    const before = this.#store.get(toByteString(event.kv.key), revision - 1);
    if (event.prevKv === null) {
      // The previous value is omitted if it was compacted.
      const isCompacted = this.#history.compactions.some((c) => c.revision >= revision - 1);
      if (before !== null && !isCompacted)
        this.#report('I23', `revision ${revision} lacks prev_kv`);
      return;
    }
    if (!sameKv(event.prevKv, before)) {
      this.#report('I23', `revision ${revision} has the wrong prev_kv`);
    }
  }

  #progress(revision: number): void {
    if (revision < this.#lastProgress) {
      this.#report('I21', `progress fell from ${this.#lastProgress} to ${revision}`);
    }
    this.#lastProgress = Math.max(this.#lastProgress, revision);
    for (let r = this.#next; r <= Math.min(revision, this.#store.revision); r++) {
      if (this.#matching(r).length === 0) continue;
      this.#report('I21', `progress to ${revision} before revision ${r} was delivered`);
      return;
    }
  }

  #canceled(compactRevision: number, reason: string): void {
    if (compactRevision === 0) return;
    const isTrue = this.#history.compactions.some((c) => c.revision === compactRevision);
    if (!isTrue) this.#report('I20', `canceled by nonexistent compaction ${compactRevision}`);
    if (this.#next > compactRevision) {
      const text = `canceled (${reason}) at compaction ${compactRevision}, but the next revision is ${this.#next}`;
      this.#report('I20', text);
    }
  }

  #atHead(): void {
    for (let r = this.#next; r <= this.#store.revision; r++) {
      if (this.#matching(r).length === 0) continue;
      this.#report('C5', `is open but never received revision ${r} of ${this.#store.revision}`);
      return;
    }
  }

  #matching(revision: number): CommittedEvent[] {
    const { key, rangeEnd, filters } = this.#record.create;
    const events = this.#store.commit(revision)?.events ?? [];
    return events.filter(
      (event) =>
        isInRange(event.key, key, rangeEnd) &&
        !filters.includes(event.type === 'put' ? FilterType.NOPUT : FilterType.NODELETE),
    );
  }
}

function modRevision(event: Event): number {
  const kv: KeyValue | null = event.kv;
  return kv?.modRevision ?? 0;
}

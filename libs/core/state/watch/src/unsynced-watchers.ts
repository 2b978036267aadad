import {
  type Revision,
  type Scheduler,
  assert,
  assertDefined,
  assertLe,
  yieldToBackground,
} from '@conclave/base';
import { type HistoryResult, type MvccEvent, type MvccStore, RangeSet } from '@conclave/mvcc';
import { EncodedEvent } from './encoded-event.js';
import { type EventBacklog, SMALL_BATCH_BYTES } from './event-backlog.js';
import { type BlockCache, BlockEncoder, type QueuedEvent } from './event-block.js';
import type { HistoryRetention } from './history-retention.js';
import { GROUP_MAX, type ReadGroup, UnsyncedQueue } from './unsynced-queue.js';
import { WatcherIndex } from './watcher-index.js';
import { type Watcher, type WatcherState, toKeyRange } from './watcher.js';

/**
 * Replays history to unsynced watchers until they are synced.
 *
 * Each read is bounded and serves a group of watchers (unsynced-queue.ts). A watcher that is far
 * behind therefore delays neither watchers that are nearly synced nor live delivery.
 *
 * A watcher of few keys skips the revisions in which the key index shows no change of them.
 *
 * Events published during a read are buffered in `#tail` and delivered after it, so the switch to
 * live delivery has no gap. If the buffer overflows, the watchers need another read.
 *
 * Reads are short and run in the background, so that they do not delay other clients. If they do
 * not gain on the writes quickly, they become larger and run in the foreground.
 *
 * A revision that exceeds one read takes several. Its events are encoded as they arrive, held in
 * `Watcher.partial`, and delivered together with the last ones.
 *
 * Invariants: at most one read is in flight, and its watchers are in `#group`. Every other unsynced
 * watcher is in `#queue`, in `#starved`, or parked on its stream.
 */

/** The keys that are examined to skip, for a new watcher or for all of a read. About 2% of a read. */
const SKIP_KEYS_MAX = 256;
/** The same after a read without events, when a skip is likely to succeed. Cheaper than a read. */
const QUIET_SKIP_KEYS_MAX = 4_096;
/** With more watchers, each share is too small for the store to rule out a wide range by counting. */
const QUIET_SKIP_WATCHERS_MAX = 8;
/** Maximum events buffered during a read. */
const TAIL_EVENTS_MAX = 10_000;
/** Target size of a read. The revision limit adapts to the size of the previous result. */
const SLICE_BYTES_TARGET = 2 * 1024 * 1024;
const FIRST_ROWS = 128;
/** Reads should cover this many times the revisions that are written meanwhile. */
const CATCH_UP_RATIO = 4;
/** A background read covers this fraction of `historyRowsMax`. */
const BACKGROUND_SHARE = 1 / 8;
/** Reads remain urgent until this many in a row have been fast enough. */
const URGENT_READS = 4;
/** Blocks are small compared to a fragment, which cannot end inside one. */
const BLOCKS_PER_FRAGMENT = 16;

export interface UnsyncedWatchersHost {
  readonly published: Revision;
  readonly retention: HistoryRetention;
  readonly blocks: BlockCache;
  readonly backlog: EventBacklog;
  /** Delivers historical events to a watcher. */
  deliver(watcher: Watcher, revision: Revision, events: readonly QueuedEvent[]): void;
  /** Called when a watcher has received everything up to `published`. */
  synced(watcher: Watcher): void;
  /** Called when a watcher's next revision has been compacted. */
  onCompacted(watcher: Watcher, compactRevision: Revision): void;
}

export interface UnsyncedWatchersOptions {
  readonly historyRowsMax: number;
  readonly fragmentBytesMax: number;
}

export class UnsyncedWatchers {
  readonly #options: UnsyncedWatchersOptions;
  readonly #store: MvccStore;
  readonly #scheduler: Scheduler;
  readonly #host: UnsyncedWatchersHost;
  readonly #queue = new UnsyncedQueue();
  /**
   * The watchers whose next revision is too large for the full backlog, oldest first. They remain here
   * during their read, so that one that is refused again does not lose its position.
   */
  readonly #starved = new Set<Watcher>();
  /** Null while no read is in flight. */
  #group: WatcherIndex | null = null;
  #members: Watcher[] = [];
  /** Null if the buffer overflowed or no read is in flight. */
  #tail: EncodedEvent[] | null = null;
  #scheduled = false;
  #epoch = 0;
  #rows: number;
  #urgentReadsLeft = 0;
  /** The published revision when the current read was scheduled. */
  #scheduledAt: Revision = 0;

  constructor(
    options: UnsyncedWatchersOptions,
    store: MvccStore,
    scheduler: Scheduler,
    host: UnsyncedWatchersHost,
  ) {
    assertLe(1, options.historyRowsMax, 'historyRowsMax is at least 1');
    this.#options = options;
    this.#store = store;
    this.#scheduler = scheduler;
    this.#host = host;
    this.#rows = Math.min(FIRST_ROWS, options.historyRowsMax);
  }

  /** Like `add`, but if the watcher's range has at most `keysMax` keys, it skips to their next change. */
  skipAndAdd(watcher: Watcher, keysMax = SKIP_KEYS_MAX): void {
    const { published } = this.#host;
    // Examining more keys than there are revisions to skip would cost more than it saves.
    const keys = Math.min(published - watcher.next, keysMax);
    if (keys > 0) {
      const changed = this.#store.unchangedUntil(watcher.range, watcher.next, keys);
      watcher.next = Math.min(changed, published);
    }
    this.add(watcher);
  }

  /** Queues an unsynced watcher for a read, or parks it if its stream's outbox is full. */
  add(watcher: Watcher): void {
    assert(
      watcher.state === 'unsynced' && watcher.index === null,
      'only an unsynced watcher reads history',
    );
    assert(watcher.bucket === null, 'a watcher is in at most one bucket');
    this.#starved.delete(watcher);
    if (watcher.stream.outbox.full) {
      watcher.stream.parked.add(watcher);
      return;
    }
    this.#queue.add(watcher, this.#host.published);
    this.#schedule();
  }

  /** Removes an unsynced watcher from its bucket, its read or the parked set. */
  remove(watcher: Watcher): void {
    watcher.partial = null;
    watcher.stream.parked.delete(watcher);
    this.#starved.delete(watcher);
    this.#queue.remove(watcher);
    if (watcher.index !== null) {
      assert(watcher.index === this.#group, 'an unsynced watcher is only in the index of its read');
      watcher.index.remove(watcher);
    }
  }

  /** Buffers published events for the read in flight. */
  record(events: readonly EncodedEvent[]): void {
    if (this.#group === null || this.#tail === null) return;
    if (this.#tail.length + events.length > TAIL_EVENTS_MAX) this.#tail = null;
    else for (const event of events) this.#tail.push(event);
  }

  /** Notes that a revision was published without its events. */
  skipped(): void {
    this.#tail = null;
  }

  /** True while a read is in flight, when published events must be passed to `record`. */
  get listening(): boolean {
    return this.#group !== null;
  }

  get starved(): ReadonlySet<Watcher> {
    return this.#starved;
  }

  /** True while reads are in progress that have not gained on the writes quickly enough. */
  get isUrgent(): boolean {
    return this.#urgentReadsLeft > 0 && (this.#scheduled || this.#group !== null);
  }

  /** Cancels the queued watchers whose next revision has been compacted, and is not retained. */
  cancelCompacted(compactRevision: Revision): void {
    for (const watcher of this.#queue.watchers()) {
      if (this.#isLost(watcher, compactRevision)) this.#host.onCompacted(watcher, compactRevision);
    }
  }

  /** Abandons the read in flight and requeues its watchers, after the store was replaced. */
  restart(): void {
    this.#epoch++;
    for (const watcher of this.#endRead()) this.add(watcher);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled || this.#group !== null) return;
    const { backlog } = this.#host;
    const isStarved = this.#starved.size > 0;
    if (isStarved && !backlog.hasRoom) backlog.wait(() => this.#schedule());
    if (this.#queue.bucketCount === 0 && (!isStarved || !backlog.hasRoom)) return;
    this.#scheduled = true;
    this.#scheduledAt = this.#host.published;
    const read = (): void => {
      this.#scheduled = false;
      if (this.#group !== null) return;
      const starved = backlog.hasRoom ? this.#oldestStarved() : null;
      const group = starved ?? this.#queue.take(this.#rows);
      if (group === null) this.#schedule();
      else this.#read(group, starved === null);
    };
    if (this.#urgentReadsLeft > 0) this.#scheduler.yieldTo(read);
    else yieldToBackground(this.#scheduler, read);
  }

  /** Returns the watchers of only one revision, because their read may fill the backlog again. */
  #oldestStarved(): ReadGroup | null {
    const members: Watcher[] = [];
    for (const watcher of this.#starved) {
      if (watcher.next !== (members[0] ?? watcher).next) continue;
      if (watcher.outbox.full) this.add(watcher);
      else if (members.push(watcher) === GROUP_MAX) break;
    }
    return members[0] === undefined ? null : { members, lo: members[0].next, sub: 0 };
  }

  #read({ members, lo, sub }: ReadGroup, isFromQueue: boolean): void {
    const group = new WatcherIndex();
    for (const watcher of members) group.add(watcher);
    const prevKv = members.some((watcher) => watcher.prevKv);
    this.#group = group;
    this.#members = members;
    this.#tail = [];
    // The store's revision may be stale while it loads a snapshot.
    const revision = Math.max(this.#store.revision, this.#host.published);
    const epoch = this.#epoch;
    const ranges = new RangeSet(members.map(toKeyRange)).within({ key: '', end: null });
    const isUrgent = this.#urgentReadsLeft > 0;
    const rowsMax = isUrgent ? this.#options.historyRowsMax : this.#backgroundRows;
    // The engine holds a second copy of a page.
    const pageBytesMax = this.#host.backlog.bytesMax / 2;
    const query = { lo, sub, ranges, limit: this.#rows, rowsMax, pageBytesMax, prevKv, isUrgent };
    this.#store.history(query, (result) => {
      if (epoch !== this.#epoch) return;
      if (result.ok) this.#deliver(result, lo, revision, prevKv);
      else this.#compacted(result.compactRevision);
      if (isFromQueue) this.#queue.rotate();
      this.#schedule();
    });
  }

  #deliver(
    { events: history, next, nextSub = 0 }: Extract<HistoryResult, { ok: true }>,
    lo: Revision,
    revisionAtStart: Revision,
    prevKv: boolean,
  ): void {
    assert(lo < next || nextSub > 0, 'a history read makes progress');
    this.#adapt(history);
    if (next <= revisionAtStart) this.#checkPace(nextSub > 0 ? this.#backgroundRows : next - lo);
    const group = assertDefined(this.#group, 'a read that ends was in flight');
    for (const event of history) group.collect(EncodedEvent.fromHistory(event, prevKv), null);
    if (nextSub > 0) return this.#holdPart(next, nextSub);
    let reached = next;
    // `#tail` has everything published since the read began, so there is no gap after it.
    if (next > revisionAtStart && this.#tail !== null) {
      for (const event of this.#tail) if (event.revision >= next) group.collect(event, null);
      reached = Math.max(next, this.#host.published + 1);
    }
    const members = this.#endRead();
    const advancing = members.filter((watcher) => watcher.next < reached).length;
    for (const watcher of members) this.#admit(watcher, reached, advancing);
  }

  /** Advances a watcher as far as the backlog allows. Sending to others may have closed its stream. */
  #admit(watcher: Watcher, reached: Revision, advancing: number): void {
    const events = takeNewEvents(watcher);
    if (watcher.state !== 'unsynced') return;
    if (events === null || watcher.partial !== null)
      return this.#advance(watcher, events, reached, advancing);
    const { backlog } = this.#host;
    const count = backlog.admitted(events, watcher.prevKv);
    const refused = events[count]?.revision;
    if (refused === undefined) return this.#advance(watcher, events, reached, advancing);
    if (count > 0) return this.#advance(watcher, events.slice(0, count), refused, advancing);
    watcher.next = refused;
    // A stream whose own client is behind has no claim on the memory of others.
    if (watcher.outbox.full) return this.add(watcher);
    if (backlog.hasRoom && (this.#starved.size === 0 || this.#starved.has(watcher))) {
      const overdraft = events.filter(({ revision }) => revision === refused);
      this.#advance(watcher, overdraft, events[overdraft.length]?.revision ?? reached, advancing);
      return backlog.overdraw(overdraft);
    }
    this.#host.retention.add(watcher);
    this.#starved.add(watcher);
  }

  /** Ends a read that covered only the changes of `revision` before `sub`. */
  #holdPart(revision: Revision, sub: number): void {
    const encoder = new BlockEncoder(
      this.#host.blocks,
      this.#options.fragmentBytesMax / BLOCKS_PER_FRAGMENT,
    );
    for (const watcher of this.#endRead()) {
      const events = takeNewEvents(watcher) ?? [];
      if (watcher.next === revision) {
        const partial = (watcher.partial ??= { sub, blocks: [] });
        partial.sub = Math.max(partial.sub, sub);
        for (const block of encoder.encode(events, watcher)) partial.blocks.push(block);
        this.#host.retention.add(watcher);
      }
      this.add(watcher);
    }
  }

  #advance(
    watcher: Watcher,
    read: readonly QueuedEvent[] | null,
    reached: Revision,
    advancing: number,
  ): void {
    this.#starved.delete(watcher);
    let events = read;
    const held = reached > watcher.next ? (watcher.partial?.blocks ?? []) : [];
    if (held.length > 0) events = [...held, ...(events ?? [])];
    if (events !== null && watcher.stream.outbox.full) {
      // Drop the events. They are read again when the outbox drains.
      if (watcher.partial === null) watcher.next = (events[0] as QueuedEvent).revision;
      watcher.stream.parked.add(watcher);
      return;
    }
    const hasAdvanced = reached > watcher.next;
    if (hasAdvanced) watcher.partial = null;
    watcher.next = Math.max(watcher.next, reached);
    // The header has the last revision that the watcher has fully received, not the current one.
    if (events !== null) this.#host.deliver(watcher, reached - 1, events);
    // Sending may have closed the stream.
    if ((watcher.state as WatcherState) !== 'unsynced') return;
    const isQuiet = events === null && advancing <= QUIET_SKIP_WATCHERS_MAX;
    const keysMax = isQuiet ? QUIET_SKIP_KEYS_MAX : SKIP_KEYS_MAX;
    if (watcher.next > this.#host.published) this.#host.synced(watcher);
    else if (hasAdvanced) this.skipAndAdd(watcher, Math.floor(keysMax / advancing));
    else this.add(watcher);
  }

  #compacted(compactRevision: Revision): void {
    for (const watcher of this.#endRead()) {
      if (watcher.state !== 'unsynced') continue;
      if (this.#isLost(watcher, compactRevision)) this.#host.onCompacted(watcher, compactRevision);
      else this.add(watcher);
    }
  }

  #isLost(watcher: Watcher, compactRevision: Revision): boolean {
    const isRetained = this.#host.retention.has(watcher);
    return watcher.next < (isRetained ? this.#store.historyFloor : compactRevision);
  }

  /** Ends the read and returns its remaining watchers, removed from the read's index. */
  #endRead(): Watcher[] {
    const members = this.#members.filter((watcher) => watcher.index === this.#group);
    for (const watcher of members) watcher.index?.remove(watcher);
    this.#members = [];
    this.#group = null;
    this.#tail = null;
    return members;
  }

  get #backgroundRows(): number {
    return Math.ceil(this.#options.historyRowsMax * BACKGROUND_SHARE);
  }

  /** Decides whether the next read is urgent, after one that advanced by `progress` revisions. */
  #checkPace(progress: number): void {
    // Buckets take turns, so each one sees the writes of a whole round.
    const written = (this.#host.published - this.#scheduledAt) * this.#queue.bucketCount;
    if (written * CATCH_UP_RATIO > progress) this.#urgentReadsLeft = URGENT_READS;
    else if (this.#urgentReadsLeft > 0) this.#urgentReadsLeft--;
  }

  /** Adjusts the next read's limit to the size of these events. */
  #adapt(events: readonly MvccEvent[]): void {
    let bytes = 0;
    for (const event of events) bytes += event.kv.length;
    const grown = this.#rows * 4;
    const targetBytes = this.#host.backlog.isFull ? SMALL_BATCH_BYTES : SLICE_BYTES_TARGET;
    const fitting = bytes === 0 ? grown : Math.ceil((targetBytes / bytes) * events.length);
    this.#rows = Math.max(1, Math.min(grown, fitting, this.#options.historyRowsMax));
  }
}

/** Takes the events that a read collected for a watcher, except those that it already holds. */
function takeNewEvents(watcher: Watcher): EncodedEvent[] | null {
  const { batch, partial, next } = watcher;
  watcher.batch = null;
  if (batch === null || partial === null) return batch;
  const events = batch.filter(({ event }) => event.main > next || event.sub >= partial.sub);
  return events.length === 0 ? null : events;
}

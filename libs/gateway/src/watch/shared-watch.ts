/**
 * One watch on a member that serves many watchers. `WatchSharing` retains recent events, so a slow
 * client can catch up and a new watcher can join from slightly behind.
 *
 *     SharedWatch --- retained: SharedEvents <-> SharedEvents <-> SharedEvents
 *       `- Subscription (one per client stream) --- at ---^
 *            `- Watcher, Watcher ...
 *
 * Invariants: every event after `floor` is retained or has not arrived yet. A subscribed watcher
 * has received every event below its `next`, and will receive all others.
 */
import { type ByteString, ChunkedMessage, EMPTY_BYTES, assert, concatBytes } from '@conclave/base';
import { FieldScanner } from '@conclave/wire';
import { type WatchResponseSummary, dropEvents, eventRevision } from './watch-messages.js';
import { pushVarintField, selectFields, wrapField } from '../protobuf/scanner.js';

/** A joining watcher may be this far behind. The missed events are sent to it immediately. */
const CATCH_UP_BYTES_MAX = 256 * 1024;

/** The state of a watcher that sharing reads and maintains. */
export interface SharedWatcher {
  readonly id: number;
  readonly create: ByteString;
  /** The first revision that has not been delivered. */
  readonly next: number;
  /** The shared watch for its range, or null if none has been looked up. */
  watch: SharedWatch | null;
  /** The source of its events, or null while it has its own watch on a member. */
  subscription: Subscription | null;
  /** Its index in the subscription. */
  index: number;
  /** `Omitted` flags. */
  omitted: number;
  wantsFragments: boolean;
  wantsProgress: boolean;
  delivered(revision: number): void;
}

/** A client stream that receives shared events. `SharedSubscriber` implements it. */
export interface SharedWatchClient {
  isQueued: boolean;
  readonly hasMore: boolean;
  pump(most: number): number;
  notify(watch: SharedWatch, bytes: Uint8Array, summary: WatchResponseSummary): void;
  progress(bytes: Uint8Array, summary: WatchResponseSummary): void;
}

export class SharedWatch {
  /** The number of subscribed watchers. */
  size = 0;
  /** The number of watchers with this range, whether or not they are subscribed. */
  interested = 0;
  /** The watch of the same range with previous values, which can serve any watcher, or null. */
  withPrevious: SharedWatch | null = null;
  /** The watch ID on the member, or 0 before the watch is started. */
  id = 0;
  /**
   * The member ended the watch. Its watchers return to their own watches, unless `cancelResponse`
   * is set.
   */
  hasEnded = false;
  /** The member rejected the create request. */
  isRejected = false;
  /**
   * The member's response if it cancelled the watch for a reason that applies to all watchers, such
   * as a revoked permission.
   */
  cancelResponse: Uint8Array | null = null;
  /** The member has confirmed the watch, so its progress responses cover it. */
  isCreated = false;
  floor = 0;
  newest: SharedEvents | null = null;
  /** Null until the first subscription, because most ranges have only one watcher. */
  #subscriptions: Set<Subscription> | null = null;
  readonly name: string;
  /** The events include previous values. */
  readonly hasPrevious: boolean;

  constructor(name: string, hasPrevious: boolean) {
    this.name = name;
    this.hasPrevious = hasPrevious;
  }

  get subscriptions(): Set<Subscription> {
    return (this.#subscriptions ??= new Set());
  }

  /** True if the watch was never started and the one with previous values can replace it. */
  get isSuperseded(): boolean {
    return this.id === 0 && this.withPrevious !== null && !this.withPrevious.hasEnded;
  }

  /**
   * Reports whether the watch has ended and `watcher` has advanced far enough that a new shared
   * watch could succeed.
   */
  isObsoleteFor({ next }: SharedWatcher): boolean {
    return this.hasEnded && !this.isRejected && next > this.floor + 2;
  }

  /** `start` is the first revision that the watch receives. */
  begin(id: number, start: number): void {
    assert(this.id === 0 && !this.hasEnded, 'shared watch was already started');
    this.id = id;
    this.floor = start - 1;
  }

  add(events: SharedEvents): void {
    const before = this.newest;
    if (before !== null) {
      assert(before.last < events.first, 'shared events are out of order or split a revision');
      before.next = before.isEvicted ? null : events;
      events.previous = before.isEvicted ? null : before;
    }
    this.newest = events;
    for (const subscriptions of this.subscriptions) subscriptions.at ??= events;
  }

  evict(events: SharedEvents): void {
    this.floor = events.last;
    events.evict();
  }
}

/** The watchers of one client stream that receive events from one shared watch. */
export class Subscription {
  readonly watch: SharedWatch;
  readonly client: SharedWatchClient;
  /** The next events to deliver, or null if the watchers are up to date. */
  at: SharedEvents | null = null;
  /** The number of watchers that have already received `at`. */
  served = 0;
  readonly watchers: SharedWatcher[] = [];

  constructor(watch: SharedWatch, client: SharedWatchClient) {
    this.watch = watch;
    this.client = client;
  }

  /**
   * Returns the events that a watcher needs before it can join, oldest first, or null if it is too
   * far behind.
   */
  missedBy({ next }: SharedWatcher): SharedEvents[] | null {
    if (next <= this.watch.floor) return null;
    const missed: SharedEvents[] = [];
    let bytes = 0;
    let events = this.at === null ? this.watch.newest : this.at.previous;
    for (; events !== null && events.last >= next; events = events.previous) {
      if (events.isEvicted) return null;
      bytes += events.bytes;
      if (bytes > CATCH_UP_BYTES_MAX) return null;
      missed.push(events);
    }
    return missed.reverse();
  }

  /**
   * Advances the watchers to just before `at`, so that a compaction of the idle revisions does not
   * cancel them.
   */
  skipIdleRevisions(): void {
    if (this.at === null) return;
    for (const watcher of this.watchers) watcher.delivered(this.at.first - 1);
  }

  add(watcher: SharedWatcher): void {
    assert(watcher.subscription === null, 'watcher is already subscribed');
    watcher.subscription = this;
    watcher.index = this.watchers.length;
    this.watchers.push(watcher);
  }

  remove(watcher: SharedWatcher): void {
    assert(watcher.subscription === this, 'watcher is not in this subscription');
    watcher.subscription = null;
    let hole = watcher.index;
    if (hole < this.served) {
      this.served--;
      this.#put(this.watchers[this.served] as SharedWatcher, hole);
      hole = this.served;
    }
    const last = this.watchers.pop() as SharedWatcher;
    if (hole < this.watchers.length) this.#put(last, hole);
  }

  #put(watcher: SharedWatcher, index: number): void {
    this.watchers[index] = watcher;
    watcher.index = index;
  }
}

/** Bit flags for what a watcher omits. */
export const Omitted = { PUTS: 1, DELETES: 2, PREVIOUS: 4 } as const;

const HEADER_FIELD = 1;
const WATCH_ID_FIELD = 2;
const FRAGMENT_FIELD = 7;
const EVENTS_FIELD = 11;
/** Field numbers in an Event. */
const TYPE_FIELD = 1;
const PREVIOUS_FIELD = 3;

/**
 * The events of one response for a shared watch. They stay encoded. Each filtered view is computed
 * once, on first use.
 *
 * The instances for one watch form a doubly linked list, oldest first. Invariant: revisions
 * increase along the list, and no revision spans two nodes.
 */
export class SharedEvents {
  /** The revisions of the first and the last event. */
  readonly first: number;
  readonly last: number;
  previous: SharedEvents | null = null;
  next: SharedEvents | null = null;
  /** The events have been evicted. A watcher that still needs them must use its own watch. */
  isEvicted = false;
  /** The encoded `header` field, including its tag and length. */
  readonly header: Uint8Array;
  /** The encoded `events` fields, indexed by `Omitted` flags. Null means that no event remains. */
  #views: (Uint8Array | null)[];

  /** Copies the events of `bytes`, which is an unfragmented WatchResponse. */
  constructor(bytes: Uint8Array, summary: WatchResponseSummary) {
    assert(
      summary.events > 0 && !summary.fragment,
      'shared watch received an empty or fragmented response',
    );
    this.last = summary.lastRevision;
    this.header = wrapField(HEADER_FIELD, bytes.subarray(summary.headerLo, summary.headerHi));
    const all = selectFields(bytes, (scan) => scan.field === EVENTS_FIELD);
    this.#views = [all];
    const scan = new FieldScanner(all);
    scan.next();
    this.first = eventRevision(all, scan.lo, scan.hi) ?? this.last;
  }

  get bytes(): number {
    return (this.#views[0] ?? EMPTY_BYTES).length;
  }

  evict(): void {
    this.isEvicted = true;
    this.#views = [];
    if (this.next !== null) this.next.previous = null;
    // A slow client that references this node must not keep all later nodes alive.
    this.next = null;
  }

  /**
   * Returns the responses for one watcher, without events before the revision `from`. Several
   * responses are fragments, which must be sent consecutively.
   */
  responses(id: number, omitted: number, from: number, fragmentBytesMax: number): ChunkedMessage[] {
    let events = this.view(omitted);
    if (events !== null && from > this.first) {
      const cut = dropEvents(events, (revision) => revision !== null && revision < from);
      events = cut.message.length === 0 ? null : cut.message;
    }
    if (events === null) return [];
    if (this.header.length + events.length < fragmentBytesMax) return [this.#response(id, events)];
    const fragments = splitFragments(events, fragmentBytesMax - this.header.length);
    return fragments.map((fragment, i) => this.#response(id, fragment, i < fragments.length - 1));
  }

  /** Returns the events filtered by the `Omitted` flags, or null if none remain. */
  view(omitted: number): Uint8Array | null {
    assert(!this.isEvicted, 'evicted events cannot be sent');
    const known = this.#views[omitted];
    if (known !== undefined) return known;
    const cut = filterEvents(this.#views[0] as Uint8Array, omitted);
    const view = cut.length === 0 ? null : cut;
    this.#views[omitted] = view;
    return view;
  }

  /** References the events, because a copy of a large revision for each watcher would not fit. */
  #response(id: number, events: Uint8Array, fragment = false): ChunkedMessage {
    const own: number[] = [];
    if (id !== 0) pushVarintField(own, WATCH_ID_FIELD, id);
    if (fragment) pushVarintField(own, FRAGMENT_FIELD, 1);
    const { header } = this;
    const chunks = own.length === 0 ? [header, events] : [header, Uint8Array.from(own), events];
    return new ChunkedMessage(chunks, header.length + own.length + events.length);
  }
}

function filterEvents(events: Uint8Array, omitted: number): Uint8Array {
  const wanted = selectFields(events, ({ lo, hi }) => {
    const event = new FieldScanner(events, lo, hi);
    let isDelete = false;
    while (event.next()) if (event.field === TYPE_FIELD) isDelete = event.value !== 0;
    return (omitted & (isDelete ? Omitted.DELETES : Omitted.PUTS)) === 0;
  });
  if ((omitted & Omitted.PREVIOUS) === 0) return wanted;
  const parts: Uint8Array[] = [];
  const scan = new FieldScanner(wanted);
  while (scan.next()) {
    const event = selectFields(wanted.subarray(scan.lo, scan.hi), (part) => {
      return part.field !== PREVIOUS_FIELD;
    });
    parts.push(wrapField(EVENTS_FIELD, event));
  }
  return concatBytes(parts);
}

/** Splits events into fragments below `bytesMax`. Each fragment has at least one event. */
function splitFragments(events: Uint8Array, bytesMax: number): Uint8Array[] {
  const fragments: Uint8Array[] = [];
  const scan = new FieldScanner(events);
  let from = 0;
  while (scan.next()) {
    if (scan.at - from < bytesMax || scan.tagAt === from) continue;
    fragments.push(events.subarray(from, scan.tagAt));
    from = scan.tagAt;
  }
  fragments.push(events.subarray(from));
  return fragments;
}

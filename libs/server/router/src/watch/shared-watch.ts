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
import { assert } from '@conclave/base';
import type { SharedEvents } from './shared-events.js';
import type { WatchResponseSummary } from './watch-messages.js';

/** A joining watcher may be this far behind. The missed events are sent to it immediately. */
const CATCH_UP_BYTES_MAX = 256 * 1024;

/** The state of a watcher that sharing reads and maintains. */
export interface SharedWatcher {
  readonly id: number;
  readonly create: Uint8Array;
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
  readonly subscriptions = new Set<Subscription>();
  readonly name: string;
  /** The events include previous values. */
  readonly hasPrevious: boolean;

  constructor(name: string, hasPrevious: boolean) {
    this.name = name;
    this.hasPrevious = hasPrevious;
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

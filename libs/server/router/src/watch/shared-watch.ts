/**
 * One range watched once for many clients. What comes is kept for a while (`WatchShares` says how long), so a
 * client that is busy goes on where it was, and a watcher that comes may be a few events behind.
 *
 *     SharedWatch --- kept: SharedEvents <-> SharedEvents <-> SharedEvents
 *       `- Listeners (one for each client's stream) --- at ---^
 *            `- Watcher, Watcher ...
 *
 * Invariants: all that happened in the range behind `floor` is kept or still to come; a watcher among the
 * listeners has every event below its `next`, and gets every other one.
 */
import { assert } from '@conclave/base';
import type { SharedEvents } from './shared-events.js';
import type { SharedSide } from './shared-side.js';
import type { Watcher } from './watcher.js';

/** What a watcher that joins may be behind the others: it is sent at once. */
const BEHIND_BYTES_MAX = 256 * 1024;

export class SharedWatch {
  /** Watchers that it feeds. */
  size = 0;
  /** Watchers that want this range, whether this feeds them or not. */
  interested = 0;
  /** The same with previous values, which can feed all; null: nobody wants them. */
  full: SharedWatch | null = null;
  /** Its id on the stream at the member; 0: not asked for. */
  id = 0;
  /** Ended by the member: its watchers go back to watches of their own, unless `lastWord` is for all. */
  isOver = false;
  /** The member would not have it. */
  isRefused = false;
  /** Why callers with these credentials may not watch this range any more, as the member said it. */
  lastWord: Uint8Array | null = null;
  /** A member has it: what that one tells of progress includes this. */
  isCreated = false;
  floor = 0;
  newest: SharedEvents | null = null;
  readonly listeners = new Set<Listeners>();
  readonly name: string;
  /** Its events come with previous values. */
  readonly hasPrevious: boolean;

  constructor(name: string, hasPrevious: boolean) {
    this.name = name;
    this.hasPrevious = hasPrevious;
  }

  /** Feeds nobody, while another one could. */
  get isAlone(): boolean {
    return this.id === 0 && this.full !== null && !this.full.isOver;
  }

  /** Over for `watcher`, which may be fed by a new one: it is further than where this one began. */
  isPastFor({ next }: Watcher): boolean {
    return this.isOver && !this.isRefused && next > this.floor + 2;
  }

  /** `start`: the first revision that it gets. */
  begin(id: number, start: number): void {
    assert(this.id === 0 && !this.isOver, 'a shared watch begins once');
    this.id = id;
    this.floor = start - 1;
  }

  add(events: SharedEvents): void {
    const before = this.newest;
    if (before !== null) {
      assert(before.last < events.first, 'events come in order, and no revision in two parts');
      before.next = before.isForgotten ? null : events;
      events.before = before.isForgotten ? null : before;
    }
    this.newest = events;
    for (const listeners of this.listeners) listeners.at ??= events;
  }

  forget(events: SharedEvents): void {
    this.floor = events.last;
    events.forget();
  }
}

/** The watchers of one client's stream that a shared watch feeds. */
export class Listeners {
  readonly watch: SharedWatch;
  readonly side: SharedSide;
  /** What they get next; null: they have all there is. */
  at: SharedEvents | null = null;
  /** Of `at`, the first `served` have theirs. */
  served = 0;
  readonly watchers: Watcher[] = [];

  constructor(watch: SharedWatch, side: SharedSide) {
    this.watch = watch;
    this.side = side;
  }

  /**
   * What a watcher has to get before it is one of these, from old to new; null: it is too far behind, or
   * so far that it must wait.
   */
  missedBy({ next }: Watcher): SharedEvents[] | null {
    if (next <= this.watch.floor) return null;
    const missed: SharedEvents[] = [];
    let bytes = 0;
    let events = this.at === null ? this.watch.newest : this.at.before;
    for (; events !== null && events.last >= next; events = events.before) {
      if (events.isForgotten) return null;
      bytes += events.bytes;
      if (bytes > BEHIND_BYTES_MAX) return null;
      missed.push(events);
    }
    return missed.reverse();
  }

  /** None lacks anything from before `at`: for them a compaction of that is no loss. */
  passQuietTime(): void {
    if (this.at === null) return;
    for (const watcher of this.watchers) watcher.delivered(this.at.first - 1);
  }

  add(watcher: Watcher): void {
    assert(watcher.listeners === null, 'a watcher is fed from one place');
    watcher.listeners = this;
    watcher.place = this.watchers.length;
    this.watchers.push(watcher);
  }

  remove(watcher: Watcher): void {
    assert(watcher.listeners === this, 'a watcher leaves where it is');
    watcher.listeners = null;
    let hole = watcher.place;
    if (hole < this.served) {
      this.served--;
      this.#put(this.watchers[this.served] as Watcher, hole);
      hole = this.served;
    }
    const last = this.watchers.pop() as Watcher;
    if (hole < this.watchers.length) this.#put(last, hole);
  }

  #put(watcher: Watcher, place: number): void {
    this.watchers[place] = watcher;
    watcher.place = place;
  }
}

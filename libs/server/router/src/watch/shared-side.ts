/**
 * The part of one client's stream that is fed by shared watches. The stream itself (`WatchCall`) creates
 * each watcher at a member; once it is up to date, and somebody else watches the same range, it comes here.
 * It goes back when the shared watch ends, or has forgotten what the client did not take in time.
 *
 * Invariant: a watcher here is with one `Listeners`; `size` counts them.
 */
import { ALIKE_BYTES_MAX, type ManyResponses, WatchCreateRequest } from '@conclave/wire';
import { type SharedEvents, Without } from './shared-events.js';
import type { SharedStream } from './shared-stream.js';
import { Listeners, type SharedWatch } from './shared-watch.js';
import { type WatchResponseHead, progressResponse } from './watch-messages.js';
import type { Watcher } from './watcher.js';

/** Of `filters` in a create. */
const FILTER_NO_PUT = 0;
const FILTER_NO_DELETE = 1;

/** The client's stream. */
export interface SharedSideOwner extends ManyResponses {
  /** The client takes more, and has no half of a response that others must not part. */
  readonly isOpenForShared: boolean;
  sendShared(response: Uint8Array): void;
  /** The member has ended the watch of `watcher`, in these words for another one. */
  endShared(watcher: Watcher, lastWord: Uint8Array): void;
  /** Some watchers are not fed from here any more, and need watches of their own. */
  takeBack(): void;
  /** An answer to `askProgress`: all that is fed from here is up to date. */
  sharedProgress(bytes: Uint8Array, head: WatchResponseHead): void;
}

export class SharedSide {
  /** Watchers fed from here. */
  size = 0;
  /** It has its turn coming. Owned by `WatchShares`. */
  isQueued = false;
  readonly #owner: SharedSideOwner;
  readonly #stream: SharedStream;
  readonly #listeners = new Map<SharedWatch, Listeners>();

  constructor(owner: SharedSideOwner, stream: SharedStream) {
    this.#owner = owner;
    this.#stream = stream;
  }

  /** Feeds `watcher` from now on, if that saves a watch or `must` be: its own one is to be cancelled then. */
  take(watcher: Watcher, must: boolean): boolean {
    const before = watcher.watch;
    if (before?.isAlone === true || before?.isPastFor(watcher) === true) this.forget(watcher);
    const watch = (watcher.watch ??= this.#interest(watcher));
    if (watch.isOver || (watch.interested < 2 && !must) || !this.#owner.isOpenForShared)
      return false;
    if (watch.id === 0) this.#stream.begin(watch, watcher);
    // There may be no member to begin it at.
    if (watch.isOver) return false;
    let listeners = this.#listeners.get(watch);
    if (listeners === undefined) {
      listeners = new Listeners(watch, this);
      this.#listeners.set(watch, listeners);
      watch.listeners.add(listeners);
    }
    const missed = listeners.missedBy(watcher);
    if (missed === null) {
      this.#dropEmpty(listeners);
      return false;
    }
    listeners.add(watcher);
    this.size++;
    this.#stream.shares.fed(watch, 1);
    for (const events of missed) this.#send(events, watcher);
    return true;
  }

  /** What it asks for beside its range is cut here. */
  #interest(watcher: Watcher): SharedWatch {
    const create = WatchCreateRequest.decode(watcher.create);
    const watch = this.#stream.watchOf(create);
    const { filters, fragment, prevKv, progressNotify } = create;
    watcher.without =
      (filters.includes(FILTER_NO_PUT) ? Without.PUTS : 0) +
      (filters.includes(FILTER_NO_DELETE) ? Without.DELETES : 0) +
      (prevKv ? 0 : Without.PREVIOUS);
    watcher.wantsFragments = fragment;
    watcher.wantsProgress = progressNotify;
    watch.interested++;
    return watch;
  }

  /** The watcher is over: cancelled, refused or ended. */
  forget(watcher: Watcher): void {
    this.#leave(watcher);
    const { watch } = watcher;
    if (watch === null) return;
    watcher.watch = null;
    watch.interested--;
    if (watch.interested === 0) this.#stream.leave(watch);
  }

  #leave(watcher: Watcher): void {
    const { listeners } = watcher;
    if (listeners === null) return;
    listeners.remove(watcher);
    this.size--;
    this.#stream.shares.fed(listeners.watch, -1);
    this.#dropEmpty(listeners);
  }

  #dropEmpty(listeners: Listeners): void {
    if (listeners.watchers.length > 0) return;
    this.#listeners.delete(listeners.watch);
    listeners.watch.listeners.delete(listeners);
  }

  /** The client takes more: sends what came meanwhile. */
  resume(): void {
    if (this.size === 0) return;
    this.#stream.shares.queue(this);
    this.#stream.shares.work();
  }

  /** The client would take something that is there. */
  get hasMore(): boolean {
    return this.#owner.isOpenForShared && !this.isUpToDate;
  }

  get isUpToDate(): boolean {
    for (const { at, watch } of this.#listeners.values()) {
      if (at !== null || watch.isOver) return false;
    }
    return true;
  }

  /** Sends what is there, to about `most` watchers; answers how many there were. */
  pump(most: number): number {
    if (!this.#owner.isOpenForShared) return 0;
    let left = most;
    const lost: Watcher[] = [];
    for (const listeners of this.#listeners.values()) {
      if (listeners.watch.isOver || listeners.at?.isForgotten === true) {
        listeners.passQuietTime();
        for (const watcher of listeners.watchers) lost.push(watcher);
        continue;
      }
      left = this.#pumpOne(listeners, left);
      if (left <= 0 || !this.#owner.isOpenForShared) break;
    }
    if (lost.length > 0) this.#giveBack(lost);
    return most - left + lost.length;
  }

  #giveBack(watchers: readonly Watcher[]): void {
    let isWanted = false;
    for (const watcher of watchers) {
      const lastWord = watcher.watch?.lastWord ?? null;
      this.#leave(watcher);
      if (lastWord === null) isWanted = true;
      else this.#owner.endShared(watcher, lastWord);
    }
    if (isWanted) this.#owner.takeBack();
  }

  #pumpOne(listeners: Listeners, most: number): number {
    let left = most;
    const { watchers } = listeners;
    while (listeners.at !== null && !listeners.at.isForgotten) {
      const events = listeners.at;
      while (listeners.served < watchers.length) {
        if (left <= 0 || !this.#owner.isOpenForShared) {
          this.#stream.shares.batch.flush();
          return left;
        }
        const watcher = watchers[listeners.served++] as Watcher;
        if (!this.#sendAlike(events, watcher)) this.#send(events, watcher);
        left--;
      }
      this.#stream.shares.batch.flush();
      listeners.served = 0;
      listeners.at = events.next;
    }
    return left;
  }

  /** The way of nearly all: the response differs from that of others in its id alone. False: it does not. */
  #sendAlike(events: SharedEvents, watcher: Watcher): boolean {
    const view = events.view(watcher.without);
    if (view === null || watcher.next > events.first) return false;
    const { fragmentBytesMax } = this.#stream;
    const bytesMax = watcher.wantsFragments ? fragmentBytesMax : Infinity;
    if (view.length > ALIKE_BYTES_MAX || events.header.length + view.length >= bytesMax)
      return false;
    watcher.delivered(events.last);
    this.#stream.shares.batch.add(this.#owner, events.header, watcher.id, view);
    return true;
  }

  #send(events: SharedEvents, watcher: Watcher): void {
    const { next } = watcher;
    if (events.last < next) return;
    watcher.delivered(events.last);
    const fragmentBytesMax = watcher.wantsFragments ? this.#stream.fragmentBytesMax : Infinity;
    const without = watcher.without;
    for (const response of events.responses(watcher.id, without, next, fragmentBytesMax)) {
      this.#owner.sendShared(response);
    }
  }

  /** Whoever wanted it hears that `watch` has had nothing for a while. */
  notify(watch: SharedWatch, bytes: Uint8Array, head: WatchResponseHead): void {
    const listeners = this.#listeners.get(watch);
    if (listeners === undefined || listeners.at !== null || !this.#owner.isOpenForShared) return;
    for (const watcher of listeners.watchers) {
      if (!watcher.wantsProgress || head.revision + 1 < watcher.next) continue;
      watcher.delivered(head.revision);
      this.#owner.sendShared(progressResponse(bytes, head, watcher.id));
    }
  }

  /** Has the member say how far it is; `sharedProgress` comes with the answer, if there is one. */
  askProgress(): void {
    this.#stream.askProgress(this);
  }

  progress(bytes: Uint8Array, head: WatchResponseHead): void {
    if (!this.isUpToDate) this.pump(Infinity);
    for (const { watch } of this.#listeners.values()) if (!watch.isCreated) return;
    if (this.isUpToDate) this.#owner.sharedProgress(bytes, head);
  }

  /** The client's stream is over. */
  close(watchers: Iterable<Watcher>): void {
    for (const watcher of watchers) this.forget(watcher);
    this.#stream.stopAsking(this);
    this.#stream.shares.closed(this.#stream);
  }
}

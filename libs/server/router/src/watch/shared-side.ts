/**
 * The watchers of one client stream that receive their events from shared watches. `WatchCall`
 * first creates each watcher on a member. Once the watcher is up to date and another watcher has
 * the same range, it moves here. It moves back if the shared watch ends, or evicts events that the
 * client has not received.
 *
 * Invariant: each of these watchers is in exactly one `Subscription`, and `size` counts them.
 */
import { ALIKE_BYTES_MAX, type ManyResponses, WatchCreateRequest } from '@conclave/wire';
import { type SharedEvents, Without } from './shared-events.js';
import type { SharedStream } from './shared-stream.js';
import {
  Listeners,
  type SharedWatch,
  type SharedWatchClient,
  type SharedWatcher,
} from './shared-watch.js';
import { type WatchResponseHead, progressResponse } from './watch-messages.js';

/** Values of `WatchCreateRequest.filters`. */
const FILTER_NO_PUT = 0;
const FILTER_NO_DELETE = 1;

/** The client's stream. */
export interface SharedSideOwner extends ManyResponses {
  /** The client has flow-control credit and is not in the middle of a fragmented response. */
  readonly isOpenForShared: boolean;
  sendShared(response: Uint8Array): void;
  /** Cancels a watcher with the member's cancel response for the shared watch. */
  endShared(id: number, lastWord: Uint8Array): void;
  /** Some watchers have left their shared watch and need their own again. */
  takeBack(): void;
  /**
   * Receives the response to `requestProgress`. All shared watchers of the stream are up to date.
   */
  sharedProgress(bytes: Uint8Array, head: WatchResponseHead): void;
}

export class SharedSide implements SharedWatchClient {
  /** The number of watchers that receive shared events. */
  size = 0;
  /** Set by `WatchSharing` while this subscriber is in its queue. */
  isQueued = false;
  readonly #owner: SharedSideOwner;
  readonly #stream: SharedStream;
  readonly #listeners = new Map<SharedWatch, Listeners>();

  constructor(owner: SharedSideOwner, stream: SharedStream) {
    this.#owner = owner;
    this.#stream = stream;
  }

  /**
   * Moves `watcher` to a shared watch if that saves a watch or `force` is set. If this returns
   * true, the caller must cancel the watcher's own watch.
   */
  take(watcher: SharedWatcher, must: boolean): boolean {
    const before = watcher.watch;
    if (before?.isAlone === true || before?.isPastFor(watcher) === true) this.forget(watcher);
    const watch = (watcher.watch ??= this.#interest(watcher));
    if (watch.isOver || (watch.interested < 2 && !must) || !this.#owner.isOpenForShared)
      return false;
    if (watch.id === 0) this.#stream.begin(watch, watcher);
    // Starting it fails immediately if no member is available.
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

  /**
   * Finds the shared watch for the watcher's range, and records the options that the gateway
   * applies itself.
   */
  #interest(watcher: SharedWatcher): SharedWatch {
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

  /** Removes a watcher that was cancelled, rejected or ended. */
  forget(watcher: SharedWatcher): void {
    this.#leave(watcher);
    const { watch } = watcher;
    if (watch === null) return;
    watcher.watch = null;
    watch.interested--;
    if (watch.interested === 0) this.#stream.leave(watch);
  }

  #leave(watcher: SharedWatcher): void {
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

  /** Sends the events that arrived while the client was blocked. */
  resume(): void {
    if (this.size === 0) return;
    this.#stream.shares.queue(this);
    this.#stream.shares.work();
  }

  /** True if events are pending and the client can receive them. */
  get hasMore(): boolean {
    return this.#owner.isOpenForShared && !this.isUpToDate;
  }

  get isUpToDate(): boolean {
    for (const { at, watch } of this.#listeners.values()) {
      if (at !== null || watch.isOver) return false;
    }
    return true;
  }

  /** Sends pending events to about `most` watchers, and returns the number served. */
  pump(most: number): number {
    if (!this.#owner.isOpenForShared) return 0;
    let left = most;
    const lost: SharedWatcher[] = [];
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

  #giveBack(watchers: readonly SharedWatcher[]): void {
    let isWanted = false;
    for (const watcher of watchers) {
      const lastWord = watcher.watch?.lastWord ?? null;
      this.#leave(watcher);
      if (lastWord === null) isWanted = true;
      else this.#owner.endShared(watcher.id, lastWord);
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
        const watcher = watchers[listeners.served++] as SharedWatcher;
        if (!this.#sendAlike(events, watcher)) this.#send(events, watcher);
        left--;
      }
      this.#stream.shares.batch.flush();
      listeners.served = 0;
      listeners.at = events.next;
    }
    return left;
  }

  /**
   * The fast path, for a response that differs from those of other watchers only in its ID. Returns
   * false if it does not apply.
   */
  #sendAlike(events: SharedEvents, watcher: SharedWatcher): boolean {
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

  #send(events: SharedEvents, watcher: SharedWatcher): void {
    const { next } = watcher;
    if (events.last < next) return;
    watcher.delivered(events.last);
    const fragmentBytesMax = watcher.wantsFragments ? this.#stream.fragmentBytesMax : Infinity;
    const without = watcher.without;
    for (const response of events.responses(watcher.id, without, next, fragmentBytesMax)) {
      this.#owner.sendShared(response);
    }
  }

  /**
   * Forwards a progress notification of `watch` to the watchers that requested such notifications.
   */
  notify(watch: SharedWatch, bytes: Uint8Array, head: WatchResponseHead): void {
    const listeners = this.#listeners.get(watch);
    if (listeners === undefined || listeners.at !== null || !this.#owner.isOpenForShared) return;
    for (const watcher of listeners.watchers) {
      if (!watcher.wantsProgress || head.revision + 1 < watcher.next) continue;
      watcher.delivered(head.revision);
      this.#owner.sendShared(progressResponse(bytes, head, watcher.id));
    }
  }

  /** Requests progress from the member. A response, if any, is passed to `sharedProgress`. */
  askProgress(): void {
    this.#stream.askProgress(this);
  }

  progress(bytes: Uint8Array, head: WatchResponseHead): void {
    if (!this.isUpToDate) this.pump(Infinity);
    for (const { watch } of this.#listeners.values()) if (!watch.isCreated) return;
    if (this.isUpToDate) this.#owner.sharedProgress(bytes, head);
  }

  /** Called when the client's stream ends. */
  close(watchers: Iterable<SharedWatcher>): void {
    for (const watcher of watchers) this.forget(watcher);
    this.#stream.stopAsking(this);
    this.#stream.release();
  }
}

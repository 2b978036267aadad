/**
 * The watchers of one client stream that receive their events from shared watches. `WatchCall`
 * first creates each watcher on a member. Once the watcher is up to date and another watcher has
 * the same range, it moves here. It moves back if the shared watch ends, or evicts events that the
 * client has not received.
 *
 * Invariant: each of these watchers is in exactly one `Subscription`, and `size` counts them.
 */
import { type ChunkedMessage, type WatchMemory, fromByteString } from '@conclave/base';
import { BATCHED_EVENTS_BYTES_MAX, type WatchBatchSink, WatchCreateRequest } from '@conclave/wire';
import {
  Omitted,
  type SharedEvents,
  type SharedWatch,
  type SharedWatchClient,
  type SharedWatcher,
  Subscription,
} from './shared-watch.js';
import type { SharedWatchStream } from './watch-sharing.js';
import { type WatchResponseSummary, progressResponse } from './watch-messages.js';

/** Values of `WatchCreateRequest.filters`. */
const FILTER_NO_PUT = 0;
const FILTER_NO_DELETE = 1;

/** The measured heap for a `SharedWatch` and its entry in the table of ranges, without its name. */
export const RANGE_BYTES = 180;
/** What a started watch adds, without its request: a `Watcher`, two entries and a set of subscriptions. */
const STARTED_BYTES = 500;
const SUBSCRIPTION_BYTES = 300;

const NO_SUBSCRIPTIONS = new Map<SharedWatch, Subscription>();

/** The client's stream. */
export interface SharedSubscriberOwner extends WatchBatchSink {
  /** The client has flow-control credit and is not in the middle of a fragmented response. */
  readonly acceptsShared: boolean;
  forward(response: Uint8Array | ChunkedMessage): void;
  /** Cancels a watcher with the member's cancel response for the shared watch. */
  endShared(id: number, response: Uint8Array): void;
  /** Some watchers have left their shared watch and need their own again. */
  restoreOwnWatches(): void;
  /**
   * Receives the response to `requestProgress`. All shared watchers of the stream are up to date.
   */
  sharedProgress(bytes: Uint8Array, summary: WatchResponseSummary): void;
}

export class SharedSubscriber implements SharedWatchClient {
  /** The number of watchers that receive shared events. */
  size = 0;
  /** Set by `WatchSharing` while this subscriber is in its queue. */
  isQueued = false;
  readonly #owner: SharedSubscriberOwner;
  readonly #stream: SharedWatchStream;
  readonly #memory: WatchMemory;
  /** Replaced when the first is added, because an empty map takes 200 bytes. */
  #subscriptions = NO_SUBSCRIPTIONS;

  constructor(owner: SharedSubscriberOwner, stream: SharedWatchStream, memory: WatchMemory) {
    this.#memory = memory;
    this.#owner = owner;
    this.#stream = stream;
  }

  /**
   * Moves `watcher` to a shared watch if that saves a watch or `force` is set. If this returns
   * true, the caller must cancel the watcher's own watch.
   */
  take(watcher: SharedWatcher, force: boolean): boolean {
    const before = watcher.watch;
    if (before?.isSuperseded === true || before?.isObsoleteFor(watcher) === true)
      this.forget(watcher);
    const watch = (watcher.watch ??= this.#register(watcher));
    if (watch.hasEnded || (watch.interested < 2 && !force) || !this.#owner.acceptsShared)
      return false;
    // Sharing saves memory on the member, but needs more here.
    if (!this.#subscriptions.has(watch) && !this.#memory.admits()) return false;
    if (watch.id === 0) {
      if (this.#stream.sharing.isMemberFull && !force) return false;
      this.#memory.addShared(STARTED_BYTES + watch.name.length);
      this.#stream.begin(watch, watcher);
    }
    // Starting it fails immediately if no member is available.
    if (watch.hasEnded) return false;
    let subscription = this.#subscriptions.get(watch);
    if (subscription === undefined) {
      subscription = new Subscription(watch, this);
      if (this.#subscriptions === NO_SUBSCRIPTIONS) this.#subscriptions = new Map();
      this.#subscriptions.set(watch, subscription);
      watch.subscriptions.add(subscription);
      this.#memory.add(SUBSCRIPTION_BYTES);
    }
    const missed = subscription.missedBy(watcher);
    if (missed === null) {
      this.#dropEmpty(subscription);
      return false;
    }
    subscription.add(watcher);
    this.size++;
    this.#stream.sharing.countWatcher(watch, 1);
    for (const events of missed) this.#send(events, watcher);
    return true;
  }

  /**
   * Finds the shared watch for the watcher's range, and records the options that the gateway
   * applies itself.
   */
  #register(watcher: SharedWatcher): SharedWatch {
    const create = WatchCreateRequest.decode(fromByteString(watcher.create));
    const watch = this.#stream.watchFor(create);
    const { filters, fragment, prevKv } = create;
    watcher.omitted =
      (filters.includes(FILTER_NO_PUT) ? Omitted.PUTS : 0) +
      (filters.includes(FILTER_NO_DELETE) ? Omitted.DELETES : 0) +
      (prevKv ? 0 : Omitted.PREVIOUS);
    watcher.wantsFragments = fragment;
    if (watch.interested++ === 0) this.#memory.addShared(RANGE_BYTES + watch.name.length);
    return watch;
  }

  /** Removes a watcher that was cancelled, rejected or ended. */
  forget(watcher: SharedWatcher): void {
    this.#leave(watcher);
    const { watch } = watcher;
    if (watch === null) return;
    watcher.watch = null;
    watch.interested--;
    if (watch.interested > 0) return;
    const startedBytes = watch.id === 0 ? 0 : STARTED_BYTES + watch.name.length;
    this.#memory.addShared(-RANGE_BYTES - watch.name.length - startedBytes);
    this.#stream.leave(watch);
  }

  #leave(watcher: SharedWatcher): void {
    const { subscription } = watcher;
    if (subscription === null) return;
    subscription.remove(watcher);
    this.size--;
    this.#stream.sharing.countWatcher(subscription.watch, -1);
    this.#dropEmpty(subscription);
  }

  #dropEmpty(subscription: Subscription): void {
    if (subscription.watchers.length > 0) return;
    this.#subscriptions.delete(subscription.watch);
    subscription.watch.subscriptions.delete(subscription);
    this.#memory.add(-SUBSCRIPTION_BYTES);
  }

  /** Sends the events that arrived while the client was blocked. */
  resume(): void {
    if (this.size === 0) return;
    this.#stream.sharing.queue(this);
    this.#stream.sharing.work();
  }

  /** True if events are pending and the client can receive them. */
  get hasMore(): boolean {
    return this.#owner.acceptsShared && !this.isUpToDate;
  }

  get isUpToDate(): boolean {
    for (const { at, watch } of this.#subscriptions.values()) {
      if (at !== null || watch.hasEnded) return false;
    }
    return true;
  }

  /** Sends pending events to about `most` watchers, and returns the number served. */
  pump(most: number): number {
    if (!this.#owner.acceptsShared) return 0;
    let left = most;
    const lost: SharedWatcher[] = [];
    for (const subscription of this.#subscriptions.values()) {
      if (subscription.watch.hasEnded || subscription.at?.isEvicted === true) {
        subscription.skipIdleRevisions();
        for (const watcher of subscription.watchers) lost.push(watcher);
        continue;
      }
      left = this.#pumpOne(subscription, left);
      if (left <= 0 || !this.#owner.acceptsShared) break;
    }
    if (lost.length > 0) this.#unshare(lost);
    return most - left + lost.length;
  }

  #unshare(watchers: readonly SharedWatcher[]): void {
    let isWanted = false;
    for (const watcher of watchers) {
      const response = watcher.watch?.cancelResponse ?? null;
      this.#leave(watcher);
      if (response === null) isWanted = true;
      else this.#owner.endShared(watcher.id, response);
    }
    if (isWanted) this.#owner.restoreOwnWatches();
  }

  #pumpOne(subscription: Subscription, most: number): number {
    let left = most;
    const { watchers } = subscription;
    while (subscription.at !== null && !subscription.at.isEvicted) {
      const events = subscription.at;
      while (subscription.served < watchers.length) {
        if (left <= 0 || !this.#owner.acceptsShared) {
          this.#stream.sharing.batch.flush();
          return left;
        }
        const watcher = watchers[subscription.served++] as SharedWatcher;
        if (!this.#sendBatched(events, watcher)) this.#send(events, watcher);
        left--;
      }
      this.#stream.sharing.batch.flush();
      subscription.served = 0;
      subscription.at = events.next;
    }
    return left;
  }

  /**
   * The fast path, for a response that differs from those of other watchers only in its ID. Returns
   * false if it does not apply.
   */
  #sendBatched(events: SharedEvents, watcher: SharedWatcher): boolean {
    const view = events.view(watcher.omitted);
    if (view === null || watcher.next > events.first) return false;
    const { fragmentBytesMax } = this.#stream;
    const bytesMax = watcher.wantsFragments ? fragmentBytesMax : Infinity;
    if (view.length > BATCHED_EVENTS_BYTES_MAX || events.header.length + view.length >= bytesMax)
      return false;
    watcher.delivered(events.last);
    this.#stream.sharing.batch.add(this.#owner, events.header, watcher.id, view);
    return true;
  }

  #send(events: SharedEvents, watcher: SharedWatcher): void {
    const { next } = watcher;
    if (events.last < next) return;
    watcher.delivered(events.last);
    const fragmentBytesMax = watcher.wantsFragments ? this.#stream.fragmentBytesMax : Infinity;
    const omitted = watcher.omitted;
    for (const response of events.responses(watcher.id, omitted, next, fragmentBytesMax)) {
      this.#owner.forward(response);
    }
  }

  /**
   * Advances the watchers of `watch`, and forwards the notification to those that requested such
   * notifications.
   */
  notify(watch: SharedWatch, bytes: Uint8Array, summary: WatchResponseSummary): void {
    const subscription = this.#subscriptions.get(watch);
    if (subscription === undefined || subscription.at !== null || !this.#owner.acceptsShared)
      return;
    for (const watcher of subscription.watchers) {
      if (summary.revision + 1 < watcher.next) continue;
      watcher.delivered(summary.revision);
      if (watcher.wantsProgress) this.#owner.forward(progressResponse(bytes, summary, watcher.id));
    }
  }

  /** Requests progress from the member. A response, if any, is passed to `sharedProgress`. */
  requestProgress(): void {
    this.#stream.requestProgress(this);
  }

  progress(bytes: Uint8Array, summary: WatchResponseSummary): void {
    if (!this.isUpToDate) this.pump(Infinity);
    for (const { watch } of this.#subscriptions.values()) if (!watch.isCreated) return;
    if (this.isUpToDate) this.#owner.sharedProgress(bytes, summary);
  }

  /** Called when the client's stream ends. */
  close(watchers: Iterable<SharedWatcher>): void {
    for (const watcher of watchers) this.forget(watcher);
    this.#stream.cancelProgress(this);
    this.#stream.release();
  }
}

import {
  type Probe,
  type Random,
  type Revision,
  type Scheduler,
  assert,
  assertEq,
  assertLe,
} from '@conclave/base';
import {
  type KeyGlob,
  type LargeRevision,
  type MvccEvent,
  type MvccStore,
  RangeSet,
} from '@conclave/mvcc';
import { WatchResponseBatch } from '@conclave/wire';
import { ApplyPacer } from './apply-pacer.js';
import { CompactionProgress } from './compaction-progress.js';
import { EncodedEvent, PreviousRecords } from './encoded-event.js';
import { EventBacklog } from './event-backlog.js';
import { BlockCache, EventBlock, type QueuedEvent, countEvents } from './event-block.js';
import { HistoryRetention } from './history-retention.js';
import { NarrowEvents } from './narrow-events.js';
import { type Outbox, WATCHERS_MAX } from './outbox.js';
import { ServerWatchStream, type StreamHost, type StreamOptions } from './server-watch-stream.js';
import type { WatchHub, WatchOptions, WatchPermissions, WatchSink, WatchStream } from './types.js';
import { UnsyncedWatchers, type UnsyncedWatchersHost } from './unsynced-watchers.js';
import { type WatchersByRange, surveyWatchers } from './watch-survey.js';
import { WatcherIndex } from './watcher-index.js';
import type { Watcher } from './watcher.js';

/**
 * Delivers events to all watchers on a member. Applied revisions are published here in order.
 * Synced watchers receive them immediately, in time proportional to the number of matches. Unsynced
 * watchers read history until they catch up (unsynced-watchers.ts).
 *
 * A watcher never loses an event. If its stream's outbox is full, it becomes unsynced at the first
 * revision that was not queued. A compaction cancels it only if it is held up by slow clients
 * (history-retention.ts). `pacer` slows the writers so that other outboxes do not fill.
 *
 * Invariants: revisions are published consecutively, except across a gap, up to `#published`. Every
 * synced watcher has been given each matching event up to that revision.
 *
 * Create the dispatcher after the store has loaded, or call `restored` when it has.
 */

/**
 * The maximum random delay of a stream's first progress notification, as a share of the interval.
 */
const PROGRESS_JITTER = 0.1;

/** A revision that matches more often than this reaches its wide watchers through history. */
const LIVE_MATCHES_MAX = 100_000;

export interface FutureWatcher {
  readonly start: Revision;
  /** Cancels it as compacted at the current revision, unless it has ended. */
  cancel(): void;
}

export interface WatchPorts {
  readonly store: MvccStore;
  readonly scheduler: Scheduler;
  readonly probe: Probe;
  /** Used only for the jitter of progress notifications. */
  readonly random: Random;
}

export class WatchDispatcher implements WatchHub, StreamHost, UnsyncedWatchersHost {
  readonly #options: WatchOptions;
  readonly #streamOptions: StreamOptions;
  readonly #ports: WatchPorts;
  readonly #streams = new Set<ServerWatchStream>();
  /** Streams that have a watcher with progress_notify. */
  readonly #notifying = new Set<ServerWatchStream>();
  readonly #synced = new WatcherIndex();
  readonly #unsynced: UnsyncedWatchers;
  readonly #previous: PreviousRecords;
  readonly #compactionProgress: CompactionProgress;
  readonly pacer: ApplyPacer;
  readonly batch = new WatchResponseBatch();
  readonly backlog = new EventBacklog();
  readonly retention: HistoryRetention;
  readonly blocks: BlockCache;
  readonly scheduler: Scheduler;
  corked: Outbox[] | null = null;
  #published: Revision;
  #publishing = false;
  #watcherCount = 0;
  #unsyncedCount = 0;
  #nowMs: number | null = null;
  /** The highest start revision that any watcher has requested before it was reached. */
  #futureStart: Revision = 0;
  /** The watchers that have requested a future revision since the last `takeFuture`. */
  readonly #future = new Set<Watcher>();

  constructor(options: WatchOptions, ports: WatchPorts) {
    assertLe(options.watchersPerStreamMax, WATCHERS_MAX, 'watchersPerStreamMax');
    assertLe(1, options.progressIntervalMs, 'progressIntervalMs is positive');
    this.#options = options;
    this.#ports = ports;
    this.#streamOptions = Object.freeze({
      bytesMax: options.streamQueueBytesMax,
      fragmentBytesMax: options.fragmentBytesMax,
      watchersMax: options.watchersPerStreamMax,
    });
    this.#published = ports.store.revision;
    this.scheduler = ports.scheduler;
    this.#compactionProgress = new CompactionProgress(ports.scheduler, this);
    this.retention = new HistoryRetention(ports.store);
    this.blocks = new BlockCache(ports.store, options.blockCacheBytesMax);
    this.#unsynced = new UnsyncedWatchers(options, ports.store, ports.scheduler, this);
    this.pacer = new ApplyPacer(options.streamQueueBytesMax, ports.scheduler, {
      oldestReadAt: () => this.#previous.oldestReadAt,
      isCatchingUp: () => this.#unsynced.isUrgent,
    });
    this.#previous = new PreviousRecords(ports.store, this.pacer);
  }

  get watcherCount(): number {
    return this.#watcherCount;
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  /** The number of unsynced watchers, including parked ones. */
  get unsyncedCount(): number {
    return this.#unsyncedCount;
  }

  /** The estimated size of the largest outbox. O(streams). */
  get queuedBytes(): number {
    let most = 0;
    for (const { outbox } of this.#streams) most = Math.max(most, outbox.bytes);
    return most;
  }

  open(
    sink: WatchSink,
    header: (revision: Revision) => Uint8Array,
    permissions: WatchPermissions,
    glob: KeyGlob | null = null,
  ): WatchStream {
    const stream = new ServerWatchStream(
      this.#streamOptions,
      sink,
      header,
      permissions,
      glob,
      this,
    );
    this.#streams.add(stream);
    return stream;
  }

  permissionsChanged(): void {
    for (const stream of this.#streams) stream.checkPermissions();
  }

  /** Reports watchers by key range. Runs in slices in the background. */
  survey(done: (found: WatchersByRange) => void): void {
    surveyWatchers(this.#streams, this.#ports.scheduler, done);
  }

  cork(): void {
    this.corked ??= [];
  }

  uncork(): void {
    const outboxes = this.corked ?? [];
    this.corked = null;
    for (const outbox of outboxes) outbox.flush();
  }

  publish(revision: Revision, events: readonly MvccEvent[]): void {
    this.#advanceTo(revision);
    if (this.#watcherCount > 0) this.#publish(revision, events);
  }

  publishLarge(large: LargeRevision): void {
    const { main } = large;
    this.#advanceTo(main);
    this.#unsynced.skipped();
    if (this.#watcherCount === 0) return;
    const changed = new RangeSet(large.ranges);
    const narrow = new NarrowEvents(large);
    for (const stream of this.#streams) {
      for (const watcher of stream.watchers) {
        if (watcher.state !== 'synced' || watcher.next > main) continue;
        const range = watcher.range;
        if (changed.overlaps(range) && !narrow.add(range)) this.#fallBack(watcher, main);
      }
    }
    this.#publish(main, narrow.events());
  }

  crossedGap(end: Revision): void {
    assertLe(this.#published, end, 'a gap ends after the published revision');
    this.#published = end;
    this.#cancelSkipped();
  }

  get awaitsCrossing(): boolean {
    const gap = this.#ports.store.gaps.next(this.revision);
    return gap !== null && this.#futureStart > gap.after + 1;
  }

  /** Returns up to `limit` of the watchers that were created with a future revision, each of them once. */
  takeFuture(limit: number): FutureWatcher[] {
    const taken: FutureWatcher[] = [];
    for (const watcher of this.#future) {
      if (taken.length === limit) break;
      this.#future.delete(watcher);
      const cancel = (): void => {
        if (watcher.state !== 'synced') return;
        this.#synced.remove(watcher);
        this.#compact(watcher, this.revision);
      };
      taken.push({ start: watcher.next, cancel });
    }
    return taken;
  }

  compacted(revision: Revision): void {
    this.#unsynced.cancelCompacted(revision);
    this.#compactionProgress.compacted(revision, this.#streams);
  }

  restored(): void {
    // The snapshot may have revoked permissions. Check before any missed event is delivered.
    this.permissionsChanged();
    const revision = this.#ports.store.revision;
    assertLe(this.#published, revision, 'a snapshot does not lower the revision');
    const missed = this.#published + 1;
    this.#published = revision;
    this.retention.clear();
    this.#previous.restart();
    this.#unsynced.restart();
    this.#cancelSkipped();
    // A snapshot can be ahead in the log without containing new revisions.
    if (missed > revision) return;
    for (const stream of this.#streams) {
      for (const watcher of stream.watchers) {
        if (watcher.state !== 'synced' || watcher.next > revision) continue;
        this.#fallBack(watcher, Math.max(watcher.next, missed));
      }
    }
  }

  tick(nowMs: number): void {
    this.#nowMs = nowMs;
    const { starved } = this.#unsynced;
    this.retention.tick(nowMs, starved);
    this.backlog.tick(nowMs, this.#streams, starved.size > 0);
    this.#compactionProgress.resume();
    if (this.retention.isEmpty) this.blocks.clear();
    for (const stream of this.#notifying) {
      if (stream.progressAtMs === null) stream.progressAtMs = this.#firstProgress(nowMs);
      else if (nowMs >= stream.progressAtMs) {
        stream.progressAtMs = nowMs + this.#options.progressIntervalMs;
        stream.tickProgress();
      }
    }
    const { probe } = this.#ports;
    probe.gauge('etcd_debugging_mvcc_watcher_total', this.#watcherCount);
    probe.gauge('etcd_debugging_mvcc_watch_stream_total', this.#streams.size);
    probe.gauge('etcd_debugging_mvcc_slow_watcher_total', this.#unsyncedCount);
  }

  // ---- StreamHost

  /** The store's revision may be stale while it loads a snapshot. */
  get revision(): Revision {
    return Math.max(this.#ports.store.revision, this.#published);
  }

  get published(): Revision {
    return this.#published;
  }

  join(watcher: Watcher, start: Revision): void {
    const { revision } = this;
    this.#watcherCount++;
    // A watcher that starts now skips revisions that are applied but not yet published.
    watcher.next = start === 0 ? revision + 1 : start;
    watcher.floor = start === 0 ? revision : start;
    const oldest = this.#oldestStart(watcher);
    if (watcher.next > this.#published) {
      if (watcher.next > revision + 1) {
        this.#futureStart = Math.max(this.#futureStart, start);
        this.#future.add(watcher);
      }
      this.#markSynced(watcher);
    } else if (watcher.next < oldest) this.#compact(watcher, oldest);
    else {
      this.#markUnsynced(watcher);
      this.#unsynced.skipAndAdd(watcher);
    }
  }

  leave(watcher: Watcher): void {
    const { stream } = watcher;
    if (watcher.state === 'closed') return;
    this.#watcherCount--;
    this.#future.delete(watcher);
    if (watcher.state === 'synced') this.#synced.remove(watcher);
    else if (watcher.state === 'unsynced') this.#removeUnsynced(watcher);
    else stream.compacted--;
  }

  unpark(stream: ServerWatchStream): void {
    const parked = [...stream.parked];
    stream.parked.clear();
    for (const watcher of parked) this.#unsynced.add(watcher);
  }

  notifyChanged(stream: ServerWatchStream): void {
    if (!stream.notifies) {
      this.#notifying.delete(stream);
      stream.progressAtMs = null;
      return;
    }
    this.#notifying.add(stream);
    if (this.#nowMs !== null) stream.progressAtMs = this.#firstProgress(this.#nowMs);
  }

  closed(stream: ServerWatchStream): void {
    this.#notifying.delete(stream);
    this.#streams.delete(stream);
    this.#compactionProgress.closed(stream);
  }

  ignored(): void {
    this.#ports.probe.log(
      'warn',
      'ignored a watch request because the client is not reading responses',
    );
  }

  // ---- UnsyncedWatchersHost

  deliver(watcher: Watcher, revision: Revision, events: readonly QueuedEvent[]): void {
    if (watcher.prevKv) {
      for (const event of events) if (!(event instanceof EventBlock)) this.#previous.require(event);
    }
    this.#ports.probe.count('etcd_debugging_mvcc_events_total', countEvents(events));
    watcher.stream.sendEvents(watcher, revision, events);
  }

  synced(watcher: Watcher): void {
    this.#removeUnsynced(watcher);
    // Progress must not be reported below a revision that the watcher has already seen.
    watcher.floor = Math.max(watcher.floor, watcher.next - 1);
    this.#markSynced(watcher);
  }

  onCompacted(watcher: Watcher, compactRevision: Revision): void {
    this.#removeUnsynced(watcher);
    this.#compact(watcher, compactRevision);
  }

  // ---- delivery and state transitions

  /** Returns a revision above the watcher's next one if that is compacted or skipped. */
  #oldestStart({ next }: Watcher): Revision {
    const { gaps, compactRevision } = this.#ports.store;
    return Math.max(compactRevision, gaps.canceling(next)?.end ?? -1);
  }

  /** Cancels the watchers that were waiting for a future revision, which has now been skipped. */
  #cancelSkipped(): void {
    const { gaps } = this.#ports.store;
    if (gaps.last === null) return;
    for (const stream of this.#streams) {
      for (const watcher of stream.watchers) {
        const gap = watcher.state === 'synced' ? gaps.canceling(watcher.next) : null;
        if (gap === null || gap.end > this.#published) continue;
        this.#synced.remove(watcher);
        this.#compact(watcher, this.#oldestStart(watcher));
      }
    }
  }

  #advanceTo(revision: Revision): void {
    assert(!this.#publishing, 'a publication ends before the next begins');
    assertEq(revision, this.#published + 1, 'revisions are published one by one');
    assertLe(revision, this.#ports.store.revision, 'the published revision is in the store');
    this.#published = revision;
  }

  #publish(revision: Revision, events: readonly MvccEvent[]): void {
    this.#publishing = true;
    const synced = this.#synced;
    const touched: Watcher[] = [];
    const recorded: EncodedEvent[] | null = this.#unsynced.listening ? [] : null;
    let bytes = 0;
    synced.matches = 0;
    for (const event of events) {
      assertEq(event.main, revision, 'an event belongs to the revision published');
      if (synced.matches > LIVE_MATCHES_MAX) this.#deferWide(touched, revision);
      const encoded = new EncodedEvent(event);
      recorded?.push(encoded);
      synced.collect(encoded, touched);
      if (touched.length > 0) bytes += encoded.estimateSize(true);
    }
    if (recorded !== null) this.#unsynced.record(recorded);
    this.pacer.published(bytes, this.#deliverAll(touched, revision));
    this.#publishing = false;
  }

  /** Bounds the work of one publication, which is the product of its events and their watchers. */
  #deferWide(touched: readonly Watcher[], revision: Revision): void {
    this.#synced.matches = 0;
    for (const watcher of touched) {
      if (watcher.batch === null || watcher.batch.length < 2) continue;
      watcher.batch = null;
      this.#fallBack(watcher, revision);
    }
  }

  /**
   * A stream's watchers are often adjacent, so their responses are sent as one batch. Returns the
   * `blockedBytes` of `ApplyPacer.published`.
   */
  #deliverAll(touched: readonly Watcher[], revision: Revision): number {
    let sent = 0;
    let blockedBytes = 0;
    for (const watcher of touched) {
      if (watcher.stream.size > 1 && this.#deliverBatched(watcher, revision)) sent++;
      else {
        const { outbox } = watcher.stream;
        const { bytes } = outbox;
        this.#deliverLive(watcher, revision);
        if (outbox.awaitsClient) blockedBytes = Math.max(blockedBytes, outbox.bytes - bytes);
      }
    }
    this.batch.flush();
    if (sent > 0) this.#ports.probe.count('etcd_debugging_mvcc_events_total', sent);
    return blockedBytes;
  }

  #deliverBatched(watcher: Watcher, revision: Revision): boolean {
    const events = watcher.batch as EncodedEvent[];
    if (watcher.state !== 'synced' || events.length > 1) return false;
    if (!watcher.stream.sendBatched(watcher, revision, events[0] as EncodedEvent)) return false;
    watcher.batch = null;
    watcher.next = revision + 1;
    return true;
  }

  #deliverLive(watcher: Watcher, revision: Revision): void {
    const events = watcher.takeBatch();
    // An earlier delivery may have closed its stream.
    if (watcher.state !== 'synced') return;
    const fits = !watcher.outbox.full && this.backlog.admitted(events, watcher.prevKv) > 0;
    if (!fits || this.#exceedsOutbox(watcher, events)) this.#fallBack(watcher, revision);
    else {
      watcher.next = revision + 1;
      this.deliver(watcher, revision, events);
    }
  }

  /** A small delete can have previous values of any size, which only history reads in parts. */
  #exceedsOutbox(watcher: Watcher, events: readonly EncodedEvent[]): boolean {
    if (!watcher.prevKv || events.length === 1) return false;
    let bytes = 0;
    for (const { event } of events) bytes += event.previous?.size ?? 0;
    return bytes > this.#options.streamQueueBytesMax;
  }

  #fallBack(watcher: Watcher, next: Revision): void {
    this.#synced.remove(watcher);
    watcher.next = next;
    this.retention.add(watcher);
    this.#markUnsynced(watcher);
    this.#unsynced.add(watcher);
  }

  #markSynced(watcher: Watcher): void {
    watcher.state = 'synced';
    this.#synced.add(watcher);
    watcher.stream.holdProgress(watcher);
  }

  #markUnsynced(watcher: Watcher): void {
    watcher.state = 'unsynced';
    watcher.stream.unsynced++;
    this.#unsyncedCount++;
  }

  #removeUnsynced(watcher: Watcher): void {
    this.#unsynced.remove(watcher);
    this.retention.remove(watcher);
    watcher.stream.unsynced--;
    this.#unsyncedCount--;
  }

  #compact(watcher: Watcher, compactRevision: Revision): void {
    if (this.#ports.store.gaps.canceling(watcher.next) !== null)
      watcher.stream.sink.canceledByGap?.(watcher.next);
    watcher.state = 'compacted';
    watcher.stream.compacted++;
    watcher.stream.sendCompacted(watcher, compactRevision);
  }

  #firstProgress(nowMs: number): number {
    const jitter = this.#ports.random.fraction() * PROGRESS_JITTER;
    return nowMs + Math.ceil(this.#options.progressIntervalMs * (1 + jitter));
  }
}

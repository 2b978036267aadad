/**
 * Coalesces watches: all watchers with the same range and credentials share one watch on a member.
 *
 *     WatchCall - SharedSubscriber - Subscription - SharedWatch - SharedWatchStream - member
 *
 * This class bounds the retained events and schedules their delivery. With very many watchers,
 * delivering one event takes several event-loop iterations, and input from the members is paused
 * meanwhile. A slow client blocks no other client: if its events are evicted, it returns to its own
 * watch.
 */
import {
  CLIENT_MEMORY_FULL,
  ExtensionMetadata,
  Fifo,
  type Metadata,
  type Probe,
  type RequestHeaders,
  SHARED_WATCHES,
  type Scheduler,
  type ServerCall,
  type ServerCallEvents,
  assert,
  fromByteString,
  peerAt,
  toByteString,
} from '@conclave/base';
import type { Cache } from '@conclave/memory';
import { WatchCreateRequest, WatchResponseBatch } from '@conclave/wire';
import type { RouterOptions, RouterPorts } from '../options.js';
import {
  SharedEvents,
  SharedWatch,
  type SharedWatchClient,
  type SharedWatcher,
} from './shared-watch.js';
import { CREDENTIAL_NAMES, selectMetadata } from '../calls/metadata.js';
import {
  type WatchResponseSummary,
  cancelReason,
  cancelRequest,
  createRequest,
  progressRequest,
  readWatchResponse,
} from './watch-messages.js';

/** The number of watchers that are served in one event-loop iteration. */
const WATCHERS_PER_ITERATION = 10_000;
/** The estimated memory of a `SharedEvents`, excluding its events. */
const OVERHEAD_BYTES = 800;
/** With less, even fast clients would return to their own watches, which takes more memory. */
const RETAINED_BYTES_MIN = 2 * 2 ** 20;
/** Each refusal of a shared watch makes its clients reopen their streams, so it must be rare. */
const MEMBER_FULL_MS = 60_000;

export class WatchSharing implements Cache {
  readonly options: RouterOptions;
  /** Opens a watch stream that survives the loss of a member. */
  readonly open: (call: ServerCall) => ServerCallEvents;
  /** Assembles the responses for one client stream at a time. */
  readonly batch = new WatchResponseBatch();
  readonly #scheduler: Scheduler;
  /** The shared streams, by credentials. */
  readonly #streams = new Map<string, { readonly stream: SharedWatchStream; users: number }>();
  readonly #probe: Probe;
  /** The streams whose input is paused. */
  readonly #paused = new Set<SharedWatchStream>();
  /** Oldest first. */
  readonly #retained = new Fifo<{ readonly watch: SharedWatch; readonly events: SharedEvents }>();
  #retainedBytes = 0;
  #bytesMax: number;
  /** The newest events that need over half of the limit. They do not count against it. */
  #oversized: SharedEvents | null = null;
  /** The number of watches that sharing saves the members. */
  #saved = 0;
  readonly #queue = new Fifo<SharedWatchClient>();
  #isWorking = false;
  #isScheduled = false;
  #memberFullTicks = 0;

  constructor(
    options: RouterOptions,
    { scheduler, probe }: Pick<RouterPorts, 'scheduler' | 'probe'>,
    open: (call: ServerCall) => ServerCallEvents,
  ) {
    this.options = options;
    this.#bytesMax = options.sharedBytesMax;
    this.#scheduler = scheduler;
    this.#probe = probe;
    this.open = open;
  }

  /** Returns the stream for a client's metadata. The caller must `release` it. */
  acquire(metadata: Metadata): SharedWatchStream {
    const credentials = selectMetadata(metadata, VISIBILITY_NAMES);
    const name = JSON.stringify([...credentials]);
    const release = (): void => {
      if (--entry.users === 0) this.#streams.delete(name);
    };
    const entry = this.#streams.get(name) ?? {
      stream: new SharedWatchStream(this, credentials, release),
      users: 0,
    };
    this.#streams.set(name, entry);
    entry.users++;
    return entry.stream;
  }

  /**
   * Returns true if deliveries are pending. `stream` must then pause until its `resume` is called.
   */
  mustPause(stream: SharedWatchStream): boolean {
    if (this.#queue.length === 0) return false;
    this.#paused.add(stream);
    return true;
  }

  /** Records that a watcher joined or left `watch`. */
  countWatcher(watch: SharedWatch, change: 1 | -1): void {
    const before = Math.max(0, watch.size - 1);
    watch.size += change;
    this.#saved += Math.max(0, watch.size - 1) - before;
  }

  get bytes(): number {
    return this.#retainedBytes;
  }

  get plannedBytes(): number {
    return this.options.sharedBytesMax;
  }

  resize(bytesMax: number): void {
    this.#bytesMax = Math.min(this.plannedBytes, Math.max(RETAINED_BYTES_MIN, bytesMax));
    this.#evict();
  }

  #evict(): void {
    const retained = this.#retained;
    const isFull = (): boolean =>
      this.#retainedBytes - (this.#oversized?.bytes ?? 0) > this.#bytesMax;
    while (retained.length > 1 && isFull()) {
      const oldest = retained.shift() as { watch: SharedWatch; events: SharedEvents };
      this.#retainedBytes -= OVERHEAD_BYTES + oldest.events.bytes;
      if (oldest.events === this.#oversized) this.#oversized = null;
      oldest.watch.evict(oldest.events);
    }
  }

  /** True if a member has recently lacked the memory for a shared watch. */
  get isMemberFull(): boolean {
    return this.#memberFullTicks > 0;
  }

  memberWasFull(): void {
    this.#memberFullTicks = MEMBER_FULL_MS / this.options.tickMs;
  }

  /** Must be called every tick. */
  tick(): void {
    if (this.#memberFullTicks > 0) this.#memberFullTicks--;
    this.#probe.gauge('etcd_grpc_proxy_watchers_coalescing_total', this.#saved);
  }

  add(watch: SharedWatch, events: SharedEvents): void {
    watch.add(events);
    const saved = Math.max(0, watch.size - 1);
    this.#probe.count('etcd_grpc_proxy_events_coalescing_total', saved);
    this.#retained.push({ watch, events });
    this.#retainedBytes += OVERHEAD_BYTES + events.bytes;
    // Otherwise the next event would evict a large revision while it is still being delivered.
    if (events.bytes > this.#bytesMax / 2) this.#oversized = events;
    this.#evict();
    for (const { client } of watch.subscriptions) this.queue(client);
    this.work();
  }

  queue(client: SharedWatchClient): void {
    if (client.isQueued) return;
    client.isQueued = true;
    this.#queue.push(client);
  }

  /** Delivers as much as one event-loop iteration allows, and schedules the rest. */
  work(): void {
    if (this.#isWorking || this.#isScheduled) return;
    this.#isWorking = true;
    let left = WATCHERS_PER_ITERATION;
    while (left > 0) {
      const client = this.#queue.shift();
      if (client === undefined) break;
      client.isQueued = false;
      left -= 1 + client.pump(left);
      if (client.hasMore) this.queue(client);
    }
    this.#isWorking = false;
    if (this.#queue.length === 0) {
      const paused = [...this.#paused];
      this.#paused.clear();
      for (const stream of paused) stream.resume();
      return;
    }
    this.#isScheduled = true;
    this.#scheduler.yieldTo(() => {
      this.#isScheduled = false;
      this.work();
    });
  }
}

/** The maximum size of the `watch_id` and `fragment` fields of a response. */
const OWN_BYTES_MAX = 13;

/** The metadata that determines which keys a member lets a client see. */
const VISIBILITY_NAMES: readonly string[] = [
  ...CREDENTIAL_NAMES,
  ExtensionMetadata.KEY_GLOB,
  ExtensionMetadata.KEY_GLOB_BIN,
];

/**
 * One watch stream to a member for all clients with the same credentials. Credentials are not
 * mixed, because the member checks permissions per user. The stream is a `WatchCall` like that of
 * any client, which handles failover, compaction and progress.
 *
 * The stream is open while it has a shared watch.
 */
export class SharedWatchStream implements ServerCall {
  readonly headers: RequestHeaders;
  readonly sharing: WatchSharing;
  /** Each client stream calls this once, when it ends. */
  readonly release: () => void;
  /** The shared watches that have interested watchers, by range and options. */
  readonly #byName = new Map<string, SharedWatch>();
  readonly #running = new Map<number, SharedWatch>();
  /** The subscribers that are waiting for a progress response. */
  readonly #awaitingProgress = new Set<SharedWatchClient>();
  #call: ServerCallEvents | null = null;
  #nextId = 1;
  /** The IDs of the create requests that have no response yet. */
  readonly #creating = new Set<number>();

  constructor(sharing: WatchSharing, credentials: Metadata, release: () => void) {
    this.sharing = sharing;
    this.release = release;
    const method = '/etcdserverpb.Watch/Watch';
    const metadata = new Map(credentials).set(SHARED_WATCHES, 'true');
    this.headers = { method, metadata, timeoutMs: null, peer: peerAt('') };
  }

  get fragmentBytesMax(): number {
    return this.sharing.options.fragmentBytesMax - OWN_BYTES_MAX;
  }

  // ---- Called by client streams

  /**
   * Returns the shared watch for a create request. A watch with previous values can serve any
   * watcher.
   */
  watchFor(create: WatchCreateRequest): SharedWatch {
    const name = watchName(create);
    const full = this.#byName.get(`full ${name}`);
    if (full !== undefined) return full;
    const plain = this.#byName.get(name);
    if (plain !== undefined && !create.prevKv) return plain;
    const watch = new SharedWatch(create.prevKv ? `full ${name}` : name, create.prevKv);
    this.#byName.set(watch.name, watch);
    if (plain !== undefined) plain.withPrevious = watch;
    return watch;
  }

  /** Creates the watch on a member, starting at the position of `first`. */
  begin(watch: SharedWatch, first: SharedWatcher): void {
    const id = this.#nextId++;
    // Members report no progress below the start revision, so the watch must start at an existing
    // revision.
    const start = Math.max(1, first.next - 1);
    watch.begin(id, start);
    this.#running.set(id, watch);
    const { key, rangeEnd, progressNotify, filters } = WatchCreateRequest.decode(
      fromByteString(first.create),
    );
    const create = WatchCreateRequest.create({
      key,
      rangeEnd,
      progressNotify,
      filters: progressNotify ? filters : [],
      prevKv: watch.hasPrevious,
    });
    this.#call ??= this.sharing.open(this);
    this.#creating.add(id);
    this.#call.message(createRequest(WatchCreateRequest.encode(create), id, start));
  }

  /** Cancels a watch that no watcher needs any more. */
  leave(watch: SharedWatch): void {
    if (this.#byName.get(watch.name) === watch) this.#byName.delete(watch.name);
    if (this.#running.delete(watch.id)) this.#call?.message(cancelRequest(watch.id));
    if (this.#running.size > 0) return;
    const call = this.#call;
    this.#call = null;
    this.#creating.clear();
    call?.cancelled();
  }

  requestProgress(client: SharedWatchClient): void {
    this.#awaitingProgress.add(client);
    this.#call?.message(progressRequest());
  }

  cancelProgress(client: SharedWatchClient): void {
    this.#awaitingProgress.delete(client);
  }

  /** Resumes input from the member after the pending events were delivered. */
  resume(): void {
    this.#call?.drained();
  }

  // ---- Called by the stream to the member

  send(bytes: Uint8Array): boolean {
    const summary = readWatchResponse(bytes);
    assert(summary !== null, 'validated watch response cannot be scanned');
    const isFull = summary.canceled && cancelReason(bytes) === CLIENT_MEMORY_FULL;
    if (isFull) this.sharing.memberWasFull();
    // A rejection does not identify its watch, so every unconfirmed watch is abandoned.
    if (summary.created && summary.canceled) this.#abandon([...this.#creating]);
    else if (isFull) this.#abandonFrom(summary.watchId);
    else if (summary.created) {
      this.#creating.delete(summary.watchId);
      const watch = this.#running.get(summary.watchId);
      if (watch !== undefined) watch.isCreated = true;
    } else if (summary.canceled) {
      // A compaction only affects the watchers that are that far behind, so its response is not
      // forwarded.
      this.#endWatch(summary.watchId, summary.compactRevision > 0 ? null : bytes);
      this.sharing.work();
    } else if (summary.events > 0) this.#events(bytes, summary);
    else this.#progress(bytes, summary);
    return !this.sharing.mustPause(this);
  }

  /** Watches resume in the order of their IDs, so a member without memory for one refuses all later ones. */
  #abandonFrom(first: number): void {
    if (this.#running.has(first))
      this.#abandon([...this.#running.keys()].filter((id) => id >= first));
  }

  /** Returns the watchers of these watches to their own, all at once, because each time reopens a stream. */
  #abandon(ids: readonly number[]): void {
    for (const id of ids) {
      this.#creating.delete(id);
      const watch = this.#running.get(id);
      if (watch !== undefined) watch.isRejected = true;
      this.#endWatch(id);
    }
    for (const id of ids) this.#call?.message(cancelRequest(id));
    this.sharing.work();
  }

  #events(bytes: Uint8Array, summary: WatchResponseSummary): void {
    const watch = this.#running.get(summary.watchId);
    if (watch !== undefined) this.sharing.add(watch, new SharedEvents(bytes, summary));
  }

  #progress(bytes: Uint8Array, summary: WatchResponseSummary): void {
    const watch = this.#running.get(summary.watchId);
    if (watch !== undefined) {
      for (const { client } of watch.subscriptions) client.notify(watch, bytes, summary);
      return;
    }
    const waiting = [...this.#awaitingProgress];
    this.#awaitingProgress.clear();
    for (const client of waiting) client.progress(bytes, summary);
  }

  /** The caller must then call `sharing.work`. */
  #endWatch(id: number, cancelResponse: Uint8Array | null = null): void {
    const watch = this.#running.get(id);
    if (watch === undefined) return;
    this.#running.delete(id);
    watch.hasEnded = true;
    watch.cancelResponse = cancelResponse;
    if (this.#byName.get(watch.name) === watch) this.#byName.delete(watch.name);
    for (const { client } of watch.subscriptions) this.sharing.queue(client);
  }

  /**
   * No member is reachable, or the store was replaced. The client streams detect that themselves.
   */
  end(): void {
    this.#call = null;
    this.#creating.clear();
    for (const id of [...this.#running.keys()]) this.#endWatch(id);
    this.sharing.work();
  }

  /** This stream applies no backpressure to create requests. */
  pauseInput(): void {}

  resumeInput(): void {}
}

/** Returns the same name for all requests that one watch on a member can serve. */
function watchName({ key, rangeEnd, filters, progressNotify }: WatchCreateRequest): string {
  // Unlike a concatenation, `join` returns a flat string, which takes half the memory.
  const range = [key.length, ':', toByteString(key), toByteString(rangeEnd)].join('');
  // Whether a watcher is idle, and thus gets progress notifications, depends on its filters.
  return progressNotify ? `${[...filters].sort().join()}!${range}` : range;
}

import {
  Status,
  CLIENT_MEMORY_FULL,
  EMPTY_BYTES,
  type Revision,
  toByteString,
} from '@conclave/base';
import type { KeyGlob } from '@conclave/mvcc';
import {
  BATCHED_EVENTS_BYTES_MAX,
  EtcdError,
  type WatchCreateRequest,
  type WatchRequest,
} from '@conclave/wire';
import type { EncodedEvent } from './encoded-event.js';
import { type QueuedEvent, countEvents } from './event-block.js';
import { Outbox, type OutboxHost, type OutboxOptions } from './outbox.js';
import type { WatchPermissions, WatchSink, WatchStream } from './types.js';
import {
  type ControlFields,
  EventsResponse,
  NO_WATCHER,
  controlResponse,
  headerField,
} from './watch-response.js';
import { Watcher, toKeyRange, watchRange } from './watcher.js';

/**
 * Implements etcd's Watch protocol for one client stream. It handles requests and queues responses
 * in the order of their causes. The dispatcher supplies the watchers' events.
 *
 * Invariants: `unsynced` and `compacted` count the watchers in those states. `parked` holds
 * unsynced watchers that wait for space in the outbox. An ID stays in use until its watcher is
 * canceled.
 */

const EMPTY_RANGE = 'mvcc: watcher range is empty';
const DUPLICATE_ID = 'mvcc: duplicate watch ID provided on the WatchStream';
/** Values of `WatchCreateRequest.FilterType`. */

const FILTER_NO_PUT = 0;
const FILTER_NO_DELETE = 1;

/** The dispatcher, as seen by a stream. */
export interface StreamHost extends OutboxHost {
  /** The store's revision. It is never below `published`. */
  readonly revision: Revision;
  /** The last revision delivered to the synced watchers. */
  readonly published: Revision;
  /** Starts a watcher after its `created` response. A `start` of 0 means the next revision. */
  join(watcher: Watcher, start: Revision): void;
  /** Stops delivering to a watcher. */
  leave(watcher: Watcher): void;
  /** Called when the outbox of a stream with parked watchers has space again. */
  unpark(stream: ServerWatchStream): void;
  /** Called when a stream gains its first progress_notify watcher or loses its last. */
  notifyChanged(stream: ServerWatchStream): void;
  closed(stream: ServerWatchStream): void;
  ignored(): void;
}

export interface StreamOptions extends OutboxOptions {
  readonly watchersMax: number;
}

export class ServerWatchStream implements WatchStream {
  readonly #options: StreamOptions;
  readonly #host: StreamHost;
  readonly #header: (revision: Revision) => Uint8Array;
  readonly #permissions: WatchPermissions;
  /** If set, watchers receive only events for matching keys. */
  readonly glob: KeyGlob | null;
  /** See `WatchSink`. */
  readonly isResumable: boolean;
  readonly sink: Pick<WatchSink, 'canceledByGap' | 'fail' | 'memory'>;
  readonly #watchers = new Map<number, Watcher>();
  /** The sets are null until they are needed, because an empty one takes 150 bytes. */
  #notified: Set<Watcher> | null = null;
  /** Watchers that block progress notifications until the store reaches their floor. */
  #ahead: Set<Watcher> | null = null;
  #parked: Set<Watcher> | null = null;
  readonly outbox: Outbox;
  unsynced = 0;
  compacted = 0;
  /** When the next periodic progress notification is due, or null. Owned by the dispatcher. */
  progressAtMs: number | null = null;
  #nextId = 0;
  /** Caches the encoded header for `sendBatched`. */
  #headerRevision = 0;
  #headerField: Uint8Array = EMPTY_BYTES;
  #closed = false;

  constructor(
    options: StreamOptions,
    sink: WatchSink,
    header: (revision: Revision) => Uint8Array,
    permissions: WatchPermissions,
    glob: KeyGlob | null,
    host: StreamHost,
  ) {
    this.#options = options;
    this.#host = host;
    this.#header = header;
    this.#permissions = permissions;
    this.glob = glob;
    this.sink = sink;
    this.isResumable = sink.isResumable === true;
    this.outbox = new Outbox(options, sink, header, host, () => {
      if (this.#parked !== null && this.#parked.size > 0) host.unpark(this);
      sink.hasSpace?.();
    });
  }

  get watchers(): IterableIterator<Watcher> {
    return this.#watchers.values();
  }

  get parked(): Set<Watcher> {
    return (this.#parked ??= new Set());
  }

  get size(): number {
    return this.#watchers.size;
  }

  get notifies(): boolean {
    return this.#notified !== null && this.#notified.size > 0;
  }

  get accepting(): boolean {
    return !this.outbox.full;
  }

  request(request: WatchRequest): void {
    if (this.#closed) return;
    if (!this.outbox.open) {
      this.#host.ignored();
      return;
    }
    const union = request.requestUnion;
    switch (union?.$case) {
      case 'createRequest':
        this.#create(union.createRequest);
        break;
      case 'cancelRequest':
        this.#cancel(union.cancelRequest.watchId);
        break;
      case 'progressRequest':
        this.#progress();
        break;
      case undefined:
        break;
    }
  }

  /** Rejects a create request with a response that is both created and canceled. */
  #reject(reason: string): void {
    this.#control(this.#host.revision, {
      watchId: NO_WATCHER,
      created: true,
      canceled: true,
      cancelReason: reason,
    });
  }

  drained(): void {
    if (!this.#closed) this.outbox.drained();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.outbox.close();
    for (const watcher of this.#watchers.values()) this.#leave(watcher);
    this.#watchers.clear();
    this.#notified?.clear();
    this.#ahead?.clear();
    this.#host.closed(this);
  }

  /** Queues a watcher's next events, which must be complete revisions. */
  sendEvents(watcher: Watcher, revision: Revision, events: readonly QueuedEvent[]): void {
    watcher.idle = false;
    const { id, prevKv, fragment } = watcher;
    const response = new EventsResponse(id, revision, events, prevKv, fragment);
    watcher.events += countEvents(events);
    watcher.bytes += this.outbox.sendEvents(response, this.size === 1);
  }

  /**
   * The fast path of `sendEvents` for a single event that many watchers receive. Returns false if
   * it does not apply. The dispatcher flushes the batch after the last watcher.
   */
  sendBatched(watcher: Watcher, revision: Revision, encoded: EncodedEvent): boolean {
    if (watcher.prevKv && !encoded.previousKnown) return false;
    const event = encoded.encoding(watcher.prevKv);
    if (event.length > BATCHED_EVENTS_BYTES_MAX) return false;
    if (revision !== this.#headerRevision) {
      this.#headerRevision = revision;
      this.#headerField = headerField(this.#header(revision));
    }
    if (!this.outbox.sendBatched(this.#headerField, watcher.id, event)) return false;
    watcher.idle = false;
    watcher.events++;
    watcher.bytes += event.length;
    return true;
  }

  /** Reports that the watcher's next revision has been compacted. */
  sendCompacted(watcher: Watcher, compactRevision: Revision): void {
    this.#control(0, { watchId: watcher.id, canceled: true, compactRevision });
  }

  /** Suppresses progress notifications below `watcher.floor`. */
  holdProgress(watcher: Watcher): void {
    if (watcher.floor > this.#host.published) (this.#ahead ??= new Set()).add(watcher);
  }

  /** Cancels the watchers that no longer have permission for their range. */
  checkPermissions(): void {
    const reason = this.#permissions.checkLogin?.() ?? null;
    // After this status, clients and gateways open a new stream and resume their watchers.
    if (reason !== null) return this.sink.fail(Status.UNAVAILABLE, reason);
    for (const watcher of this.#watchers.values()) {
      if (this.#closed) return;
      const cancelReason = this.#permissions.checkExisting(watcher.range);
      if (cancelReason !== null) this.#drop(watcher, cancelReason);
    }
  }

  /** Sends a periodic progress notification to each synced watcher that has been idle. */
  tickProgress(): void {
    for (const watcher of this.#notified ?? []) {
      if (this.#closed || this.outbox.full) return;
      const idle = watcher.idle;
      watcher.idle = true;
      if (idle) this.sendProgress(watcher);
    }
  }

  /** Sends a progress notification if the watcher has been given all published events. */
  sendProgress(watcher: Watcher): void {
    if (watcher.state !== 'synced' || this.#host.published < watcher.floor) return;
    this.#control(this.#host.published, { watchId: watcher.id });
  }

  #create(create: WatchCreateRequest): void {
    const range = watchRange(create.key, create.rangeEnd, this.glob);
    // Check permissions first, so that other errors reveal nothing to an unauthorized client.
    const refusal = this.#permissions.checkCreate(
      toKeyRange(range ?? { key: toByteString(create.key), end: '' }),
    );
    if (refusal !== null) return this.#reject(refusal);
    // Compacted watchers count toward the limit until the client cancels them.
    if (this.#watchers.size >= this.#options.watchersMax)
      return this.#reject(EtcdError.TOO_MANY_REQUESTS);
    if (create.startRevision < 0) return this.#reject(EtcdError.COMPACTED);
    if (range === null) return this.#reject(EMPTY_RANGE);
    if (create.watchId !== 0 && this.#watchers.has(create.watchId))
      return this.#reject(DUPLICATE_ID);
    if (this.sink.memory?.admits() === false) return this.#reject(CLIENT_MEMORY_FULL);
    const watcher = new Watcher(this, {
      id: create.watchId === 0 ? this.#takeId() : create.watchId,
      key: range.key,
      end: range.end,
      prevKv: create.prevKv,
      fragment: create.fragment,
      progressNotify: create.progressNotify,
      puts: !create.filters.includes(FILTER_NO_PUT),
      deletes: !create.filters.includes(FILTER_NO_DELETE),
    });
    this.#watchers.set(watcher.id, watcher);
    this.sink.memory?.add(watcher.heapBytes);
    if (watcher.progressNotify) {
      (this.#notified ??= new Set()).add(watcher);
      if (this.#notified.size === 1) this.#host.notifyChanged(this);
    }
    this.#control(this.#host.revision, { watchId: watcher.id, created: true });
    if (!this.#closed) this.#host.join(watcher, create.startRevision);
  }

  /** Returns the next unused ID. The counter never decreases. */
  #takeId(): number {
    while (this.#watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  /** An unknown ID gets no response. */
  #cancel(id: number): void {
    const watcher = this.#watchers.get(id);
    if (watcher !== undefined) this.#drop(watcher, '');
  }

  #drop(watcher: Watcher, cancelReason: string): void {
    this.#watchers.delete(watcher.id);
    this.sink.memory?.add(-watcher.heapBytes);
    this.#ahead?.delete(watcher);
    if (this.#notified?.delete(watcher) === true && !this.notifies) this.#host.notifyChanged(this);
    this.#leave(watcher);
    this.#control(this.#host.revision, { watchId: watcher.id, canceled: true, cancelReason });
  }

  #leave(watcher: Watcher): void {
    this.#host.leave(watcher);
    watcher.state = 'closed';
  }

  /**
   * Responds to a progress request only if every watcher's events up to the published revision are
   * already in the outbox. Otherwise there is no response, and the client retries.
   */
  #progress(): void {
    if (this.#watchers.size === 0 || this.unsynced > 0 || this.compacted > 0) return;
    const published = this.#host.published;
    for (const watcher of this.#ahead ?? []) {
      if (watcher.floor > published) return;
      this.#ahead?.delete(watcher);
    }
    this.#control(published, { watchId: NO_WATCHER });
  }

  #control(revision: Revision, fields: ControlFields): void {
    this.outbox.sendControl(controlResponse(this.#header(revision), fields));
  }
}

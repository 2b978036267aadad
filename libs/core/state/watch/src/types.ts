import type { ChunkedMessage, Revision, StatusCode, WatchMemory } from '@conclave/base';
import type { Allowance, Cache } from '@conclave/memory';
import type { KeyGlob, KeyRange, LargeRevision, MvccEvent } from '@conclave/mvcc';
import type { WatchRequest } from '@conclave/wire';

/**
 * Receives a stream's encoded WatchResponses. `events` is the number of events in the response.
 * Returning false pauses the stream until `drained`.
 */
export interface WatchSink {
  /** If true, watchers without `progress_notify` also get a notification after a compaction. */
  readonly isResumable?: boolean;
  /** Absent if the watchers do not count against the memory for clients. */
  readonly memory?: WatchMemory | undefined;
  send(response: ChunkedMessage, events: number): boolean;
  /** True if `send` accepts a `StreamedMessage` that is still being produced. */
  readonly acceptsStreamed?: boolean;
  /** The outbox has space. It also fills while it waits for the store, without any `drained`. */
  hasSpace?(): void;
  /** A watcher was canceled, because its client has seen revisions that a recovery lost. */
  canceledByGap?(start: Revision): void;
  /** Ends the stream, because a response cannot be sent. */
  fail(code: StatusCode, text: string): void;
  /** Sends `count` single-event responses in the format of `sendFramed`. Optional. */
  sendMany?(framed: Uint8Array, count: number): boolean;
}

/** Checks the permissions of a stream's user. */
export interface WatchPermissions {
  /** Checks a new watcher. Returns the reason for a denial, or null. */
  checkCreate(range: KeyRange): string | null;
  /** Checks an existing watcher after permissions change. Returns a cancel reason, or null. */
  checkExisting(range: KeyRange): string | null;
  /** Precedes `checkExisting`. Returns why the client must log in again, which ends the stream, or null. */
  checkLogin?(): string | null;
}

/** One client stream of etcd's Watch service. It can have many watchers. */
export interface WatchStream {
  request(request: WatchRequest): void;
  /**
   * False if the outbox is full because the client is not reading. Pause the call's input until
   * the sink's `hasSpace`. Further requests are handled up to a hard limit and then
   * ignored.
   */
  readonly accepting: boolean;
  drained(): void;
  /** Ends the stream and removes all of its watchers. */
  close(): void;
}

export interface WatchOptions {
  /** The interval of progress notifications for progress_notify watchers. Default: 600,000. */
  readonly progressIntervalMs: number;
  /** The size at which responses are fragmented on request: max-request-bytes + 512 KiB. */
  readonly fragmentBytesMax: number;
  readonly watchersPerStreamMax: number;
  /** Maximum revisions and versions per history read for unsynced watchers. */
  readonly historyRowsMax: number;
  /** Estimated bytes queued for a stream above which its watchers become unsynced. */
  readonly streamQueueBytesMax: number;
  /** The memory for the encoded events of large revisions. */
  readonly blockCacheBytesMax: number;
}

export interface WatchHub {
  /** The encoded events of large revisions. */
  readonly blocks: Cache;
  /** The events that clients have not read yet. */
  readonly backlog: Allowance;
  /**
   * Opens a stream. `header(revision)` encodes the current ResponseHeader. If `glob` is set,
   * watchers receive only matching keys, and their ranges are narrowed to the pattern's range.
   */
  open(
    sink: WatchSink,
    header: (revision: Revision) => Uint8Array,
    permissions: WatchPermissions,
    glob?: KeyGlob | null,
  ): WatchStream;
  /**
   * Cancels watchers that have lost their permission. Call it after applying an auth change and
   * before publishing any later revision.
   */
  permissionsChanged(): void;
  /**
   * Merges a watcher's revisions into one response until `uncork`, which must follow in the same
   * event-loop iteration.
   */
  cork(): void;
  uncork(): void;
  /** Publishes an applied revision. Call it once per revision, in order. */
  publish(revision: Revision, events: readonly MvccEvent[]): void;
  /** Publishes a large revision. Watchers of many keys read it from history. */
  publishLarge(revision: LargeRevision): void;
  /** If `mustWait` is true, call `wait` instead of applying the next entry. */
  readonly pacer: {
    readonly mustWait: boolean;
    readonly shouldWait: boolean;
    wait(resume: () => void): void;
  };
  /** Call when the store has crossed the gap that ends at `end`, before publishing a later revision. */
  crossedGap(end: Revision): void;
  /** True while a watcher starts in a gap that the store has not crossed. Crossing cancels it. */
  readonly awaitsCrossing: boolean;
  /** Call after the compact revision changes. */
  compacted(revision: Revision): void;
  /** Call after a snapshot is installed. Every watcher resyncs from its next revision. */
  restored(): void;
  tick(nowMs: number): void;
  readonly watcherCount: number;
  readonly streamCount: number;
}

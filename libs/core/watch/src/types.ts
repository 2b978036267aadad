import type { Revision } from '@conclave/base';
import type { KeyGlob, KeyRange, MvccEvent } from '@conclave/mvcc';
import type { WatchRequest } from '@conclave/wire';

/**
 * Where a watch stream sends: one encoded WatchResponse a call, with `events` events in it. False: stop until
 * `drained`.
 */
export interface WatchSink {
  send(response: Uint8Array, events: number): boolean;
  /** The same for `count` responses with one event each, as `sendFramed` takes them. Absent: one by one. */
  sendMany?(framed: Uint8Array, count: number): boolean;
}

/** Who stands behind a stream, as far as it matters which keys it may watch. */
export interface WatchRights {
  /** Why a watcher that is to be created may not watch `range`; null: it may. */
  refusal(range: KeyRange): string | null;
  /** Asked again about each watcher when anybody's rights have changed. */
  loss(range: KeyRange): string | null;
}

/** One client stream: many watchers, the whole protocol of etcd's Watch service. */
export interface WatchStream {
  request(request: WatchRequest): void;
  /**
   * False: answers are queued beyond the bound because the client does not read them. Pause the call's
   * input and resume it after a `drained` that finds this true again. Requests that come all the
   * same are taken up to a hard bound and then ignored.
   */
  readonly accepting: boolean;
  drained(): void;
  /** The call is over: nothing is sent any more, all watchers go. */
  close(): void;
}

export interface WatchOptions {
  /** Event-less responses to watchers with progress_notify; default 600,000. */
  readonly progressIntervalMs: number;
  /** Responses larger than this are fragmented when asked for: max-request-bytes + 512 KiB. */
  readonly fragmentBytesMax: number;
  readonly watchersPerStreamMax: number;
  /** Rows read for catching up per slice. */
  readonly historyRowsMax: number;
  /** Bytes queued (about) for one stream before its watchers fall back to reading history. */
  readonly streamQueueBytesMax: number;
}

export interface WatchHub {
  /**
   * `header(revision)` encodes the ResponseHeader (cluster, member, revision, term) of this moment. With
   * `glob` no watcher of the stream hears of other keys, and its range is no wider than the pattern's.
   */
  open(
    sink: WatchSink,
    header: (revision: Revision) => Uint8Array,
    rights: WatchRights,
    glob?: KeyGlob | null,
  ): WatchStream;
  /**
   * After apply, before anything later is published: watchers that have lost their right end at
   * once.
   */
  rightsChanged(): void;
  /** After apply, in order, once for each revision; `events` all have main === revision. */
  publish(revision: Revision, events: readonly MvccEvent[]): void;
  /** After a logical compaction. */
  compacted(revision: Revision): void;
  /** After a snapshot was installed: every watcher re-syncs from its next revision. */
  restored(): void;
  tick(nowMs: number): void;
  readonly watcherCount: number;
  readonly streamCount: number;
}

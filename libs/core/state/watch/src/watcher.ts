import { type ByteString, type Revision, toByteString } from '@conclave/base';
import type { KeyGlob, KeyRange, MvccEvent } from '@conclave/mvcc';
import type { EncodedEvent } from './encoded-event.js';
import type { EventBlock, QueuedEvent } from './event-block.js';
import type { Outbox } from './outbox.js';

/**
 * A watcher's options and position. Its state is one of:
 *
 * - `synced`: it is in the synced index and receives each matching event as it is published.
 * - `unsynced`: it must read history from `next` on, or is parked until its outbox has space.
 * - `compacted`: its next revision was compacted. It retains its ID until the client cancels it.
 * - `closed`: it was canceled, or its stream was closed.
 *
 * Invariant: every matching event below `next` has been passed to its stream once, in order.
 */
export type WatcherState = 'synced' | 'unsynced' | 'compacted' | 'closed';

/** The validated options of a create request. */
export interface WatcherOptions extends WatchRange {
  readonly id: number;
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  readonly puts: boolean;
  readonly deletes: boolean;
}

/** A watcher's stream, as the dispatcher uses it. `ServerWatchStream` documents the members. */
export interface WatcherStream {
  readonly sink: { canceledByGap?(start: Revision): void };
  readonly glob: KeyGlob | null;
  readonly outbox: Outbox;
  readonly parked: Set<Watcher>;
  readonly size: number;
  unsynced: number;
  compacted: number;
  sendEvents(watcher: Watcher, revision: Revision, events: readonly QueuedEvent[]): void;
  sendBatched(watcher: Watcher, revision: Revision, encoded: EncodedEvent): boolean;
  sendCompacted(watcher: Watcher, compactRevision: Revision): void;
  holdProgress(watcher: Watcher): void;
}

/** The measured heap for a watcher of one key, with its entries in the stream and in the index. */
const WATCHER_BYTES = 264;
/** A range has a node in the interval tree, and a second string. */
const RANGE_BYTES = 56;
/** An entry in the stream's set of watchers with `progress_notify`. */
const NOTIFIED_BYTES = 32;

const Option = { PREV_KV: 1, FRAGMENT: 2, PROGRESS_NOTIFY: 4, PUTS: 8, DELETES: 16 } as const;

export class Watcher {
  readonly stream: WatcherStream;
  readonly id: number;
  readonly key: ByteString;
  readonly end: ByteString | null;
  /** `Option` flags. Separate fields would make a watcher an eighth larger. */
  readonly #options: number;

  state: WatcherState = 'closed';
  /** The lowest revision that the watcher still needs. */
  next: Revision = 0;
  /** Set if history reads have covered only the changes of revision `next` before `sub`. */
  partial: { sub: number; readonly blocks: EventBlock[] } | null = null;
  /** The lowest revision at which progress may be reported to this watcher. */
  floor: Revision = 0;
  /** The events and queued bytes sent so far, for the survey. */
  events = 0;
  bytes = 0;
  /** True if no event was sent since the last periodic progress check. */
  idle = true;

  /** The synced index or that of a history read. Owned by `WatcherIndex`, like the links below. */
  index: { remove(watcher: Watcher): void } | null = null;
  before: Watcher | null = null;
  after: Watcher | null = null;
  /** The bucket in which it waits for a history read. Owned by `UnsyncedWatchers`. */
  bucket: Set<Watcher> | null = null;
  /** The events collected for the delivery in progress. Filled by `WatcherIndex.collect`. */
  batch: EncodedEvent[] | null = null;

  constructor(stream: WatcherStream, options: WatcherOptions) {
    this.stream = stream;
    this.id = options.id;
    this.key = options.key;
    this.end = options.end;
    this.#options =
      (options.prevKv ? Option.PREV_KV : 0) |
      (options.fragment ? Option.FRAGMENT : 0) |
      (options.progressNotify ? Option.PROGRESS_NOTIFY : 0) |
      (options.puts ? Option.PUTS : 0) |
      (options.deletes ? Option.DELETES : 0);
  }

  get prevKv(): boolean {
    return (this.#options & Option.PREV_KV) !== 0;
  }

  get fragment(): boolean {
    return (this.#options & Option.FRAGMENT) !== 0;
  }

  get progressNotify(): boolean {
    return (this.#options & Option.PROGRESS_NOTIFY) !== 0;
  }

  get puts(): boolean {
    return (this.#options & Option.PUTS) !== 0;
  }

  get deletes(): boolean {
    return (this.#options & Option.DELETES) !== 0;
  }

  get range(): KeyRange {
    return toKeyRange(this);
  }

  get heapBytes(): number {
    const { key, end, progressNotify } = this;
    const rangeBytes = end === '' ? 0 : RANGE_BYTES + (end?.length ?? 0);
    return WATCHER_BYTES + key.length + rangeBytes + (progressNotify ? NOTIFIED_BYTES : 0);
  }

  get outbox(): Outbox {
    return this.stream.outbox;
  }

  /** Applies the filters to an event in the watcher's range. */
  accepts({ type, key }: MvccEvent): boolean {
    const { glob } = this.stream;
    return (type === 'put' ? this.puts : this.deletes) && (glob === null || glob.matches(key));
  }

  takeBatch(): EncodedEvent[] {
    const batch = this.batch as EncodedEvent[];
    this.batch = null;
    return batch;
  }
}

/**
 * The range of a create request, by etcd's rules. An empty key means the lowest key, an empty end
 * selects only the key, and an end of one zero byte selects all keys from the key on.
 *
 * `watchRange` returns null for an empty range, and narrows a multi-key range to `glob`.
 */
export interface WatchRange {
  readonly key: ByteString;
  /** Exclusive. Null means unbounded, and '' selects only `key`. */
  readonly end: ByteString | null;
}

export function watchRange(
  keyBytes: Uint8Array,
  rangeEnd: Uint8Array,
  glob: KeyGlob | null = null,
): WatchRange | null {
  const key = keyBytes.length === 0 ? '\0' : toByteString(keyBytes);
  if (rangeEnd.length === 0) return { key, end: '' };
  const end = rangeEnd.length === 1 && rangeEnd[0] === 0 ? null : toByteString(rangeEnd);
  if (end !== null && end <= key) return null;
  return glob === null ? { key, end } : glob.within({ key, end });
}

/** Converts a watch range to the store's representation. */
export function toKeyRange({ key, end }: WatchRange): KeyRange {
  return { key, end: end === '' ? `${key}\0` : end };
}

import { type Revision, assert } from '@conclave/base';
import {
  type HistoryEvent,
  type MvccEvent,
  type MvccStore,
  bytesFieldSize,
  writeBytesField,
  writeVarint,
} from '@conclave/mvcc';

/**
 * An event encoded as field 11 of a WatchResponse. It is encoded on first use and shared by all
 * watchers, in two forms: with and without the previous KeyValue.
 *
 * The previous record may have to be read from the store, and `onReady` reports when it is
 * available. Invariant: `#previous` never changes once it is known.
 */

/** WatchResponse field 11, length-delimited. */
const TAG_EVENTS = 0x5a;
/** Event fields: type (varint), kv and prev_kv (length-delimited). */
const TAG_TYPE = 0x08;
const TAG_KV = 0x12;
const TAG_PREV_KV = 0x1a;
const TYPE_DELETE = 1;

/** Waits for an event's previous record. */
export interface PreviousWaiter {
  previousReady(): void;
}

export class EncodedEvent {
  readonly event: MvccEvent;
  #plain: Uint8Array | null = null;
  #full: Uint8Array | null = null;
  /** Undefined until it has been read. */
  #previous: Uint8Array | null | undefined;
  #waiters: PreviousWaiter[] = [];

  constructor(event: MvccEvent, previous?: Uint8Array | null) {
    this.event = event;
    this.#previous = event.previous === null ? null : previous;
  }

  static fromHistory(event: HistoryEvent, withPrevious: boolean): EncodedEvent {
    return withPrevious ? new EncodedEvent(event, event.prevKv) : new EncodedEvent(event);
  }

  get revision(): Revision {
    return this.event.main;
  }

  get previousKnown(): boolean {
    return this.#previous !== undefined;
  }

  /** The event without prev_kv. The buffer is shared and must not be modified. */
  get plain(): Uint8Array {
    this.#plain ??= encode(this.event, null);
    return this.#plain;
  }

  /** The event with prev_kv. Requires `previousKnown`. The buffer must not be modified. */
  get full(): Uint8Array {
    assert(this.#previous !== undefined, 'a previous record is known before it is sent');
    if (this.#previous === null) return this.plain;
    this.#full ??= encode(this.event, this.#previous);
    return this.#full;
  }

  /**
   * Estimates the encoded size. An unread previous record is assumed to be as large as the event.
   */
  estimateSize(withPrevious: boolean): number {
    const size = this.plain.length;
    if (!withPrevious || this.#previous === null) return size;
    return this.#previous === undefined ? 2 * size : size + this.#previous.length;
  }

  /** Notifies `waiter` when the previous record has been read. It must not be known yet. */
  onReady(waiter: PreviousWaiter): void {
    assert(this.#previous === undefined, 'the previous record is not known yet');
    this.#waiters.push(waiter);
  }

  /** Sets the previous record, which is null if it has been compacted. */
  setPrevious(record: Uint8Array | null): void {
    assert(this.#previous === undefined, 'a previous record is set once');
    this.#previous = record;
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) waiter.previousReady();
  }
}

/**
 * Reads the previous record of each live event once, regardless of the number of watchers. After
 * the store is replaced, `restart` reissues pending reads and ignores their old results.
 */
export class PreviousRecords {
  readonly #store: MvccStore;
  readonly #reading = new Set<EncodedEvent>();
  #epoch = 0;

  constructor(store: MvccStore) {
    this.#store = store;
  }

  require(encoded: EncodedEvent): void {
    if (encoded.previousKnown || this.#reading.has(encoded)) return;
    this.#reading.add(encoded);
    this.#read(encoded);
  }

  restart(): void {
    this.#epoch++;
    for (const encoded of this.#reading) this.#read(encoded);
  }

  #read(encoded: EncodedEvent): void {
    const { previous, key } = encoded.event;
    assert(previous !== null, 'an event without a previous version needs no read');
    const epoch = this.#epoch;
    this.#store.record(previous, key, (record) => {
      if (epoch !== this.#epoch || !this.#reading.delete(encoded)) return;
      encoded.setPrevious(record);
    });
  }
}

function encode(event: MvccEvent, previous: Uint8Array | null): Uint8Array {
  const isDelete = event.type === 'delete';
  let size = (isDelete ? 2 : 0) + bytesFieldSize(event.kv.length);
  if (previous !== null) size += bytesFieldSize(previous.length);
  const out = new Uint8Array(bytesFieldSize(size));
  out[0] = TAG_EVENTS;
  let at = writeVarint(out, 1, size);
  if (isDelete) {
    out[at++] = TAG_TYPE;
    out[at++] = TYPE_DELETE;
  }
  at = writeBytesField(out, at, TAG_KV, event.kv);
  if (previous !== null) at = writeBytesField(out, at, TAG_PREV_KV, previous);
  assert(at === out.length, 'the event has the computed size');
  return out;
}

import { ChunkedMessage, Fifo, type Revision, assert } from '@conclave/base';
import {
  type HistoryEvent,
  type MvccEvent,
  type MvccStore,
  bytesFieldSize,
  writeVarint,
} from '@conclave/mvcc';
import type { ApplyPacer } from './apply-pacer.js';

/**
 * An event encoded as field 11 of a WatchResponse. It is encoded on first use and shared by all
 * watchers, in two forms: with and without the previous KeyValue.
 *
 * The previous record may have to be read from the store, and `onReady` reports when it is
 * available. Invariant: `#previous` never changes once it is known.
 */

/** Waits for an event's previous record. */
export interface PreviousWaiter {
  previousReady(): void;
}

export class EncodedEvent {
  readonly event: MvccEvent;
  /** The pacer's `deliveredBytes` when the read of the previous record began. */
  readAt: number | null = null;
  /** Owned by `EventBacklog`. */
  holders = 0;
  heldBytes = 0;
  #plain: EventEncoding | null = null;
  #full: EventEncoding | null = null;
  /** Undefined until it has been read. */
  #previous: Uint8Array | null | undefined;
  #waiters: PreviousWaiter[] | null = null;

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

  /**
   * Returns the encoded event as chunks that reference the records. They must not be modified.
   * `withPrevious` requires `previousKnown`.
   */
  encoding(withPrevious: boolean): EventEncoding {
    const previous = withPrevious ? this.#previous : null;
    assert(previous !== undefined, 'a previous record is known before it is sent');
    if (previous === null) return (this.#plain ??= new EventEncoding(this.event, null));
    return (this.#full ??= new EventEncoding(this.event, previous));
  }

  /** Estimates the encoded size, without reading the previous record. */
  estimateSize(withPrevious: boolean): number {
    const size = bytesFieldSize(eventSize(this.event, null));
    return withPrevious ? size + (this.event.previous?.size ?? 0) : size;
  }

  /** Notifies `waiter` when the previous record has been read. It must not be known yet. */
  onReady(waiter: PreviousWaiter): void {
    assert(this.#previous === undefined, 'the previous record is not known yet');
    (this.#waiters ??= []).push(waiter);
  }

  /** Sets the previous record, which is null if it has been compacted. */
  setPrevious(record: Uint8Array | null): void {
    assert(this.#previous === undefined, 'a previous record is set once');
    this.#previous = record;
    const waiters = this.#waiters;
    this.#waiters = null;
    if (waiters !== null) for (const waiter of waiters) waiter.previousReady();
  }
}

/**
 * Reads the previous record of each live event once, regardless of the number of watchers. After
 * the store is replaced, `restart` reissues pending reads and ignores their old results.
 */
export class PreviousRecords {
  readonly #store: MvccStore;
  readonly #pacer: ApplyPacer;
  /** The events whose reads did not finish at once, from the oldest that is still pending. */
  #reading = new Fifo<EncodedEvent>();
  #epoch = 0;

  constructor(store: MvccStore, pacer: ApplyPacer) {
    this.#store = store;
    this.#pacer = pacer;
  }

  get oldestReadAt(): number | undefined {
    return this.#reading.peek()?.readAt ?? undefined;
  }

  require(encoded: EncodedEvent): void {
    if (encoded.previousKnown || encoded.readAt !== null) return;
    encoded.readAt = this.#pacer.deliveredBytes;
    this.#read(encoded);
  }

  restart(): void {
    this.#epoch++;
    const reading = this.#reading;
    this.#reading = new Fifo();
    for (let encoded = reading.shift(); encoded !== undefined; encoded = reading.shift()) {
      if (!encoded.previousKnown) this.#read(encoded);
    }
  }

  #read(encoded: EncodedEvent): void {
    const { previous, key } = encoded.event;
    assert(previous !== null, 'an event without a previous version needs no read');
    const epoch = this.#epoch;
    this.#store.record(previous, key, (record) => {
      if (epoch !== this.#epoch || encoded.previousKnown) return;
      encoded.setPrevious(record);
      while (this.#reading.peek()?.previousKnown === true) this.#reading.shift();
      this.#pacer.readFinished();
    });
    if (!encoded.previousKnown) this.#reading.push(encoded);
  }
}

// An event as field 11 of a WatchResponse. The records are referenced instead of copied, so a value
// is copied only once per watcher: by the transport, into its output buffer.

/** WatchResponse field 11, length-delimited. */
const TAG_EVENTS = 0x5a;
/** Event fields: type (varint), kv and prev_kv (length-delimited). */
const TAG_TYPE = 0x08;
const TAG_KV = 0x12;
const TAG_PREV_KV = 0x1a;
const TYPE_DELETE = 1;

/** Returns the size of the Event message, without its own tag and length. */
function eventSize(event: MvccEvent, previous: Uint8Array | null): number {
  const size = (event.type === 'delete' ? 2 : 0) + bytesFieldSize(event.kv.length);
  return previous === null ? size : size + bytesFieldSize(previous.length);
}

export class EventEncoding {
  /** Each record follows a chunk with its tags and lengths. */
  readonly chunks: readonly Uint8Array[];
  /** The total size of the chunks. */
  readonly length: number;
  #joined: Uint8Array | null = null;

  constructor(event: MvccEvent, previous: Uint8Array | null) {
    const { kv } = event;
    const size = eventSize(event, previous);
    const previousBytes = previous === null ? 0 : bytesFieldSize(previous.length);
    this.length = bytesFieldSize(size);
    const prefix = new Uint8Array(this.length - previousBytes - kv.length);
    let at = writeFieldStart(prefix, 0, TAG_EVENTS, size);
    if (event.type === 'delete') {
      prefix[at++] = TAG_TYPE;
      prefix[at++] = TYPE_DELETE;
    }
    writeFieldStart(prefix, at, TAG_KV, kv.length);
    if (previous === null) {
      this.chunks = [prefix, kv];
      return;
    }
    const previousPrefix = new Uint8Array(previousBytes - previous.length);
    writeFieldStart(previousPrefix, 0, TAG_PREV_KV, previous.length);
    this.chunks = [prefix, kv, previousPrefix, previous];
  }

  /** The chunks as one shared buffer, for a batch that copies the event many times. */
  get joined(): Uint8Array {
    this.#joined ??= new ChunkedMessage([...this.chunks], this.length).join();
    return this.#joined;
  }
}

function writeFieldStart(out: Uint8Array, at: number, tag: number, length: number): number {
  out[at] = tag;
  return writeVarint(out, at + 1, length);
}

import { type Revision, assert } from '@conclave/base';
import { type HistoryEvent, type MvccEvent, type MvccStore, bytesFieldSize } from '@conclave/mvcc';
import { EventEncoding, eventSize } from './event-encoding.js';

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
  #plain: EventEncoding | null = null;
  #full: EventEncoding | null = null;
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

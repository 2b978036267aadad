/**
 * The buffer between a watch and its consumer, which reads by event or by revision.
 *
 * Invariants: reads are served in order, and an error is reported once, after the events that preceded
 * it.
 */
import { Fifo } from '@conclave/base';
import type { Entry } from '../entry.js';

/** A change to one key. */
export interface WatchEvent {
  readonly type: 'put' | 'delete';
  /** The new entry. For a delete, it has only the key and the revision. */
  readonly entry: Entry;
  /** The entry before the change, if `previous` was requested and it has not been compacted. */
  readonly previous: Entry | null;
  readonly revision: number;
}

/** The events of one revision, that is, of one write or transaction. */
export interface WatchBatch {
  readonly revision: number;
  /** Empty for a progress notification, which means that nothing changed up to `revision`. */
  readonly events: readonly WatchEvent[];
}

type ReadResult<T> = IteratorResult<T, undefined>;

interface EventList {
  readonly events: readonly unknown[];
}

interface PendingRead {
  readonly wantsBatch: boolean;
  resolve(taken: ReadResult<never>): void;
  reject(reason: unknown): void;
}

export interface WatchBufferEvents {
  /** Called when `bytes` may have changed. */
  bufferChanged(): void;
  /** The watch has ended. `reason` is null unless it failed. */
  ended(reason: unknown): void;
}

const DONE = Object.freeze({ done: true, value: undefined });

export class WatchBuffer<Batch extends EventList = WatchBatch> {
  readonly #buffered = new Fifo<{ readonly batch: Batch; readonly bytes: number }>();
  readonly #readers = new Fifo<PendingRead>();
  readonly #events: WatchBufferEvents;
  #bytes = 0;
  /** How many events of the first batch have been read individually. */
  #takenOfFirst = 0;
  #end: { readonly reason: unknown; readonly isFailure: boolean } | null = null;

  constructor(events: WatchBufferEvents) {
    this.#events = events;
  }

  /** The size of the buffered events. */
  get bytes(): number {
    return this.#bytes;
  }

  push(batch: Batch, bytes: number): void {
    if (this.#end !== null) return;
    this.#buffered.push({ batch, bytes });
    this.#bytes += bytes;
    this.#settle();
    this.#events.bufferChanged();
  }

  /** Ends the watch after the buffered events. */
  end(): void {
    this.#finish({ reason: null, isFailure: false });
  }

  /** Ends the watch with an error, which follows the buffered events. */
  fail(reason: unknown): void {
    this.#finish({ reason, isFailure: true });
  }

  /** Ends the watch at once and discards the buffered events. */
  stop(failure: { readonly reason: unknown } | null): void {
    if (this.#end !== null) return;
    this.#buffered.clear();
    this.#bytes = 0;
    this.#finish({ reason: failure?.reason ?? null, isFailure: failure !== null });
  }

  #finish(end: { readonly reason: unknown; readonly isFailure: boolean }): void {
    if (this.#end !== null) return;
    this.#end = end;
    this.#settle();
    this.#events.ended(end.reason);
  }

  event(): Promise<ReadResult<Batch['events'][number]>> {
    return this.#read(false);
  }

  batch(): Promise<ReadResult<Batch>> {
    return this.#read(true);
  }

  #read(wantsBatch: boolean): Promise<ReadResult<never>> {
    return new Promise((resolve, reject) => {
      this.#readers.push({ wantsBatch, resolve, reject });
      this.#settle();
      this.#events.bufferChanged();
    });
  }

  #settle(): void {
    for (let reader = this.#readers.peek(); reader !== undefined; reader = this.#readers.peek()) {
      const value = reader.wantsBatch ? this.#takeBatch() : this.#takeEvent();
      if (value === undefined && this.#end === null) return;
      this.#readers.shift();
      if (value !== undefined) {
        reader.resolve({ done: false, value: value as never });
      } else this.#reportEnd(reader);
    }
  }

  #takeBatch(): Batch | undefined {
    const first = this.#buffered.peek();
    if (first === undefined) return undefined;
    const { batch } = first;
    const taken = this.#takenOfFirst;
    this.#drop();
    return taken === 0 ? batch : { ...batch, events: batch.events.slice(taken) };
  }

  #takeEvent(): unknown {
    for (let first = this.#buffered.peek(); first !== undefined; first = this.#buffered.peek()) {
      const { events } = first.batch;
      const event = events[this.#takenOfFirst++];
      if (this.#takenOfFirst >= events.length) this.#drop();
      if (event !== undefined) return event;
    }
    return undefined;
  }

  #drop(): void {
    this.#bytes -= this.#buffered.shift()?.bytes ?? 0;
    this.#takenOfFirst = 0;
  }

  #reportEnd(reader: PendingRead): void {
    const end = this.#end;
    if (end?.isFailure !== true) return reader.resolve(DONE as ReadResult<never>);
    this.#end = { reason: null, isFailure: false };
    reader.reject(end.reason);
  }
}

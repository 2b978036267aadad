import { BoundedQueue, type ChunkedMessage, type Revision, assert } from '@conclave/base';
import type { WatchBatchSink, WatchResponseBatch } from '@conclave/wire';
import type { EncodedEvent, PreviousWaiter } from './encoded-event.js';
import type { EventEncoding } from './event-encoding.js';
import type { EventsResponse } from './response.js';
import type { WatchSink } from './types.js';

/**
 * A stream's queue of outgoing responses. They are sent strictly in order, so fragments are
 * consecutive and a progress notification follows all events queued before it.
 *
 * Sending pauses while the sink is full or the next response needs a previous record. Responses are
 * assembled only when they are sent, so queued events are shared between watchers.
 *
 * Invariants: `#bytes` is the total size of the queued entries. Nothing is sent after `close`.
 */

/** Estimated memory per entry in addition to its bytes. */
const ENTRY_BYTES = 64;

/**
 * The hard limit on entries. Events and responses to requests may use half of it. The rest is
 * reserved for cancellations, at most one per watcher.
 */
const ENTRIES_MAX = 1 << 20;
export const WATCHERS_MAX = ENTRIES_MAX / 4;

interface Entry {
  /** An encoded response without events, or null. */
  readonly control: ChunkedMessage | null;
  readonly events: EventsResponse | null;
  readonly bytes: number;
}

export interface OutboxOptions {
  readonly bytesMax: number;
  readonly fragmentBytesMax: number;
}

export class Outbox implements PreviousWaiter, WatchBatchSink {
  readonly #options: OutboxOptions;
  readonly #sink: WatchSink;
  readonly #header: (revision: Revision) => Uint8Array;
  /** Called after each flush that leaves the queue below its low-water mark. */
  readonly #onDrain: () => void;
  readonly #queue = new BoundedQueue<Entry>(ENTRIES_MAX);
  #bytes = 0;
  #blocked = false;
  #flushing = false;
  #closed = false;
  /** Must be flushed before anything in the queue, to preserve order. */
  readonly #batch: WatchResponseBatch;
  /** The event whose previous record blocks the queue. */
  #awaited: EncodedEvent | null = null;

  constructor(
    options: OutboxOptions,
    sink: WatchSink,
    header: (revision: Revision) => Uint8Array,
    batch: WatchResponseBatch,
    onDrain: () => void,
  ) {
    this.#batch = batch;
    this.#options = options;
    this.#sink = sink;
    this.#header = header;
    this.#onDrain = onDrain;
  }

  /** True above the limit. Watchers must then read their events from history later. */
  get full(): boolean {
    return this.#bytes > this.#options.bytesMax || this.#queue.length >= ENTRIES_MAX / 2;
  }

  /** True below half the limit. The hysteresis avoids a history read per drained response. */
  get isBelowLowWater(): boolean {
    return this.#bytes <= this.#options.bytesMax / 2 && this.#queue.length < ENTRIES_MAX / 4;
  }

  /** False if the outbox accepts no more responses to requests. */
  get open(): boolean {
    return !this.#closed && this.#queue.length < ENTRIES_MAX / 2;
  }

  /** Estimated bytes queued. */
  get bytes(): number {
    return this.#bytes;
  }

  sendControl(response: ChunkedMessage): void {
    this.#push({ control: response, events: null, bytes: ENTRY_BYTES + response.length });
  }

  /** Queues events and returns their estimated size. The caller must check `full` first. */
  sendEvents(events: EventsResponse): number {
    const bytes = events.estimateSize();
    this.#push({ control: null, events, bytes: ENTRY_BYTES + bytes });
    return bytes;
  }

  /**
   * The fast path for an event that many watchers receive. `header` and `event` are encoded
   * response fields. Returns false unless the outbox is idle. The caller must flush the batch in
   * the same event-loop iteration.
   */
  sendBatched(header: Uint8Array, id: number, event: EventEncoding): boolean {
    if (this.#sink.sendMany === undefined || this.#queue.length > 0) return false;
    if (this.#blocked || this.#flushing || this.#closed) return false;
    this.#batch.add(this, header, id, event.joined);
    return true;
  }

  sendMany(framed: Uint8Array, count: number): void {
    if (this.#closed) return;
    this.#blocked = true;
    if (this.#sink.sendMany?.(framed, count) === true) this.#blocked = false;
  }

  drained(): void {
    this.#blocked = false;
    this.#flush();
  }

  previousReady(): void {
    this.#awaited = null;
    this.#flush();
  }

  close(): void {
    this.#closed = true;
    this.#queue.clear();
    this.#bytes = 0;
  }

  #push(entry: Entry): void {
    if (this.#closed) return;
    const taken = this.#queue.push(entry);
    assert(taken, 'the outbox is below its hard limit');
    this.#bytes += entry.bytes;
    this.#flush();
  }

  /** Not reentrant. If the sink calls back, the running loop sends the new entries. */
  #flush(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    this.#batch.flush();
    while (!this.#blocked && this.#awaited === null && !this.#closed) {
      const entry = this.#queue.peek();
      if (entry === undefined) break;
      if (entry.control !== null) {
        this.#drop(entry);
        this.#send(entry.control, 0);
      } else this.#sendNextResponse(entry, entry.events as EventsResponse);
    }
    this.#flushing = false;
    if (!this.#closed && this.isBelowLowWater) this.#onDrain();
  }

  #sendNextResponse(entry: Entry, events: EventsResponse): void {
    const unready = events.firstUnready();
    if (unready !== null) {
      this.#awaited = unready;
      unready.onReady(this);
      return;
    }
    const { taken } = events;
    const response = events.take(this.#header, this.#options.fragmentBytesMax);
    if (events.done) this.#drop(entry);
    this.#send(response, events.taken - taken);
  }

  #drop(entry: Entry): void {
    const first = this.#queue.shift();
    assert(first === entry, 'the sent entry is first in the queue');
    this.#bytes -= entry.bytes;
    assert(this.#bytes >= 0, 'queued bytes are not negative');
  }

  /** Sets `#blocked` before the call, so that a synchronous `drained` is not lost. */
  #send(response: ChunkedMessage, events: number): void {
    this.#blocked = true;
    if (this.#sink.send(response, events)) this.#blocked = false;
  }
}

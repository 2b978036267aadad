import {
  BoundedQueue,
  ChunkedMessage,
  type Revision,
  type Scheduler,
  Status,
  type StatusCode,
  assert,
  StreamedMessage,
  EVICTED_STREAM,
} from '@conclave/base';
import type { WatchBatchSink, WatchResponseBatch } from '@conclave/wire';
import type { EncodedEvent, EventEncoding, PreviousWaiter } from './encoded-event.js';
import type { BacklogHolder, EventBacklog } from './event-backlog.js';
import { BlockResponse, type EventBlock } from './event-block.js';
import type { HistoryReader, HistoryRetention } from './history-retention.js';
import type { WatchSink } from './types.js';
import type { EventsResponse } from './watch-response.js';

/**
 * A stream's queue of outgoing responses. They are sent strictly in order, so fragments are
 * consecutive and a progress notification follows all events queued before it.
 *
 * Sending pauses while the sink is full or the next response needs the store. Responses are
 * assembled only when they are sent, so queued events are shared between watchers. A watcher's
 * consecutive responses are merged while they wait, which makes a backlog cheaper to send.
 *
 * Invariants: `#bytes` is the total size of the queued entries. Nothing is sent after `close`.
 */

/** Estimated memory per entry in addition to its bytes. */
const ENTRY_BYTES = 64;
/** Responses are merged up to this share of the outbox. */
const MERGED_SHARE = 1 / 32;

/**
 * The hard limit on entries. Events and responses to requests may use half of it. The rest is
 * reserved for cancellations, at most one per watcher.
 */
const ENTRIES_MAX = 1 << 20;
export const WATCHERS_MAX = ENTRIES_MAX / 4;

/** The limit of a response that cannot be streamed, which is converted to JSON as a whole. */
const UNSTREAMED_BYTES_MAX = 32 * 1024 * 1024;
/** The limit of gRPC clients and of gateways. */
const STREAMED_BYTES_MAX = 1000 * 1024 * 1024;
const TOO_LARGE =
  'conclave: a revision has too many events for one watch response; set fragment on the watch';

/** A transport can discard a streamed response if its stream is evicted. Smaller ones are not worth that. */
const REVOCABLE_BYTES_MIN = 256 * 1024;
const COMPLETE_SOURCE = { consumed(): void {}, cancel(): void {} };

interface Entry {
  /** An encoded response without events, or null. */
  readonly control: ChunkedMessage | null;
  readonly events: EventsResponse | null;
  bytes: number;
  /** The part that counts in the backlog. */
  heldBytes: number;
  /** Protects the history of a large revision until it has been sent. */
  readonly reader: HistoryReader | null;
}

/** What all outboxes of a member share. */
export interface OutboxHost {
  /** Batches the responses for an event that many watchers receive. */
  readonly batch: WatchResponseBatch;
  /** Between `cork` and `uncork`, the outboxes that hold back events. Otherwise null. */
  readonly corked: Outbox[] | null;
  readonly backlog: EventBacklog;
  readonly retention: HistoryRetention;
  readonly scheduler: Scheduler;
}

export interface OutboxOptions {
  readonly bytesMax: number;
  readonly fragmentBytesMax: number;
}

export class Outbox implements PreviousWaiter, WatchBatchSink, BacklogHolder {
  heldBytes = 0;
  readonly #options: OutboxOptions;
  readonly #sink: WatchSink;
  readonly #header: (revision: Revision) => Uint8Array;
  /** Called after each flush that leaves the queue below its low-water mark. */
  readonly #onDrain: () => void;
  readonly #queue = new BoundedQueue<Entry>(ENTRIES_MAX);
  /** The last entry in the queue. */
  #last: Entry | null = null;
  #bytes = 0;
  #blocked = false;
  #flushing = false;
  #closed = false;
  /** Must be flushed before anything in the queue, to preserve order. */
  readonly #batch: WatchResponseBatch;
  /** The event whose previous record blocks the queue. */
  #awaited: EncodedEvent | null = null;
  /** The response with blocks that is being produced. It also blocks the queue. */
  #producing: BlockResponse | null = null;
  readonly #host: OutboxHost;
  #sentBytes = 0;
  #lastSent: ChunkedMessage | null = null;
  /** The last entry that has left the queue. It counts in the backlog while it blocks the sink. */
  #unread: Entry | null = null;

  constructor(
    options: OutboxOptions,
    sink: WatchSink,
    header: (revision: Revision) => Uint8Array,
    host: OutboxHost,
    onDrain: () => void,
  ) {
    this.#batch = host.batch;
    this.#host = host;
    this.#options = options;
    this.#sink = sink;
    this.#header = header;
    this.#onDrain = onDrain;
  }

  /** True above a limit. Watchers must then read their events from history later. */
  get full(): boolean {
    if (this.#blocked && this.#host.backlog.isShort) return true;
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

  get awaitsClient(): boolean {
    const producing = this.#producing;
    return producing === null ? this.#blocked : !producing.isLoading;
  }

  /** Increases while the client reads, also in the middle of a large response. */
  get takenBytes(): number {
    const last = this.#lastSent;
    const missing = last === this.#producing?.message ? this.#producing.message.missing : 0;
    return this.#sentBytes - (last?.available ?? 0) - missing;
  }

  sendControl(response: ChunkedMessage): void {
    this.#push({
      control: response,
      events: null,
      bytes: ENTRY_BYTES + response.length,
      heldBytes: 0,
      reader: null,
    });
    this.flush();
  }

  /**
   * Queues events and returns their estimated size. The caller must check `full` first. Set
   * `expectsMore` if the next events are likely to be for the same watcher.
   */
  sendEvents(events: EventsResponse, expectsMore = false): number {
    const bytes = events.estimateSize();
    if (this.#closed) return bytes;
    const heldBytes = this.#host.backlog.hold(events.events, events.withPrevious);
    this.heldBytes += heldBytes;
    const last = this.#last;
    const fits = last !== null && last.bytes + bytes <= this.#options.bytesMax * MERGED_SHARE;
    if (fits && last.events?.merge(events) === true) {
      last.bytes += ENTRY_BYTES + bytes;
      last.heldBytes += heldBytes;
      this.#bytes += ENTRY_BYTES + bytes;
      return bytes;
    }
    const reader = events.hasBlocks ? { next: events.firstRevision, outbox: this } : null;
    if (reader !== null) this.#host.retention.add(reader);
    this.#push({ control: null, events, bytes: ENTRY_BYTES + bytes, heldBytes, reader });
    const { corked } = this.#host;
    if (expectsMore && corked !== null && last === null && this.isBelowLowWater) corked.push(this);
    else this.flush();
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
    this.flush();
  }

  previousReady(): void {
    this.#awaited = null;
    this.flush();
  }

  evict(): void {
    const last = this.#lastSent;
    if (last instanceof StreamedMessage) last.fail(Status.UNAVAILABLE, EVICTED_STREAM);
    this.close();
    this.#sink.fail(Status.UNAVAILABLE, EVICTED_STREAM);
  }

  close(): void {
    this.#closed = true;
    while (this.#queue.length > 0) this.#drop(this.#queue.peek() as Entry);
    this.#setUnread(null);
    this.#producing?.cancel();
    this.#producing?.message.fail(Status.UNAVAILABLE, 'conclave: the watch stream has ended');
    this.#producing = null;
  }

  #push(entry: Entry): void {
    if (this.#closed) return;
    const taken = this.#queue.push(entry);
    assert(taken, 'the outbox is below its hard limit');
    this.#last = entry;
    this.#bytes += entry.bytes;
  }

  /** Not reentrant. If the sink calls back, the running loop sends the new entries. */
  flush(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    this.#batch.flush();
    while (!this.#blocked && this.#awaited === null && this.#producing === null && !this.#closed) {
      const entry = this.#queue.peek();
      if (entry === undefined) break;
      if (entry.control !== null) {
        this.#drop(entry);
        this.#send(entry.control, 0);
      } else this.#sendNextResponse(entry, entry.events as EventsResponse);
    }
    this.#flushing = false;
    if (!this.#blocked) this.#setUnread(null);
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
    const parts = events.take(this.#header, this.#options.fragmentBytesMax);
    const count = events.taken - taken;
    const length = parts.reduce((bytes, part) => bytes + part.length, 0);
    if (events.hasBlocks) return this.#produce(entry, parts, length, count);
    if (events.done) this.#drop(entry);
    this.#send(this.#toMessage(parts as Uint8Array[], length), count);
  }

  #toMessage(chunks: Uint8Array[], length: number): ChunkedMessage {
    const isRevocable = length >= REVOCABLE_BYTES_MIN && this.#sink.acceptsStreamed === true;
    if (!isRevocable) return new ChunkedMessage(chunks, length);
    const message = new StreamedMessage(length, COMPLETE_SOURCE);
    for (const chunk of chunks) message.push(chunk);
    return message;
  }

  /** Sends a response with blocks once it is complete, or as a stream if it exceeds the outbox. */
  #produce(entry: Entry, parts: (Uint8Array | EventBlock)[], length: number, count: number): void {
    const isStreamed = this.#sink.acceptsStreamed === true;
    const failed = (code: StatusCode, text: string): void => {
      this.close();
      this.#sink.fail(code, text);
    };
    if (length > (isStreamed ? STREAMED_BYTES_MAX : UNSTREAMED_BYTES_MAX)) {
      return failed(Status.RESOURCE_EXHAUSTED, TOO_LARGE);
    }
    const produced = (): void => {
      const { message } = response;
      if (this.#lastSent !== message) this.#send(message, count);
      if (message.missing > 0 || this.#closed) return;
      this.#producing = null;
      if (entry.events?.done === true) this.#drop(entry);
      this.flush();
    };
    const windowBytes = isStreamed ? this.#options.bytesMax : Infinity;
    const response = new BlockResponse(parts, windowBytes, this.#host.scheduler, {
      produced,
      failed,
    });
    this.#producing = response;
    response.produce();
  }

  #drop(entry: Entry): void {
    const first = this.#queue.shift();
    assert(first === entry, 'the sent entry is first in the queue');
    if (entry === this.#last) this.#last = null;
    this.#bytes -= entry.bytes;
    if (entry.reader !== null) this.#host.retention.remove(entry.reader);
    assert(this.#bytes >= 0, 'queued bytes are not negative');
    this.#setUnread(entry);
  }

  #setUnread(entry: Entry | null): void {
    const response = this.#unread?.events ?? null;
    this.heldBytes -= this.#unread?.heldBytes ?? 0;
    this.#unread = entry;
    if (response !== null) this.#host.backlog.release(response.events);
  }

  /** Sets `#blocked` before the call, so that a synchronous `drained` is not lost. */
  #send(response: ChunkedMessage, events: number): void {
    this.#blocked = true;
    this.#sentBytes += response.length;
    this.#lastSent = response;
    if (this.#sink.send(response, events)) this.#blocked = false;
  }
}

/**
 * Encodes the events of a large revision in blocks, as they are read. A watcher must receive the
 * revision in one response, whose size must be known first, and it may not fit into memory. Blocks
 * therefore share a bounded cache. An evicted block retains its size, and is read again to be sent.
 */
import {
  ChunkedMessage,
  Fifo,
  type MessageSource,
  type Revision,
  type Scheduler,
  Status,
  type StatusCode,
  StreamedMessage,
} from '@conclave/base';
import type { Cache } from '@conclave/memory';
import type { KeyRange, MvccEvent, MvccStore } from '@conclave/mvcc';
import { EncodedEvent } from './encoded-event.js';

/** The properties of a watcher that determine its blocks. */
export interface BlockFilter {
  readonly range: KeyRange;
  readonly prevKv: boolean;
  accepts(event: MvccEvent): boolean;
}

/** Consecutive events of one revision, encoded as fields of a WatchResponse. */
export class EventBlock {
  readonly revision: Revision;
  readonly count: number;
  readonly length: number;
  readonly #cache: BlockCache;
  readonly #filter: BlockFilter;
  readonly #firstSub: number;
  readonly #lastSub: number;
  /** Null once the cache has evicted it. */
  bytes: Uint8Array | null;

  constructor(cache: BlockCache, filter: BlockFilter, events: readonly EncodedEvent[]) {
    const { main, sub } = (events[0] as EncodedEvent).event;
    this.revision = main;
    this.count = events.length;
    this.#cache = cache;
    this.#filter = filter;
    this.#firstSub = sub;
    this.#lastSub = (events.at(-1) as EncodedEvent).event.sub;
    this.bytes = encodeAll(events, filter.prevKv);
    this.length = this.bytes.length;
    cache.add(this);
  }

  /** Reads an evicted block again. The result is null if its history is gone. */
  reload(done: (bytes: Uint8Array | null) => void): void {
    const filter = this.#filter;
    const { prevKv } = filter;
    const events: EncodedEvent[] = [];
    const read = (sub: number): void => {
      const rowsMax = this.#lastSub + 1 - sub;
      const query = { lo: this.revision, sub, ranges: [filter.range], limit: 1, rowsMax };
      this.#cache.store.history({ ...query, prevKv }, (result) => {
        if (!result.ok) return done(null);
        for (const event of result.events) {
          if (filter.accepts(event)) events.push(EncodedEvent.fromHistory(event, prevKv));
        }
        const { nextSub = Infinity } = result;
        if (nextSub <= this.#lastSub) return read(nextSub);
        const bytes = encodeAll(events, prevKv);
        // A compaction may have removed the previous values.
        if (bytes.length !== this.length) return done(null);
        if (this.bytes === null) this.#cache.add(this);
        this.bytes = bytes;
        done(bytes);
      });
    };
    read(this.#firstSub);
  }
}

function encodeAll(events: readonly EncodedEvent[], withPrevious: boolean): Uint8Array {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for (const event of events) {
    const encoding = event.encoding(withPrevious);
    chunks.push(...encoding.chunks);
    length += encoding.length;
  }
  return new ChunkedMessage(chunks, length).join();
}

/** Bounds the memory of all blocks. The oldest are evicted first, and the newest never. */
export class BlockCache implements Cache {
  readonly store: MvccStore;
  readonly plannedBytes: number;
  #bytesMax: number;
  readonly #blocks = new Fifo<EventBlock>();
  #bytes = 0;

  constructor(store: MvccStore, bytesMax: number) {
    this.store = store;
    this.plannedBytes = this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    this.#shrinkTo(bytesMax, 1);
  }

  add(block: EventBlock): void {
    this.#shrinkTo(this.#bytesMax - block.length);
    this.#blocks.push(block);
    this.#bytes += block.length;
  }

  clear(): void {
    this.#shrinkTo(0);
  }

  #shrinkTo(bytesMax: number, blocksMin = 0): void {
    while (this.#bytes > Math.max(0, bytesMax) && this.#blocks.length > blocksMin) {
      const oldest = this.#blocks.shift() as EventBlock;
      oldest.bytes = null;
      this.#bytes -= oldest.length;
    }
  }
}

interface Encoded {
  readonly events: readonly EncodedEvent[];
  readonly withPrevious: boolean;
  readonly blocks: readonly EventBlock[];
}

/** Encodes the events of one history read. Watchers with the same events share the blocks. */
export class BlockEncoder {
  readonly #cache: BlockCache;
  readonly #bytesMax: number;
  /** By first event. */
  readonly #encoded = new Map<EncodedEvent | undefined, Encoded[]>();

  /** A block exceeds `bytesMax` only if it has a single event. */
  constructor(cache: BlockCache, bytesMax: number) {
    this.#cache = cache;
    this.#bytesMax = bytesMax;
  }

  encode(events: readonly EncodedEvent[], filter: BlockFilter): readonly EventBlock[] {
    const withPrevious = filter.prevKv;
    const similar = this.#encoded.get(events[0]) ?? [];
    const same = similar.find(
      (other) =>
        other.withPrevious === withPrevious &&
        other.events.length === events.length &&
        other.events.every((event, i) => event === events[i]),
    );
    if (same !== undefined) return same.blocks;
    const blocks: EventBlock[] = [];
    for (let from = 0, to = 0; from < events.length; from = to) {
      for (let length = 0; to < events.length; to++) {
        length += (events[to] as EncodedEvent).encoding(withPrevious).length;
        if (to > from && length > this.#bytesMax) break;
      }
      blocks.push(new EventBlock(this.#cache, filter, events.slice(from, to)));
    }
    this.#encoded.set(events[0], [...similar, { events, withPrevious, blocks }]);
    return blocks;
  }
}

/** What a response carries. */
export type QueuedEvent = EncodedEvent | EventBlock;

export function countEvents(events: readonly QueuedEvent[]): number {
  let count = 0;
  for (const event of events) count += event instanceof EventBlock ? event.count : 1;
  return count;
}

// Produces a response that contains blocks, at most `windowBytes` ahead of its reader.

const HISTORY_LOST =
  'conclave: a large revision was compacted while it was being sent; resume the watch';

export interface BlockResponseEvents {
  /** The window is full, or the message is complete. */
  produced(): void;
  /** The message cannot be completed. */
  failed(code: StatusCode, text: string): void;
}

export class BlockResponse implements MessageSource {
  readonly message: StreamedMessage;
  /** True while it waits for the store instead of its reader. */
  isLoading = false;
  readonly #parts: readonly (Uint8Array | EventBlock)[];
  readonly #windowBytes: number;
  readonly #scheduler: Scheduler;
  readonly #events: BlockResponseEvents;
  #next = 0;
  #isScheduled = false;
  #isStopped = false;

  constructor(
    parts: readonly (Uint8Array | EventBlock)[],
    windowBytes: number,
    scheduler: Scheduler,
    events: BlockResponseEvents,
  ) {
    const length = parts.reduce((bytes, part) => bytes + part.length, 0);
    this.message = new StreamedMessage(length, this);
    this.#parts = parts;
    this.#windowBytes = windowBytes;
    this.#scheduler = scheduler;
    this.#events = events;
  }

  produce(): void {
    const { message } = this;
    if (this.#isStopped || this.isLoading) return;
    while (message.missing > 0 && message.available <= this.#windowBytes) {
      const part = this.#parts[this.#next++] as Uint8Array | EventBlock;
      const bytes = part instanceof EventBlock ? part.bytes : part;
      if (bytes === null) return this.#reload(part as EventBlock);
      message.push(bytes);
    }
    this.#isStopped = message.missing === 0;
    this.#events.produced();
  }

  consumed(): void {
    if (this.#isStopped || this.#isScheduled) return;
    this.#isScheduled = true;
    this.#scheduler.yieldTo(() => {
      this.#isScheduled = false;
      this.produce();
    });
  }

  cancel(): void {
    this.#isStopped = true;
  }

  #reload(block: EventBlock): void {
    this.isLoading = true;
    block.reload((bytes) => {
      if (this.#isStopped) return;
      this.isLoading = false;
      if (bytes === null) return this.#events.failed(Status.UNAVAILABLE, HISTORY_LOST);
      this.message.push(bytes);
      this.consumed();
    });
  }
}

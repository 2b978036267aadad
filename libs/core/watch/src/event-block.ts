/**
 * Encodes the events of a large revision as they are read. A watcher must receive the revision as a
 * whole, and holding or encoding millions of event objects at once would block the event loop.
 */
import { ChunkedMessage, type Revision } from '@conclave/base';
import type { EncodedEvent } from './encoded-event.js';

/** Consecutive events of one revision, encoded as fields of a WatchResponse. */
export class EventBlock {
  readonly revision: Revision;
  readonly count: number;
  readonly chunks: readonly Uint8Array[];
  readonly length: number;

  constructor(revision: Revision, count: number, bytes: Uint8Array) {
    this.revision = revision;
    this.count = count;
    this.chunks = [bytes];
    this.length = bytes.length;
  }
}

interface Encoded {
  readonly events: readonly EncodedEvent[];
  readonly withPrevious: boolean;
  readonly blocks: readonly EventBlock[];
}

/** Encodes the events of one history read. Watchers with the same events share the blocks. */
export class BlockEncoder {
  readonly #bytesMax: number;
  /** By first event. */
  readonly #encoded = new Map<EncodedEvent | undefined, Encoded[]>();

  /** A block exceeds `bytesMax` only if it has a single event. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  encode(events: readonly EncodedEvent[], withPrevious: boolean): readonly EventBlock[] {
    const similar = this.#encoded.get(events[0]) ?? [];
    const same = similar.find(
      (other) =>
        other.withPrevious === withPrevious &&
        other.events.length === events.length &&
        other.events.every((event, i) => event === events[i]),
    );
    if (same !== undefined) return same.blocks;
    const blocks: EventBlock[] = [];
    for (let at = 0; at < events.length;) {
      const block = this.#block(events, at, withPrevious);
      blocks.push(block);
      at += block.count;
    }
    this.#encoded.set(events[0], [...similar, { events, withPrevious, blocks }]);
    return blocks;
  }

  #block(events: readonly EncodedEvent[], from: number, withPrevious: boolean): EventBlock {
    const chunks: Uint8Array[] = [];
    let length = 0;
    let at = from;
    for (; at < events.length; at++) {
      const encoding = (events[at] as EncodedEvent).encoding(withPrevious);
      if (at > from && length + encoding.length > this.#bytesMax) break;
      chunks.push(...encoding.chunks);
      length += encoding.length;
    }
    const { revision } = events[from] as EncodedEvent;
    return new EventBlock(revision, at - from, new ChunkedMessage(chunks, length).join());
  }
}

/** What a response carries. */
export type QueuedEvent = EncodedEvent | EventBlock;

export function countEvents(events: readonly QueuedEvent[]): number {
  let count = 0;
  for (const event of events) count += event instanceof EventBlock ? event.count : 1;
  return count;
}

/**
 * Assembles WatchResponses from an encoded header and encoded events. Fields are in field number
 * order, as in etcd.
 */
import { ChunkedMessage, type Revision, assert, assertLt } from '@conclave/base';
import { bytesFieldSize, writeBytesField } from '@conclave/mvcc';
import { WatchResponse } from '@conclave/wire';
import type { EncodedEvent, EventEncoding } from './encoded-event.js';
import { EventBlock, type QueuedEvent } from './event-block.js';

/** WatchResponse field 1, length-delimited. */
const TAG_HEADER = 0x0a;

/** The encoded size of `fragment: true`. */
const FRAGMENT_FIELD_BYTES = 2;

/** The watch ID of a response that applies to no watcher, or to the whole stream. */
export const NO_WATCHER = -1;

export type ControlFields = Partial<Omit<WatchResponse, 'header' | 'events'>>;

/** Encodes a response without events. `header` is an encoded ResponseHeader. */
export function controlResponse(header: Uint8Array, fields: ControlFields): ChunkedMessage {
  const bytes = encodeFields(header, fields);
  return new ChunkedMessage([bytes], bytes.length);
}

function encodeFields(header: Uint8Array, fields: ControlFields): Uint8Array {
  const head = WatchResponse.encode(WatchResponse.create(fields));
  const out = new Uint8Array(bytesFieldSize(header.length) + head.length);
  out.set(head, writeBytesField(out, 0, TAG_HEADER, header));
  return out;
}

/**
 * Most gRPC clients other than Go's reject messages above 4 MiB, and would reconnect and fail
 * again. Responses with several revisions are therefore split well below that size.
 */
const SEVERAL_REVISIONS_BYTES_MAX = 2 * 1024 * 1024;

/**
 * One watcher's events, sent as one or more consecutive responses. `take` returns the next response
 * until `done` is true. Each has at least one event.
 *
 * With `fragment`, events can be split anywhere outside a block, and every response but the last is marked as a
 * fragment. Without it, events are split only between revisions, and each header has the last
 * revision that the watcher has fully received.
 *
 * Invariant: `#at` is the first event that has not been taken.
 */
export class EventsResponse {
  revision: Revision;
  readonly #watchId: number;
  #events: readonly QueuedEvent[];
  /** The same array as `#events`, once `merge` has copied it. */
  #merged: QueuedEvent[] | null = null;
  readonly withPrevious: boolean;
  readonly #fragment: boolean;
  #at = 0;
  /** The events before this one are ready. */
  #ready = 0;
  #taken = 0;

  constructor(
    watchId: number,
    revision: Revision,
    events: readonly QueuedEvent[],
    withPrevious: boolean,
    fragment: boolean,
  ) {
    assertLt(0, events.length, 'the response has at least one event');
    this.revision = revision;
    this.#watchId = watchId;
    this.#events = events;
    this.withPrevious = withPrevious;
    this.#fragment = fragment;
  }

  get events(): readonly QueuedEvent[] {
    return this.#events;
  }

  /** The number of events taken so far. */
  get taken(): number {
    return this.#taken;
  }

  /** True if it begins with a large revision. */
  get hasBlocks(): boolean {
    return this.#events[0] instanceof EventBlock;
  }

  get firstRevision(): Revision {
    return this.#revisionAt(0);
  }

  get done(): boolean {
    return this.#at === this.#events.length;
  }

  /** Appends the events of the same watcher's next response. Returns false if it cannot. */
  merge(next: EventsResponse): boolean {
    const isSame = next.#watchId === this.#watchId && next.withPrevious === this.withPrevious;
    if (!isSame || this.#at > 0 || this.#fragment || next.#fragment) return false;
    if (this.hasBlocks || next.hasBlocks) return false;
    this.#events = this.#merged ??= this.#events.slice();
    for (const event of next.#events) this.#merged.push(event);
    this.revision = next.revision;
    return true;
  }

  /** Returns the first event whose previous record is needed but has not been read. */
  firstUnready(): EncodedEvent | null {
    if (!this.withPrevious) return null;
    for (; this.#ready < this.#events.length; this.#ready++) {
      const encoded = this.#events[this.#ready] as QueuedEvent;
      if (!(encoded instanceof EventBlock) && !encoded.previousKnown) return encoded;
    }
    return null;
  }

  estimateSize(): number {
    let size = 0;
    for (const encoded of this.#events) {
      size +=
        encoded instanceof EventBlock ? encoded.length : encoded.estimateSize(this.withPrevious);
    }
    return size;
  }

  /**
   * Returns the parts of the next response. All events must be ready. `header` encodes the
   * ResponseHeader for a revision. A response reaches `bytesMax` only if it cannot be split.
   */
  take(header: (revision: Revision) => Uint8Array, bytesMax: number): (Uint8Array | EventBlock)[] {
    assert(!this.done, 'events remain');
    const whole = header(this.revision);
    const last = this.#fragment
      ? this.#cut(whole, bytesMax)
      : this.#cutBetweenRevisions(whole, Math.min(bytesMax, SEVERAL_REVISIONS_BYTES_MAX));
    const isLast = last === this.#events.length;
    const front = isLast || this.#fragment ? whole : header(this.#revisionAt(last - 1));
    const fragment = this.#fragment && !isLast;
    const start = encodeFields(front, { watchId: this.#watchId, fragment });
    const parts: (Uint8Array | EventBlock)[] = [start];
    for (; this.#at < last; this.#at++) {
      const encoding = this.#encoding(this.#at);
      if (encoding instanceof EventBlock) parts.push(encoding);
      else for (const chunk of encoding.chunks) parts.push(chunk);
      this.#taken += encoding instanceof EventBlock ? encoding.count : 1;
    }
    return parts;
  }

  /** Returns the end of the fragment that starts at `#at`. */
  #cut(header: Uint8Array, bytesMax: number): number {
    const fields = { watchId: this.#watchId, fragment: this.#at > 0 };
    const base = bytesFieldSize(header.length) + WatchResponse.sizeOf(WatchResponse.create(fields));
    let whole = base;
    for (let i = 0; this.#at === 0 && i < this.#events.length; i++)
      whole += this.#encoding(i).length;
    if (this.#at === 0 && whole < bytesMax) return this.#events.length;
    let size = this.#at > 0 ? base : base + FRAGMENT_FIELD_BYTES;
    let last = this.#at;
    while (last < this.#events.length) {
      size += this.#encoding(last).length;
      if (size >= bytesMax && last > this.#at) break;
      last++;
    }
    return last;
  }

  /** Returns the end of the last revision that fits, or of the first revision if none does. */
  #cutBetweenRevisions(header: Uint8Array, bytesMax: number): number {
    if (this.#at + 1 === this.#events.length) return this.#events.length;
    const fields = WatchResponse.create({ watchId: this.#watchId });
    let size = bytesFieldSize(header.length) + WatchResponse.sizeOf(fields);
    let last = this.#at;
    for (let i = this.#at; i < this.#events.length; i++) {
      if (i > this.#at && this.#revisionAt(i) !== this.#revisionAt(i - 1)) last = i;
      size += this.#encoding(i).length;
      if (size >= bytesMax && last > this.#at) return last;
    }
    return this.#events.length;
  }

  #revisionAt(i: number): Revision {
    return (this.#events[i] as QueuedEvent).revision;
  }

  #encoding(i: number): EventEncoding | EventBlock {
    const event = this.#events[i] as QueuedEvent;
    return event instanceof EventBlock ? event : event.encoding(this.withPrevious);
  }
}

/** Wraps an encoded ResponseHeader as field 1 of a response. */
export function headerField(header: Uint8Array): Uint8Array {
  const out = new Uint8Array(bytesFieldSize(header.length));
  writeBytesField(out, 0, TAG_HEADER, header);
  return out;
}

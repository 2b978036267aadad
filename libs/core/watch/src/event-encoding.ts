/**
 * An event as field 11 of a WatchResponse. The records are referenced instead of copied, so a value
 * is copied only once per watcher: by the transport, into its output buffer.
 */
import { ChunkedMessage } from '@conclave/base';
import { type MvccEvent, bytesFieldSize, writeVarint } from '@conclave/mvcc';

/** WatchResponse field 11, length-delimited. */
const TAG_EVENTS = 0x5a;
/** Event fields: type (varint), kv and prev_kv (length-delimited). */
const TAG_TYPE = 0x08;
const TAG_KV = 0x12;
const TAG_PREV_KV = 0x1a;
const TYPE_DELETE = 1;

/** Returns the size of the Event message, without its own tag and length. */
export function eventSize(event: MvccEvent, previous: Uint8Array | null): number {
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

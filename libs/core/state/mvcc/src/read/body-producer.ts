/**
 * Produces the body of a response in slices, at most `windowBytes` ahead of its reader. The engine
 * reads further slices while one is being encoded, and slices are emitted in order. If a slice has
 * compressed records, the engine decompresses them directly into one chunk of the response.
 */
import {
  CompressedValue,
  EMPTY_BYTES,
  Fifo,
  type StoredValue,
  announceAllocation,
  assertEq,
} from '@conclave/base';
import { type Slab, varintSize, writeVarint } from '../encoding/record.js';
import { RowsField } from '../encoding/response.js';
import type { StoreState } from '../state.js';
import type { RangeRow } from './range-plan.js';
import type { RangeRows } from './range-rows.js';

/** A body is a sequence of encoded fields and of ranges, whose rows become KeyValue fields. */
export type BodyPart = Uint8Array | RangeRows;

/** Just below a power of two, because the decompressor doubles its output buffer. */
const SLICE_BYTES = 496 * 1024;

interface Slice {
  /** Encoded fields, `keys_only` records, and the tags of rows whose records must be fetched. */
  readonly items: (Uint8Array | { readonly record: Uint8Array } | RowsField)[];
  /** One row for each tag. */
  readonly rows: RangeRow[];
  bytes: number;
  /** Null until the slice is encoded. */
  chunks: readonly Uint8Array[] | null;
}

export interface BodyOutput {
  /** Receives the next chunks. */
  emit(chunks: readonly Uint8Array[], isLast: boolean): void;
}

export class BodyProducer {
  /** Call `resume` after increasing it. */
  windowBytes = Number.POSITIVE_INFINITY;
  readonly #state: StoreState;
  readonly #parts: readonly BodyPart[];
  readonly #output: BodyOutput;
  readonly #epoch: number;
  #part = 0;
  /** The slices that have not been emitted, in order. */
  readonly #slices = new Fifo<Slice>();
  /** The bytes of all slices that the reader has not taken. */
  #aheadBytes = 0;
  #isScheduled = false;
  #isStopped = false;

  constructor(state: StoreState, parts: readonly BodyPart[], output: BodyOutput) {
    this.#state = state;
    this.#parts = parts;
    this.#output = output;
    this.#epoch = state.records.epoch;
  }

  /** Produces the first slice of a small body without waiting for large responses. */
  startNow(): void {
    this.#produce(false);
  }

  consumed(bytes: number): void {
    this.#aheadBytes -= bytes;
    this.resume();
  }

  /** Schedules the next slice if the window has space for it. */
  resume(): void {
    if (this.#isScheduled || this.#isStopped || this.#part === this.#parts.length) return;
    if (this.windowBytes - this.#aheadBytes < Math.min(SLICE_BYTES, this.windowBytes / 2)) return;
    this.#isScheduled = true;
    const { records, fetchSlots } = this.#state;
    fetchSlots.acquire(() =>
      records.yieldTo(this.#epoch, () => {
        this.#isScheduled = false;
        if (this.#isStopped) fetchSlots.release();
        else this.#produce(true);
      }),
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#slices.clear();
  }

  #produce(holdsSlot: boolean): void {
    const { records, fetchSlots } = this.#state;
    const slice = this.#nextSlice();
    this.#aheadBytes += slice.bytes;
    this.#slices.push(slice);
    const encoded = (chunks: readonly Uint8Array[]): void => {
      if (holdsSlot) fetchSlots.release();
      slice.chunks = chunks;
      this.#emit();
    };
    const arrived = (found: readonly StoredValue[]): void => {
      const chunks = this.#isStopped ? [] : this.#encode(slice, found);
      if (chunks === null) return;
      if (chunks.every((chunk) => chunk instanceof Uint8Array)) encoded(chunks);
      else records.join(chunks, (joined) => encoded([joined]));
    };
    // RocksDB copies a value twice to read it.
    if (slice.bytes > 2 * SLICE_BYTES) announceAllocation(2 * slice.bytes);
    if (holdsSlot) records.fetchSlice(slice.rows, arrived);
    else records.fetch(slice.rows, arrived);
    this.resume();
  }

  #nextSlice(): Slice {
    const slice: Slice = { items: [], rows: [], bytes: 0, chunks: null };
    const bytesMax = Math.min(SLICE_BYTES, this.windowBytes - this.#aheadBytes);
    let rowsLeft = this.#state.options.rangeSliceRows;
    for (let part = this.#parts[this.#part]; part !== undefined; part = this.#parts[this.#part]) {
      if (part instanceof Uint8Array) {
        slice.items.push(part);
        slice.bytes += part.length;
      } else if (part.length > 0) {
        const row = slice.bytes < bytesMax && rowsLeft-- > 0 ? part.take() : null;
        if (row === null) break;
        slice.bytes += part.sizeOf(row);
        const { keysOnly } = part.plan.request;
        slice.items.push(keysOnly ? { record: part.keyOnly(row) } : part.field);
        if (!keysOnly) slice.rows.push(row);
        continue;
      }
      this.#part++;
    }
    return slice;
  }

  /** Returns null if a record is corrupt. */
  #encode(slice: Slice, records: readonly StoredValue[]): StoredValue[] | null {
    const body = new ChunkedBody(this.#state.bodies, slice.bytes);
    let next = 0;
    for (const item of slice.items) {
      if (item instanceof Uint8Array) body.addFields(item);
      else if (typeof item !== 'number') body.addRecord(RowsField.kvs, item.record);
      else {
        const { main, sub, size } = slice.rows[next] as RangeRow;
        const record = records[next++] as StoredValue;
        if (record.length !== size) {
          this.#state.failed(
            `state: the record of revision ${main}.${sub} has ${record.length} bytes, expected ${size}`,
          );
          return null;
        }
        body.addRecord(item, record);
      }
    }
    return body.finish();
  }

  #emit(): void {
    for (let slice = this.#slices.peek(); slice?.chunks != null; slice = this.#slices.peek()) {
      this.#slices.shift();
      const isLast = this.#part === this.#parts.length && this.#slices.length === 0;
      this.#output.emit(slice.chunks, isLast);
    }
  }
}

// Encodes one slice of a response, whose size is known, as a list of chunks.
//
// Records are copied into chunks, and only a large or compressed one becomes a chunk. Referencing
// small records would retain cache segments or engine buffers until a slow client has read them,
// which costs more in garbage collection than the copies do.

const CHUNK_BYTES = 64 * 1024;
/** Records up to this size are cheaper to copy than to reference. */
const COPY_BYTES_MAX = 16 * 1024;
/** The size of a chunk that starts with the prefix of a large record. */
const PREFIX_CHUNK_BYTES = 512;

class ChunkedBody {
  readonly #slab: Slab;
  readonly #chunks: StoredValue[] = [];
  /** The bytes that have not been added yet. */
  #left: number;
  #chunk: Uint8Array = EMPTY_BYTES;
  /** `#chunk[#from, #at)` has been written but is not yet in `#chunks`. */
  #from = 0;
  #at = 0;

  constructor(slab: Slab, bytes: number) {
    this.#slab = slab;
    this.#left = bytes;
  }

  addRecord(tag: number, record: StoredValue): void {
    const { length } = record;
    const prefixBytes = 1 + varintSize(length);
    const isCopied = length <= COPY_BYTES_MAX && !(record instanceof CompressedValue);
    if (isCopied) this.#reserve(prefixBytes + length, CHUNK_BYTES);
    else this.#reserve(prefixBytes, PREFIX_CHUNK_BYTES);
    this.#chunk[this.#at] = tag;
    this.#at = writeVarint(this.#chunk, this.#at + 1, length);
    if (isCopied) return this.#copy(record);
    this.#cut();
    this.#chunks.push(record);
    this.#left -= length;
  }

  /** Adds encoded fields. */
  addFields(fields: Uint8Array): void {
    this.#reserve(fields.length, Math.max(fields.length, CHUNK_BYTES));
    this.#copy(fields);
  }

  finish(): StoredValue[] {
    assertEq(this.#left, 0, 'a slice has the measured size');
    this.#cut();
    return this.#chunks;
  }

  #copy(bytes: Uint8Array): void {
    this.#chunk.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  #reserve(bytes: number, chunkBytes: number): void {
    if (this.#at + bytes > this.#chunk.length) {
      this.#cut();
      this.#chunk = this.#slab.allocate(Math.min(this.#left, chunkBytes));
      this.#from = 0;
      this.#at = 0;
    }
    this.#left -= bytes;
  }

  #cut(): void {
    if (this.#at === this.#from) return;
    const isWhole = this.#at - this.#from === this.#chunk.length;
    this.#chunks.push(isWhole ? this.#chunk : this.#chunk.subarray(this.#from, this.#at));
    this.#from = this.#at;
  }
}

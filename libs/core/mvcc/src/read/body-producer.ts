/**
 * Produces the body of a response in slices, at most `windowBytes` ahead of its reader. The engine
 * reads further slices while one is being encoded, and slices are emitted in order.
 */
import { Fifo } from '@conclave/base';
import { ChunkedBody } from '../encoding/chunked-body.js';
import { RowsField } from '../encoding/response.js';
import type { StoreState } from '../state.js';
import type { RangeRow } from './range-plan.js';
import type { RangeRows } from './range-rows.js';

/** A body is a sequence of encoded fields and of ranges, whose rows become KeyValue fields. */
export type BodyPart = Uint8Array | RangeRows;

const SLICE_BYTES = 256 * 1024;

interface Slice {
  /** Encoded fields, `keys_only` records, and the tags of rows whose records must be fetched. */
  readonly items: (Uint8Array | { readonly record: Uint8Array } | RowsField)[];
  /** One row for each tag. */
  readonly rows: RangeRow[];
  bytes: number;
  records: readonly Uint8Array[] | null;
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
    const arrived = (found: readonly Uint8Array[]): void => {
      if (holdsSlot) fetchSlots.release();
      slice.records = found;
      this.#emit();
    };
    records.fetch(slice.rows, arrived, holdsSlot);
    this.resume();
  }

  #nextSlice(): Slice {
    const slice: Slice = { items: [], rows: [], bytes: 0, records: null };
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

  #emit(): void {
    for (let slice = this.#slices.peek(); slice?.records != null; slice = this.#slices.peek()) {
      this.#slices.shift();
      const body = new ChunkedBody(this.#state.bodies, slice.bytes);
      let next = 0;
      for (const item of slice.items) {
        if (item instanceof Uint8Array) body.addFields(item);
        else if (typeof item !== 'number') body.addRecord(RowsField.kvs, item.record);
        else {
          const { main, sub, size } = slice.rows[next] as RangeRow;
          const record = slice.records[next++] as Uint8Array;
          if (record.length !== size) {
            return this.#state.failed(
              `state: the record of revision ${main}.${sub} has ${record.length} bytes, expected ${size}`,
            );
          }
          body.addRecord(item, record);
        }
      }
      const isLast = this.#part === this.#parts.length && this.#slices.length === 0;
      this.#output.emit(body.finish(), isLast);
    }
  }
}

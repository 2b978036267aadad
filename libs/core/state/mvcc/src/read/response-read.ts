/**
 * Reads the ranges of one response, in background slices:
 *
 *     measure -> (reserve memory) -> (sort) -> produce the body
 *
 * If the caller accepts it, a large body is streamed: it is produced at the reader's speed, within a
 * reservation from the response budget. A small read skips the budget, and completes synchronously
 * if its records are in memory.
 *
 * Physical compaction waits until the body has been produced, or until the budget evicts the read.
 * If a snapshot replaces the state, a read restarts, unless its stream has begun: then it fails.
 */
import {
  EMPTY_BYTES,
  type MessageSource,
  type Revision,
  Status,
  type StatusCode,
  StreamedMessage,
  concatBytes,
} from '@conclave/base';
import {
  type BudgetHolder,
  type EvictionReason,
  RESPONSE_MEMORY_EXHAUSTED,
} from '@conclave/memory';
import { EtcdError } from '@conclave/wire';
import type { StoreState } from '../state.js';
import type { ReadErrorCode, PendingRead } from '../types.js';
import type { ActiveRead } from './active-reads.js';
import { type BodyOutput, type BodyPart, BodyProducer } from './body-producer.js';
import type { RangeRows, SortSteps } from './range-rows.js';

/** How far a body is produced ahead of its reader: always, and if the budget has memory to spare. */
const WINDOW_BYTES_MIN = 128 * 1024;
const WINDOW_BYTES = 2 * 1024 * 1024;
/** The limit of gRPC clients. */
const BODY_BYTES_MAX = 2 ** 31 - 1024;
/** A body that is not streamed is joined, decoded and encoded again. */
const BUFFERED_COPIES = 4;
/** A full slice of rows with ordinary keys. */
const RETAINED_BYTES = 192 * 1024;
/** Starting a range costs about as much as visiting this many rows. */
const RANGE_COST_ROWS = 16;

const STATE_REPLACED =
  'conclave: the member replaced its state during the response; retry the request';

export abstract class ResponseRead
  implements ActiveRead, PendingRead, BudgetHolder, MessageSource, BodyOutput
{
  floor: Revision = 0;
  /** Whether the caller accepts a streamed body. Set it before the read starts. */
  acceptsStream = false;
  /** Whether a body that is not streamed also needs a reservation. */
  protected isBudgeted = false;
  protected readonly state: StoreState;
  /** Incremented when an attempt ends, which invalidates its callbacks. */
  #attempt = 0;
  #ranges: readonly RangeRows[] = [];
  #usesBudget = false;
  #producer: BodyProducer | null = null;
  #stream: StreamedMessage | null = null;
  #chunks: Uint8Array[] = [];

  constructor(state: StoreState) {
    this.state = state;
  }

  /** Sets `floor`, adds the read to the active reads, and leads to `read` or `fail`. */
  abstract restart(): void;
  /** Returns the body for ranges that are measured and sorted. */
  protected abstract layout(ranges: readonly RangeRows[]): BodyPart[];
  /** Delivers the result. `body` is empty if there is a stream. */
  protected abstract succeeded(body: Uint8Array, stream: StreamedMessage | undefined): void;
  protected abstract failed(code: ReadErrorCode): void;

  /** Returns a callback that does nothing once the read was cancelled or the store was reset. */
  protected guarded<Args extends unknown[]>(
    task: (...args: Args) => void,
  ): (...args: Args) => void {
    const attempt = this.#attempt;
    return (...args) => {
      if (attempt === this.#attempt) task(...args);
    };
  }

  protected fail(code: ReadErrorCode): void {
    this.cancel();
    this.failed(code);
  }

  protected read(ranges: readonly RangeRows[]): void {
    this.#ranges = ranges;
    this.isBudgeted ||= this.acceptsStream;
    this.#measure(0, this.isBudgeted ? this.state.options.rangeSliceRows : Infinity);
  }

  #later(task: () => void): void {
    const { records } = this.state;
    records.yieldTo(records.epoch, this.guarded(task));
  }

  #measure(from: number, retainMax: number): void {
    let work = 0;
    let retain = retainMax;
    for (let at = from; at < this.#ranges.length; at++) {
      const range = this.#ranges[at] as RangeRows;
      if (work >= this.state.options.rangeSliceRows || !range.measure(retain)) {
        const [next, left] = [at, this.#forgetIfCrowded() ? 0 : retain];
        return this.#later(() => this.#measure(next, left));
      }
      work += RANGE_COST_ROWS + range.length;
      retain -= range.length;
    }
    this.#reserve();
  }

  #reserve(): void {
    const { streamedBytesMin, responseBytesMax } = this.state.options;
    let bytes = 0;
    for (const range of this.#ranges) bytes += range.bytes + range.sortingBytes;
    if (!this.isBudgeted || bytes < streamedBytesMin) return this.#sort(0);
    if (this.#sortBytes() > responseBytesMax) return this.fail('sort-too-large');
    this.#usesBudget = true;
    const outcome = this.state.responses.reserve(this, this.#neededBytes());
    if (outcome === 'granted') this.#sort(0);
    else if (outcome === 'rejected') this.fail('response-memory');
    else this.#forgetIfCrowded();
  }

  /** A read holds its measured rows without a reservation, so only a few reads may keep them. */
  #forgetIfCrowded(): boolean {
    const { reads, responses } = this.state;
    if (!this.isBudgeted || responses.tolerates(reads.size, RETAINED_BYTES)) return false;
    for (const range of this.#ranges) range.forget();
    return true;
  }

  /** Ranges are sorted one at a time. */
  #sortBytes(): number {
    let sorted = 0;
    let sorting = 0;
    for (const range of this.#ranges) {
      sorted += range.sortedBytes;
      sorting = Math.max(sorting, range.sortingBytes);
    }
    return sorted + sorting;
  }

  #neededBytes(): number {
    let all = 0;
    let largest = 0;
    let walked = 0;
    for (const range of this.#ranges) {
      all += range.bytes;
      if (range.plan.natural) walked = Math.max(walked, range.walkedBytes);
      largest = Math.max(largest, range.largestBytes);
    }
    // A slice ends with the row that fills the window, so it may exceed the window by one row.
    const body = this.acceptsStream ? WINDOW_BYTES_MIN + largest : BUFFERED_COPIES * all;
    return this.#sortBytes() + walked + body;
  }

  admitted(): void {
    this.#later(() => this.#sort(0));
  }

  #sort(from: number): void {
    const ranges = this.#ranges;
    let at = from;
    while (at < ranges.length && !needsSort(ranges[at] as RangeRows)) at++;
    const range = ranges[at];
    if (range === undefined) return this.#produce();
    const steps: SortSteps = {
      yieldTo: (task) => this.#later(task),
      fetch: (rows, done) => this.state.records.fetch(rows, this.guarded(done)),
    };
    range.sort(steps, () => {
      if (at + 1 === ranges.length) this.#produce();
      else this.#later(() => this.#sort(at + 1));
    });
  }

  #produce(): void {
    const { state } = this;
    const parts = this.layout(this.#ranges);
    let bytes = 0;
    for (const part of parts) bytes += part instanceof Uint8Array ? part.length : part.bytes;
    const producer = new BodyProducer(state, parts, this);
    this.#producer = producer;
    if (!this.#usesBudget || bytes < state.options.streamedBytesMin) return producer.startNow();
    const bufferedMax = state.options.responseBytesMax / BUFFERED_COPIES;
    if (bytes > (this.acceptsStream ? BODY_BYTES_MAX : bufferedMax)) {
      return this.fail('response-too-large');
    }
    state.responses.shrink(this, this.#neededBytes());
    if (!this.acceptsStream) return producer.startNow();
    producer.windowBytes = WINDOW_BYTES_MIN;
    this.#widenWindow(Math.min(bytes, WINDOW_BYTES));
    this.#stream = new StreamedMessage(bytes, this);
    this.succeeded(EMPTY_BYTES, this.#stream);
  }

  #widenWindow(bytes: number): void {
    const producer = this.#producer as BodyProducer;
    const extra = bytes - producer.windowBytes;
    if (extra > 0 && this.state.responses.tryExtend(this, extra)) producer.windowBytes = bytes;
    producer.resume();
  }

  emit(chunks: readonly Uint8Array[], isLast: boolean): void {
    const stream = this.#stream;
    if (stream !== null) {
      if (isLast) this.#unpin();
      for (const chunk of chunks) stream.push(chunk);
      return;
    }
    const all = this.#chunks;
    for (const chunk of chunks) all.push(chunk);
    if (!isLast) return;
    this.cancel();
    this.succeeded(all.length === 1 ? (all[0] as Uint8Array) : concatBytes(all), undefined);
  }

  /** The store is no longer needed. */
  #unpin(): void {
    this.state.reads.remove(this);
    if (this.#usesBudget) this.state.responses.setDelaysCompaction(this, false);
  }

  get hasUnreadBytes(): boolean {
    return this.#stream !== null && this.#stream.available > 0;
  }

  consumed(bytes: number): void {
    const stream = this.#stream;
    if (stream === null) return;
    if (stream.missing === 0 && stream.available === 0) return this.cancel();
    this.state.responses.consumed(this, bytes);
    this.#producer?.consumed(bytes);
  }

  /** Produces the rest at once if it fits into the budget, so that the compaction can proceed. */
  delaysCompaction(): void {
    if (!this.#usesBudget) return;
    this.state.responses.setDelaysCompaction(this, true);
    const stream = this.#stream;
    if (stream !== null) this.#widenWindow(stream.available + stream.missing + WINDOW_BYTES);
  }

  evicted(reason: EvictionReason): void {
    if (this.#stream === null) this.fail('compacted');
    else if (reason === 'compaction') this.abort(Status.OUT_OF_RANGE, EtcdError.COMPACTED);
    else this.abort(Status.UNAVAILABLE, RESPONSE_MEMORY_EXHAUSTED);
  }

  suspend(): void {
    if (this.#stream === null) this.#endAttempt();
    else this.abort(Status.UNAVAILABLE, STATE_REPLACED);
  }

  /** Fails a stream that has begun. */
  protected abort(code: StatusCode, text: string): void {
    const stream = this.#stream as StreamedMessage;
    this.cancel();
    stream.fail(code, text);
  }

  cancel(): void {
    this.state.reads.remove(this);
    this.#endAttempt();
  }

  #endAttempt(): void {
    this.#attempt++;
    if (this.#usesBudget) this.state.responses.release(this);
    this.#usesBudget = false;
    this.#producer?.stop();
    this.#producer = null;
    this.#stream = null;
    this.#ranges = [];
    this.#chunks = [];
  }
}

function needsSort(range: RangeRows): boolean {
  return !range.plan.natural && range.length > 0;
}

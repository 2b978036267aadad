/** The state of `InputPacer` for one socket. */
import type { Readable } from 'node:stream';
import type { HeapItem } from '@conclave/base';
import type { Suspendable } from './suspensions.js';

/** A read that leaves input in the socket is a multiple of this, the size of a full TLS record. */
export const FULL_READ_BYTES = 16 * 1024;
/** The interval of a throttled connection is long enough for this many calls, within these limits. */
const BATCH_CALLS = 32;
const INTERVAL_MS_MIN = 50;
const INTERVAL_MS_MAX = 500;
const INTERVAL_TIMEOUT_SHARE = 1 / 4;
/** One read can open a thousand watches, so it is processed in slices of this duration. */
const SLICE_MS = 20;
const SLICE_CALLS_MIN = 64;
const RECENT_MS = 3_000;
const NEVER = Number.NEGATIVE_INFINITY;

interface NativeStream {
  readonly bytesRead?: number;
  readonly _handle?: { readonly reading?: boolean; readStop(): void; readStart(): void } | null;
}

export interface PacedConnection extends Suspendable {
  /**
   * Processes the first `bytes`, and returns the number of calls that it has started. If `isLate`, the rest
   * of the chunk may cancel them.
   */
  process(chunk: Buffer, isLate: boolean, bytes: number): number;
}

export class PacedSocket implements HeapItem {
  readonly id = 0n;
  /** The tag of start-time fair queueing, which grows with the time that the input has taken. */
  dueMs = NEVER;
  slot = -1;
  /** An estimate of when the kernel received the oldest input that is not processed. */
  unreadSinceMs = NEVER;
  /** The last iteration that has processed input, and the calls that it has started from full reads. */
  iteration = -1;
  iterationCalls = 0;
  calledMs = NEVER;
  /** Since the start of the last interval. */
  calls = 0;
  pausedMs = NEVER;
  /** The calls of about the last `RECENT_MS` before `calledMs`. */
  recentCalls = 0;
  sliceBytes = Number.POSITIVE_INFINITY;
  readonly connection: PacedConnection;
  readonly socket: Readable & NativeStream;
  /** Since when the kernel may have more input than the last read has returned. */
  #remainderMs = Number.POSITIVE_INFINITY;
  /** After the last full read. */
  #bytesRead = 0;
  #intervalStartMs = NEVER;
  #interval: NodeJS.Timeout | null = null;
  #isStopped = false;

  constructor(socket: Readable, connection: PacedConnection) {
    this.connection = connection;
    this.socket = socket;
  }

  /** The rest of a backlog arrives in the iteration that has processed its start. */
  received(bytes: number, iteration: number, nowMs: number): void {
    this.unreadSinceMs = iteration === this.iteration ? Math.min(nowMs, this.#remainderMs) : nowMs;
    this.#remainderMs =
      bytes % FULL_READ_BYTES === 0 ? this.unreadSinceMs : Number.POSITIVE_INFINITY;
    if (bytes % FULL_READ_BYTES === 0) this.#bytesRead = this.socket.bytesRead ?? 0;
  }

  /** Call this when the buffer is empty. A read during the pause may have emptied the socket. */
  resume(): void {
    const pausedBytes = (this.socket.bytesRead ?? 0) - this.#bytesRead;
    if (pausedBytes % FULL_READ_BYTES !== 0) this.#remainderMs = Number.POSITIVE_INFINITY;
    this.socket.resume();
    this.startReading();
  }

  resizeSlice(bytes: number, calls: number, tookMs: number): void {
    if (calls < SLICE_CALLS_MIN && bytes < this.sliceBytes) return;
    this.sliceBytes = Math.ceil(bytes * Math.max(SLICE_MS / tookMs, SLICE_CALLS_MIN / calls));
  }

  countCalls(calls: number, nowMs: number): void {
    this.calls += calls;
    this.recentCalls = calls + this.recentCalls / (1 + (nowMs - this.calledMs) / RECENT_MS);
    this.calledMs = nowMs;
  }

  /** `pause()` saves no system calls, because Node.js keeps reading until its buffer is full. */
  stopReading(): void {
    this.#isStopped = true;
    this.socket._handle?.readStop();
  }

  startReading(): void {
    if (!this.#isStopped || this.#interval !== null) return;
    this.#isStopped = false;
    if (this.socket._handle?.reading === true) this.socket._handle.readStart();
  }

  startInterval(timeoutMs: number, nowMs: number): void {
    // The rest of a batch must be read first, or the backlog would grow.
    if (this.#interval !== null || this.socket.readableLength >= FULL_READ_BYTES) return;
    const batchMs = (BATCH_CALLS * (nowMs - this.#intervalStartMs)) / (this.calls + 1);
    const limitMs = Math.min(INTERVAL_MS_MAX, timeoutMs * INTERVAL_TIMEOUT_SHARE);
    const intervalMs = Math.min(Math.max(INTERVAL_MS_MIN, batchMs), limitMs);
    [this.#intervalStartMs, this.calls] = [nowMs, 0];
    this.stopReading();
    this.#interval = setTimeout(() => this.endInterval(), Math.ceil(intervalMs)).unref();
  }

  endInterval(): void {
    if (this.#interval === null) return;
    clearTimeout(this.#interval);
    this.#interval = null;
    this.startReading();
  }
}

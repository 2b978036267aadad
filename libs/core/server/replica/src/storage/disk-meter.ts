/**
 * Measures the typical latency of this member's log writes, for comparison with other members.
 *
 * The elapsed time of a write is unsuitable, because it includes the time for which the event loop
 * was too busy, or the process too starved of CPU, to receive the completion. This meter counts only
 * the polls that find the write still pending, each for at most one poll interval. A busy member
 * therefore underestimates its latency, and never mistakes its load for a slow disk.
 */
import { type Index, SLOW_MEMBER_MS } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import { POLL_MS } from '../time/poll-scheduler.js';

/** The latency is the median of this many writes, so a few stalls do not change it. */
const SAMPLES = 15;
/** The latency of a larger write is scaled down to this size. */
const SAMPLE_BYTES_MAX = 1024 * 1024;

type MeteredLog = Pick<DurableLog, 'lastIndex' | 'writtenBytes'>;

export class DiskMeter {
  /** The number of writes that took `SLOW_MEMBER_MS` or longer. */
  slowWrites = 0;
  readonly #log: MeteredLog;
  readonly #samples = new Uint32Array(SAMPLES);
  readonly #sorted = new Uint32Array(SAMPLES);
  #next = 0;
  #polledMs = 0;
  #pendingMs = 0;
  #lastIndex: Index;
  #writtenBytes: number;

  constructor(log: MeteredLog) {
    this.#log = log;
    this.#lastIndex = log.lastIndex;
    this.#writtenBytes = log.writtenBytes;
  }

  /** In whole milliseconds. It does not change while the member writes nothing. */
  get latencyMs(): number {
    this.#sorted.set(this.#samples);
    return this.#sorted.sort()[SAMPLES >> 1] as number;
  }

  poll(nowMs: number, isWriting: boolean): void {
    if (isWriting) this.#pendingMs += Math.min(nowMs - this.#polledMs, POLL_MS);
    this.#polledMs = nowMs;
  }

  /** Call this when an append is durable. Appends that were written together form one sample. */
  appended(): void {
    const pendingMs = this.#pendingMs;
    this.#pendingMs = 0;
    const { lastIndex, writtenBytes } = this.#log;
    if (lastIndex === this.#lastIndex) return;
    const ms = pendingMs / Math.max(1, (writtenBytes - this.#writtenBytes) / SAMPLE_BYTES_MAX);
    this.#lastIndex = lastIndex;
    this.#writtenBytes = writtenBytes;
    this.#samples[this.#next] = ms;
    this.#next = (this.#next + 1) % SAMPLES;
    if (ms >= SLOW_MEMBER_MS) this.slowWrites++;
  }
}

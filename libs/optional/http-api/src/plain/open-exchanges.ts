/**
 * Schedules the output of all open responses, and bounds their backlog.
 *
 * One event can concern thousands of streams, and each write is a system call. The writes are therefore
 * spread over event-loop iterations, and the events that arrive meanwhile share a write.
 */
import { Fifo, NumberMap } from '@conclave/base';
import type { Exchange, ExchangeHost } from './exchange.js';
import type { PlainLimits } from './plain-limits.js';

const FLUSH_BYTES_PER_ITERATION = 4 * 1024 * 1024;
/** The fixed cost of a write, as a number of bytes. */
const WRITE_COST_BYTES = 16 * 1024;

export class OpenExchanges implements ExchangeHost {
  readonly limits: PlainLimits;
  /** The exchanges that have not closed. */
  size = 0;
  isStopping = false;
  /** Those that wait or stream. */
  readonly #open = new NumberMap<Exchange>();
  #lastId = 0;
  readonly #unflushed = new Fifo<Exchange>();
  #isFlushScheduled = false;
  #ticker: NodeJS.Timeout | null = null;

  constructor(limits: PlainLimits) {
    this.limits = limits;
  }

  track(exchange: Exchange): void {
    this.#open.set(exchange.id, exchange);
    this.#ticker ??= setInterval(() => this.#tick(), this.limits.tickMs).unref();
  }

  opened(): number {
    this.size++;
    return ++this.#lastId;
  }

  closed(exchange: Exchange): void {
    this.size--;
    this.#open.delete(exchange.id);
  }

  /** Ends all streams and waits, so that their clients move to another server without delay. */
  stop(): void {
    this.isStopping = true;
    for (const exchange of this.#open.unorderedValues()) exchange.stop();
  }

  scheduleFlush(exchange: Exchange): void {
    this.#unflushed.push(exchange);
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    setImmediate(this.#flush);
  }

  readonly #flush = (): void => {
    for (let left = FLUSH_BYTES_PER_ITERATION; left > 0 && this.#unflushed.length > 0;) {
      left -= WRITE_COST_BYTES + (this.#unflushed.shift() as Exchange).flush();
    }
    this.#isFlushScheduled = this.#unflushed.length > 0;
    if (this.#isFlushScheduled) setImmediate(this.#flush);
  };

  /** Disconnects the clients with the largest backlogs until the rest fit. A subscriber then resumes. */
  #tick(): void {
    if (this.#open.size === 0 && this.#ticker !== null) {
      clearInterval(this.#ticker);
      this.#ticker = null;
    }
    const lagging: { readonly exchange: Exchange; readonly bytes: number }[] = [];
    for (const exchange of this.#open.unorderedValues()) {
      const bytes = exchange.tick();
      if (bytes > 0) lagging.push({ exchange, bytes });
    }
    let left = this.limits.backlogBytesMax;
    for (const { exchange, bytes } of lagging.sort((a, b) => a.bytes - b.bytes)) {
      left -= bytes;
      if (left < 0) exchange.disconnect();
    }
  }
}

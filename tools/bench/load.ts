/**
 * The load generator of all benchmarks.
 *
 * In a closed loop, each client has one request in flight. In an open loop, requests are due at a fixed
 * rate, and latency counts from the time at which a request was due. A stall is therefore not hidden by
 * the requests that it delayed (coordinated omission).
 */
import { createHistogram } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { messageOf } from '../command.js';

// Otherwise, one overloaded run makes the generator more expensive in all later ones. See `HeapSizer`.
setFlagsFromString('--no-allocation-site-pretenuring');

export interface LoadShape {
  readonly clients: number;
  /** Requests per second, or 0 for a closed loop. */
  readonly rate?: number;
  /** Without `seconds` and `total`, the load runs until `finish`. */
  readonly seconds?: number;
  readonly total?: number;
}

/** Sends request number `index`. A rejection counts as a failure. */
export type Send = (client: number, index: number) => Promise<unknown>;

/** A request fails if it has no response this long after the end of the load. */
const DRAIN_MS = 10_000;
/** The load is abandoned if no request completes for this long. */
const STALL_MS = 120_000;
const POLL_MS = 20;
const CLOSED_LOOP_TICK_MS = 100;

export class Load {
  /** Resolves when the last request has completed. */
  readonly done: Promise<this>;
  readonly startMs = performance.now();
  sent = 0;
  succeeded = 0;
  lastError = 'no response';
  readonly #latencyUs = createHistogram();
  readonly #shape: Required<LoadShape>;
  readonly #send: Send;
  /** The clients without a request, which take turns. */
  readonly #idle: number[];
  readonly #timer: NodeJS.Timeout;
  #endMs: number;
  #lastResponseMs = this.startMs;
  #resolve!: (load: this) => void;

  constructor({ clients, rate = 0, seconds = Infinity, total = Infinity }: LoadShape, send: Send) {
    this.#shape = { clients, rate, seconds, total };
    this.#send = send;
    this.#idle = Array.from({ length: clients }, (_, client) => client);
    this.#endMs = this.startMs + 1_000 * seconds;
    this.done = new Promise((resolve) => (this.#resolve = resolve));
    const tick = (): void => this.#sendDue(performance.now());
    this.#timer = setInterval(tick, rate === 0 ? CLOSED_LOOP_TICK_MS : 1);
    queueMicrotask(tick);
  }

  /** The requests that were rejected or have no response. */
  get failed(): number {
    return this.sent - this.succeeded;
  }

  /** The requests of an open loop that were due but not sent, because every client was busy. */
  get unsent(): number {
    const due = Math.floor(((this.#endMs - this.startMs) * this.#shape.rate) / 1_000);
    return this.#shape.rate === 0 ? 0 : Math.max(0, due - this.sent);
  }

  get seconds(): number {
    return (this.#lastResponseMs - this.startMs) / 1_000;
  }

  get perSecond(): number {
    return this.succeeded === 0 ? 0 : this.succeeded / this.seconds;
  }

  /** Covers the successful requests. */
  latencyMs(percentile: number): number {
    return this.#latencyUs.percentile(percentile) / 1_000;
  }

  /** Sends no further requests. */
  finish(): Promise<this> {
    this.#endMs = Math.min(this.#endMs, performance.now());
    return this.done;
  }

  /** Like `done`, but rejects if a request failed. */
  async checked(): Promise<this> {
    await this.done;
    if (this.failed === 0) return this;
    throw new Error(`${this.failed} of ${this.sent} requests failed: ${this.lastError}`);
  }

  #sendDue(nowMs: number): void {
    const { clients, rate, total } = this.#shape;
    if (nowMs > this.#lastResponseMs + STALL_MS) this.#endMs = Math.min(this.#endMs, nowMs);
    while (nowMs < this.#endMs && this.sent < total && this.#idle.length > 0) {
      const dueMs = rate === 0 ? nowMs : this.startMs + (1_000 * this.sent) / rate;
      if (dueMs > nowMs) break;
      void this.#request(this.#idle.shift()!, dueMs);
    }
    const isOver = nowMs >= this.#endMs || this.sent >= total;
    if (!isOver || (this.#idle.length < clients && nowMs < this.#endMs + DRAIN_MS)) return;
    clearInterval(this.#timer);
    this.#resolve(this);
  }

  async #request(client: number, dueMs: number): Promise<void> {
    try {
      await this.#send(client, this.sent++);
      this.succeeded++;
      this.#lastResponseMs = performance.now();
      this.#latencyUs.record(Math.max(1, Math.round(1_000 * (this.#lastResponseMs - dueMs))));
    } catch (error) {
      this.lastError = messageOf(error);
      this.#lastResponseMs = performance.now();
    }
    this.#idle.push(client);
    this.#sendDue(this.#lastResponseMs);
  }
}

export async function elapsedMs(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

/** Returns true when `condition` holds, or false after `timeoutMs`. */
export async function holdsWithin(
  timeoutMs: number,
  condition: () => boolean | Promise<boolean>,
): Promise<boolean> {
  for (const endMs = performance.now() + timeoutMs; !(await condition()); await sleep(POLL_MS)) {
    if (performance.now() > endMs) return false;
  }
  return true;
}

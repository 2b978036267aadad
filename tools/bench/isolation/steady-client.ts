/** The well-behaved client. It writes in an open loop, renews leases and never retries. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Histogram } from '../histogram.cjs';
import type { Channel } from '../kubernetes/channel.js';
import { messageOf, waitUntil } from '../kubernetes/polling.js';
import { PUT } from '../workload.cjs';
import { DISCARD, grantLease, putEncoder, renewLease, revokeLease } from './requests.js';

export const WRITE_INTERVAL_MS = 2;
/** The client is already writing for this long when a disturbance begins. */
export const LEAD_IN_MS = 1_000;
const VALUE_BYTES = 256;
const KEYS = 1_000;
const LEASES = 10;
const LEASE_TTL_SECONDS = 5;
const WRITES_PER_RENEWAL = 1_000 / LEASES / WRITE_INTERVAL_MS;
const DRAIN_TIMEOUT_MS = 10_000;

export interface Observation {
  /** The latency of each write in milliseconds, in the order in which the writes were due. */
  readonly latencies: readonly number[];
  /** The number of writes and renewals that failed or received no response. */
  readonly errors: number;
  readonly lastError: string;
  readonly lostLeases: number;
}

export function p99Of(latencies: readonly number[]): number {
  const histogram = new Histogram();
  for (const ms of latencies) histogram.record(ms);
  return histogram.quantile(0.99);
}

/**
 * Runs the client until `during` settles. It starts `leadInMs` earlier, and the latencies of that time
 * are not reported.
 */
export async function observe(
  channels: readonly Channel[],
  leadInMs: number,
  during: () => Promise<unknown>,
): Promise<Observation> {
  const grants = Array.from({ length: LEASES }, () => grantLease(channels[0]!, LEASE_TTL_SECONDS));
  const client = new SteadyClient(channels, await Promise.all(grants));
  const timer = setInterval(() => client.sendDue(), 1);
  try {
    await sleep(leadInMs);
    await during();
  } finally {
    clearInterval(timer);
  }
  const seen = await client.finish();
  return { ...seen, latencies: seen.latencies.slice(leadInMs / WRITE_INTERVAL_MS) };
}

class SteadyClient {
  readonly #channels: readonly Channel[];
  readonly #leases: readonly bigint[];
  readonly #encodePut = putEncoder('/steady/', VALUE_BYTES);
  readonly #startMs = performance.now();
  /** Null while the write is in flight. */
  readonly #latencies: (number | null)[] = [];
  readonly #lost = new Set<bigint>();
  #inFlight = 0;
  #errors = 0;
  #lastError = '';

  constructor(channels: readonly Channel[], leases: readonly bigint[]) {
    this.#channels = channels;
    this.#leases = leases;
  }

  sendDue(): void {
    while (this.#msSinceDue(this.#latencies.length) >= 0) {
      const index = this.#latencies.push(null) - 1;
      const write = this.#channel(index).stream(PUT, this.#encodePut(index % KEYS), DISCARD);
      void this.#track(write).then(() => (this.#latencies[index] = this.#msSinceDue(index)));
      if (index % WRITES_PER_RENEWAL === 0) this.#renew(index / WRITES_PER_RENEWAL);
    }
  }

  async finish(): Promise<Observation> {
    for (let i = 0; i < LEASES; i++) this.#renew(i);
    const isDrained = await waitUntil(() => this.#inFlight === 0, DRAIN_TIMEOUT_MS);
    for (const id of this.#leases) revokeLease(this.#channel(0), id).catch(() => undefined);
    return {
      latencies: this.#latencies.map((ms, index) => ms ?? this.#msSinceDue(index)),
      errors: this.#errors + this.#inFlight,
      lastError: isDrained ? this.#lastError : 'no response',
      lostLeases: this.#lost.size,
    };
  }

  /** Each lease is always renewed on the same connection, as on a keepalive stream. */
  #renew(sequence: number): void {
    const index = sequence % LEASES;
    const id = this.#leases[index]!;
    const renewal = renewLease(this.#channel(index), id);
    void this.#track(renewal.then((exists) => exists || this.#lost.add(id)));
  }

  async #track(request: Promise<unknown>): Promise<void> {
    this.#inFlight++;
    try {
      await request;
    } catch (error) {
      this.#errors++;
      this.#lastError = messageOf(error);
    }
    this.#inFlight--;
  }

  #channel(index: number): Channel {
    return this.#channels[index % this.#channels.length]!;
  }

  #msSinceDue(index: number): number {
    return performance.now() - this.#startMs - index * WRITE_INTERVAL_MS;
  }
}

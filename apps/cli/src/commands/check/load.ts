/** Generates puts of a fixed size from concurrent clients, and measures their latency. */
import { randomBytes } from 'node:crypto';
import { KvService } from '@conclave/wire';
import type { ConnectionSettings } from '../../shared/connection/connection-settings.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import { failureText } from '../../shared/subcommand/errors.js';

/** Additional clients share these connections. */
const CONNECTIONS_MAX = 16;
const TICK_MS = 5;
/** The random part of a key. The rest is zeros. */
const RANDOM_BYTES = 9;

export interface LoadOptions {
  readonly prefix: Uint8Array;
  /** The length of a key, excluding the prefix. */
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** The maximum number of requests in flight. */
  readonly clients: number;
  /** Puts per second, or Infinity for no limit. */
  readonly rate: number;
}

export interface LoadResult {
  readonly perSecond: number;
  readonly slowestSeconds: number;
  readonly deviationSeconds: number;
  /** The number of failed requests, by error message. */
  readonly errors: ReadonlyMap<string, number>;
}

export class PutLoad {
  /** The number of successful puts. */
  done = 0;
  readonly #options: LoadOptions;
  readonly #connections: readonly Endpoints[];
  readonly #faults = new Map<string, number>();
  readonly #startMs = performance.now();
  #sent = 0;
  #slowestMs = 0;
  #sumMs = 0;
  #squaresMs = 0;

  constructor(connection: ConnectionSettings, options: LoadOptions) {
    this.#options = options;
    const many = Math.min(CONNECTIONS_MAX, options.clients);
    this.#connections = Array.from({ length: many }, () => new Endpoints(connection));
  }

  /** Runs until `total` puts have been sent or `signal` aborts. */
  async run(total: number, signal: AbortSignal): Promise<LoadResult> {
    const { clients, rate } = this.#options;
    const client = async (): Promise<void> => {
      while (this.#sent < total && !signal.aborted) {
        const dueMs = this.#startMs + (this.#sent * 1_000) / rate;
        const earlyMs = dueMs - performance.now();
        if (earlyMs > 0) {
          await new Promise((resolve) => setTimeout(resolve, Math.max(TICK_MS, earlyMs)));
        } else await this.#put(this.#sent++);
      }
    };
    try {
      await Promise.all(Array.from({ length: clients }, client));
    } finally {
      for (const connection of this.#connections) connection.close();
    }
    const seconds = (performance.now() - this.#startMs) / 1_000;
    const mean = this.#sumMs / Math.max(1, this.done);
    const variance = this.#squaresMs / Math.max(1, this.done) - mean * mean;
    return {
      perSecond: this.done / seconds,
      slowestSeconds: this.#slowestMs / 1_000,
      deviationSeconds: Math.sqrt(Math.max(0, variance)) / 1_000,
      errors: this.#faults,
    };
  }

  async #put(number: number): Promise<void> {
    const { prefix, keyBytes, valueBytes } = this.#options;
    const key = new Uint8Array(prefix.length + keyBytes);
    key.set(prefix);
    key.set(randomBytes(RANDOM_BYTES), prefix.length);
    const connection = this.#connections[number % this.#connections.length] as Endpoints;
    const sentMs = performance.now();
    try {
      await connection.request(KvService.put, { key, value: new Uint8Array(valueBytes) });
    } catch (error) {
      const text = failureText(error);
      this.#faults.set(text, (this.#faults.get(text) ?? 0) + 1);
      return;
    }
    const tookMs = performance.now() - sentMs;
    this.done++;
    this.#slowestMs = Math.max(this.#slowestMs, tookMs);
    this.#sumMs += tookMs;
    this.#squaresMs += tookMs * tookMs;
  }
}

/**
 * Verifiable workloads. Each acknowledged write must be applied exactly once, counters must equal
 * the number of acknowledged increments, and watchers must receive every revision.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import { RawClient, type RawCallError, type RawWatch } from '../clients/raw-client.js';
import { SteadyClient, modRevisionEquals, putOf, putOp } from './steady-client.js';
import { WriteLedger } from './write-ledger.js';
import { until } from '../process.js';

/** With a shorter pause, the load would occupy every core while a test waits for a timer. */
const PAUSE_MS = 25;
/** For a load that runs while a test waits for timers of several seconds. */
export const SLOW_PAUSE_MS = 150;
const ALL = Uint8Array.of(0);

export interface RequestFailure {
  readonly what: string;
  readonly error: string;
  readonly tookMs: number;
}

abstract class RecordedLoad extends SteadyClient {
  readonly failures: RequestFailure[] = [];
  protected abstract readonly what: string;

  constructor(endpoint: string, pauseMs = PAUSE_MS) {
    super(endpoint, pauseMs);
  }

  protected override failed(error: unknown, tookMs: number): void {
    this.failures.push({ what: this.what, error: String(error), tookMs });
  }
}

/** Writes a sequence of unique keys. */
export class Writer extends RecordedLoad {
  readonly prefix: string;
  readonly acknowledged = new WriteLedger();
  /** Start and end times of the writes acknowledged since the test last cleared this list. */
  recent: { readonly startMs: number; readonly endMs: number }[] = [];
  protected what = '';
  #sequence = 0;

  constructor(prefix: string, endpoint: string, pauseMs?: number) {
    super(endpoint, pauseMs);
    this.prefix = prefix;
  }

  protected async once(): Promise<void> {
    const key = `${this.prefix}/${String(this.#sequence++).padStart(7, '0')}`;
    this.what = `put ${key}`;
    const startMs = performance.now();
    const value = `value of ${key}`;
    const response = await this.client.put(putOf(key, value));
    this.acknowledged.record(key, value, response.header?.revision ?? 0);
    this.recent.push({ startMs, endMs: performance.now() });
  }
}

/** Increments a counter by compare-and-swap. Several instances can share a counter. */
export class Incrementer extends RecordedLoad {
  readonly key: string;
  acknowledged = 0;
  /** Transactions with an unknown outcome. Each may have incremented the counter once. */
  unknown = 0;
  protected readonly what: string;

  constructor(key: string, endpoint: string, pauseMs?: number) {
    super(endpoint, pauseMs);
    this.key = key;
    this.what = `increment ${key}`;
  }

  protected async once(): Promise<void> {
    const kv = (await this.client.range({ key: encodeUtf8(this.key) })).kvs[0];
    const next = kv === undefined ? 1 : Number(decodeUtf8(kv.value)) + 1;
    const compare = [modRevisionEquals(this.key, kv?.modRevision ?? 0)];
    const success = [putOp(this.key, String(next))];
    const response = await this.client.txn({ compare, success }).catch((error: Error) => {
      this.unknown++;
      throw error;
    });
    if (response.succeeded) this.acknowledged++;
  }
}

/**
 * Watches all keys and checks that every revision arrives once, in order, and in one response. If
 * the stream ends, the watch resumes after the last received revision.
 */
export class FullWatcher {
  readonly endpoint: string;
  /** The last revision received. */
  revision: number;
  events = 0;
  opened = 0;
  failure: string | null = null;
  #client: RawClient;
  #watch: RawWatch | null = null;
  #closed = false;

  /** Watches from the revision after `revision`. */
  constructor(endpoint: string, revision = 1) {
    this.endpoint = endpoint;
    this.revision = revision;
    this.#client = new RawClient(endpoint);
    this.#open();
  }

  #open(): void {
    if (this.#closed || this.failure !== null) return;
    this.opened++;
    this.#watch = this.#client.watch({
      response: (response) => {
        if (response.canceled) this.failure = `canceled: ${response.cancelReason}`;
        let inThis = 0;
        for (const event of response.events) {
          const at = event.kv?.modRevision ?? 0;
          if (at === inThis) {
            this.events++;
            continue;
          }
          inThis = at;
          if (at !== this.revision + 1) {
            this.failure ??= `revision ${at} after ${this.revision}`;
          }
          this.revision = at;
          this.events++;
        }
      },
      end: (_error: RawCallError | null) => {
        if (!this.#closed) setTimeout(() => this.#open(), 50);
      },
    });
    this.#watch.create({ key: ALL, rangeEnd: ALL, startRevision: this.revision + 1 });
  }

  close(): void {
    this.#closed = true;
    this.#watch?.close();
    this.#client.close();
  }
}

/** Describes each acknowledged write that is missing, duplicated or different in the store. */
export function missingWrites(
  client: RawClient,
  { prefix, acknowledged }: Writer,
): Promise<string[]> {
  return acknowledged.violations(async () => {
    const range = { key: encodeUtf8(`${prefix}/`), rangeEnd: encodeUtf8(`${prefix}0`) };
    const { kvs } = await client.range(range);
    return kvs.map((kv) => ({ ...kv, key: decodeUtf8(kv.key), value: decodeUtf8(kv.value) }));
  });
}

/** Returns the value of a counter, or 0 if it does not exist. */
export async function counterValue(client: RawClient, key: string): Promise<number> {
  const kv = (await client.range({ key: encodeUtf8(key) })).kvs[0];
  return kv === undefined ? 0 : Number(decodeUtf8(kv.value));
}

/** Returns each member's HashKV at `revision`, waiting for members that lag. */
export async function hashesAt(
  clients: readonly RawClient[],
  revision: number,
  timeoutMs = 20_000,
): Promise<number[]> {
  const deadline = Date.now() + timeoutMs;
  return Promise.all(
    clients.map(async (client) => {
      for (;;) {
        try {
          return (await client.hashKv(revision)).hash;
        } catch (error) {
          if (Date.now() > deadline) throw error;
          await pause(50);
        }
      }
    }),
  );
}

/** Returns the quantile `share` (0 to 1), or 0 for an empty list. */
export function percentile(numbers: readonly number[], share: number): number {
  const sorted = [...numbers].sort((a, b) => a - b);
  if (sorted.length === 0) return 0;
  return sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))] as number;
}

/** Waits until one more write is acknowledged. */
export function nextWrite({ acknowledged }: Writer): Promise<void> {
  const { size } = acknowledged;
  return until('a write is acknowledged', () => acknowledged.size > size);
}

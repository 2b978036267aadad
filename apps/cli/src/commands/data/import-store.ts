/**
 * The cluster that `import` and `rollback` write to. Requests are retried while members are
 * unavailable.
 */
import { setTimeout } from 'node:timers/promises';
import { compareBytes, equalBytes, escapeBytes } from '@conclave/base';
import type { FileEntry, RollbackStore } from '@conclave/diff-export';
import { mayRetryTransfer } from '@conclave/migration/online';
import { retry } from '@conclave/sdk/transient';
import {
  type KeyValue,
  KvService,
  LeaseService,
  type TxnRequest,
  type TxnResponse,
} from '@conclave/wire';
import { type Endpoints } from '../../shared/connection/endpoints.js';
import type { Flags } from '../../shared/flags/parse-flags.js';
import { UsageError } from '../../shared/subcommand/errors.js';
import type { KeyRange } from '../../shared/subcommand/key-selection.js';
import { keyAt, keysOf } from './key-pages.js';

/** The number of transactions in flight. */
export const CONCURRENCY = 4;
const TRIES = 30;
const RETRY_MS = 500;
const TXN_OPS_MAX = 100_000;

/** `depth` is the nesting depth of the command's transactions. Each level uses one operation. */
export function readTxnOps(flags: Flags, depth: number): number {
  const text = flags.text('max-txn-ops');
  const txnOps = /^\d{1,6}$/.test(text) ? Number(text) : 0;
  if (txnOps >= depth && txnOps <= TXN_OPS_MAX) return txnOps;
  throw new UsageError(
    `--max-txn-ops must be an integer from ${depth} to ${TXN_OPS_MAX}, got ${text}`,
  );
}

export class RetryingImportStore implements RollbackStore {
  readonly #endpoints: Endpoints;

  constructor(endpoints: Endpoints) {
    this.#endpoints = endpoints;
  }

  getKey(key: Uint8Array): Promise<KeyValue | null> {
    return this.#withRetries(() => keyAt(this.#endpoints, key, 0));
  }

  async leaseExists(ID: bigint): Promise<boolean> {
    const send = () => this.#endpoints.request(LeaseService.leaseTimeToLive, { ID });
    return (await this.#withRetries(send)).TTL >= 0;
  }

  pause(ms: number): Promise<void> {
    return setTimeout(ms);
  }

  async commit(request: TxnRequest, entries: readonly FileEntry[]): Promise<TxnResponse> {
    try {
      return await this.#withRetries(() => this.#endpoints.request(KvService.txn, request));
    } catch (error) {
      const { message } = error as Error;
      if (message.includes('too many operations')) {
        throw new Error(`${message}; set --max-txn-ops to the cluster's limit`, { cause: error });
      }
      const first = entries[0];
      if (first === undefined || !message.includes('too large')) throw error;
      const text = `${escapeBytes(first.key)}: ${message} (${first.value.length} bytes)`;
      throw new Error(text, { cause: error });
    }
  }

  #withRetries<R>(send: () => Promise<R>): Promise<R> {
    return retry(send, RETRY_MS, (error, tries) => mayRetryTransfer(error) && tries < TRIES);
  }
}

/**
 * Yields the keys in `range` that are not in `retained`, in batches of `size`. `retained` must be
 * sorted.
 */
export async function* keysNotIn(
  endpoints: Endpoints,
  { range, retained }: { readonly range: KeyRange; readonly retained: AsyncIterable<FileEntry> },
  size: number,
): AsyncGenerator<readonly Uint8Array[], void> {
  const wanted = retained[Symbol.asyncIterator]();
  let next = await wanted.next();
  let others: Uint8Array[] = [];
  for await (const { key } of keysOf(endpoints, range, { revision: 0, keysOnly: true })) {
    while (!next.done && compareBytes(next.value.key, key) < 0) next = await wanted.next();
    if (!next.done && equalBytes(next.value.key, key)) continue;
    others.push(key);
    if (others.length < size) continue;
    yield others;
    others = [];
  }
  if (others.length > 0) yield others;
  await wanted.return?.();
}

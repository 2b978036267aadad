/**
 * Writes the keys of an import. Every request is idempotent, so the store may retry it after a
 * failover.
 */
import { assertDefined, equalBytes } from '@conclave/base';
import { type KeyValue, PutRequest, TxnRequest, type TxnResponse } from '@conclave/wire';
import type { FileEntry } from './export-format.js';
import {
  type ImportOutcome,
  ImportBatch,
  type ImportRules,
  isLarge,
  unchangedSince,
} from './import-batch.js';

export interface ImportStore {
  /** `entries` are the keys that the transaction may write. */
  commit(request: TxnRequest, entries: readonly FileEntry[]): Promise<TxnResponse>;
  getKey(key: Uint8Array): Promise<KeyValue | null>;
}

export interface ImportLimits {
  /** The maximum number of operations per transaction. */
  readonly txnOps: number;
  /**
   * The maximum number of transactions in flight. They can be reordered, so this must be 1 unless
   * all keys are unique.
   */
  readonly concurrency: number;
}

export class Importer {
  readonly counts: Record<ImportOutcome, number> = { written: 0, left: 0 };
  readonly #store: ImportStore;
  readonly #rules: ImportRules;
  readonly #limits: ImportLimits;
  /** Oldest first. */
  readonly #inFlight: Promise<void>[] = [];
  #batch: ImportBatch;
  readonly #onWritten: (key: Uint8Array) => void;

  /** `onWritten` is called for each key that is written, or that a dry run would write. */
  constructor(
    store: ImportStore,
    rules: ImportRules,
    limits: ImportLimits,
    onWritten: (key: Uint8Array) => void,
  ) {
    this.#store = store;
    this.#rules = rules;
    this.#limits = limits;
    this.#batch = new ImportBatch(rules, limits.txnOps);
    this.#onWritten = onWritten;
  }

  /** Buffers entries. Call `flush` after the last one. */
  async add(entry: FileEntry): Promise<void> {
    if (isLarge(entry)) {
      await this.flush();
      this.#count(entry.key, await this.#writeLarge(entry));
    } else if (!this.#batch.add(entry)) {
      this.#send();
      this.#batch.add(entry);
      if (this.#inFlight.length >= this.#limits.concurrency) await this.#inFlight.shift();
    }
  }

  /** Waits until every added entry has been written. */
  async flush(): Promise<void> {
    this.#send();
    while (this.#inFlight.length > 0) await this.#inFlight.shift();
  }

  #send(): void {
    const batch = this.#batch;
    if (batch.entries.length === 0) return;
    this.#batch = new ImportBatch(this.#rules, this.#limits.txnOps);
    const written = this.#write(batch);
    // The promise is awaited later. Prevent an unhandled rejection until then.
    written.catch(() => undefined);
    this.#inFlight.push(written);
  }

  async #write(batch: ImportBatch): Promise<void> {
    const { entries } = batch;
    const outcomes = batch.outcomes(await this.#store.commit(batch.request, entries));
    entries.forEach(({ key }, at) => {
      this.#count(key, assertDefined(outcomes[at], 'the transaction returns one response per key'));
    });
  }

  /** Compares a large value on the client, because a transaction cannot hold two copies of it. */
  async #writeLarge(entry: FileEntry): Promise<ImportOutcome> {
    const { key, value } = entry;
    const { onlyAbsent, dryRun } = this.#rules;
    for (;;) {
      const found = await this.#store.getKey(key);
      if (found !== null && (onlyAbsent || equalBytes(found.value, value))) return 'left';
      if (dryRun) return 'written';
      const requestPut = PutRequest.create({ key, value });
      const request = TxnRequest.create({
        compare: [unchangedSince(key, found?.modRevision ?? 0)],
        success: [{ request: { $case: 'requestPut', requestPut } }],
      });
      // If another client changed the key, compare again.
      if ((await this.#store.commit(request, [entry])).succeeded) return 'written';
    }
  }

  #count(key: Uint8Array, outcome: ImportOutcome): void {
    this.counts[outcome]++;
    if (outcome === 'written') this.#onWritten(key);
  }
}

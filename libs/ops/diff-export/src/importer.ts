/**
 * The writing side of an import. All it does may be done twice, so its store may try again while members
 * come and go.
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
  /** `entries`: what it writes. */
  commit(request: TxnRequest, entries: readonly FileEntry[]): Promise<TxnResponse>;
  keyNow(key: Uint8Array): Promise<KeyValue | null>;
}

export interface ImportLimits {
  /** Operations that a transaction may have. */
  readonly txnOps: number;
  /**
   * How many transactions may be under way, which may overtake each other: more than one only where no key
   * comes twice.
   */
  readonly width: number;
}

export class Importer {
  readonly counts: Record<ImportOutcome, number> = { written: 0, left: 0 };
  readonly #store: ImportStore;
  readonly #rules: ImportRules;
  readonly #limits: ImportLimits;
  /** Transactions under way, the oldest first. */
  readonly #inFlight: Promise<void>[] = [];
  #batch: ImportBatch;
  readonly #onWritten: (key: Uint8Array) => void;

  /** `tell` hears of each key that is written, or would be. */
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

  /** Some are written later: `flush` at the end. */
  async add(entry: FileEntry): Promise<void> {
    if (isLarge(entry)) {
      await this.flush();
      this.#count(entry.key, await this.#writeLarge(entry));
    } else if (!this.#batch.add(entry)) {
      this.#send();
      this.#batch.add(entry);
      if (this.#inFlight.length >= this.#limits.width) await this.#inFlight.shift();
    }
  }

  /** Waits for all that was added. */
  async flush(): Promise<void> {
    this.#send();
    while (this.#inFlight.length > 0) await this.#inFlight.shift();
  }

  #send(): void {
    const batch = this.#batch;
    if (batch.entries.length === 0) return;
    this.#batch = new ImportBatch(this.#rules, this.#limits.txnOps);
    const written = this.#write(batch);
    // It is waited for in its turn; until then it may fail without anybody there.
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

  /** A value that does not fit beside its like is compared here. */
  async #writeLarge(entry: FileEntry): Promise<ImportOutcome> {
    const { key, value } = entry;
    const { onlyAbsent, dryRun } = this.#rules;
    for (;;) {
      const found = await this.#store.keyNow(key);
      if (found !== null && (onlyAbsent || equalBytes(found.value, value))) return 'left';
      if (dryRun) return 'written';
      const requestPut = PutRequest.create({ key, value });
      const request = TxnRequest.create({
        compare: [unchangedSince(key, found?.modRevision ?? 0)],
        success: [{ request: { $case: 'requestPut', requestPut } }],
      });
      // Somebody else was quicker: it is looked at again.
      if ((await this.#store.commit(request, [entry])).succeeded) return 'written';
    }
  }

  #count(key: Uint8Array, outcome: ImportOutcome): void {
    this.counts[outcome]++;
    if (outcome === 'written') this.#onWritten(key);
  }
}

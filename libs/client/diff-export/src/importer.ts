/**
 * Writes the keys of an import. Every request is idempotent, so the store may retry it after a
 * failover.
 *
 * A key with a lease belongs to its owner, and would become permanent if it were written. The importer
 * skips a key that has a lease in the file, or in the cluster when the transaction is applied.
 */
import { EMPTY_BYTES, assertDefined, equalBytes } from '@conclave/base';
import {
  Compare,
  CompareResult,
  CompareTarget,
  type KeyValue,
  PutRequest,
  type RequestOp,
  type ResponseOp,
  TxnRequest,
  type TxnResponse,
  txnOp,
} from '@conclave/wire';
import type { ExportedEntry, FileEntry } from './export-format.js';
import { type Pauser, commitWithinRate } from './rate-limit.js';
import { BATCH_BYTES, OP_BYTES, TxnBatch } from './txn-batch.js';

export interface ImportStore extends Pauser {
  /** `entries` are the keys that the transaction may write. */
  commit(request: TxnRequest, entries: readonly FileEntry[]): Promise<TxnResponse>;
  getKey(key: Uint8Array): Promise<KeyValue | null>;
}

export interface ImportLimits {
  /** The maximum number of operations per transaction. */
  readonly txnOps: number;
  /** The maximum number of transactions in flight. Writes of the same key stay in order. */
  readonly concurrency: number;
}

/** After a batch in which a key existed, this many are sent without the attempt to create all keys. */
const BATCHES_AFTER_EXISTING = 15;

export class Importer {
  readonly counts: Record<ImportOutcome, number> = { written: 0, left: 0, leased: 0 };
  readonly #store: ImportStore;
  readonly #rules: ImportRules;
  readonly #limits: ImportLimits;
  /** Oldest first. */
  readonly #inFlight: { readonly batch: ImportBatch; readonly written: Promise<void> }[] = [];
  #batch: ImportBatch;
  #batchesUntilCreate = 0;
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
  async add(entry: ExportedEntry): Promise<void> {
    if (entry.hasLease) this.#count(entry.key, 'leased');
    else if (isLarge(entry)) {
      await this.flush();
      this.#count(entry.key, await this.#writeLarge(entry));
    } else if (!this.#batch.add(entry)) {
      this.#send();
      this.#batch.add(entry);
      if (this.#inFlight.length >= this.#limits.concurrency) await this.#inFlight.shift()?.written;
    }
  }

  /** Waits until every added entry has been written. */
  async flush(): Promise<void> {
    this.#send();
    while (this.#inFlight.length > 0) await this.#inFlight.shift()?.written;
  }

  /** After a failure, waits for the transactions in flight, so that `counts` includes them. */
  async settle(): Promise<void> {
    await Promise.allSettled(this.#inFlight.map(({ written }) => written));
  }

  #send(): void {
    const batch = this.#batch;
    if (batch.entries.length === 0) return;
    this.#batch = new ImportBatch(this.#rules, this.#limits.txnOps);
    const written = this.#write(batch);
    // The promise is awaited later. Prevent an unhandled rejection until then.
    written.catch(() => undefined);
    this.#inFlight.push({ batch, written });
  }

  async #write(batch: ImportBatch): Promise<void> {
    const { entries } = batch;
    const previous = this.#inFlight.at(-1)?.written;
    // The cluster can reorder the transactions in flight.
    const earlier = this.#inFlight.filter((other) => batch.sharesKeyWith(other.batch));
    if (earlier.length > 0) await Promise.all(earlier.map(({ written }) => written));
    if (!this.#rules.dryRun && this.#batchesUntilCreate-- <= 0) {
      if ((await this.#commit(batch.creation, entries, previous)).succeeded) {
        return entries.forEach(({ key }) => this.#count(key, 'written'));
      }
      this.#batchesUntilCreate = BATCHES_AFTER_EXISTING;
    }
    const outcomes = batch.outcomes(await this.#commit(batch.request, entries, previous));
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
      if (found !== null && found.lease !== 0n) return 'leased';
      if (found !== null && (onlyAbsent || equalBytes(found.value, value))) return 'left';
      if (dryRun) return 'written';
      const request = TxnRequest.create({
        compare: [unchangedSince(key, found?.modRevision ?? 0)],
        success: [putOf(entry)],
      });
      // If another client changed the key or its lease, compare again.
      if ((await this.#commit(request, [entry])).succeeded) return 'written';
    }
  }

  #commit(
    request: TxnRequest,
    entries: readonly FileEntry[],
    previous?: Promise<void>,
  ): Promise<TxnResponse> {
    return commitWithinRate(this.#store, () => this.#store.commit(request, entries), previous);
  }

  #count(key: Uint8Array, outcome: ImportOutcome): void {
    this.counts[outcome]++;
    if (outcome === 'written') this.#onWritten(key);
  }
}

// A batch of keys to import in one transaction. The transaction compares each stored value before
// it writes, so repeating an import writes nothing and triggers no watches.

export interface ImportRules {
  /** Skip keys that already exist. */
  readonly onlyAbsent: boolean;
  /** Report the same outcomes without writing. */
  readonly dryRun: boolean;
}

/**
 * `left` means that the key already had the value, or that it exists and `onlyAbsent` is set. `leased`
 * means that it has a lease, in the file or in the cluster.
 */
export type ImportOutcome = 'written' | 'left' | 'leased';

export class ImportBatch extends TxnBatch<FileEntry> {
  readonly #rules: ImportRules;

  constructor(rules: ImportRules, txnOps: number) {
    // The second level of nesting uses another operation.
    super(txnOps - 1, sizeOf);
    this.#rules = rules;
  }

  /** Writes every key if none exists, which costs the cluster about half as much as `request`. */
  get creation(): TxnRequest {
    return TxnRequest.create({
      compare: this.entries.map(({ key }) => isAbsent(key)),
      success: this.entries.map(putOf),
    });
  }

  get request(): TxnRequest {
    return TxnRequest.create({
      success: this.entries.map((entry) => toOperation(entry, this.#rules)),
    });
  }

  /** Returns the outcomes in the order of `entries`. */
  outcomes({ responses }: TxnResponse): readonly ImportOutcome[] {
    return responses.map((response) => {
      const unleased = nestedResponse(response);
      if (!unleased.succeeded) return 'leased';
      const { succeeded } = nestedResponse(unleased.responses[0]);
      return succeeded === this.#rules.onlyAbsent ? 'written' : 'left';
    });
  }
}

/** Reports whether the entry is too large to send twice, once to compare and once to write. */
export function isLarge(entry: FileEntry): boolean {
  return sizeOf(entry) > BATCH_BYTES;
}

function sizeOf({ key, value }: FileEntry): number {
  return 3 * key.length + 2 * (value.length + OP_BYTES);
}

function putOf({ key, value }: FileEntry): RequestOp {
  return { request: { $case: 'requestPut', requestPut: PutRequest.create({ key, value }) } };
}

function toOperation(entry: FileEntry, { onlyAbsent, dryRun }: ImportRules): RequestOp {
  const { key, value } = entry;
  const write = dryRun ? [] : [putOf(entry)];
  const compare = [onlyAbsent ? isAbsent(key) : hasValue(key, value)];
  const branches = onlyAbsent ? { success: write } : { failure: write };
  return txnOp({ compare: [hasNoLease(key)], success: [txnOp({ compare, ...branches })] });
}

export function nestedResponse(operation: ResponseOp | undefined): TxnResponse {
  const response = operation?.response;
  const nested = response?.$case === 'responseTxn' ? response.responseTxn : undefined;
  return assertDefined(nested, 'a nested transaction has a response');
}

/** Also holds for a missing key. */
export function hasNoLease(key: Uint8Array): Compare {
  return Compare.create({
    key,
    rangeEnd: EMPTY_BYTES,
    result: CompareResult.EQUAL,
    target: CompareTarget.LEASE,
    targetUnion: { $case: 'lease', lease: 0n },
  });
}

/** Fails for a missing key, even if `value` is empty. */
function hasValue(key: Uint8Array, value: Uint8Array): Compare {
  return Compare.create({
    key,
    rangeEnd: EMPTY_BYTES,
    result: CompareResult.EQUAL,
    target: CompareTarget.VALUE,
    targetUnion: { $case: 'value', value },
  });
}

function isAbsent(key: Uint8Array): Compare {
  return unchangedSince(key, 0);
}

/** A `modRevision` of 0 requires that the key does not exist. */
export function unchangedSince(key: Uint8Array, modRevision: number): Compare {
  return Compare.create({
    key,
    rangeEnd: EMPTY_BYTES,
    result: CompareResult.EQUAL,
    target: CompareTarget.MOD,
    targetUnion: { $case: 'modRevision', modRevision },
  });
}

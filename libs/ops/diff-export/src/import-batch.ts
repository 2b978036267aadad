/**
 * A batch of keys to import in one transaction. The transaction compares each stored value before
 * it writes, so repeating an import writes nothing and triggers no watches.
 */
import { EMPTY_BYTES, toByteString } from '@conclave/base';
import {
  Compare,
  CompareResult,
  CompareTarget,
  PutRequest,
  type RequestOp,
  TxnRequest,
  type TxnResponse,
} from '@conclave/wire';
import type { FileEntry } from './export-format.js';

export interface ImportRules {
  /** Skip keys that already exist. */
  readonly onlyAbsent: boolean;
  /** Report the same outcomes without writing. */
  readonly dryRun: boolean;
}

/** `left` means that the key already had the value, or that it exists and `onlyAbsent` is set. */
export type ImportOutcome = 'written' | 'left';

/** The size limit of a transaction. The default request limit is 1.5 MiB. */
const BATCH_BYTES = 1024 * 1024;
const OP_BYTES = 64;

export class ImportBatch {
  readonly #rules: ImportRules;
  readonly #opsMax: number;
  readonly #keys = new Set<string>();
  readonly #entries: FileEntry[] = [];
  #bytes = 0;

  /** `txnOps` is the cluster's operation limit. The nested operation of each key uses one more. */
  constructor(rules: ImportRules, txnOps: number) {
    this.#rules = rules;
    this.#opsMax = txnOps - 1;
  }

  get entries(): readonly FileEntry[] {
    return this.#entries;
  }

  /** Returns false if the entry must go into the next batch. */
  add(entry: FileEntry): boolean {
    const name = toByteString(entry.key);
    const bytes = sizeOf(entry);
    const isFull = this.#entries.length >= this.#opsMax || this.#bytes + bytes > BATCH_BYTES;
    // A transaction cannot write the same key twice.
    if (this.#entries.length > 0 && (isFull || this.#keys.has(name))) return false;
    this.#keys.add(name);
    this.#entries.push(entry);
    this.#bytes += bytes;
    return true;
  }

  get request(): TxnRequest {
    return TxnRequest.create({
      success: this.#entries.map((entry) => toOperation(entry, this.#rules)),
    });
  }

  /** Returns the outcomes in the order of `entries`. */
  outcomes({ responses }: TxnResponse): readonly ImportOutcome[] {
    return responses.map(({ response }) => {
      const succeeded = response?.$case === 'responseTxn' && response.responseTxn.succeeded;
      return succeeded === this.#rules.onlyAbsent ? 'written' : 'left';
    });
  }
}

/** Reports whether the entry is too large to send twice, once to compare and once to write. */
export function isLarge(entry: FileEntry): boolean {
  return sizeOf(entry) > BATCH_BYTES;
}

function sizeOf({ key, value }: FileEntry): number {
  return 2 * (key.length + value.length) + OP_BYTES;
}

function toOperation({ key, value }: FileEntry, { onlyAbsent, dryRun }: ImportRules): RequestOp {
  const requestPut = PutRequest.create({ key, value });
  const write: RequestOp[] = dryRun ? [] : [{ request: { $case: 'requestPut', requestPut } }];
  const compare = [onlyAbsent ? isAbsent(key) : hasValue(key, value)];
  const branches = onlyAbsent ? { success: write } : { failure: write };
  return {
    request: { $case: 'requestTxn', requestTxn: TxnRequest.create({ compare, ...branches }) },
  };
}

/** Fails for a missing key, even if `value` is empty. */
function hasValue(key: Uint8Array, value: Uint8Array): Compare {
  return Compare.create({
    ...{ key, rangeEnd: EMPTY_BYTES, result: CompareResult.EQUAL },
    ...{ target: CompareTarget.VALUE, targetUnion: { $case: 'value', value } },
  });
}

function isAbsent(key: Uint8Array): Compare {
  return unchangedSince(key, 0);
}

/** A `modRevision` of 0 requires that the key does not exist. */
export function unchangedSince(key: Uint8Array, modRevision: number): Compare {
  return Compare.create({
    ...{ key, rangeEnd: EMPTY_BYTES, result: CompareResult.EQUAL },
    ...{ target: CompareTarget.MOD, targetUnion: { $case: 'modRevision', modRevision } },
  });
}

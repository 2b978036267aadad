/**
 * A batch of keys to import in one transaction. The transaction compares each stored value before
 * it writes, so repeating an import writes nothing and triggers no watches.
 */
import { EMPTY_BYTES } from '@conclave/base';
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
import { BATCH_BYTES, OP_BYTES, TxnBatch } from './txn-batch.js';

export interface ImportRules {
  /** Skip keys that already exist. */
  readonly onlyAbsent: boolean;
  /** Report the same outcomes without writing. */
  readonly dryRun: boolean;
}

/** `left` means that the key already had the value, or that it exists and `onlyAbsent` is set. */
export type ImportOutcome = 'written' | 'left';

export class ImportBatch extends TxnBatch<FileEntry> {
  readonly #rules: ImportRules;

  constructor(rules: ImportRules, txnOps: number) {
    super(txnOps, sizeOf);
    this.#rules = rules;
  }

  get request(): TxnRequest {
    return TxnRequest.create({
      success: this.entries.map((entry) => toOperation(entry, this.#rules)),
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

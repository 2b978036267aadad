/**
 * Keys that are written by one transaction, each only if that changes something: the value that is there is
 * compared within the transaction, so that doing it again writes nothing and wakes no watch.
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
  /** A key that exists stays as it is. */
  readonly onlyAbsent: boolean;
  /** Nothing is written; the answers are the same. */
  readonly dryRun: boolean;
}

/** What became of a key: `left` as it was, since it had the value, or was there at all under `onlyAbsent`. */
export type ImportOutcome = 'written' | 'left';

/** Bytes of keys and values in one transaction; a stock cluster takes 1.5 MiB. */
const BATCH_BYTES = 1024 * 1024;
const OP_BYTES = 64;

export class ImportBatch {
  readonly #rules: ImportRules;
  readonly #opsMax: number;
  readonly #keys = new Set<string>();
  readonly #entries: FileEntry[] = [];
  #bytes = 0;

  /** `txnOps`: how many operations the cluster takes; of each key one is within the other. */
  constructor(rules: ImportRules, txnOps: number) {
    this.#rules = rules;
    this.#opsMax = txnOps - 1;
  }

  get entries(): readonly FileEntry[] {
    return this.#entries;
  }

  /** False: it has to go into the next one. */
  add(entry: FileEntry): boolean {
    const name = toByteString(entry.key);
    const bytes = sizeOf(entry);
    const isFull = this.#entries.length >= this.#opsMax || this.#bytes + bytes > BATCH_BYTES;
    // A transaction writes a key once.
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

  /** In the order of `entries`. */
  outcomes({ responses }: TxnResponse): readonly ImportOutcome[] {
    return responses.map(({ response }) => {
      const succeeded = response?.$case === 'responseTxn' && response.responseTxn.succeeded;
      return succeeded === this.#rules.onlyAbsent ? 'written' : 'left';
    });
  }
}

/** Too large to go along with what it is compared with. */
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

/** A key that is not there has no value, also not the empty one. */
function hasValue(key: Uint8Array, value: Uint8Array): Compare {
  return Compare.create({
    ...{ key, rangeEnd: EMPTY_BYTES, result: CompareResult.EQUAL },
    ...{ target: CompareTarget.VALUE, targetUnion: { $case: 'value', value } },
  });
}

function isAbsent(key: Uint8Array): Compare {
  return unchangedSince(key, 0);
}

/** `modRevision` 0: it is not there. */
export function unchangedSince(key: Uint8Array, modRevision: number): Compare {
  return Compare.create({
    ...{ key, rangeEnd: EMPTY_BYTES, result: CompareResult.EQUAL },
    ...{ target: CompareTarget.MOD, targetUnion: { $case: 'modRevision', modRevision } },
  });
}

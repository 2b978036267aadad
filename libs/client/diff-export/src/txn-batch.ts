/** Collects the keys of one transaction, in which each key has its own nested transaction. */
import { toByteString } from '@conclave/base';

/** The default of the members' `--max-txn-ops`. */
export const TXN_OPS_DEFAULT = 128;
/** The size limit of a transaction. The default request limit is 1.5 MiB. */
export const BATCH_BYTES = 1024 * 1024;
/** An upper bound on the encoding overhead of one nested transaction. */
export const OP_BYTES = 64;

export class TxnBatch<Entry extends { readonly key: Uint8Array }> {
  readonly #opsMax: number;
  readonly #sizeOf: (entry: Entry) => number;
  readonly #keys = new Set<string>();
  readonly #entries: Entry[] = [];
  #bytes = 0;

  /** `txnOps` is the cluster's operation limit. The nested operation of each key uses one more. */
  constructor(txnOps: number, sizeOf: (entry: Entry) => number) {
    this.#opsMax = txnOps - 1;
    this.#sizeOf = sizeOf;
  }

  get entries(): readonly Entry[] {
    return this.#entries;
  }

  sharesKeyWith(other: TxnBatch<Entry>): boolean {
    for (const name of this.#keys) if (other.#keys.has(name)) return true;
    return false;
  }

  /** Returns false if the entry must go into the next batch. An empty batch accepts any entry. */
  add(entry: Entry): boolean {
    const name = toByteString(entry.key);
    const bytes = this.#sizeOf(entry);
    const isFull = this.#entries.length >= this.#opsMax || this.#bytes + bytes > BATCH_BYTES;
    // A transaction cannot write the same key twice.
    if (this.#entries.length > 0 && (isFull || this.#keys.has(name))) return false;
    this.#keys.add(name);
    this.#entries.push(entry);
    this.#bytes += bytes;
    return true;
  }
}

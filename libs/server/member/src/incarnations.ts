import type { BlobStore } from '@conclave/base';
import { KeptTable, type TableFormat } from './kept-table.js';

/** File `member/peers/known`: an incarnation in hex. */
const FORMAT: TableFormat<bigint> = {
  file: 'known',
  head: 'conclave-peers 1',
  value: /^[\da-f]+$/,
  read: ([text]) => BigInt(`0x${text}`),
  write: (incarnation) => incarnation.toString(16),
};
/** Far more than a cluster has; removed members stay listed. */
const PEERS_MAX = 1_000;

/**
 * Which incarnation (64 random bits of a data directory) each peer had when we first met it, kept
 * durably before we answer it; so that a member whose directory was wiped is not taken for itself.
 */
export class Incarnations {
  readonly #table: KeptTable<bigint>;

  /** Throws an Error that names the file if it cannot be read. */
  constructor(store: BlobStore, failed: (message: string) => void) {
    this.#table = new KeptTable(FORMAT, store, failed);
  }

  of(id: bigint): bigint | null {
    return this.#table.rows.get(id) ?? null;
  }

  /** Runs `done` once `id` is known durably; an incarnation that is known already is not replaced. */
  learn(id: bigint, incarnation: bigint, done: () => void): void {
    const { rows } = this.#table;
    if (!rows.has(id) && rows.size >= PEERS_MAX) return done();
    if (!rows.has(id)) this.#table.set(id, incarnation);
    this.#table.whenKept(done);
  }
}

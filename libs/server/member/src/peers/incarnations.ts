import type { BlobStore } from '@conclave/base';
import { PeerTable, type PeerTableFormat } from './peer-table.js';

/** The file `member/peers/known`, with an incarnation in hex per member. */
const FORMAT: PeerTableFormat<bigint> = {
  file: 'known',
  header: 'conclave-peers 1',
  value: /^[\da-f]+$/,
  read: ([text]) => BigInt(`0x${text}`),
  write: (incarnation) => incarnation.toString(16),
};
/** Far more than a cluster has, because removed members stay listed. */
const PEERS_MAX = 1_000;

/**
 * Records each peer's incarnation (a random 64-bit ID of its data directory) at its first
 * connection, durably and before the peer is admitted. This detects a member whose directory was
 * wiped.
 */
export class Incarnations {
  readonly #table: PeerTable<bigint>;

  /** Throws an error that names the file if it cannot be read. */
  constructor(store: BlobStore, failed: (message: string) => void) {
    this.#table = new PeerTable(FORMAT, store, failed);
  }

  of(id: bigint): bigint | null {
    return this.#table.rows.get(id) ?? null;
  }

  /**
   * Records an incarnation unless `id` already has one, and calls `done` once the table is durable.
   */
  learn(id: bigint, incarnation: bigint, done: () => void): void {
    const { rows } = this.#table;
    if (!rows.has(id) && rows.size >= PEERS_MAX) return done();
    if (!rows.has(id)) this.#table.set(id, incarnation);
    this.#table.whenDurable(done);
  }
}

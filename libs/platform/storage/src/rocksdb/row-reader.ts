/** Reads stored rows and verifies their checksums. Values are not decompressed. */
import { toHex } from '@conclave/base';
import { type RocksSession, multiGet } from './binding.js';
import type { StoredValue } from './compression.js';
import { RowCursor, type StoredRow } from './row-cursor.js';
import { decodeRow } from './row-format.js';

export class RowReader {
  readonly #session: RocksSession;
  readonly #directory: string;

  constructor(session: RocksSession, directory: string) {
    this.#session = session;
    this.#directory = directory;
  }

  /** Returns the values in the order of `keys`, with null for missing rows. */
  async get(keys: readonly Uint8Array[]): Promise<(StoredValue | null)[]> {
    if (keys.length === 0) return [];
    const rows = await multiGet(this.#session, keys);
    return rows.map((row, i) =>
      row === null ? null : this.#decode(keys[i] as Uint8Array, new Uint8Array(row)),
    );
  }

  /** Returns up to `limit` rows of `[lo, hi)`. */
  async scan(lo: Uint8Array, hi: Uint8Array | null, limit: number): Promise<readonly StoredRow[]> {
    const cursor = this.cursor(lo, hi, limit, true);
    const rows = await cursor.next(limit);
    if (!cursor.ended) await new Promise<void>((closed) => cursor.close(closed));
    return rows;
  }

  /** See the constructor of `RowCursor`. */
  cursor(lo: Uint8Array, hi: Uint8Array | null, capacity: number, once: boolean): RowCursor {
    return new RowCursor(this.#session, lo, hi, capacity, once, (key, row) =>
      this.#decode(key, row),
    );
  }

  #decode(key: Uint8Array, row: Uint8Array): StoredValue {
    const value = decodeRow(key, row);
    if (value !== null) return value;
    const name = toHex(key.subarray(0, 64));
    const error = new Error(`row ${name} of ${this.#directory} is corrupt: checksum mismatch`);
    throw Object.assign(error, { code: 'ECORRUPT' });
  }
}

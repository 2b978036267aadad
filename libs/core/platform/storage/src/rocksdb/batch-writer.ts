/** Compresses, encodes and writes one batch at a time. */
import {
  type CompressedValue,
  type EngineInsert,
  type EngineOp,
  type EngineRow,
  announceAllocation,
  assert,
  compareBytes,
  encodeUtf8,
  toHex,
} from '@conclave/base';
import type { RocksDatabase, RocksSession, RocksWriteBatch } from './binding.js';
import { type Compression, isCompressible } from './compression.js';
import {
  type CompressionSavings,
  type RowOp,
  SAVINGS_KEY,
  type SavingsByKey,
  skipSavingsKey,
  trackAdded,
} from './compression-savings.js';
import { CRC_BYTES, RowEncoder } from './row-format.js';
import type { TableSizes } from './table-sizes.js';
import type { RowReader } from './row-reader.js';

/** A batch that accumulated behind a slow one may be large, so it is prepared in slices. */
const SLICE_OPS = 8_192;

interface Batch {
  readonly native: RocksWriteBatch;
  readonly added: SavingsByKey;
  readonly removed: SavingsByKey;
  /** The number of puts, and their size after compression. */
  rows: number;
  bytes: number;
}

/** Receives the size of the encoded rows, and may delay passing them to RocksDB. */
type Prepared = (bytes: number) => Promise<void> | undefined;

export class BatchWriter {
  readonly #database: RocksDatabase;
  readonly #compression: Compression;
  readonly #savings: CompressionSavings;
  readonly #sizes: TableSizes;
  readonly #encoder = new RowEncoder();
  /** The state before the batch in flight, while that is partly written. */
  #before: RocksSession | null = null;

  constructor(
    database: RocksDatabase,
    compression: Compression,
    savings: CompressionSavings,
    sizes: TableSizes,
  ) {
    this.#database = database;
    this.#compression = compression;
    this.#savings = savings;
    this.#sizes = sizes;
    sizes.savedBytes = savings.bytes;
  }

  /** Returns a view that has only complete batches. */
  snapshot(): RocksSession {
    return (this.#before ?? this.#database).snapshot();
  }

  async write(ops: readonly EngineOp[], prepared: Prepared): Promise<void> {
    const inserts = ops.filter((op) => op.type === 'insert');
    if (inserts.length === 0) return this.#writeRows(ops as readonly RowOp[], prepared);
    const before = (this.#before = this.#database.snapshot());
    try {
      for (const insert of inserts) {
        const undo = insert === inserts[0] ? [{ key: UNDO_KEY, value: encodeUndo(inserts) }] : [];
        await this.#writePart([...undo, ...insert.rows()]);
      }
      const others = ops.filter((op) => op.type !== 'insert');
      await this.#writeRows([...others, { type: 'delete', key: UNDO_KEY }], prepared);
    } finally {
      this.#before = null;
      await before.close();
    }
  }

  async #writePart(rows: readonly EngineRow[]): Promise<void> {
    const native = this.#database.write({ capacity: Math.max(8, rows.length), autoDestroy: true });
    let bytes = 0;
    this.#encoder.begin();
    for (const { key, value } of rows) {
      native.tryPut(key, this.#encoder.encode(key, value));
      bytes += key.length + value.length;
    }
    await native.flush();
    this.#sizes.wrote(rows.length, bytes);
  }

  async #writeRows(ops: readonly RowOp[], prepared: Prepared): Promise<void> {
    const capacity = Math.max(8, ops.length + 1);
    const native = this.#database.write({ capacity, autoDestroy: true });
    const batch: Batch = { native, added: new Map(), removed: new Map(), rows: 0, bytes: 0 };
    this.#encoder.begin();
    try {
      for (let start = 0; start < ops.length; start += SLICE_OPS) {
        if (start > 0) await new Promise((go) => setImmediate(go));
        await this.#prepare(batch, ops.slice(start, start + SLICE_OPS));
      }
    } catch (error) {
      // Closing the database would wait for the batch.
      native.destroy();
      throw error;
    }
    await prepared(batch.bytes);
    if (batch.added.size + batch.removed.size > 0) {
      const value = this.#savings.update(batch.added, batch.removed);
      native.tryPut(SAVINGS_KEY, this.#encoder.encode(SAVINGS_KEY, value));
    }
    // RocksDB copies the rows into its own batch, and from there into a memtable.
    announceAllocation(2 * batch.bytes);
    // A snapshot that is taken during the write has either the old rows or the new ones.
    this.#sizes.savedBytes = Math.max(this.#sizes.savedBytes, this.#savings.bytes);
    await native.flush();
    this.#sizes.savedBytes = this.#savings.bytes;
    this.#sizes.wrote(batch.rows, batch.bytes);
  }

  async #prepare(batch: Batch, ops: readonly RowOp[]): Promise<void> {
    for (const op of ops) {
      assert(op.type === 'delete-range' || op.key.length > 0, 'a key is not empty');
    }
    const puts = ops.filter((op) => op.type === 'put').filter((op) => isCompressible(op.value));
    const [compressed] = await Promise.all([
      this.#compression.compress(puts.map((op) => op.value)),
      this.#savings.findRemoved(ops, batch.removed),
    ]);
    let next = 0;
    for (const op of ops) {
      const value = op === puts[next] ? (compressed[next++] as CompressedValue | null) : null;
      trackAdded(batch.added, op, value);
      if (op.type === 'put') {
        const row = this.#encoder.encode(op.key, value ?? op.value, op.crc);
        batch.native.tryPut(op.key, row);
        batch.rows++;
        batch.bytes += op.key.length + row.length - CRC_BYTES;
      } else if (op.type === 'delete') batch.native.tryDelete(op.key);
      else if (compareBytes(op.lo, op.hi) < 0) {
        batch.native.tryDeleteRange(skipSavingsKey(op.lo), op.hi);
      }
    }
  }
}

/** No package uses this namespace. */
const UNDO_KEY = Uint8Array.of(0xff, ...encodeUtf8('undo'));

/** Returns the value of the undo row. */
function encodeUndo(inserts: readonly EngineInsert[]): Uint8Array {
  return Buffer.from(JSON.stringify(inserts.map(({ lo, hi }) => [toHex(lo), toHex(hi)])));
}

/**
 * Keeps a batch atomic although its inserts are written as several RocksDB batches. The binding
 * converts a whole batch on the event loop, which is too slow for hundreds of thousands of rows.
 *
 * The first part includes an undo row that lists the inserted ranges, and the last part deletes it.
 * RocksDB flushes parts in order, so a state that has the undo row has an incomplete batch. Opening
 * it deletes those ranges. Until the last part, snapshots show the state before the first.
 *
 * Removes the rows of an incomplete batch, if there is one.
 */
export async function undoPartialBatch(database: RocksDatabase, reader: RowReader): Promise<void> {
  const [row] = (await reader.get([UNDO_KEY])) as (Uint8Array | null)[];
  if (!row) return;
  const batch = database.write({ autoDestroy: true });
  for (const [lo, hi] of JSON.parse(Buffer.from(row).toString()) as [string, string][]) {
    batch.tryDeleteRange(Buffer.from(lo, 'hex'), Buffer.from(hi, 'hex'));
  }
  batch.tryDelete(UNDO_KEY);
  await batch.flush();
}

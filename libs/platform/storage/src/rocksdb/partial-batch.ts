/**
 * Keeps a batch atomic although its inserts are written as several RocksDB batches. The binding
 * converts a whole batch on the event loop, which is too slow for hundreds of thousands of rows.
 *
 * The first part includes an undo row that lists the inserted ranges, and the last part deletes it.
 * RocksDB flushes parts in order, so a state that has the undo row has an incomplete batch. Opening
 * it deletes those ranges. Until the last part, snapshots show the state before the first.
 */
import { type EngineInsert, encodeUtf8 } from '@conclave/base';
import type { RocksDatabase } from './binding.js';
import type { RowReader } from './row-reader.js';

/** No package uses this namespace. */
export const UNDO_KEY = Uint8Array.of(0xff, ...encodeUtf8('undo'));

const toHex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** Returns the value of the undo row. */
export function encodeUndo(inserts: readonly EngineInsert[]): Uint8Array {
  return Buffer.from(JSON.stringify(inserts.map(({ lo, hi }) => [toHex(lo), toHex(hi)])));
}

/** Removes the rows of an incomplete batch, if there is one. */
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

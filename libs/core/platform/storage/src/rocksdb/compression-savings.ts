/**
 * Counts the bytes that compression saves in the live rows, so that the engine can report
 * uncompressed sizes. The count is exact, and is stored in the same batch as the rows.
 *
 * A batch must read the compressed rows that it deletes or replaces. To avoid most of these reads,
 * rows are grouped by the first byte of their key, and each group records its highest compressed
 * key. Appending rows in key order, or changing a group without compressed rows, reads nothing.
 * Neither does deleting a row that is known to be too small for compression.
 *
 * The stored value is a JSON array with one `[highest key as Latin-1, saved bytes]` per group.
 */
import {
  type CompressedValue,
  type EngineInsert,
  type EngineOp,
  assert,
  compareBytes,
  announcePart,
  type StoredValue,
} from '@conclave/base';
import { COMPRESSED_BYTES_MIN } from './compression.js';
import { savedBytes } from './row-format.js';
import type { RowReader } from './row-reader.js';

/** An operation that is part of the last RocksDB batch. Inserted rows are not compressed. */
export type RowOp = Exclude<EngineOp, EngineInsert>;

/** No other row has an empty key. */
export const SAVINGS_KEY = new Uint8Array(0);

const FIRST_KEY = new Uint8Array(1);

/** Returns the start of a range, moved past `SAVINGS_KEY`. */
export const skipSavingsKey = (lo: Uint8Array): Uint8Array => (lo.length === 0 ? FIRST_KEY : lo);

const GET_ROWS = 256;
/** A scan cannot know the sizes of its rows, so it starts with few. */
const SCAN_ROWS = { first: 4, max: 64 };
/** A compaction can delete gigabytes in one batch, so its rows are read in parts of about this size. */
const READ_BYTES = 1024 * 1024;

interface Group {
  /** In Latin-1, in which strings compare like their bytes. */
  highest: string;
  bytes: number;
}

/** The saved bytes of compressed rows, by key in Latin-1. */
export type SavingsByKey = Map<string, number>;

const toText = (key: Uint8Array): string =>
  key.length <= 64
    ? (Reflect.apply(String.fromCharCode, null, key) as string)
    : Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
const toKey = (text: string): Uint8Array => Buffer.from(text, 'latin1');
const successor = (key: Uint8Array): Uint8Array => toKey(`${toText(key)}\0`);

export class CompressionSavings {
  readonly #groups = new Map<number, Group>();
  readonly #reader: RowReader;
  #bytes = 0;

  private constructor(reader: RowReader) {
    this.#reader = reader;
  }

  static async load(reader: RowReader): Promise<CompressionSavings> {
    const savings = new CompressionSavings(reader);
    const [row] = (await reader.get([SAVINGS_KEY])) as (Uint8Array | null)[];
    const groups = row ? (JSON.parse(Buffer.from(row).toString()) as [string, number][]) : [];
    for (const [highest, bytes] of groups) savings.#add(highest, bytes);
    return savings;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Adds the stored compressed rows that the operations delete or replace to `removed`. */
  async findRemoved(ops: readonly RowOp[], removed: SavingsByKey): Promise<void> {
    if (this.#groups.size === 0) return;
    let [keys, bytes] = [[] as Uint8Array[], 0];
    for (const op of ops) {
      if (op.type === 'delete-range') await this.#findInRange(op.lo, op.hi, removed);
      else if (this.#mayBeCompressed(op)) {
        keys.push(op.key);
        // A replaced value is assumed to resemble the new one.
        bytes += op.type === 'put' ? op.value.length : (op.size ?? 0);
        if (keys.length < GET_ROWS && bytes < READ_BYTES) continue;
        await this.#findKeys(keys, removed);
        [keys, bytes] = [[], 0];
      }
    }
    await this.#findKeys(keys, removed);
  }

  async #findKeys(keys: readonly Uint8Array[], removed: SavingsByKey): Promise<void> {
    const values = await this.#reader.get(keys);
    for (const [i, key] of keys.entries()) noteRemoved(removed, key, values[i] ?? null);
  }

  /** Applies a batch's changes, and returns the value to store under `SAVINGS_KEY`. */
  update(added: SavingsByKey, removed: SavingsByKey): Uint8Array {
    for (const [key, bytes] of added) this.#add(key, bytes);
    for (const [key, bytes] of removed) this.#add(key, -bytes);
    const groups = [...this.#groups.values()].map(({ highest, bytes }) => [highest, bytes]);
    return Buffer.from(JSON.stringify(groups));
  }

  #add(text: string, change: number): void {
    const id = text.charCodeAt(0);
    const group = this.#groups.get(id) ?? { highest: text, bytes: 0 };
    group.bytes += change;
    this.#bytes += change;
    assert(group.bytes >= 0, 'removed rows were counted');
    if (text > group.highest) group.highest = text;
    if (group.bytes === 0) this.#groups.delete(id);
    else this.#groups.set(id, group);
  }

  #mayBeCompressed(op: Exclude<RowOp, { type: 'delete-range' }>): boolean {
    if (op.type === 'delete' && (op.size ?? Infinity) < COMPRESSED_BYTES_MIN) return false;
    const { key } = op;
    const group = this.#groups.get(key[0] as number);
    return group !== undefined && toText(key) <= group.highest;
  }

  async #findInRange(lo: Uint8Array, hi: Uint8Array, removed: SavingsByKey): Promise<void> {
    for (const [id, { highest }] of this.#groups) {
      const first = Uint8Array.of(id);
      let start = compareBytes(lo, first) > 0 ? lo : first;
      const end = toText(hi) <= highest ? hi : successor(toKey(highest));
      for (let limit = SCAN_ROWS.first; compareBytes(start, end) < 0;) {
        const rows = await this.#reader.scan(start, end, limit);
        let bytes = 1;
        for (const { key, value } of rows) {
          bytes += noteRemoved(removed, key, value);
          start = key;
        }
        start = rows.length < limit ? end : successor(start);
        limit = Math.min(SCAN_ROWS.max, 4 * limit, Math.ceil((limit * READ_BYTES) / bytes));
      }
    }
  }
}

/** Returns the size of the value. */
function noteRemoved(removed: SavingsByKey, key: Uint8Array, value: StoredValue | null): number {
  if (savedBytes(value) > 0) removed.set(toText(key), savedBytes(value));
  const bytes = value?.length ?? 0;
  announcePart(bytes);
  return bytes;
}

/** Updates the compressed rows that a batch has added so far with its next operation. */
export function trackAdded(added: SavingsByKey, op: RowOp, value: CompressedValue | null): void {
  if (value === null && added.size === 0) return;
  if (op.type === 'delete-range') {
    const [lo, hi] = [toText(op.lo), toText(op.hi)];
    for (const key of added.keys()) if (lo <= key && key < hi) added.delete(key);
  } else if (value === null) added.delete(toText(op.key));
  else added.set(toText(op.key), savedBytes(value));
}

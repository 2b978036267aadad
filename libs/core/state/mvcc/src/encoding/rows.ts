/**
 * The format of this package's rows in the engine. The first byte of a key is the namespace:
 *
 *     'v' main(8 BE) '_' sub(8 BE) ['t']   a version's encoded KeyValue; 't' marks a tombstone
 *     'i' main(8 BE)                       index row: the versions of one batch, ending at `main`
 *     'i' main(8 BE) sub(8 BE)             index row: versions ending at this one, within a revision
 *     'k' number(8 BE) seq(4 BE)           index row: part of an index checkpoint, in key order
 *     'c' name                             metadata (`MetaName`)
 *     'g'                                  the revision gaps (revision-gaps.ts), after a recovery
 *
 * After the 'v', a version's key is identical to etcd's, as HashKV requires. The index rows
 * (packed-version.ts) hold everything that the key index needs, so startup reads no values: it
 * loads the checkpoint that the `checkpoint` row names, and then the 'i' rows.
 *
 * Format 1 has the same version rows, but index rows without checksums, and no `checkpoint` row.
 * Without that row, the index is rebuilt from the version rows.
 */
import {
  type EngineOp,
  type EngineReader,
  type EngineRow,
  type Revision,
  assert,
  assertLt,
  encodeUtf8,
} from '@conclave/base';
import type { Slab } from './record.js';

export const FORMAT = 2;
/** Read only. Its index rows lack the size and checksum of the record, and it has no checkpoints. */
export const LEGACY_FORMAT = 1;

export type EnginePut = Extract<EngineOp, { type: 'put' }>;

/** The namespace byte of version rows. */
export const VERSION_KIND = 0x76;
export const INDEX_KIND = 0x69;
export const CHECKPOINT_KIND = 0x6b;
const META_KIND = 0x63;

/** The namespace bytes that this package uses. */
export const STORE_KINDS: readonly number[] = [
  VERSION_KIND,
  INDEX_KIND,
  CHECKPOINT_KIND,
  META_KIND,
];

const UNDERSCORE = 0x5f;
const TOMBSTONE_MARK = 0x74;

function writeU64(out: Uint8Array, at: number, n: number): void {
  const high = Math.floor(n / 0x1_0000_0000);
  out[at] = high >>> 24;
  out[at + 1] = high >>> 16;
  out[at + 2] = high >>> 8;
  out[at + 3] = high;
  out[at + 4] = n >>> 24;
  out[at + 5] = n >>> 16;
  out[at + 6] = n >>> 8;
  out[at + 7] = n;
}

/** Returns a key of `size` bytes that starts with `kind` and `revision`. */
function revisionRow(kind: number, revision: Revision, size: number): Uint8Array {
  const out = new Uint8Array(size);
  out[0] = kind;
  writeU64(out, 1, revision);
  return out;
}

function readU64(bytes: Uint8Array, at: number): number {
  let n = 0;
  for (let i = 0; i < 8; i++) n = n * 256 + (bytes[at + i] as number);
  return n;
}

/** Returns the row key of a version, allocated from `slab` if one is given. */
export function versionRow(
  main: Revision,
  sub: number,
  tombstone: boolean,
  slab: Slab | null = null,
): Uint8Array {
  const size = tombstone ? 19 : 18;
  const out = slab === null ? new Uint8Array(size) : slab.cut(size);
  writeVersionRow(out, main, sub, tombstone);
  return out;
}

/** Writes the row key of a version to the start of `out`, and returns its length. */
export function writeVersionRow(
  out: Uint8Array,
  main: Revision,
  sub: number,
  tombstone: boolean,
): number {
  out[0] = VERSION_KIND;
  writeU64(out, 1, main);
  out[9] = UNDERSCORE;
  writeU64(out, 10, sub);
  if (!tombstone) return 18;
  out[18] = TOMBSTONE_MARK;
  return 19;
}

/** Returns the lower bound of a revision's version rows. */
export function versionRowsFrom(main: Revision): Uint8Array {
  return revisionRow(VERSION_KIND, main, 9);
}

/** Returns the smallest key after `row`. */
export function rowAfter(row: Uint8Array): Uint8Array {
  const out = new Uint8Array(row.length + 1);
  out.set(row);
  return out;
}

function rowIsVersion(row: Uint8Array): boolean {
  return row[0] === VERSION_KIND && row.length >= 18;
}

/** Validates the format of a version row key that came from another store. */
export function isValidVersionRow(row: Uint8Array): boolean {
  if (!rowIsVersion(row) || row[9] !== UNDERSCORE) return false;
  return row.length === 18 || (row.length === 19 && row[18] === TOMBSTONE_MARK);
}

export function rowMain(row: Uint8Array): Revision {
  assert(rowIsVersion(row), 'a version row');
  return readU64(row, 1);
}

export function rowSub(row: Uint8Array): number {
  return readU64(row, 10);
}

export function rowIsTombstone(row: Uint8Array): boolean {
  return row.length === 19;
}

export function indexRow(main: Revision): Uint8Array {
  return revisionRow(INDEX_KIND, main, 9);
}

/** Sorts between `indexRow(main)` and `indexRow(main + 1)`. A revision may span several rows. */
export function copiedIndexRow(main: Revision, sub: number): Uint8Array {
  const out = revisionRow(INDEX_KIND, main, 17);
  writeU64(out, 9, sub);
  return out;
}

/** Returns one key range per namespace. Together they cover all rows of this package. */
export function allRows(): readonly { readonly lo: Uint8Array; readonly hi: Uint8Array }[] {
  return STORE_KINDS.map((kind) => {
    return { lo: new Uint8Array([kind]), hi: new Uint8Array([kind + 1]) };
  });
}

export function checkpointRow(checkpoint: number, seq: number): Uint8Array {
  const out = revisionRow(CHECKPOINT_KIND, checkpoint, 13);
  new DataView(out.buffer).setUint32(9, seq);
  return out;
}

export type MetaName = 'format' | 'checkpoint' | 'scheduled' | 'finished' | 'copying';

export function metaRow(name: MetaName): Uint8Array {
  return encodeUtf8('c' + name);
}

/** Returns the operation that sets a metadata row to a number. */
export function putMeta(name: MetaName, n: number): EnginePut {
  return { type: 'put', key: metaRow(name), value: encodeNumber(n) };
}

/** Returns the metadata of a new store. Checkpoint 0 has no rows. */
export function initialMeta(): readonly EnginePut[] {
  return [putMeta('format', FORMAT), putMeta('checkpoint', 0)];
}

/** Encodes the value of a metadata row. */
export function encodeNumber(n: number): Uint8Array {
  const out = new Uint8Array(8);
  writeU64(out, 0, n);
  return out;
}

/** Returns NaN if the bytes are not a valid `encodeNumber` result. */
export function decodeNumber(bytes: Uint8Array): number {
  const n = bytes.length === 8 ? readU64(bytes, 0) : Number.NaN;
  return n <= Number.MAX_SAFE_INTEGER ? n : Number.NaN;
}

/**
 * Returns the compaction step that an engine operation performs, or null if it is unrelated to
 * compaction. Crash tests use it to stop a member at each step.
 */
export function compactionMark(op: EngineOp): 'scheduled' | 'dropped' | 'finished' | null {
  if (op.type === 'delete-range' || op.type === 'insert') return null;
  if (op.type === 'delete') return rowIsVersion(op.key) ? 'dropped' : null;
  for (const name of ['scheduled', 'finished'] as const) {
    const row = metaRow(name);
    if (op.key.length === row.length && row.every((byte, i) => byte === op.key[i])) return name;
  }
  return null;
}

/**
 * Returns the row that makes a restored store start at `revision` with all earlier revisions
 * compacted. A client that watched or cached a later state then gets a compaction error and never
 * sees a revision twice. The member that starts on the restored data runs the compaction.
 */
export function bumpedRevisionRow(revision: Revision): EngineRow {
  assertLt(0, revision, 'a bumped revision');
  return putMeta('scheduled', revision);
}

/**
 * Reads the revisions of the last scheduled and the last finished compaction. Each is -1 if there
 * is none, and NaN if its row is invalid.
 */
export function readCompactions(
  reader: EngineReader,
  done: (failure: string | null, scheduled: Revision, finished: Revision) => void,
): void {
  reader.get([metaRow('scheduled'), metaRow('finished')], (failure, values) => {
    const [scheduled, finished] = values.map((value) =>
      value === null ? -1 : decodeNumber(value),
    );
    if (failure !== null) done(`${failure.code}: ${failure.message}`, -1, -1);
    else done(null, scheduled ?? -1, finished ?? -1);
  });
}

/** The row limit of a scan's first page, when the size of the rows is still unknown. */
export const FIRST_PAGE_ROWS = 8;

/**
 * Returns the row limit for the page after `rows`, so that it has about `targetBytes`. The engine
 * limits scans by rows only, and a row holds from a few bytes to megabytes.
 */
export function nextPageRows(
  rows: readonly EngineRow[],
  targetBytes: number,
  rowsMax: number,
): number {
  let bytes = 1;
  for (const row of rows) bytes += row.key.length + row.value.length;
  const fitting = Math.ceil((targetBytes / bytes) * rows.length);
  return Math.max(1, Math.min(fitting, 4 * rows.length, rowsMax));
}

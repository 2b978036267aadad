/**
 * The backup file, format 2: a snapshot of etcd, its database file with the SHA-256 of it behind.
 *
 *     meta pages            where the root is, and how many pages there are
 *     bucket `conclave`     `head`: who made it, where the state stood; JSON. The first page of rows
 *     rows                  leaves of all buckets: what the state has many of
 *     the rest              small buckets, `sum` of bucket `conclave`, the branches of all
 *     zeros                 free pages: how long the rows are nobody knows when the first byte leaves
 *     root                  the last page
 *
 * An etcd passes over bucket `conclave`. There, behind an `r`, stand the rows that only a Conclave can take up.
 */
import {
  type ByteString,
  EMPTY_BYTES,
  type EngineRow,
  type Index,
  type Revision,
  type Term,
  concatBytes,
  decodeUtf8,
  encodeUtf8,
  toByteString,
} from '@conclave/base';
import {
  type BoltRow,
  type KeyForm,
  PAGE_BYTES,
  PAGE_HEAD_BYTES,
  type PagePlace,
  encodeBranches,
  encodeLeaf,
  encodeRoot,
  leafRows,
  rowBytes,
} from '@conclave/bbolt';

const BACKUP_FORMAT = 2;
export const CONCLAVE_BUCKET = 'conclave';

/** The page behind the two meta pages. */
export const HEAD_PAGE = 2;
/** A head is read in one go. */
export const BACKUP_HEAD_BYTES_MAX = 1024 * 1024;
/** A leaf ends with the last row that fits; one row may be larger. So no more than a page is lost on each. */
export const LEAF_BYTES = 256 * 1024;

/** Allowed for a leaf in the branches above: its key is 17 bytes long, or a name. */
const BRANCH_BYTES = 256;

const HEAD_KEY = 'head';
const SUM_KEY = 'sum';
const OWN_PREFIX = 'r';
/** Of the rows of ours in bucket `conclave`: between the other two. */
export const OWN_FORM: KeyForm = { prefix: encodeUtf8(OWN_PREFIX), skip: 0 };

export interface BackupMember {
  readonly id: string;
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly isLearner: boolean;
}

export interface BackupHead {
  /** 16 hex digits, drawn for each backup. */
  readonly id: string;
  /** Hex, as everywhere an operator reads ids. */
  readonly clusterId: string;
  readonly memberId: string;
  /** The last entry applied. */
  readonly index: Index;
  readonly term: Term;
  readonly revision: Revision;
  /** -1: never compacted. */
  readonly compactRevision: Revision;
  /** Format number of the rows, and the replicated feature number they are under. */
  readonly stateFormat: number;
  readonly feature: number;
  /** Of the program that made it. */
  readonly version: string;
  readonly createdMs: number;
  readonly members: readonly BackupMember[];
}

export interface BackupSum {
  /** Stored versions of keys, tombstones included: what etcd calls total keys. */
  readonly versions: number;
  /** HashKV at the head's revision and compacted revision; null: was not known. */
  readonly hash: number | null;
}

/** What bucket `conclave` of a file says. */
export type OwnRow =
  | { readonly kind: 'head'; readonly head: BackupHead }
  | { readonly kind: 'sum'; readonly sum: BackupSum }
  /** A row of the state, as it was. */
  | { readonly kind: 'row'; readonly row: EngineRow };

/** A row of bucket `conclave`; a text: what is wrong with it. */
export function decodeOwnRow({ key, value }: BoltRow): OwnRow | string {
  const name = toByteString(key);
  if (name.startsWith(OWN_PREFIX) && key.length > 1) {
    return { kind: 'row', row: { key: key.subarray(1), value } };
  }
  const fields = parseFields(value);
  if (name === HEAD_KEY) {
    const format = fields?.['format'];
    if (typeof format === 'number' && format !== BACKUP_FORMAT) {
      return `unsupported backup format ${format}; this build supports up to ${BACKUP_FORMAT}`;
    }
    const head = fields === null ? null : headOf(fields);
    return head === null ? 'invalid backup header' : { kind: 'head', head };
  }
  if (name !== SUM_KEY || !isNumber(fields?.['versions'], 0))
    return `unknown backup record ${name}`;
  const { versions, hash } = fields as unknown as BackupSum;
  return { kind: 'sum', sum: { versions, hash: isNumber(hash, 0) ? hash : null } };
}

/** The page at `HEAD_PAGE`, with those that belong to it. */
export function encodeBackupHead(head: BackupHead): Uint8Array {
  return encodeLeaf(HEAD_PAGE, [jsonRow(HEAD_KEY, { format: BACKUP_FORMAT, ...head })]);
}

/** Out of the first bytes of a file that may still be growing; null: there is none yet, or it is damaged. */
export function decodeBackupHead(bytes: Uint8Array): BackupHead | null {
  const rows = leafRows(bytes.subarray(HEAD_PAGE * PAGE_BYTES));
  const [first] = rows.ok ? rows.value : [];
  const row = first === undefined ? null : decodeOwnRow(first);
  return row !== null && typeof row === 'object' && row.kind === 'head' ? row.head : null;
}

/** All fields of the older format's head are those of this one. */
export function headOf(fields: Record<string, unknown>): BackupHead | null {
  const hex = (name: string): boolean => /^[0-9a-f]{1,16}$/.test(String(fields[name]));
  if (!hex('id') || !hex('clusterId') || !hex('memberId')) return null;
  for (const name of ['index', 'term', 'revision', 'stateFormat', 'feature', 'createdMs']) {
    if (!isNumber(fields[name], 0)) return null;
  }
  if (!isNumber(fields['compactRevision'], -1) || typeof fields['version'] !== 'string')
    return null;
  if (!Array.isArray(fields['members'])) return null;
  return fields as unknown as BackupHead;
}

/** Null: no object of JSON. */
export function parseFields(bytes: Uint8Array): Record<string, unknown> | null {
  try {
    const fields = JSON.parse(decodeUtf8(bytes)) as unknown;
    return typeof fields === 'object' ? (fields as Record<string, unknown> | null) : null;
  } catch {
    return null;
  }
}

/** Small buckets, whole: rows by name, in order. */
export type BackupTables = ReadonlyMap<ByteString, readonly BoltRow[]>;

/** Of the whole file, given what it holds at most: how long the rows are nobody has counted. */
export function backupPages(
  headPages: number,
  tables: BackupTables,
  rows: number,
  bytes: number,
  sections: number,
): number {
  // The root, and `sum` in a leaf and a branch of its own.
  let pages = 2 + headPages + 3;
  for (const table of tables.values()) {
    const length = table.reduce((sum, row) => sum + rowBytes(row), PAGE_HEAD_BYTES);
    pages += Math.ceil(length / PAGE_BYTES);
  }
  const stored = bytes + rows * (rowBytes(EMPTY_ROW) + OWN_PREFIX.length);
  // Two leaves in a row hold more than LEAF_BYTES, unless a section ends between them.
  const leaves = Math.min(rows, sections + Math.ceil((2 * stored) / LEAF_BYTES));
  const branches = Math.ceil((leaves * BRANCH_BYTES) / PAGE_BYTES);
  return pages + Math.ceil(stored / PAGE_BYTES) + leaves + branches;
}

/** What comes from `page` on, behind the rows, and the root, the last of `pages`; null: there is no room. */
export function encodeBackupRest(
  page: number,
  pages: number,
  leaves: ReadonlyMap<ByteString, readonly PagePlace[]>,
  tables: BackupTables,
  sum: BackupSum,
): { readonly rest: Uint8Array; readonly root: Uint8Array } | null {
  const parts: Uint8Array[] = [];
  const buckets = new Map<ByteString, number | null>();
  let next = page;
  const put = (part: Uint8Array): void => {
    parts.push(part);
    next += part.length / PAGE_BYTES;
  };
  const leaf = (rows: readonly BoltRow[]): PagePlace => {
    const place = { key: (rows[0] as BoltRow).key, page: next };
    put(encodeLeaf(next, rows));
    return place;
  };
  for (const [name, rows] of tables) buckets.set(name, rows.length === 0 ? null : leaf(rows).page);
  for (const [name, known] of leaves) {
    const all = name === CONCLAVE_BUCKET ? [...known, leaf([jsonRow(SUM_KEY, sum)])] : known;
    if (all.length === 0) buckets.set(name, null);
    else {
      const tree = encodeBranches(next, all);
      for (const branch of tree.pages) put(branch);
      buckets.set(name, tree.root);
    }
  }
  if (next >= pages) return null;
  return { rest: concatBytes(parts), root: encodeRoot(pages - 1, buckets) };
}

/** The head is the first leaf of its bucket. */
export function headPlace(): PagePlace {
  return { key: encodeUtf8(HEAD_KEY), page: HEAD_PAGE };
}

const EMPTY_ROW: BoltRow = { key: EMPTY_BYTES, value: EMPTY_BYTES };

function jsonRow(key: string, value: object): BoltRow {
  return { key: encodeUtf8(key), value: encodeUtf8(JSON.stringify(value)) };
}

function isNumber(value: unknown, min: number): value is number {
  return Number.isSafeInteger(value) && (value as number) >= min;
}

/**
 * The backup file, format 2: an etcd snapshot, which is a bbolt database followed by its SHA-256.
 *
 *   meta pages          the root page and the number of pages
 *   bucket `conclave`   `head`: the backup's origin and position, as JSON; the first leaf
 *   rows                the leaves of the large buckets
 *   trailer             small buckets, `sum` of bucket `conclave`, and all branch pages
 *   zeros               free pages, because the size is declared before any row is read
 *   root                the last page
 *
 * etcd ignores the `conclave` bucket. Rows that only Conclave uses are stored there with the prefix
 * `r`.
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
  type BranchBuilder,
  type KeyRewrite,
  PAGE_BYTES,
  PAGE_HEAD_BYTES,
  type PageRef,
  encodeLeaf,
  encodeRoot,
  leafRows,
  rowBytes,
} from '@conclave/bbolt';

const BACKUP_FORMAT = 2;
export const CONCLAVE_BUCKET = 'conclave';

/** The first page after the two meta pages. */
export const HEADER_PAGE = 2;
/** The header is read in one operation. */
export const BACKUP_HEADER_BYTES_MAX = 1024 * 1024;
/**
 * The target size of a leaf, which only a single large row exceeds. Each leaf wastes under a page.
 */
export const LEAF_BYTES = 256 * 1024;

/** The space reserved per leaf in the branch pages. Its key is 17 bytes, or a name. */
const BRANCH_BYTES = 256;

const HEAD_KEY = 'head';
const SUM_KEY = 'sum';
const ROW_PREFIX = 'r';
/** The key form of Conclave's rows in the `conclave` bucket. They sort between `head` and `sum`. */
export const CONCLAVE_KEY_FORM: KeyRewrite = { prefix: encodeUtf8(ROW_PREFIX), skip: 0 };

export interface BackupMember {
  readonly id: string;
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly isLearner: boolean;
}

export interface BackupHeader {
  /** 16 random hex digits. */
  readonly id: string;
  /** In hex, like all IDs that operators see. */
  readonly clusterId: string;
  readonly memberId: string;
  /** The last applied entry. */
  readonly index: Index;
  readonly term: Term;
  readonly revision: Revision;
  /** -1 if the store was never compacted. */
  readonly compactRevision: Revision;
  /** The format number of the rows, and the cluster's feature number. */
  readonly stateFormat: number;
  readonly feature: number;
  /** The version of the program that made the backup. */
  readonly version: string;
  readonly createdMs: number;
  readonly members: readonly BackupMember[];
}

export interface BackupSummary {
  /** The stored key versions, including tombstones. etcd calls this "total keys". */
  readonly versions: number;
  /** HashKV at the header's revision and compacted revision, or null if it was not computed. */
  readonly hash: number | null;
}

/** A decoded row of the `conclave` bucket. */
export type ConclaveBucketRow =
  | { readonly kind: 'head'; readonly head: BackupHeader }
  | { readonly kind: 'sum'; readonly sum: BackupSummary }
  /** An unmodified row of the state. */
  | { readonly kind: 'row'; readonly row: EngineRow };

/** Decodes a row of the `conclave` bucket, or returns an error message. */
export function decodeConclaveRow({ key, value }: BoltRow): ConclaveBucketRow | string {
  const name = toByteString(key);
  if (name.startsWith(ROW_PREFIX) && key.length > 1) {
    return { kind: 'row', row: { key: key.subarray(1), value } };
  }
  const fields = parseFields(value);
  if (name === HEAD_KEY) {
    const format = fields?.['format'];
    if (typeof format === 'number' && format !== BACKUP_FORMAT) {
      return `unsupported backup format ${format}; this build supports up to ${BACKUP_FORMAT}`;
    }
    const head = fields === null ? null : validateHeader(fields);
    return head === null ? 'invalid backup header' : { kind: 'head', head };
  }
  if (name !== SUM_KEY || !isNumber(fields?.['versions'], 0))
    return `unknown backup record ${name}`;
  const { versions, hash } = fields as unknown as BackupSummary;
  return { kind: 'sum', sum: { versions, hash: isNumber(hash, 0) ? hash : null } };
}

/** Encodes the leaf at `HEADER_PAGE`, including its overflow pages. */
export function encodeBackupHeader(head: BackupHeader): Uint8Array {
  return encodeLeaf(HEADER_PAGE, [jsonRow(HEAD_KEY, { format: BACKUP_FORMAT, ...head })]);
}

/**
 * Decodes the header from the start of a possibly incomplete file. Null if it is missing or
 * invalid.
 */
export function decodeBackupHeader(bytes: Uint8Array): BackupHeader | null {
  const rows = leafRows(bytes.subarray(HEADER_PAGE * PAGE_BYTES));
  const [first] = rows.ok ? rows.value : [];
  const row = first === undefined ? null : decodeConclaveRow(first);
  return row !== null && typeof row === 'object' && row.kind === 'head' ? row.head : null;
}

/** Validates the fields of a header, which are the same in formats 1 and 2. */
export function validateHeader(fields: Record<string, unknown>): BackupHeader | null {
  const hex = (name: string): boolean => /^[0-9a-f]{1,16}$/.test(String(fields[name]));
  if (!hex('id') || !hex('clusterId') || !hex('memberId')) return null;
  for (const name of ['index', 'term', 'revision', 'stateFormat', 'feature', 'createdMs']) {
    if (!isNumber(fields[name], 0)) return null;
  }
  if (!isNumber(fields['compactRevision'], -1) || typeof fields['version'] !== 'string')
    return null;
  if (!Array.isArray(fields['members'])) return null;
  return fields as unknown as BackupHeader;
}

/** Returns null unless the bytes are a JSON object. */
export function parseFields(bytes: Uint8Array): Record<string, unknown> | null {
  try {
    const fields = JSON.parse(decodeUtf8(bytes)) as unknown;
    return typeof fields === 'object' ? (fields as Record<string, unknown> | null) : null;
  } catch {
    return null;
  }
}

/** The complete rows of the small buckets, by bucket name and in key order. */
export type BackupTables = ReadonlyMap<ByteString, readonly BoltRow[]>;

/** Returns an upper bound on the file's pages, given upper bounds on the rows and their bytes. */
export function backupPages(
  headPages: number,
  tables: BackupTables,
  rows: number,
  bytes: number,
  sections: number,
): number {
  // Two meta pages, the header, the root, and a leaf and a branch for `sum`.
  let pages = 2 + headPages + 3;
  for (const table of tables.values()) {
    const length = table.reduce((sum, row) => sum + rowBytes(row), PAGE_HEAD_BYTES);
    pages += Math.ceil(length / PAGE_BYTES);
  }
  const stored = bytes + rows * (rowBytes(EMPTY_ROW) + ROW_PREFIX.length);
  // Two consecutive leaves of one section always hold more than LEAF_BYTES.
  const leaves = Math.min(rows, sections + Math.ceil((2 * stored) / LEAF_BYTES));
  const branches = Math.ceil((leaves * BRANCH_BYTES) / PAGE_BYTES);
  return pages + Math.ceil(stored / PAGE_BYTES) + leaves + branches;
}

/**
 * Encodes the trailer that starts at `page`, and the root, the last of `pages`. Null if they do not
 * fit.
 */
export function encodeBackupTrailer(
  page: number,
  pages: number,
  trees: ReadonlyMap<ByteString, BranchBuilder>,
  tables: BackupTables,
  sum: BackupSummary,
): { readonly rest: Uint8Array; readonly root: Uint8Array } | null {
  const parts: Uint8Array[] = [];
  const buckets = new Map<ByteString, number | null>();
  let next = page;
  const put = (part: Uint8Array): void => {
    parts.push(part);
    next += part.length / PAGE_BYTES;
  };
  const leaf = (rows: readonly BoltRow[]): PageRef => {
    const reference = { key: (rows[0] as BoltRow).key, page: next };
    put(encodeLeaf(next, rows));
    return reference;
  };
  for (const [name, rows] of tables) buckets.set(name, rows.length === 0 ? null : leaf(rows).page);
  for (const [name, builder] of trees) {
    if (name === CONCLAVE_BUCKET) builder.add(leaf([jsonRow(SUM_KEY, sum)]));
    if (builder.isEmpty) buckets.set(name, null);
    else {
      const tree = builder.finish(next);
      for (const branch of tree.pages) put(branch);
      buckets.set(name, tree.root);
    }
  }
  if (next >= pages) return null;
  return { rest: concatBytes(parts), root: encodeRoot(pages - 1, buckets) };
}

/** The header is the first leaf of its bucket. */
export function headerLeaf(): PageRef {
  return { key: encodeUtf8(HEAD_KEY), page: HEADER_PAGE };
}

const EMPTY_ROW: BoltRow = { key: EMPTY_BYTES, value: EMPTY_BYTES };

function jsonRow(key: string, value: object): BoltRow {
  return { key: encodeUtf8(key), value: encodeUtf8(JSON.stringify(value)) };
}

function isNumber(value: unknown, min: number): value is number {
  return Number.isSafeInteger(value) && (value as number) >= min;
}

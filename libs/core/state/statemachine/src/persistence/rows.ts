/**
 * The format of this package's rows in the engine.
 *
 *     'M' + name                   metadata: format, applied index and term, conf state,
 *                                  cluster version, feature number, conclave.UpgradeRow,
 *                                  recovery (stamp, pending request and its highest revision),
 *                                  its effects (term offset, missing standbys)
 *     'm' + id(8)                  member: conclave.MemberRow
 *     'x' + id(8)                  removed member ID; empty value
 *     'a' + member(8) + alarm(8)   alarm; empty value
 *     'l' + id(8)                  lease: leasepb.Lease
 *     's' + session(8)             session: conclave.SessionRow
 *     'S' + session(8)             session of a client: conclave.SessionRow
 *     'S'                          the horizon of those sessions, in Unix milliseconds
 *     'A'                          auth enabled (0 or 1) and revision, after the first change
 *     'u' + name                   user: authpb.User
 *     'r' + name                   role: authpb.Role
 *     'R'                          revoked certificates: conclave.Revocations
 *     'I'                          import in progress: conclave.ImportRow
 *     'V' v2 index and counters: conclave.V2HeadRow, after the first change
 *     'n' + path                   v2 key or directory: conclave.V2NodeRow
 *     'h' + index(8)               v2 event: conclave.V2EventRow
 *     'q' + prefix                 quota: conclave.QuotaLimits
 *     'B'                          timeline of the continuous backup: conclave.TimelineStart
 *     'T'                          present while the log continues that timeline; empty value
 *     'E' + index(8)               epoch: term(8) and ID(8); ID 0 marks forgotten epochs
 *
 * Numbers are big-endian, so the rows of a kind sort by ID. The `mvcc` package has its own rows and
 * format version. The engine adds a checksum to each row.
 */
import {
  type EngineReader,
  type EngineRow,
  type Index,
  NUMBER_MAX,
  type Term,
  announceAllocation,
  encodeUtf8,
} from '@conclave/base';
import { FIRST_PAGE_ROWS, Slab, nextPageRows, rowAfter } from '@conclave/mvcc';
import { type ConfState, DecodeError, type SnapshotMeta, decodeConfState } from '@conclave/wire';

/** The format version of these rows. A state with another version is rejected. */
export const STATE_FORMAT = 1;

/** A batch can have tens of thousands of leases, and a separate buffer costs far more than a key. */
const ID_KEYS = new Slab();

/** The first key byte of each kind of row, in load order. */
export const RowKind = {
  META: 0x4d,
  ALARM: 0x61,
  LEASE: 0x6c,
  MEMBER: 0x6d,
  SESSION: 0x73,
  CLIENT_SESSION: 0x53,
  REMOVED: 0x78,
  AUTH: 0x41,
  USER: 0x75,
  ROLE: 0x72,
  IMPORT: 0x49,
  V2_HEAD: 0x56,
  V2_NODE: 0x6e,
  V2_EVENT: 0x68,
  QUOTA: 0x71,
  TIMELINE: 0x42,
  TIMELINE_OPEN: 0x54,
  EPOCH: 0x45,
  REVOCATIONS: 0x52,
} as const;

export const MetaKey = {
  FORMAT: metaKey('format'),
  APPLIED: metaKey('applied'),
  CONF_STATE: metaKey('conf-state'),
  CLUSTER_VERSION: metaKey('cluster-version'),
  FEATURE: metaKey('feature'),
  UPGRADE: metaKey('upgrade'),
  RECOVERY: metaKey('recovery'),
  RECOVERY_EFFECTS: metaKey('recovery-effects'),
} as const;

function metaKey(name: string): Uint8Array {
  return encodeUtf8(`M${name}`);
}

export function idKey(kind: number, ...ids: readonly bigint[]): Uint8Array {
  const key = ID_KEYS.cut(1 + 8 * ids.length);
  const view = new DataView(key.buffer, key.byteOffset);
  key[0] = kind;
  for (let i = 0; i < ids.length; i++)
    view.setBigUint64(1 + 8 * i, BigInt.asUintN(64, ids[i] as bigint));
  return key;
}

export function memberKey(id: bigint): Uint8Array {
  return idKey(RowKind.MEMBER, id);
}

export function removedKey(id: bigint): Uint8Array {
  return idKey(RowKind.REMOVED, id);
}

export function alarmKey(memberId: bigint, alarm: number): Uint8Array {
  return idKey(RowKind.ALARM, memberId, BigInt(alarm));
}

export function leaseKey(id: bigint): Uint8Array {
  return idKey(RowKind.LEASE, id);
}

export function numberKey(kind: number, n: number): Uint8Array {
  return idKey(kind, BigInt(n));
}

export const AUTH_KEY = new Uint8Array([RowKind.AUTH]);
export const IMPORT_KEY = new Uint8Array([RowKind.IMPORT]);
export const V2_HEAD_KEY = new Uint8Array([RowKind.V2_HEAD]);

export function userKey(name: string): Uint8Array {
  return nameKey(RowKind.USER, name);
}

export function roleKey(name: string): Uint8Array {
  return nameKey(RowKind.ROLE, name);
}

/** Returns `kind` followed by the UTF-8 bytes of `name`. */
export function nameKey(kind: number, name: string): Uint8Array {
  const bytes = encodeUtf8(name);
  const key = new Uint8Array(1 + bytes.length);
  key[0] = kind;
  key.set(bytes, 1);
  return key;
}

/** Returns the n-th ID in a row key, or null if the key does not hold exactly `ids` IDs. */
export function keyId(key: Uint8Array, n: number, ids: number): bigint | null {
  if (key.length !== 1 + 8 * ids) return null;
  return new DataView(key.buffer, key.byteOffset, key.length).getBigUint64(1 + 8 * n);
}

/** Encodes each number as 8 big-endian bytes. */
export function encodeNumbers(...numbers: readonly number[]): Uint8Array {
  const out = new Uint8Array(8 * numbers.length);
  const view = new DataView(out.buffer);
  for (let i = 0; i < numbers.length; i++) view.setBigUint64(8 * i, BigInt(numbers[i] as number));
  return out;
}

/** Decodes `count` numbers. Returns null if the length is wrong or a number is too large. */
export function decodeNumbers(bytes: Uint8Array, count: number): readonly number[] | null {
  if (bytes.length !== 8 * count) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const out: number[] = [];
  for (let i = 0; i < count; i++) {
    const n = view.getBigUint64(8 * i);
    if (n > BigInt(NUMBER_MAX)) return null;
    out.push(Number(n));
  }
  return out;
}

const PAGE_ROWS_MAX = 1_000;
const PAGE_BYTES = 1024 * 1024;

/** Visits all rows of each kind, in order. `visit` returns an error message to stop, or null. */
export function scanRows(
  reader: EngineReader,
  kinds: readonly number[],
  visit: (kind: number, row: EngineRow) => string | null,
  done: (failure: string | null) => void,
): void {
  const [kind, ...rest] = kinds;
  if (kind === undefined) return done(null);
  const hi = new Uint8Array([kind + 1]);
  const step = (lo: Uint8Array, limit: number): void => {
    reader.scan(lo, hi, limit, (failure, rows) => {
      if (failure !== null) return done(`${failure.code}: ${failure.message}`);
      for (const row of rows) {
        announceAllocation(row.value.length);
        const error = visit(kind, row);
        if (error !== null) return done(error);
      }
      const last = rows[rows.length - 1];
      if (last === undefined || rows.length < limit) scanRows(reader, rest, visit, done);
      else step(rowAfter(last.key), nextPageRows(rows, PAGE_BYTES, PAGE_ROWS_MAX));
    });
  };
  const hasValues = kind === RowKind.V2_NODE || kind === RowKind.V2_EVENT;
  step(new Uint8Array([kind]), hasValues ? FIRST_PAGE_ROWS : PAGE_ROWS_MAX);
}

/** The contents of the metadata rows. `format` is null for an empty state. */
export interface StateMeta {
  readonly format: number | null;
  readonly index: Index;
  readonly term: Term;
  readonly confState: ConfState;
  readonly clusterVersion: Uint8Array;
  readonly feature: number;
}

export const EMPTY_CONF_STATE: ConfState = Object.freeze({
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
});

/** Reads and validates the metadata rows of an engine or an engine snapshot. */
export function readStateMeta(
  reader: EngineReader,
  done: (failure: string | null, meta: StateMeta | null) => void,
): void {
  const keys = [
    MetaKey.FORMAT,
    MetaKey.APPLIED,
    MetaKey.CONF_STATE,
    MetaKey.CLUSTER_VERSION,
    MetaKey.FEATURE,
  ];
  reader.get(keys, (failure, values) => {
    if (failure !== null) return done(`${failure.code}: ${failure.message}`, null);
    const result = parseMeta(values);
    if (typeof result === 'string') done(result, null);
    else done(null, result);
  });
}

function parseMeta(values: readonly (Uint8Array | null)[]): StateMeta | string {
  const [format, applied, conf, version, feature] = values;
  const formats = format == null ? null : decodeNumbers(format, 1);
  if (format != null && formats === null) return 'state: invalid format version';
  if (formats !== null && formats[0] !== STATE_FORMAT) {
    return `state: unsupported format ${formats[0]}; this build supports format ${STATE_FORMAT}`;
  }
  if (formats === null && (applied ?? conf ?? version ?? feature) != null) {
    return 'state: missing format version';
  }
  const position = applied == null ? [0, 0] : decodeNumbers(applied, 2);
  const features = feature == null ? [0] : decodeNumbers(feature, 1);
  if (position === null || features === null) return 'state: invalid metadata row';
  let confState = EMPTY_CONF_STATE;
  try {
    if (conf != null) confState = decodeConfState(conf);
  } catch (error) {
    if (error instanceof DecodeError) return `state: configuration: ${error.message}`;
    throw error;
  }
  return {
    format: formats === null ? null : (formats[0] as number),
    index: position[0] as number,
    term: position[1] as number,
    confState,
    clusterVersion: version ?? new Uint8Array(0),
    feature: features[0] as number,
  };
}

/**
 * Reads a snapshot's log position from its own rows, so that it always matches the streamed data.
 * Fails for a state with no applied entries.
 */
export function readSnapshotHead(
  reader: EngineReader,
  done: (
    failure: string | null,
    meta: (SnapshotMeta & { readonly feature: number }) | null,
  ) => void,
): void {
  readStateMeta(reader, (failure, meta) => {
    if (failure !== null || meta === null)
      return done(failure ?? 'state: cannot read metadata', null);
    if (meta.format === null || meta.index === 0)
      return done('state: no entries have been applied', null);
    const { index, term, confState, feature } = meta;
    done(null, { index, term, confState, feature });
  });
}

/**
 * Maps the state to the buckets of an etcd database, for backups.
 *
 * Some rows are copied directly (`ETCD_ROWS`), and the small buckets are generated. `CONCLAVE_ROWS`
 * covers the remaining rows that a restore needs, for which etcd has no bucket.
 */
import {
  type ByteString,
  EMPTY_BYTES,
  type EngineReader,
  type EngineRow,
  assertDefined,
  compareBytes,
  encodeUtf8,
  hexId,
} from '@conclave/base';
import { EtcdBucket, encodeKeyRevision } from '@conclave/bbolt';
import { STORE_KINDS, VERSION_KIND, readEtcdCompactions } from '@conclave/mvcc';
import {
  AlarmMember,
  type AlarmType,
  type ConfState,
  DecodeError,
  MemberRow,
  type MembershipMember,
} from '@conclave/wire';
import { survivesRestore } from './restored-state.js';
import {
  RowKind,
  type StateMeta,
  decodeNumbers,
  encodeNumbers,
  keyId,
  readStateMeta,
  scanRows,
} from '../persistence/rows.js';

/** The rows whose first key byte is in [lo, hi). */
export interface RowRange {
  readonly lo: number;
  /** At most 256. */
  readonly hi: number;
}

/** Rows that equal those of an etcd bucket, apart from the first byte of the key. */
export const ETCD_ROWS: readonly (RowRange & { readonly bucket: ByteString })[] = [
  ofKind(EtcdBucket.lease, RowKind.LEASE),
  ofKind(EtcdBucket.authUsers, RowKind.USER),
  ofKind(EtcdBucket.authRoles, RowKind.ROLE),
  ofKind(EtcdBucket.key, VERSION_KIND),
];

/** Rows that only Conclave can restore. */
export const CONCLAVE_ROWS: readonly RowRange[] = ownRows();

/**
 * The only storage schema that every etcd from 3.4 on opens: recent 3.4 releases panic on a newer
 * one, and 3.6 and later upgrade it at start. It consists of 3.4's rows, `term` and `confState`.
 */
const STORAGE_VERSION = '3.5.0';

/**
 * etcd's tools drop `CONCLAVE_ROWS`, but preserve unknown keys in the `meta` bucket. This one lets a
 * cluster that they restored continue its continuous backup.
 */
export const TIMELINE_META_KEY = 'conclaveTimeline';

/** The sorted rows of each small bucket. */
export type EtcdTables = ReadonlyMap<ByteString, readonly EngineRow[]>;

export function readEtcdTables(
  reader: EngineReader,
  done: (failure: string | null, tables: EtcdTables | null) => void,
): void {
  readStateMeta(reader, (failure, meta) => {
    if (meta === null) return done(failure, null);
    readEtcdCompactions(reader, (broken, scheduled, finished) => {
      if (broken !== null) return done(broken, null);
      const rows = metaRows(meta);
      if (scheduled >= 0) rows.push(textRow('scheduledCompactRev', encodeKeyRevision(scheduled)));
      if (finished >= 0) rows.push(textRow('finishedCompactRev', encodeKeyRevision(finished)));
      const tables = new Map<ByteString, EngineRow[]>([
        [EtcdBucket.meta, rows],
        // No `clusterVersion`: etcd 3.6 and later panic if it is above their own version. Without
        // it, the restored cluster determines its version as a new cluster does.
        [EtcdBucket.cluster, []],
      ]);
      for (const { bucket } of TABLES) tables.set(bucket, tables.get(bucket) ?? []);
      const kinds = TABLES.map(({ kind }) => kind);
      const visit = addRow.bind(null, tables);
      scanRows(reader, kinds, visit, (error) => {
        for (const table of tables.values()) table.sort((a, b) => compareBytes(a.key, b.key));
        done(error, error === null ? tables : null);
      });
    });
  });
}

/** The row kinds that produce small buckets. `rows` may throw DecodeError. */
const TABLES: readonly {
  readonly kind: number;
  readonly bucket: ByteString;
  rows(row: EngineRow): readonly EngineRow[];
}[] = [
  { kind: RowKind.MEMBER, bucket: EtcdBucket.members, rows: memberRows },
  {
    kind: RowKind.REMOVED,
    bucket: EtcdBucket.membersRemoved,
    rows: ({ key }) => [textRow(hexId(keyId(key, 0, 1) ?? 0n), encodeUtf8('removed'))],
  },
  { kind: RowKind.ALARM, bucket: EtcdBucket.alarm, rows: alarmRows },
  { kind: RowKind.AUTH, bucket: EtcdBucket.auth, rows: authRows },
  {
    kind: RowKind.TIMELINE,
    bucket: EtcdBucket.meta,
    rows: ({ value }) => [textRow(TIMELINE_META_KEY, value.slice())],
  },
];

/** Adds a row to the table for its kind. Returns an error message, or null. */
function addRow(tables: Map<ByteString, EngineRow[]>, kind: number, row: EngineRow): string | null {
  const table = assertDefined(
    TABLES.find((one) => one.kind === kind),
    'a scanned row has a table',
  );
  try {
    tables.get(table.bucket)?.push(...table.rows(row));
    return null;
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return `state: invalid row in bucket ${table.bucket}: ${error.message}`;
  }
}

function metaRows({ index, term, confState }: StateMeta): EngineRow[] {
  return [
    textRow('consistent_index', encodeNumbers(index)),
    textRow('term', encodeNumbers(term)),
    textRow('confState', encodeUtf8(confStateText(confState))),
    textRow('storageVersion', encodeUtf8(STORAGE_VERSION)),
  ];
}

function confStateText(conf: ConfState): string {
  const lists = [
    ['voters', conf.voters],
    ['learners', conf.learners],
    ['voters_outgoing', conf.votersOutgoing],
    ['learners_next', conf.learnersNext],
  ] as const;
  const fields = lists.filter(([, ids]) => ids.length > 0);
  const texts = fields.map(([name, ids]) => `"${name}":[${ids.join(',')}]`);
  return `{${[...texts, `"auto_leave":${conf.autoLeave}`].join(',')}}`;
}

function memberRows({ value }: EngineRow): readonly EngineRow[] {
  const { member, leaving } = MemberRow.decode(value);
  if (member === null || leaving) return [];
  return [textRow(hexId(member.ID), encodeUtf8(memberText(member)))];
}

/** Uses Go's field names and order. JSON.stringify cannot write the 64-bit ID. */
function memberText({ ID, raftAttributes, memberAttributes }: MembershipMember): string {
  const peerURLs = raftAttributes?.peerUrls ?? [];
  const name = memberAttributes?.name ?? '';
  const clientURLs = memberAttributes?.clientUrls ?? [];
  const learner = raftAttributes?.isLearner === true ? { isLearner: true } : {};
  const rest = JSON.stringify({ peerURLs, ...learner, name, clientURLs });
  return `{"id":${BigInt.asUintN(64, ID)},${rest.slice(1)}`;
}

function alarmRows({ key }: EngineRow): readonly EngineRow[] {
  const memberID = keyId(key, 0, 2) ?? 0n;
  const alarm = Number(keyId(key, 1, 2) ?? 0n) as AlarmType;
  return [{ key: AlarmMember.encode({ memberID, alarm }), value: EMPTY_BYTES }];
}

function authRows({ value }: EngineRow): readonly EngineRow[] {
  const [enabled, revision] = decodeNumbers(value, 2) ?? [0, 0];
  return [
    textRow('authEnabled', new Uint8Array([enabled as number])),
    textRow('authRevision', encodeNumbers(revision as number)),
  ];
}

function textRow(key: string, value: Uint8Array): EngineRow {
  return { key: encodeUtf8(key), value };
}

function ofKind(bucket: ByteString, kind: number): RowRange & { readonly bucket: ByteString } {
  return { bucket, lo: kind, hi: kind + 1 };
}

function ownRows(): readonly RowRange[] {
  const made = new Set([...STORE_KINDS, RowKind.AUTH, ...ETCD_ROWS.map(({ lo }) => lo)]);
  const isOwn = (kind: number): boolean =>
    !made.has(kind) && survivesRestore({ key: new Uint8Array([kind]), value: EMPTY_BYTES });
  const ranges: { lo: number; hi: number }[] = [];
  for (let kind = 0; kind < 256; kind++) {
    const last = ranges.at(-1);
    if (!isOwn(kind)) continue;
    if (last?.hi === kind) last.hi++;
    else ranges.push({ lo: kind, hi: kind + 1 });
  }
  return ranges;
}

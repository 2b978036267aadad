/** The JSON objects of an archive, and the parts of a full backup. */
import { type EngineRow, type Index, type Revision, encodeUtf8 } from '@conclave/base';
import {
  type BackupHeader,
  RowParser,
  STREAM_START,
  parseFields,
  validateHeader,
} from '@conclave/snapshot';

export const ARCHIVE_FORMAT = 1;
/** Above any request size. The envelope has authenticated the length of a row. */
const ROW_BYTES_MAX = 2 ** 31;

/** The contents of `ARCHIVE_MARKER`. */
export interface ArchiveMarker {
  /** Shared by the cluster that created the archive and all clusters restored from it. */
  readonly id: string;
}

export interface RetentionPolicy {
  /** How far back the archive must reach. 0 retains everything. */
  readonly maxAgeMs: number;
  /** The number of full backups that are retained whatever their age. The default is 1. */
  readonly fullBackupsMin?: number;
}

/** A full backup exists once its manifest does, which is written after its parts. */
export interface FullBackupManifest {
  readonly head: BackupHeader;
  /** HashKV at the header's revision and compact revision, or null if it was not computed. */
  readonly hash: number | null;
  /** The number of rows in all parts. */
  readonly rows: number;
  /** The CRC-32C of the data of the entry at the header's index, or null if it is unknown. */
  readonly entryCrc: number | null;
  /** The retention settings of the cluster. A stored record may lack these and `entryCrc`. */
  readonly retention: RetentionPolicy | null;
}

/** The entries of a timeline up to `index`, and its segments up to `timeMs`, were left behind. */
export interface Superseded {
  readonly index: Index;
  readonly timeMs: number;
  /** The timelines with which its cluster must not have overlapped. */
  readonly byIds: readonly string[];
}

/** How a timeline started. A stored record may have only `createdMs`. */
export interface TimelineRecord {
  /** Unix time. */
  readonly createdMs: number | null;
  /** The origin of the cluster's timeline (ADR 23) as 16 hex digits. Null if it had none. */
  readonly origin: string | null;
  /** The log entry that started the timeline, or 0. */
  readonly startIndex: Index;
  /** True if no client had changed the state since it was restored from the parent. */
  readonly isCopy: boolean;
  /** The revisions up to this one are the same in the parent. Null if that is unknown. */
  readonly sharedRevision: Revision | null;
  /** For each timeline that a restore left behind, by ID, the last entry that the archive held. */
  readonly supersedes: Readonly<Record<string, Index>> | null;
  /** What its ancestors had superseded, by ID. It applies once the parent has been deleted. */
  readonly inherits: Readonly<Record<string, Superseded>>;
}

/** Encodes a marker, a manifest or a timeline. Missing ranges have records too, for operators to read. */
export function encodeRecord(fields: object): Uint8Array {
  return encodeUtf8(JSON.stringify({ format: ARCHIVE_FORMAT, ...fields }));
}

/** Like the other decoders, it returns an error message for invalid input. */
export function decodeMarker(bytes: Uint8Array): ArchiveMarker | string {
  const fields = decodeRecord(bytes);
  if (typeof fields === 'string') return fields;
  const { id } = fields;
  return typeof id === 'string' && /^[0-9a-f]{16}$/.test(id)
    ? { id }
    : 'invalid ID of the continuous backup';
}

export function decodeManifest(bytes: Uint8Array): FullBackupManifest | string {
  const fields = decodeRecord(bytes);
  if (typeof fields === 'string') return fields;
  const { hash, rows, entryCrc } = fields;
  const { maxAgeMs, fullBackupsMin } = { ...(fields['retention'] as Record<string, unknown>) };
  const head = validateHeader({ ...(fields['head'] as object) });
  if (head === null || typeof rows !== 'number') return 'invalid manifest';
  const retention =
    typeof maxAgeMs === 'number'
      ? { maxAgeMs, fullBackupsMin: numberOf(fullBackupsMin) ?? 1 }
      : null;
  return { head, hash: numberOf(hash), rows, entryCrc: numberOf(entryCrc), retention };
}

function numberOf(field: unknown): number | null {
  return typeof field === 'number' ? field : null;
}

/** A record that is missing or invalid has default values, because a restore can do without it. */
export function decodeTimelineRecord(bytes: Uint8Array | null): TimelineRecord {
  const fields = bytes === null ? 'missing' : decodeRecord(bytes);
  const { createdMs, origin, startIndex, isCopy, sharedRevision, supersedes, inherits } =
    typeof fields === 'string' ? ({} as Record<string, unknown>) : fields;
  const hasIndexes =
    supersedes instanceof Object && Object.values(supersedes).every(Number.isSafeInteger);
  return {
    createdMs: numberOf(createdMs),
    origin: typeof origin === 'string' && /[^0]/.test(origin) ? origin : null,
    startIndex: numberOf(startIndex) ?? 0,
    sharedRevision: numberOf(sharedRevision),
    isCopy: isCopy === true,
    supersedes: hasIndexes ? (supersedes as Record<string, Index>) : null,
    inherits: Object.fromEntries(
      Object.entries({ ...(inherits as object) }).filter(([, one]) => isSuperseded(one)),
    ) as Record<string, Superseded>,
  };
}

function isSuperseded(field: unknown): boolean {
  const { index, timeMs, byIds } = { ...(field as Record<string, unknown>) };
  const hasIds = Array.isArray(byIds) && byIds.every((id) => /^[0-9a-f]{16}$/.test(String(id)));
  return hasIds && Number.isSafeInteger(index) && typeof timeMs === 'number';
}

/** Returns views of a part's rows. Together, the parts hold every row of the engine in key order. */
export function decodePart(bytes: Uint8Array): readonly EngineRow[] | string {
  const decoder = new PartDecoder(bytes.length);
  const rows = decoder.push(bytes);
  return typeof rows === 'string' ? rows : (decoder.end() ?? rows);
}

/** Decodes a part that arrives in chunks. */
export class PartDecoder {
  readonly #parser: RowParser;

  constructor(rowBytesMax = ROW_BYTES_MAX) {
    this.#parser = new RowParser(STREAM_START, rowBytesMax);
  }

  /** Returns the rows that end in `chunk`, or an error message. */
  push(chunk: Uint8Array): readonly EngineRow[] | string {
    const parsed = this.#parser.push(chunk);
    return parsed.ok ? parsed.rows : parsed.text;
  }

  /** Returns an error message, or null. */
  end(): string | null {
    return this.#parser.atRowBoundary ? null : 'the last row is incomplete';
  }
}

function decodeRecord(bytes: Uint8Array): Record<string, unknown> | string {
  const fields = parseFields(bytes);
  const format = fields?.['format'];
  if (fields === null || typeof format !== 'number')
    return 'invalid record of the continuous backup';
  if (format === ARCHIVE_FORMAT) return fields;
  return `unsupported continuous backup format ${format}; this build supports format ${ARCHIVE_FORMAT}`;
}

/**
 * The file `member/join`: a header line with the format version and a CRC-32C, and a line of JSON.
 * It is written before the member has any other data, and is lost or moved together with that data.
 *
 * An unreadable record counts as absent. That is safe, because a new incarnation is part of no
 * bootstrap decision.
 */
import { isDamage } from '@conclave/base';
import type { TimelinePosition } from '@conclave/wire';
import { type BootstrapDecision, COMMITTED_SCHEMA, DECISION_SCHEMA } from './join-messages.js';
import {
  count,
  decodeChecked,
  encodeChecked,
  flag,
  id,
  nullable,
  object,
  oneOf,
  optional,
  text,
} from './json-schema.js';

const HEADER = 'conclave-join 1';
const MESSAGE_LENGTH_MAX = 1_000;

export interface JoinStore {
  read(): Uint8Array | null;
  /** Replaces the record atomically and durably, or throws. */
  write(bytes: Uint8Array): void;
}

/** Why a member cannot run on its data. */
export interface UnusableData {
  /** `rolled-back` is the stored name for reverted data. */
  readonly cause: 'corrupt' | 'rolled-back' | 'removed';
  readonly message: string;
  /** The code of the error, for the log. It is not stored. */
  readonly code?: string | undefined;
  /** Only a cluster that has this entry may replace the data. Absent if it is unknown. */
  readonly committed?: TimelinePosition | undefined;
}

export interface JoinRecord {
  /** The incarnation that the data directory will have. It is reset to 0 before the member runs. */
  readonly incarnation: bigint;
  readonly decision: BootstrapDecision | null;
  /** A digest of the flags that `decision` came from. Without it, any flags match. */
  readonly flagsDigest?: number | undefined;
  /** The restore flags that created the cluster. Initial members have them in `decision` instead. */
  readonly createdWith?: string | undefined;
  /** Whether this member requests its own promotion while it is a learner. */
  readonly promotes: boolean;
  /** Whether a member of the same name was removed for this one, which then replaces no other. */
  readonly isSuccessor?: boolean | undefined;
  /** Whether the data was started as a copy, and has no backup of its own yet. */
  readonly isCopy?: boolean | undefined;
  /** The `--name` under which another member has run while this one waited. See `Namesake`. */
  readonly duplicateName?: string | undefined;
  /** The `--unsafe-skip-entry` with which this data was last forced. See `entryToSkipAgain`. */
  readonly skippedEntry?: string | undefined;
  readonly unusable: UnusableData | null;
}

const SCHEMA = object<JoinRecord>({
  incarnation: id,
  decision: nullable(DECISION_SCHEMA),
  flagsDigest: optional(count),
  createdWith: optional(text),
  promotes: flag,
  isSuccessor: optional(flag),
  isCopy: optional(flag),
  duplicateName: optional(text),
  skippedEntry: optional(text),
  unusable: nullable(
    object<Omit<UnusableData, 'code'>>({
      cause: oneOf('corrupt', 'rolled-back', 'removed'),
      message: text,
      committed: COMMITTED_SCHEMA,
    }),
  ),
});

export function newJoinRecord(incarnation: bigint): JoinRecord {
  return { incarnation, decision: null, promotes: false, unusable: null };
}

export function readJoinRecord(store: Pick<JoinStore, 'read'>): JoinRecord | null {
  const bytes = store.read();
  return bytes && decodeChecked(HEADER, SCHEMA, bytes);
}

export function writeJoinRecord(store: JoinStore, record: JoinRecord): void {
  store.write(encodeChecked(HEADER, record));
}

/** Records damage that the next start might not detect again. Null clears the mark. */
export function markUnusable(store: JoinStore, given: UnusableData | null): void {
  const unusable = given && {
    ...given,
    code: undefined,
    message: given.message.slice(0, MESSAGE_LENGTH_MAX),
  };
  writeJoinRecord(store, { ...(readJoinRecord(store) ?? newJoinRecord(0n)), unusable });
}

/**
 * Classifies a failure to open or read the data. Returns null unless the data itself is damaged: an
 * I/O error, a lock, a missing volume or a newer format is no reason to abandon it.
 */
export function damageOf(error: {
  readonly message: string;
  readonly code?: unknown;
}): UnusableData | null {
  const { code, message } = error;
  return isDamage(error)
    ? { cause: 'corrupt', message, code: typeof code === 'string' ? code : undefined }
    : null;
}

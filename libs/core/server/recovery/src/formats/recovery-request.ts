/**
 * The file `recovery-request`, which `conclavectl recover` leaves beside `member` (ADR 38): a header line
 * with the format version and a CRC-32C, and a line of JSON. The next start removes it.
 */
import type { Index, Term } from '@conclave/base';
import { GAP_MODES, type GapMode } from '@conclave/statemachine';
import type { BootstrapFlags } from './identities.js';
import {
  count,
  decodeChecked,
  encodeChecked,
  id,
  list,
  nullable,
  object,
  oneOf,
  text,
} from './json-schema.js';

export const REQUEST_FILE = 'recovery-request';
const HEADER = 'conclave-recovery-request 1';
/** A request that is older leaves existing data alone, because the operator's findings are outdated. */
export const REQUEST_LIFETIME_MS = 3_600_000;

export const RECOVERY_ACTIONS = ['rejoin', 'continue', 'restore'] as const;
export type RecoveryAction = (typeof RECOVERY_ACTIONS)[number];

/** The reasons to refuse an action. An operator overrides each one by name. */
export const RISKS = [
  'live-quorum',
  'no-quorum',
  'lost-writes',
  'other-cluster',
  'needless',
  'other-members',
] as const;
export type Risk = (typeof RISKS)[number];

/** Identifies the data that the operator saw. */
export interface SeenData {
  /** 0 if the identity is unreadable. */
  readonly incarnation: bigint;
  /** Null if the log is unreadable, or if it still grows because the member has a leader. */
  readonly last: { readonly index: Index; readonly term: Term } | null;
}

export interface RestorePoint {
  /** For messages. Members restore together only if their labels are equal. */
  readonly label: string;
  /** The argument of `StartupDisk.restore`. */
  readonly value: string;
}

export interface RecoveryRequest {
  readonly action: RecoveryAction;
  /** The name and URLs distinguish this member from one with a copy of its directory. */
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly createdMs: number;
  /** Null if the directory was empty. */
  readonly data: SeenData | null;
  readonly accepted: readonly Risk[];
  /** For `rejoin`: the other members of the cluster. */
  readonly members: BootstrapFlags['initialCluster'];
  readonly revisionGap: GapMode;
  /** For `continue`: the ID of a log entry to discard, or empty. */
  readonly skipEntry: string;
  /** Null unless the action is `restore`. */
  readonly point: RestorePoint | null;
}

const SCHEMA = object<RecoveryRequest>({
  action: oneOf(...RECOVERY_ACTIONS),
  name: text,
  peerURLs: list(text),
  createdMs: count,
  data: nullable(
    object<SeenData>({ incarnation: id, last: nullable(object({ index: count, term: count })) }),
  ),
  accepted: list(oneOf(...RISKS)),
  members: list(object({ name: text, peerURLs: list(text) })),
  revisionGap: oneOf(...GAP_MODES),
  skipEntry: text,
  point: nullable(object<RestorePoint>({ label: text, value: text })),
});

export function encodeRecoveryRequest(request: RecoveryRequest): Uint8Array {
  // Only the command checks this risk, and version 1 of the format does not have it.
  const accepted = request.accepted.filter((risk) => risk !== 'other-members');
  return encodeChecked(HEADER, { ...request, accepted });
}

/** Returns null if the file is damaged or has another version. */
export function decodeRecoveryRequest(bytes: Uint8Array): RecoveryRequest | null {
  return decodeChecked(HEADER, SCHEMA, bytes);
}

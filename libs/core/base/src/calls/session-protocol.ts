import type { Metadata } from './request-headers.js';
import { CallerMetadata } from './caller.js';
import type { WriteSequence } from './unary-call.js';

/**
 * Sessions make a retried write apply at most once.
 *
 * A session is a random 64-bit ID, opened through the log before its first write. Each write
 * carries the session, its sequence number, and the lowest sequence number that still awaits a
 * response. The state machine stores the responses from that number on, and returns the stored
 * response for a duplicate.
 */
export const SessionMetadata = {
  /** 16 lowercase hexadecimal digits. For a client, `@` and its start time in 12 digits follow. */
  SESSION: 'conclave-session',
  /** Decimal, starting at 1. */
  SEQUENCE: 'conclave-sequence',
  /** Decimal, and at most the sequence number. */
  LOWEST: 'conclave-lowest',
} as const;

/** Returns a copy of a session's metadata with the write's sequence numbers added. */
export function withWriteSequence(metadata: Metadata, position: WriteSequence | null): Metadata {
  if (position === null) return metadata;
  const own = new Map(metadata);
  own.set(SessionMetadata.SEQUENCE, String(position.sequence));
  own.set(SessionMetadata.LOWEST, String(position.lowest));
  if (position.address !== '') own.set(CallerMetadata.ADDRESS, position.address);
  return own;
}

/** Opens the session named in the metadata. Idempotent. */
export const SESSION_OPEN_METHOD = '/conclave.Session/Open';
/** Closes the session named in the metadata. Idempotent. */
export const SESSION_CLOSE_METHOD = '/conclave.Session/Close';

/** FAILED_PRECONDITION: this attempt was not applied, because the session does not exist. */
export const SESSION_UNKNOWN = 'conclave: session unknown';
/** FAILED_PRECONDITION: this attempt was not applied, because its response was already released. */
export const SEQUENCE_BELOW_MARK = 'conclave: sequence below the lowest unanswered';

/** INVALID_ARGUMENT: this attempt was not applied. */
export const SESSION_MALFORMED = 'conclave: session metadata is malformed';

/** How far a sequence number may be ahead of the lowest unanswered one. */
export const SESSION_WINDOW = 4096;

/** The error for reads while a migration is copying data into the cluster. */
export const IMPORT_IN_PROGRESS =
  'conclave: this cluster is being filled from another one (conclavectl migrate): try again later';

/**
 * Write IDs let a client repeat a write on any gateway or member, and get the first result (ADR 31).
 *
 *     write-id: UUID                   One write.
 *     write-id: UUID/SEQUENCE/LOWEST   A write in a series; the numbers are those of `SessionMetadata`.
 *
 * The UUID names a client session, which the first write opens. It must have version 7, which starts with
 * its creation time. From that time, the cluster can tell a new session from one that it has forgotten.
 */
import type { Metadata } from './request-headers.js';
import { SessionMetadata } from './session-protocol.js';
import { Status, type StatusCode } from './status.js';

export const WRITE_ID = 'write-id';

/**
 * `/etcdserverpb.KV/PutOnce` is `Put` with a write ID. A server that would ignore the ID does not have
 * the method, so it never applies a write that the client may repeat.
 */
export const ONCE_SUFFIX = 'Once';

/** UNIMPLEMENTED: this attempt was not applied. */
export const WRITE_ID_UNSUPPORTED =
  'conclave: write-id requires feature number 12 on all members; run conclavectl upgrade status';
const NOT_CURRENT =
  "conclave: write-id has expired, belongs to another user, or is ahead of the cluster's clock";

/** FAILED_PRECONDITION: this attempt was not applied, but an earlier one may have been. */
export function writeIdNotCurrent(validMs: number): string {
  return `${NOT_CURRENT}; the time for a new ID is ${validMs}`;
}

/** Returns the time in an error from `writeIdNotCurrent`, or null for any other error. */
export function validWriteIdMs(code: StatusCode, message: string): number | null {
  if (code !== Status.FAILED_PRECONDITION || !message.startsWith(NOT_CURRENT)) return null;
  return Number(message.slice(message.lastIndexOf(' ') + 1));
}

const FORMAT =
  /^([\da-f]{8})-([\da-f]{4})-7[\da-f]{3}-([89ab][\da-f]{3})-([\da-f]{12})(?:\/([1-9]\d{0,14})\/([1-9]\d{0,14}))?$/;

/** `random` has at least 19 hexadecimal digits. */
export function formatSessionUuid(startMs: number, random: string): string {
  const time = Math.floor(startMs).toString(16).padStart(12, '0');
  const variant = (8 + (Number.parseInt(random.charAt(3), 16) & 3)).toString(16);
  return `${time.slice(0, 8)}-${time.slice(8)}-7${random.slice(0, 3)}-${variant}${random.slice(4, 7)}-${random.slice(7, 19)}`;
}

/**
 * Converts a write ID to the session metadata of links, or returns null if it is invalid. Members of
 * earlier releases reject the session as malformed, and therefore do not apply the write.
 */
export function withClientSession(metadata: Metadata, writeId: string): Metadata | null {
  const match = FORMAT.exec(writeId.toLowerCase());
  if (match === null) return null;
  const [, high, low, variant, node, sequence = '1', lowest = '1'] = match;
  if (Number(lowest) > Number(sequence)) return null;
  return new Map(metadata)
    .set(SessionMetadata.SESSION, `${variant}${node}@${high}${low}`)
    .set(SessionMetadata.SEQUENCE, sequence)
    .set(SessionMetadata.LOWEST, lowest);
}

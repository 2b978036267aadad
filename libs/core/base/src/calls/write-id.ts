/**
 * Write IDs let a client repeat a write on any gateway or member, and get the first result (ADR 31).
 *
 *     write-id: UUID                   One write.
 *     write-id: UUID/SEQUENCE/LOWEST   A write in a series; the numbers are those of `SessionMetadata`.
 *     write-id: UUID/-                 The same, with both numbers at the end of the message.
 *
 * The SDK uses the last form, because transports are fastest if calls have the same headers. Its trailer
 * is *guarded*: it makes the request invalid for a server that would ignore the ID.
 *
 * The UUID names a client session, which the first write opens. It must have version 7, which starts with
 * its creation time. From that time, the cluster can tell a new session from one that it has forgotten.
 */
import { Status, type StatusCode } from './status.js';
import type { WriteSequence } from './unary-call.js';

export const WRITE_ID = 'write-id';

/**
 * `/etcdserverpb.KV/PutOnce` is `Put` with a write ID. A server that would ignore the ID does not have
 * the method, so it never applies a write that the client may repeat.
 */
export const ONCE_SUFFIX = 'Once';

/** INVALID_ARGUMENT. */
export const WRITE_ID_INVALID = `conclave: ${WRITE_ID} must be a version 7 UUID, or UUID/SEQUENCE/LOWEST with SEQUENCE >= LOWEST >= 1`;

export const WRITE_ID_REUSED = 'conclave: write-id was already used for a different request';

/** UNIMPLEMENTED, from the previous release before finalization: this attempt was not applied. */
export const WRITE_ID_UNSUPPORTED =
  'conclave: write-id requires feature number 12 on all members; run conclavectl upgrade status';
/** The start of the error from `writeIdNotCurrent`. */
export const WRITE_ID_NOT_CURRENT =
  "conclave: write-id has expired, belongs to another user, or is ahead of the cluster's clock";

/** FAILED_PRECONDITION: this attempt was not applied, but an earlier one may have been. */
export function writeIdNotCurrent(validMs: number): string {
  return `${WRITE_ID_NOT_CURRENT}; the time for a new ID is ${validMs}`;
}

/** Returns the time in an error from `writeIdNotCurrent`, or null for any other error. */
export function validWriteIdMs(code: StatusCode, message: string): number | null {
  if (code !== Status.FAILED_PRECONDITION || !message.startsWith(WRITE_ID_NOT_CURRENT)) return null;
  return Number(message.slice(message.lastIndexOf(' ') + 1));
}

const FORMAT =
  /^([\da-f]{8})-([\da-f]{4})-7[\da-f]{3}-([89ab][\da-f]{3})-([\da-f]{12})(?:\/(\d{1,15})\/(\d{1,15})|(\/-))?$/;

/** `random` has at least 19 hexadecimal digits. */
export function formatSessionUuid(startMs: number, random: string): string {
  const time = Math.floor(startMs).toString(16).padStart(12, '0');
  const variant = (8 + (Number.parseInt(random.charAt(3), 16) & 3)).toString(16);
  return `${time.slice(0, 8)}-${time.slice(8)}-7${random.slice(0, 3)}-${variant}${random.slice(4, 7)}-${random.slice(7, 19)}`;
}

export interface ParsedWriteId {
  /** For `SessionMetadata.SESSION`. */
  readonly session: string;
  /** Null if it is at the end of each message. */
  readonly position: WriteSequence | null;
}

/** Returns null if the ID is invalid. */
export function parseWriteId(text: string): ParsedWriteId | null {
  const match = FORMAT.exec(text.toLowerCase());
  if (match === null) return null;
  const [, high, low, variant, node, sequence = '1', lowest = '1', isInMessage] = match;
  const position = positionOf(Number(sequence), Number(lowest));
  const session = `${variant}${node}@${high}${low}`;
  return position && { session, position: isInMessage ? null : position };
}

function positionOf(sequence: number, lowest: number): WriteSequence | null {
  return lowest >= 1 && lowest <= sequence ? { sequence, lowest, address: '' } : null;
}

/** A trailer has three bytes that identify it, and two 32-bit numbers. */
export const WRITE_TRAILER_BYTES = 11;
export const TRAILER_SEQUENCE_MAX = 2 ** 32 - 1;

/** The first bytes of a trailer, in little-endian order, by their effect on a server without write IDs. */
export const TrailerHead = {
  /** Field 2047 with a length of 8. */
  IGNORED: 0x08_7f_fa,
  /** The same with wire type 7, which does not exist. */
  UNDECODABLE: 0x08_7f_ff,
  /** Sets field 1 to 0, and starts field 15 with 64 bits. */
  ZERO_ID: 0x79_00_08,
} as const;
export type TrailerHead = (typeof TrailerHead)[keyof typeof TrailerHead];

/**
 * Returns the trailer of a guarded write. `LeaseRevoke` and `Alarm` stay valid protobuf, because a server
 * up to 0.3.0 would commit an invalid one and then stop for good. No lease has the ID 0, and an alarm
 * request is idempotent.
 */
export function guardOf(method: string): TrailerHead {
  if (method === '/etcdserverpb.Lease/LeaseRevoke') return TrailerHead.ZERO_ID;
  return method === '/etcdserverpb.Maintenance/Alarm'
    ? TrailerHead.IGNORED
    : TrailerHead.UNDECODABLE;
}

/** Fills the last `WRITE_TRAILER_BYTES` of `message`. */
export function setWriteTrailer(
  message: Uint8Array,
  head: TrailerHead,
  sequence: number,
  lowest: number,
): void {
  const at = message.length - WRITE_TRAILER_BYTES;
  setLittleEndian(message, at, 3, head);
  setLittleEndian(message, at + 3, 4, sequence);
  setLittleEndian(message, at + 7, 4, lowest);
}

/** Returns null if the message has no valid trailer. */
export function readWriteTrailer(message: Uint8Array): WriteSequence | null {
  const at = message.length - WRITE_TRAILER_BYTES;
  const head = at < 0 ? 0 : littleEndian(message, at, 3);
  const { IGNORED, UNDECODABLE, ZERO_ID } = TrailerHead;
  if (head !== UNDECODABLE && head !== IGNORED && head !== ZERO_ID) return null;
  return positionOf(littleEndian(message, at + 3, 4), littleEndian(message, at + 7, 4));
}

function setLittleEndian(bytes: Uint8Array, at: number, size: number, value: number): void {
  for (let i = 0; i < size; i++) bytes[at + i] = value >>> (8 * i);
}

function littleEndian(bytes: Uint8Array, at: number, size: number): number {
  let value = 0;
  for (let i = size - 1; i >= 0; i--) value = 256 * value + (bytes[at + i] as number);
  return value;
}

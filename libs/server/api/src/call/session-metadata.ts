/** Reads the session, write sequence and client address that a gateway adds to a call's metadata. */
import {
  CallerMetadata,
  type Metadata,
  NUMBER_MAX,
  type RequestHeaders,
  SessionMetadata,
  type WriteSequence,
} from '@conclave/base';
import type { RequestOrigin } from '@conclave/replica';

/** Returns the session ID, 0n if there is no session, or null if the ID is malformed. */
export function sessionIdOf(metadata: Metadata): bigint | null {
  const text = metadata.get(SessionMetadata.SESSION);
  if (text === undefined) return 0n;
  if (text.length !== 16) return null;
  for (let i = 0; i < 16; i++) if (!isHexDigit(text.charCodeAt(i))) return null;
  const id = BigInt(`0x${text}`);
  return id === 0n ? null : id;
}

/** Returns null if the sequence is missing or malformed. */
export function writeSequenceOf(metadata: Metadata): WriteSequence | null {
  const sequence = decimal(metadata.get(SessionMetadata.SEQUENCE));
  const lowest = decimal(metadata.get(SessionMetadata.LOWEST));
  if (sequence === null || lowest === null || lowest < 1 || lowest > sequence) return null;
  return { sequence, lowest, address: metadata.get(CallerMetadata.ADDRESS) ?? '' };
}

/** Returns the address of the client, and of the gateway that forwarded its call, if any. */
export function originOf({ metadata, peer }: RequestHeaders): RequestOrigin {
  const client = metadata.get(CallerMetadata.ADDRESS);
  if (client === undefined) return { client: peer.address, gateway: '' };
  return { client, gateway: peer.address };
}

function isHexDigit(c: number): boolean {
  return (c >= 0x30 && c <= 0x39) || (c >= 0x61 && c <= 0x66);
}

/** Parses a non-negative safe integer. Returns null if the text is not one. */
function decimal(text: string | undefined): number | null {
  if (text === undefined || text.length === 0 || text.length > 16) return null;
  for (let i = 0; i < text.length; i++) {
    const c = text.charCodeAt(i);
    if (c < 0x30 || c > 0x39) return null;
  }
  const n = Number(text);
  return n <= NUMBER_MAX ? n : null;
}

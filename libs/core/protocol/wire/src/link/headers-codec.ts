import {
  EMPTY_METADATA,
  type Metadata,
  NUMBER_MAX,
  type WriteSequence,
  assert,
  utf8Length,
} from '@conclave/base';
import type { ByteReader } from '../format/byte-reader.js';
import type { ByteWriter } from '../format/byte-writer.js';

/** Encodes the fields that start a call: metadata, timeout and write sequence. */

export const METADATA_FIELDS_MAX = 100;
export const METADATA_BYTES_MAX = 32 * 1024;
/** The size limit of a client's address. */
const ADDRESS_BYTES_MAX = 255;

/** Encodes `lowest` as a distance, which is small because most writes complete in order. */
export function putWriteSequence(
  { sequence, lowest, address }: WriteSequence,
  w: ByteWriter,
): void {
  assert(lowest >= 1 && lowest <= sequence, 'the lowest sequence is in [1, sequence]');
  w.number(sequence);
  w.number(sequence - lowest);
  w.string(address.slice(0, ADDRESS_BYTES_MAX / 3));
}

export function readWriteSequence(r: ByteReader): WriteSequence {
  const sequence = r.number();
  const lowest = sequence - r.number();
  if (lowest < 1) r.fail('the lowest sequence number must be at least 1');
  return { sequence, lowest, address: r.string(ADDRESS_BYTES_MAX) };
}

/** Encodes no deadline as 0, and otherwise the clamped milliseconds plus 1. */
export function putTimeout(timeoutMs: number | null, w: ByteWriter): void {
  const ms = timeoutMs === null ? -1 : Math.max(0, Math.ceil(timeoutMs));
  w.number(Math.min(ms, NUMBER_MAX - 1) + 1);
}

export function readTimeout(r: ByteReader): number | null {
  const timeout = r.number();
  return timeout === 0 ? null : timeout - 1;
}

export function putMetadata(metadata: Metadata, w: ByteWriter): void {
  w.number(metadata.size);
  for (const [name, value] of metadata) {
    w.string(name);
    w.string(value);
  }
}

export function readMetadata(r: ByteReader): Metadata {
  const count = r.count(METADATA_FIELDS_MAX, 2);
  if (count === 0) return EMPTY_METADATA;
  const metadata = new Map<string, string>();
  let bytes = 0;
  for (let i = 0; i < count; i++) {
    const name = r.string(METADATA_BYTES_MAX);
    if (metadata.has(name)) r.fail('duplicate metadata name');
    const value = r.string(METADATA_BYTES_MAX);
    bytes += utf8Length(name) + utf8Length(value);
    metadata.set(name, value);
  }
  if (bytes > METADATA_BYTES_MAX) r.fail('metadata too large');
  return metadata;
}

/**
 * Finds the trace context of a log entry without decoding the entry. The context is the last field
 * of the request header and has a fixed length:
 *
 *   field 100, length | ID ... lowestUnanswered | field 1003, 25, context | request
 *
 * The result of applying an entry never depends on it.
 */
import { TRACE_CONTEXT_BYTES } from '@conclave/base';

/** The tag of field 100 (header), wire type 2. */
const HEADER_TAG_LOW = 0xa2;
const HEADER_TAG_HIGH = 0x06;
/** The tag of field 1003 (trace), wire type 2. */
const TRACE_TAG_LOW = 0xda;
const TRACE_TAG_HIGH = 0x3e;
/** The size of the trace field's tag and length. */
const TRACE_PREFIX_BYTES = 3;

/** Returns a view of the trace context in an entry's data, or null. Runs in constant time. */
export function traceOfEntry(data: Uint8Array): Uint8Array | null {
  if (data[0] !== HEADER_TAG_LOW || data[1] !== HEADER_TAG_HIGH) return null;
  let at = 2;
  let length = 0;
  // A header of 16 KiB or more is treated as untraced.
  const low = data[at++] ?? 0;
  length = low & 0x7f;
  if (low >= 0x80) {
    const high = data[at++] ?? 0x80;
    if (high >= 0x80) return null;
    length |= high << 7;
  }
  const end = at + length;
  const field = end - TRACE_CONTEXT_BYTES - TRACE_PREFIX_BYTES;
  if (field < at || end > data.length) return null;
  if (data[field] !== TRACE_TAG_LOW || data[field + 1] !== TRACE_TAG_HIGH) return null;
  if (data[field + 2] !== TRACE_CONTEXT_BYTES) return null;
  return data.subarray(field + TRACE_PREFIX_BYTES, end);
}

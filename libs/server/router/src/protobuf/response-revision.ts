/** Extracts the revision from a response without decoding it. */
import { FieldScanner, varintField } from './scanner.js';

const RANGE_STREAM = '/etcdserverpb.KV/RangeStream';
const SNAPSHOT = '/etcdserverpb.Maintenance/Snapshot';

/**
 * Returns `header.revision`, or 0 if there is no header. The header is field 1 of every response. A
 * RangeStream nests it one level deeper, and only in its last message.
 */
export function responseRevision(method: string, bytes: Uint8Array): number {
  // The messages of a snapshot are large and have no header.
  if (method === SNAPSHOT) return 0;
  const outer = new FieldScanner(bytes);
  if (!outer.next() || outer.field !== 1) return 0;
  if (method !== RANGE_STREAM) return headerRevision(bytes, outer.lo, outer.hi);
  const nested = new FieldScanner(bytes, outer.lo, outer.hi);
  while (nested.next()) {
    if (nested.field === 1) return headerRevision(bytes, nested.lo, nested.hi);
  }
  return 0;
}

/** Returns the revision in the ResponseHeader at `bytes[lo, hi)`, or 0 if it is malformed. */
export function headerRevision(bytes: Uint8Array, lo: number, hi: number): number {
  return varintField(bytes, lo, hi, 3) ?? 0;
}

/** The store's revision that an answer tells of, without decoding the answer. */
import { Scanner } from './scanner.js';

const RANGE_STREAM = '/etcdserverpb.KV/RangeStream';
const SNAPSHOT = '/etcdserverpb.Maintenance/Snapshot';

/**
 * `header.revision`: 0 where there is none, as in all but the last message of a RangeStream. Of every
 * answer the header is field 1; that of a RangeStream is one message further in.
 */
export function answerRevision(method: string, bytes: Uint8Array): number {
  // A backup is long, and its messages have no header.
  if (method === SNAPSHOT) return 0;
  const outer = new Scanner(bytes);
  if (!outer.next() || outer.field !== 1) return 0;
  if (method !== RANGE_STREAM) return headerRevision(bytes, outer.lo, outer.hi);
  const answer = new Scanner(bytes, outer.lo, outer.hi);
  while (answer.next()) {
    if (answer.field === 1) return headerRevision(bytes, answer.lo, answer.hi);
  }
  return 0;
}

/** Of the header in `bytes[lo, hi)`. */
export function headerRevision(bytes: Uint8Array, lo: number, hi: number): number {
  const scan = new Scanner(bytes, lo, hi);
  let revision = 0;
  while (scan.next()) if (scan.field === 3) revision = scan.value;
  return scan.bad ? 0 : revision;
}

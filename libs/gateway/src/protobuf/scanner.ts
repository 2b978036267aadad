/**
 * Reads and appends fields of protobuf messages without decoding them.
 *
 * The router forwards messages as bytes and needs only a few fields, such as a watch ID. It
 * forwards a malformed message unchanged, and the member returns etcd's error.
 */
import { concatBytes } from '@conclave/base';
import { FieldScanner } from '@conclave/wire';

const TWO_32 = 0x1_0000_0000;

/**
 * Returns the last value of a varint field, 0 if it is missing, or null if the message is
 * malformed.
 */
export function varintField(
  bytes: Uint8Array,
  lo: number,
  hi: number,
  field: number,
): number | null {
  const scan = new FieldScanner(bytes, lo, hi);
  let value = 0;
  while (scan.next()) if (scan.field === field) value = scan.value;
  return scan.bad ? null : value;
}

/** Appends a varint field. A negative value takes ten bytes, as for an int64. */
export function pushVarintField(out: number[], field: number, value: number): void {
  pushVarint(out, field * 8);
  pushVarint(out, value);
}

/** Appends `value`, a safe integer, as a 64-bit two's complement varint. */
function pushVarint(out: number[], value: number): void {
  let low = value % TWO_32;
  let high = Math.floor(value / TWO_32);
  if (low < 0) low += TWO_32;
  if (high < 0) high += TWO_32;
  while (high > 0 || low > 127) {
    out.push((low % 128) + 128);
    low = Math.floor(low / 128) + (high % 128) * 0x200_0000;
    high = Math.floor(high / 128);
  }
  out.push(low);
}

/** Returns `bytes` followed by varint fields, by number. For a singular field, the last value wins. */
export function withVarints(bytes: Uint8Array, fields: Record<number, number>): Uint8Array {
  const extra: number[] = [];
  for (const [field, value] of Object.entries(fields)) pushVarintField(extra, Number(field), value);
  return concatBytes([bytes, Uint8Array.from(extra)]);
}

/** Returns a copy of the fields for which `isWanted` returns true. */
export function selectFields(
  bytes: Uint8Array,
  isWanted: (scan: FieldScanner) => boolean,
): Uint8Array {
  const out = new Uint8Array(bytes.length);
  const scan = new FieldScanner(bytes);
  let at = 0;
  while (scan.next()) {
    if (!isWanted(scan)) continue;
    out.set(bytes.subarray(scan.tagAt, scan.at), at);
    at += scan.at - scan.tagAt;
  }
  return out.slice(0, at);
}

/** Returns a message whose only field is `field`, with the contents `body`. */
export function wrapField(field: number, body: Uint8Array): Uint8Array {
  const prefix: number[] = [];
  pushVarint(prefix, field * 8 + 2);
  pushVarint(prefix, body.length);
  return concatBytes([Uint8Array.from(prefix), body]);
}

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

/**
 * Reads one file of etcd's write-ahead log, record by record.
 *
 *     record length u64 (56 bits; the top byte is 0x80 | padding, if there is padding), WalRecord,
 *     padding
 *
 * Integers are little-endian. A length of 0 is preallocated space, and ends the file. A record's
 * checksum covers all data in the log so far, and each file starts with the previous file's
 * checksum, so a missing record or file is detected.
 *
 * The last file may end with a torn record, which was never acknowledged. etcd truncates it on
 * startup, and detects it by the same rules.
 */
import { crc32c } from '@conclave/base';
import { DecodeError, WalRecord } from '@conclave/wire';

export const WalRecordType = {
  METADATA: 1,
  ENTRY: 2,
  STATE: 3,
  CRC: 4,
  SNAPSHOT: 5,
} as const;

/** The length field before each record. */
export const FRAME_BYTES = 8;
/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512;

export interface WalFileEnd {
  /** The checksum of the log so far, which the next file starts with. */
  readonly crc: number;
  /** The offset of a torn final record, or null. */
  readonly tornAt: number | null;
}

/**
 * Visits every record except the checksum records. Returns an error message if the file is invalid.
 */
export function readWalFile(
  bytes: Uint8Array,
  { crc, isLast }: { readonly crc: number; readonly isLast: boolean },
  visit: (record: WalRecord, at: number) => string | null,
): WalFileEnd | string {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 0; at < bytes.length;) {
    const torn = isLast ? { crc, tornAt: at } : `the record at offset ${at} is truncated`;
    if (at + FRAME_BYTES > bytes.length) return torn;
    const lo = at + FRAME_BYTES;
    const high = view.getUint32(at + 4, true);
    const length = recordLength(bytes.subarray(at, lo));
    if (high === 0 && length === 0) break;
    const hi = lo + length + (high >>> 31 === 1 ? (high >>> 24) & 7 : 0);
    if (hi > bytes.length) return torn;
    const record = decode(bytes, lo, lo + length);
    if (record?.type === WalRecordType.CRC) {
      if (crc !== 0 && record.crc !== crc)
        return 'its checksum does not continue from the previous WAL file';
      crc = record.crc;
    } else {
      const own = record === null ? 0 : crc32c(record.data, crc);
      if (record === null || record.crc !== own) {
        if (isLast && hasEmptySector(bytes, lo, hi)) return torn;
        return `the record at offset ${at} is corrupt`;
      }
      crc = own;
      const failure = visit(record, at);
      if (failure !== null) return failure;
    }
    at = hi;
  }
  return { crc, tornAt: null };
}

/** Returns the length of the record after `frame`, without its padding. */
export function recordLength(frame: Uint8Array): number {
  const view = new DataView(frame.buffer, frame.byteOffset, FRAME_BYTES);
  return (view.getUint32(4, true) & 0xff_ffff) * 2 ** 32 + view.getUint32(0, true);
}

function decode(bytes: Uint8Array, lo: number, hi: number): WalRecord | null {
  try {
    return WalRecord.decode(bytes, lo, hi);
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

/** A write that was interrupted by a power failure leaves some of its sectors zeroed. */
function hasEmptySector(bytes: Uint8Array, lo: number, hi: number): boolean {
  for (let at = lo; at < hi;) {
    const end = Math.min(hi, at + SECTOR_BYTES - (at % SECTOR_BYTES));
    if (bytes.subarray(at, end).every((byte) => byte === 0)) return true;
    at = end;
  }
  return false;
}

/**
 * Read-only access to etcd's write-ahead log (`member/wal`): its owner, commit index and entries.
 * Only the positions of the entries are held in memory.
 *
 * Invariant: the entries `first` to `last` are contiguous. An entry that a later leader overwrote
 * is replaced by the later one.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { EMPTY_BYTES, type Index, type Term, assert, crc32c } from '@conclave/base';
import {
  DecodeError,
  WalEntry,
  WalHardState,
  WalMetadata,
  WalRecord,
  WalSnapshot,
} from '@conclave/wire';

const WAL_NAME = /^[0-9a-f]{16}-[0-9a-f]{16}\.wal$/;
/** A position is the file number times this, plus the offset in the file. */
const FILE_BYTES_MAX = 2 ** 31;

export class EtcdWal {
  readonly directory: string;
  readonly #names: readonly string[];
  #first: Index = 1;
  readonly #positions: number[] = [];
  #metadata: Uint8Array | null = null;
  #state = WalHardState.create({});
  readonly #snapshots: WalSnapshot[] = [];
  #torn: string | null = null;
  #open: { readonly file: number; readonly fd: number } | null = null;

  private constructor(directory: string, names: readonly string[]) {
    this.directory = directory;
    this.#names = names;
  }

  /** Reads and validates all files. An error names the invalid file. */
  static async read(
    directory: string,
    onProgress: (bytes: number, of: number) => void,
  ): Promise<EtcdWal> {
    const names = EtcdWal.filesIn(directory);
    if (names.length === 0) throw new Error(`no etcd WAL files found in ${directory}`);
    const wal = new EtcdWal(directory, names);
    await wal.#read(onProgress);
    return wal;
  }

  /** The names of the WAL files in `directory`, oldest first. */
  static filesIn(directory: string): readonly string[] {
    if (!fs.existsSync(directory)) return [];
    return fs
      .readdirSync(directory)
      .filter((name) => WAL_NAME.test(name))
      .sort();
  }

  static isIn(directory: string): boolean {
    return EtcdWal.filesIn(directory).length > 0;
  }

  /** When etcd last wrote to the WAL, in milliseconds since the epoch. */
  get lastWriteMs(): number {
    return fs.statSync(path.join(this.directory, this.#names.at(-1) as string)).mtimeMs;
  }

  /** The member and cluster that the log belongs to. */
  get owner(): WalMetadata {
    return WalMetadata.decode(this.#metadata ?? EMPTY_BYTES);
  }

  /** The commit index that this member has recorded. */
  get commit(): Index {
    return this.#state.commit;
  }

  get first(): Index {
    return this.#first;
  }

  /** `first - 1` if there are no entries. */
  get last(): Index {
    return this.#first + this.#positions.length - 1;
  }

  /** The location of a torn final record, or null. */
  get torn(): string | null {
    return this.#torn;
  }

  /** The latest committed snapshot that the log records, or null. */
  get snapshot(): { readonly index: Index; readonly term: Term } | null {
    return this.#snapshots.findLast((snapshot) => snapshot.index <= this.commit) ?? null;
  }

  entry(index: Index): WalEntry {
    const position = this.#positions[index - this.#first];
    assert(position !== undefined, 'the index is in the WAL');
    const fd = this.#fileOf(Math.floor((position as number) / FILE_BYTES_MAX));
    const at = (position as number) % FILE_BYTES_MAX;
    const record = read(fd, at + FRAME_BYTES, recordLength(read(fd, at, FRAME_BYTES)));
    const entry = WalEntry.decode(WalRecord.decode(record).data);
    assert(entry.index === index, 'the WAL has not changed since it was read');
    return entry;
  }

  close(): void {
    if (this.#open !== null) fs.closeSync(this.#open.fd);
    this.#open = null;
  }

  async #read(onProgress: (bytes: number, of: number) => void): Promise<void> {
    const files = this.#names.map((name) => path.join(this.directory, name));
    const sizes = files.map((file) => fs.statSync(file).size);
    const total = sizes.reduce((sum, size) => sum + size, 0);
    let done = 0;
    let crc = 0;
    for (const [number, file] of files.entries()) {
      const size = sizes[number] as number;
      if (size >= FILE_BYTES_MAX) throw new Error(`${file} is too large to be an etcd WAL file`);
      const isLast = number === files.length - 1;
      const bytes = await fs.promises.readFile(file);
      const end = readWalFile(bytes, { crc, isLast }, (record, at) =>
        this.#addRecord(record, number * FILE_BYTES_MAX + at),
      );
      if (typeof end === 'string') throw new Error(`cannot use ${file}: ${end}`);
      crc = end.crc;
      if (end.tornAt !== null) this.#torn = `${file} at offset ${end.tornAt}`;
      onProgress((done += size), total);
    }
    if (this.#metadata === null) {
      throw new Error(`cannot use ${files[0]}: the metadata record is missing`);
    }
  }

  #addRecord(record: WalRecord, position: number): string | null {
    try {
      return this.#decodeRecord(record, position);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      return `cannot decode the record at offset ${position % FILE_BYTES_MAX}: ${error.message}`;
    }
  }

  #decodeRecord({ type, data }: WalRecord, position: number): string | null {
    switch (type) {
      case WalRecordType.ENTRY:
        this.#recordPosition(WalEntry.decode(data).index, position);
        return null;
      case WalRecordType.STATE:
        this.#state = WalHardState.decode(data);
        return null;
      case WalRecordType.SNAPSHOT:
        this.#snapshots.push(WalSnapshot.decode(data));
        return null;
      case WalRecordType.METADATA:
        if (this.#metadata !== null && !Buffer.from(data).equals(this.#metadata)) {
          return 'it belongs to a different member than the previous WAL files';
        }
        this.#metadata = data.slice();
        return null;
      default:
        return `the record at offset ${position % FILE_BYTES_MAX} has unknown type ${type}`;
    }
  }

  /**
   * An entry replaces all entries from its index on. After a gap, which a received snapshot leaves,
   * the log restarts.
   */
  #recordPosition(index: Index, position: number): void {
    const at = index - this.#first;
    if (at >= 0 && at <= this.#positions.length) this.#positions.length = at;
    else {
      this.#positions.length = 0;
      this.#first = index;
    }
    this.#positions.push(position);
  }

  #fileOf(file: number): number {
    if (this.#open?.file !== file) {
      this.close();
      const name = path.join(this.directory, this.#names[file] as string);
      this.#open = { file, fd: fs.openSync(name, 'r') };
    }
    return (this.#open as { fd: number }).fd;
  }
}

function read(fd: number, at: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  assert(
    fs.readSync(fd, bytes, 0, length, at) === length,
    'the WAL has not changed since it was read',
  );
  return bytes;
}

// Reads one file of etcd's write-ahead log, record by record.
//
//     record length u64 (56 bits; the top byte is 0x80 | padding, if there is padding), WalRecord,
//     padding
//
// Integers are little-endian. A length of 0 is preallocated space, and ends the file. A record's
// checksum covers all data in the log so far, and each file starts with the previous file's
// checksum, so a missing record or file is detected.
//
// The last file may end with a torn record, which was never acknowledged. etcd truncates it on
// startup, and detects it by the same rules.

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

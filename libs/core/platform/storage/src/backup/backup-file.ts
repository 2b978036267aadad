/**
 * Reads and verifies backup files in the legacy format 1, which the `snapshot` package defines.
 *
 * Verification covers the SHA-256, the row checksum and the row count. Rows must not be trusted
 * until the whole file has been read.
 */
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { ConclaveError, type EngineRow } from '@conclave/base';
import {
  BACKUP_BLOCK_BYTES,
  BACKUP_HEADER_BYTES_MAX,
  BACKUP_SHA_BYTES,
  type BackupHeader,
  type BackupSummary,
  BackupV1Rows,
  type BackupV1Trailer,
  backupV1Bytes,
  decodeBackupHeader,
  decodeV1Header,
  decodeV1Trailer,
} from '@conclave/snapshot';

const READ_BYTES = 1024 * 1024;
/** The same limit as for snapshots between members. */
const ROW_BYTES_MAX = 64 * 1024 * 1024;
/** The offset and on-disk bytes of bbolt's magic number. */
const BOLT_MAGIC_OFFSET = 16;
const BOLT_MAGIC = Buffer.from('edda0ced', 'hex');
/** The first bytes of compressed files, in hex. */
const COMPRESSED_FORMATS = [
  { magic: '1f8b', name: 'gzip', command: 'gunzip' },
  { magic: '504b0304', name: 'zip', command: 'unzip' },
  { magic: '28b52ffd', name: 'zstd', command: 'unzstd' },
  { magic: 'fd377a585a00', name: 'xz', command: 'unxz' },
  { magic: '425a68', name: 'bzip2', command: 'bunzip2' },
  { magic: '04224d18', name: 'lz4', command: 'unlz4' },
];

export type BackupFileCode = 'backup-missing' | 'backup-foreign' | 'backup-damaged';

export interface BackupFileOptions {
  /** Skips the trailing SHA-256, which may then be missing. */
  readonly skipHashCheck?: boolean;
  /** Reports the bytes read and the total. */
  readonly onProgress?: (bytes: number, of: number) => void;
  /** Receives rows before the file has been fully verified. Reading waits for the promise. */
  readonly onRows?: (rows: readonly EngineRow[]) => Promise<void>;
}

export interface CheckedBackup<Summary = BackupSummary> {
  readonly head: BackupHeader;
  readonly end: Summary;
  /** The file size. */
  readonly bytes: number;
  /** The hex SHA-256 of the file without its last 32 bytes. */
  readonly sha256: string;
}

/** Reads and verifies a whole backup. Throws `ConclaveError<BackupFileCode>`. */
export async function readBackupFile(
  file: string,
  options: BackupFileOptions = {},
): Promise<CheckedBackup<BackupV1Trailer>> {
  let handle: fs.promises.FileHandle;
  try {
    handle = await fs.promises.open(file, 'r');
  } catch (error) {
    throw new ConclaveError('backup-missing', (error as Error).message, {}, error);
  }
  try {
    return await new BackupReader(file, handle, options).run();
  } finally {
    await handle.close();
  }
}

/** Reads the header of a possibly incomplete backup in any format, or returns null if invalid. */
export async function readBackupHead(file: string): Promise<BackupHeader | null> {
  const handle = await fs.promises.open(file, 'r');
  try {
    const bytes = Buffer.alloc(BACKUP_HEADER_BYTES_MAX);
    const { bytesRead } = await handle.read(bytes, 0, bytes.length, 0);
    const read = bytes.subarray(0, bytesRead);
    const first = decodeV1Header(read);
    return first.ok ? first.value : decodeBackupHeader(read);
  } finally {
    await handle.close();
  }
}

class BackupReader {
  readonly #file: string;
  readonly #handle: fs.promises.FileHandle;
  readonly #options: BackupFileOptions;
  readonly #sha = createHash('sha256');

  constructor(file: string, handle: fs.promises.FileHandle, options: BackupFileOptions) {
    this.#file = file;
    this.#handle = handle;
    this.#options = options;
  }

  async run(): Promise<CheckedBackup<BackupV1Trailer>> {
    const { size } = await this.#handle.stat();
    const first = await this.#read(0, Math.min(size, BACKUP_HEADER_BYTES_MAX));
    this.#rejectEtcdSnapshot(first);
    this.#rejectCompressed(first);
    const head = decodeV1Header(first);
    if (!head.ok) throw this.#error(head.text);
    const hasSha = size % BACKUP_BLOCK_BYTES === BACKUP_SHA_BYTES;
    const dataBytes = hasSha ? size - BACKUP_SHA_BYTES : size;
    const skips = this.#options.skipHashCheck === true;
    if (dataBytes % BACKUP_BLOCK_BYTES !== 0) throw this.#error('the file is truncated');
    if (!hasSha && !skips)
      throw this.#error('the file is truncated: its SHA-256 checksum is missing');
    const endAt = dataBytes - BACKUP_BLOCK_BYTES;
    const end = decodeV1Trailer(await this.#read(Math.max(0, endAt), BACKUP_BLOCK_BYTES));
    if (!end.ok) throw this.#error(end.text);
    if (backupV1Bytes(head.end, end.value.rowBytes) !== dataBytes) {
      throw this.#error('the file size does not match the recorded size');
    }
    await this.#rows(head.end, end.value, dataBytes);
    const sha256 = this.#sha.digest();
    if (!skips && !sha256.equals(await this.#read(dataBytes, BACKUP_SHA_BYTES))) {
      throw this.#error('SHA-256 checksum mismatch');
    }
    return { head: head.value, end: end.value, bytes: size, sha256: sha256.toString('hex') };
  }

  async #rows(rowsAt: number, end: BackupV1Trailer, dataBytes: number): Promise<void> {
    const rows = new BackupV1Rows(end, ROW_BYTES_MAX);
    const rowsEnd = rowsAt + end.rowBytes;
    for (let at = 0; at < dataBytes; at += READ_BYTES) {
      const chunk = await this.#read(at, Math.min(READ_BYTES, dataBytes - at));
      this.#sha.update(chunk);
      const lo = Math.max(0, rowsAt - at);
      const hi = Math.min(chunk.length, rowsEnd - at);
      if (lo < hi) {
        const parsed = rows.push(chunk.subarray(lo, hi));
        if (!parsed.ok) throw this.#error(parsed.text);
        if (parsed.rows.length > 0) await this.#options.onRows?.(parsed.rows);
      }
      this.#options.onProgress?.(at + chunk.length, dataBytes);
    }
    const error = rows.finish();
    if (error !== null) throw this.#error(error);
  }

  /** Allocates a new buffer for each read, because rows are views into it. */
  async #read(at: number, length: number): Promise<Buffer> {
    const bytes = Buffer.alloc(length);
    let filled = 0;
    while (filled < length) {
      const { bytesRead } = await this.#handle.read(bytes, filled, length - filled, at + filled);
      if (bytesRead === 0) throw this.#error('the file was truncated while it was being read');
      filled += bytesRead;
    }
    return bytes;
  }

  #rejectEtcdSnapshot(first: Buffer): void {
    const magic = first.subarray(BOLT_MAGIC_OFFSET, BOLT_MAGIC_OFFSET + BOLT_MAGIC.length);
    if (!magic.equals(BOLT_MAGIC)) return;
    throw new ConclaveError<BackupFileCode>(
      'backup-foreign',
      `${this.#file} is an etcd snapshot, not a Conclave backup; restore it with ` +
        '`conclavectl snapshot restore`',
    );
  }

  #rejectCompressed(first: Buffer): void {
    const start = first.toString('hex', 0, 8);
    const format = COMPRESSED_FORMATS.find(({ magic }) => start.startsWith(magic));
    if (format === undefined) return;
    throw this.#error(
      `the file is compressed with ${format.name}; decompress it with \`${format.command}\` first`,
    );
  }

  #error(text: string): ConclaveError<BackupFileCode> {
    return new ConclaveError('backup-damaged', `cannot use backup ${this.#file}: ${text}`);
  }
}

/** Gives a backup in any format the SHA-256 of its present contents. */
export async function replaceBackupChecksum(file: string, signal: AbortSignal): Promise<void> {
  const { size } = fs.statSync(file);
  if (size % BACKUP_BLOCK_BYTES === BACKUP_SHA_BYTES)
    fs.truncateSync(file, size - BACKUP_SHA_BYTES);
  const hash = createHash('sha256');
  for await (const chunk of fs.createReadStream(file, { signal })) hash.update(chunk as Buffer);
  fs.appendFileSync(file, hash.digest(), { flush: true });
}

/**
 * Verifies the checksums of RocksDB's tables and blob files. The binding can do that only by returning every
 * row, which would make a snapshot take 70% more CPU time.
 *
 * A match shows that a file is intact. A mismatch shows nothing, because the file may have another format.
 * See rocksdb/table/format.h (format version 6) and rocksdb/db/blob/blob_log_format.h.
 */
import * as fs from 'node:fs';
import { crc32c } from '@conclave/base';
import type { UncachedReader } from '../files/uncached-reader.js';
import { maskedCrc } from './torn-manifest.js';
import { XXH3_BYTES_MIN, xxh3 } from './xxh3.js';

const READ_BYTES = 1024 * 1024;
const BLOCK_BYTES_MAX = 16 * READ_BYTES;
const TABLE_FOOTER_BYTES = 53;
/** The compression type, which is 0, and the checksum. */
const BLOCK_TRAILER_BYTES = 5;
const BLOB_HEADER = Buffer.from('378f240001'.padEnd(60, '0'), 'hex');
/** The size of a record's header, and of the footer. */
const BLOB_FIELDS_BYTES = 32;

interface BlockHandle {
  readonly offset: number;
  readonly size: number;
}

/** Reads from the file's offset `at`, and returns the number of bytes. */
type Fill = (buffer: Buffer, at: number) => Promise<number>;

/** `pause` runs before each read. Throws its errors and those of the file system. */
export async function hasValidChecksums(
  file: string,
  pause: () => Promise<void>,
  uncached?: UncachedReader,
): Promise<boolean> {
  const handle = await fs.promises.open(file);
  const fill: Fill = async (buffer, at) => {
    await pause();
    if (uncached === undefined) return (await handle.read(buffer, 0, buffer.length, at)).bytesRead;
    const bytes = await uncached.read(file, at, buffer.length);
    buffer.set(bytes);
    return bytes.length;
  };
  try {
    const window = new FileWindow((await handle.stat()).size, fill);
    return await (file.endsWith('.sst') ? isValidTable(window) : isValidBlobFile(window));
  } catch (error) {
    if ((error as Error).name === 'RangeError') return false;
    throw error;
  } finally {
    await handle.close();
  }
}

class FileWindow {
  readonly size: number;
  readonly #fill: Fill;
  #buffer = Buffer.allocUnsafe(READ_BYTES);
  #start = 0;
  #end = 0;

  constructor(size: number, fill: Fill) {
    this.size = size;
    this.#fill = fill;
  }

  /** The bytes are valid until the next call. Throws a `RangeError` if the file lacks them. */
  async read(at: number, length: number): Promise<Buffer> {
    if (at < 0 || length > BLOCK_BYTES_MAX) throw new RangeError('invalid block');
    if (at < this.#start || at + length > this.#end) {
      if (length > this.#buffer.length) this.#buffer = Buffer.allocUnsafe(length);
      const bytesRead = await this.#fill(
        this.#buffer.subarray(0, Math.max(length, READ_BYTES)),
        at,
      );
      if (bytesRead < length) throw new RangeError('the file is too short');
      [this.#start, this.#end] = [at, at + bytesRead];
    }
    return this.#buffer.subarray(at - this.#start, at - this.#start + length);
  }
}

/** RocksDB verifies the footer when it opens the table. The blocks must cover the rest of the file. */
async function isValidTable(file: FileWindow): Promise<boolean> {
  const end = file.size - TABLE_FOOTER_BYTES;
  const footer = await file.read(end, TABLE_FOOTER_BYTES);
  const [salt, metaSize] = [footer.readUInt32LE(9), footer.readUInt32LE(13)];
  let verifiedBytes = 0;
  const verify = async ({ offset, size }: BlockHandle): Promise<Buffer> => {
    const bytes = await file.read(offset, size + BLOCK_TRAILER_BYTES);
    const block = bytes.subarray(0, size);
    const stored = (bytes.readUInt32LE(size + 1) - (salt ^ offset)) >>> 0;
    if (
      size < XXH3_BYTES_MIN ||
      bytes[size] !== 0 ||
      BigInt.asUintN(32, xxh3(block)) !== BigInt(stored)
    )
      throw new RangeError('checksum mismatch');
    verifiedBytes += bytes.length;
    return block;
  };
  const meta = await verify({ offset: end - BLOCK_TRAILER_BYTES - metaSize, size: metaSize });
  for (const { key, ...handle } of readHandles(meta, false)) {
    const block = await verify(handle);
    if (key === 'rocksdb.index') for (const data of readHandles(block, true)) await verify(data);
  }
  return verifiedBytes === end;
}

/**
 * An index omits the lengths of its values. If its key shares a prefix, it has only the change of
 * the size.
 */
function readHandles(block: Buffer, isIndex: boolean): (BlockHandle & { key: string })[] {
  const end = block.length - 4 * (block.readUInt32LE(block.length - 4) + 1);
  const handles = [];
  let [at, key, offset, size] = [0, '', 0, 0];
  const varint = (): number => {
    for (let value = 0, scale = 1; ; scale *= 128) {
      const byte = block.readUInt8(at++);
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  };
  while (at < end) {
    const [shared, added] = [varint(), varint()];
    if (!isIndex) {
      varint();
      key = key.slice(0, shared) + block.toString('latin1', at, at + added);
    }
    at += added;
    if (isIndex && shared > 0) {
      const zigzag = varint();
      offset += size + BLOCK_TRAILER_BYTES;
      size += (zigzag >>> 1) ^ -(zigzag & 1);
    } else [offset, size] = [varint(), varint()];
    handles.push({ key, offset, size });
  }
  return handles;
}

async function isValidBlobFile(file: FileWindow): Promise<boolean> {
  const end = file.size - BLOB_FIELDS_BYTES;
  const hasCrcAt = (bytes: Buffer, at: number): boolean =>
    maskedCrc(crc32c(bytes, 0, 0, at)) === bytes.readUInt32LE(at);
  let at = BLOB_HEADER.length;
  if (!BLOB_HEADER.equals(await file.read(0, at))) return false;
  while (at < end) {
    const header = await file.read(at, BLOB_FIELDS_BYTES);
    if (!hasCrcAt(header, 24)) return false;
    const stored = header.readUInt32LE(28);
    at += BLOB_FIELDS_BYTES;
    let crc = 0;
    for (const next = at + header.readUInt32LE(0) + header.readUInt32LE(8); at < next;) {
      const part = await file.read(at, Math.min(next - at, READ_BYTES));
      crc = crc32c(part, crc);
      at += part.length;
    }
    if (maskedCrc(crc) !== stored) return false;
  }
  return at === end && hasCrcAt(await file.read(end, BLOB_FIELDS_BYTES), 28);
}

/**
 * Verifies the checksums of RocksDB's tables and blob files. The binding can do that only by returning every
 * row. That takes 70% more CPU time for a snapshot, and skips the blocks under a range deletion, which a
 * compaction still reads.
 *
 * A mismatch is damage only if verified parts of the file show the format, and the position of the checksum.
 * See rocksdb/table/format.h (format version 6) and rocksdb/db/blob/blob_log_format.h.
 */
import * as fs from 'node:fs';
import { crc32c } from '@conclave/base';
import type { UncachedReader } from '../files/uncached-reader.js';
import { maskedCrc } from './torn-manifest.js';
import { XXH3_BYTES_MIN, xxh3 } from './xxh3.js';

const READ_BYTES = 1024 * 1024;
const TABLE_FOOTER_BYTES = 53;
/** The checksum type XXH3, and the extended magic number. */
const FOOTER_START = Buffer.from('043e007a00', 'hex');
/** The format version, and the magic number. */
const FOOTER_END = Buffer.from('06000000f7cff485b741e288', 'hex');
/** RocksDB hashes all bytes but the last, and mixes that one in with this factor. */
const LAST_BYTE_PRIME = 0x6b9083d9;
/** The compression type, which is 0, and the checksum. */
const BLOCK_TRAILER_BYTES = 5;
const BLOB_HEADER = Buffer.from('378f240001'.padEnd(60, '0'), 'hex');
/** The size of a record's header, and of the footer. */
const BLOB_FIELDS_BYTES = 32;

/** `unsupported` shows nothing about the data: the file does not have the expected structure. */
export type FileVerdict = 'intact' | 'damaged' | 'unsupported';

interface BlockHandle {
  readonly offset: number;
  readonly size: number;
}

/** Reads from the file's offset `at`, and returns the number of bytes. */
type Fill = (buffer: Buffer, at: number) => Promise<number>;

/** `pause` runs before each read. Throws its errors and those of the file system. */
export async function verifyChecksums(
  file: string,
  pause: () => Promise<void>,
  uncached?: UncachedReader,
): Promise<FileVerdict> {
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
    const isValid = await (file.endsWith('.sst') ? isValidTable(window) : isValidBlobFile(window));
    return isValid ? 'intact' : 'damaged';
  } catch (error) {
    if ((error as Error).name === 'RangeError') return 'unsupported';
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
    if (at < 0 || at + length > this.size) throw new RangeError('invalid block');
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

/** Throws a `RangeError` if the table has another format. */
async function isValidTable(file: FileWindow): Promise<boolean> {
  const end = file.size - TABLE_FOOTER_BYTES;
  const footer = Buffer.from(await file.read(end, TABLE_FOOTER_BYTES));
  const isKnown =
    FOOTER_START.equals(footer.subarray(0, FOOTER_START.length)) &&
    FOOTER_END.equals(footer.subarray(-FOOTER_END.length));
  if (!isKnown) throw new RangeError('unknown footer');
  const [stored, salt, metaSize] = [
    footer.readUInt32LE(5),
    footer.readUInt32LE(9),
    footer.readUInt32LE(13),
  ];
  if (checksumOf(footer.fill(0, 5, 9), end, salt) !== stored) return false;
  /** Returns null after a mismatch. */
  const readBlock = async ({ offset, size }: BlockHandle): Promise<Buffer | null> => {
    if (size < XXH3_BYTES_MIN) throw new RangeError('the block is too short');
    const bytes = await file.read(offset, size + BLOCK_TRAILER_BYTES);
    if (checksumOf(bytes.subarray(0, size + 1), offset, salt) !== bytes.readUInt32LE(size + 1))
      return null;
    if (bytes[size] !== 0) throw new RangeError('the block is compressed');
    return bytes.subarray(0, size);
  };
  const metaOffset = end - BLOCK_TRAILER_BYTES - metaSize;
  const meta = await readBlock({ offset: metaOffset, size: metaSize });
  if (meta === null) return false;
  const metaBlocks = readHandles(meta, false).sort((a, b) => a.offset - b.offset);
  const dataEnd = startOfAdjacent(metaBlocks, metaOffset);
  let dataBlocks: BlockHandle[] = [];
  for (const handle of metaBlocks) {
    const block = await readBlock(handle);
    if (block === null) return false;
    if (handle.key === 'rocksdb.index') dataBlocks = readHandles(block, true);
  }
  if (startOfAdjacent(dataBlocks, dataEnd) !== 0) throw new RangeError('the index omits blocks');
  for (const handle of dataBlocks) if ((await readBlock(handle)) === null) return false;
  return true;
}

function checksumOf(bytes: Buffer, offset: number, salt: number): number {
  const hash = Number(BigInt.asUintN(32, xxh3(bytes.subarray(0, -1))));
  const lastByte = Math.imul(bytes.readUInt8(bytes.length - 1), LAST_BYTE_PRIME);
  return ((hash ^ lastByte) + (salt ^ (offset + Math.floor(offset / 2 ** 32)))) >>> 0;
}

/** Throws a `RangeError` unless the blocks are adjacent up to `end`, as correctly parsed ones are. */
function startOfAdjacent(blocks: readonly BlockHandle[], end: number): number {
  return blocks.reduceRight((next, { offset, size }) => {
    if (offset + size + BLOCK_TRAILER_BYTES !== next)
      throw new RangeError('the blocks are not adjacent');
    return offset;
  }, end);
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

/** Blob files have only one format. */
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

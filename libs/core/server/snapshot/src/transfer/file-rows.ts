import {
  type DiskDone,
  type DiskFailure,
  type Engine,
  type EngineReader,
  type EngineRow,
  type FileRange,
  type FileReader,
  type IncomingFiles,
  type StateFile,
  assert,
  compareBytes,
  crc32c,
} from '@conclave/base';
import { ByteReader, ByteWriter, DecodeError, SNAPSHOT_CHUNK_BYTES_MAX } from '@conclave/wire';
import { type RowSource, SnapshotFormat } from '../types.js';
import { type Destination, PROGRESS_KEY } from './destination.js';

/**
 * Presents the files of a state as rows, so that both snapshot formats share the row stream with
 * its chunks, checksums, resumption and verification.
 *
 *     key 0x01                  the manifest: block size, then each file's name and size
 *     key 0x02, block number    one block of a file
 *
 * Blocks are numbered across all files in the order of the manifest. Only the last block of a file
 * may be short, and an empty file has one empty block.
 */
export const MANIFEST_KEY: Uint8Array = Uint8Array.of(1);
const BLOCK_PREFIX = 2;
const BLOCK_KEY_BYTES = 5;

/** An upper bound on the size of a block's row beyond its data. */
export const BLOCK_OVERHEAD_BYTES = 16;

const FILES_MAX = 65_536;
const BLOCKS_MAX = 0xffff_ffff;
const NAME_BYTES_MAX = 128;
/** A name without separators or a leading dot cannot leave its directory. */
const NAME = /^[A-Za-z0-9][\w.-]*$/;

export class FileManifest {
  readonly encoded: Uint8Array;
  readonly blocks: number;
  readonly #blockBytes: number;
  readonly #files: readonly StateFile[];
  /** The number of each file's first block. */
  readonly #firstBlocks: number[] = [];

  /** `files` must be sorted by name. */
  constructor(files: readonly StateFile[], blockBytes: number) {
    this.#files = files;
    this.#blockBytes = blockBytes;
    const w = new ByteWriter(32 * files.length + 16);
    w.number(blockBytes);
    w.number(files.length);
    let blocks = 0;
    for (const { name, bytes } of files) {
      w.string(name);
      w.number(bytes);
      this.#firstBlocks.push(blocks);
      blocks += Math.max(1, Math.ceil(bytes / blockBytes));
    }
    this.blocks = blocks;
    this.encoded = w.finish();
  }

  /** Returns the manifest, or an error message if it is invalid. */
  static decode(encoded: Uint8Array): FileManifest | string {
    try {
      const r: ByteReader = new ByteReader(encoded, 'snapshot manifest');
      const blockBytes = r.number(SNAPSHOT_CHUNK_BYTES_MAX);
      if (blockBytes === 0) r.fail('the block size is 0');
      const files: StateFile[] = [];
      for (let left = r.count(FILES_MAX, 3); left > 0; left--) {
        const name = r.string(NAME_BYTES_MAX);
        if (!NAME.test(name)) r.fail(`invalid file name ${JSON.stringify(name)}`);
        if (name <= (files.at(-1)?.name ?? '')) r.fail(`file ${name} is repeated or out of order`);
        files.push({ name, bytes: r.number() });
      }
      r.finish();
      const manifest = new FileManifest(files, blockBytes);
      if (manifest.blocks > BLOCKS_MAX) r.fail('the files are too large');
      return manifest;
    } catch (error) {
      if (error instanceof DecodeError) return error.message;
      throw error;
    }
  }

  block(number: number): FileRange {
    assert(number < this.blocks, 'the block is in the manifest');
    const at = firstIndexWhere(this.#files.length, (i) => this.#firstBlock(i) > number) - 1;
    const { name, bytes } = this.#files[at] as StateFile;
    const offset = (number - this.#firstBlock(at)) * this.#blockBytes;
    return { name, offset, length: Math.min(this.#blockBytes, bytes - offset) };
  }

  #firstBlock(file: number): number {
    return this.#firstBlocks[file] as number;
  }
}

export function blockKey(number: number): Uint8Array {
  return Uint8Array.of(BLOCK_PREFIX, number >>> 24, number >>> 16, number >>> 8, number);
}

/** Returns null if `key` is not the key of a block. */
function blockNumber(key: Uint8Array): number | null {
  if (key.length !== BLOCK_KEY_BYTES || key[0] !== BLOCK_PREFIX) return null;
  return new DataView(key.buffer, key.byteOffset).getUint32(1);
}

/** Returns a scan over the manifest and the first `blocks` blocks, which it reads from `files`. */
export function scanFileRows(
  manifest: FileManifest,
  files: FileReader,
  blocks = manifest.blocks,
): EngineReader['scan'] {
  // Row 0 is the manifest, and row n is block n - 1.
  const keyOf = (row: number): Uint8Array => (row === 0 ? MANIFEST_KEY : blockKey(row - 1));
  const rowAt = (key: Uint8Array): number =>
    firstIndexWhere(blocks + 1, (row) => compareBytes(keyOf(row), key) >= 0);
  return (lo, hi, limit, done) => {
    const first = rowAt(lo);
    const end = Math.min(first + limit, hi === null ? blocks + 1 : rowAt(hi));
    const rows: EngineRow[] = [];
    const wanted: FileRange[] = [];
    if (first === 0 && end > 0) rows.push({ key: MANIFEST_KEY, value: manifest.encoded });
    for (let row = Math.max(first, 1); row < end; row++) wanted.push(manifest.block(row - 1));
    files.read(wanted, (failure, values) => {
      for (const value of values) rows.push({ key: keyOf(first + rows.length), value });
      done(failure, failure === null ? rows : []);
    });
  };
}

/** Binary search in [0, length). Returns `length` if `isPast` is never true. */
function firstIndexWhere(length: number, isPast: (index: number) => boolean): number {
  let lo = 0;
  let hi = length;
  while (lo < hi) {
    const middle = Math.floor((lo + hi) / 2);
    if (isPast(middle)) hi = middle;
    else lo = middle + 1;
  }
  return lo;
}

const FIELD_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Stores the rows of a snapshot in the files format. Blocks go to their files. The
 * manifest and the progress row go to the progress record, at each flush.
 *
 * Invariants: only blocks of the manifest are written, in order and with their exact sizes. The
 * progress record counts only durable blocks. The files are opened only if all are complete.
 */
export class FileWriter implements Destination {
  readonly stateNumber: number;
  readonly #files: IncomingFiles;
  #manifest: FileManifest | null = null;
  #blocks = 0;
  #progressRow: Uint8Array | null = null;
  #engine: Engine | null = null;

  constructor(stateNumber: number, files: IncomingFiles) {
    this.stateNumber = stateNumber;
    this.#files = files;
    if (files.progress !== null) this.#restore(files.progress);
  }

  readProgress(done: (row: Uint8Array | null) => void): void {
    done(this.#progressRow);
  }

  /** Fails with `EINVAL` if a row is not the one that the manifest requires next. */
  write(rows: readonly EngineRow[], done: DiskDone): void {
    const writes = [];
    for (const { key, value } of rows) {
      if (compareBytes(key, PROGRESS_KEY) === 0) this.#progressRow = value;
      else if (compareBytes(key, MANIFEST_KEY) === 0) {
        const manifest = FileManifest.decode(value);
        if (typeof manifest === 'string') return done(invalid(manifest));
        this.#manifest = manifest;
      } else {
        const number = blockNumber(key);
        const manifest = this.#manifest;
        if (manifest === null || number !== this.#blocks || number >= manifest.blocks) {
          return done(invalid('the snapshot contains an unexpected block'));
        }
        const { name, offset, length } = manifest.block(this.#blocks++);
        if (value.length !== length) {
          return done(invalid(`expected ${length} bytes of file ${name}, got ${value.length}`));
        }
        writes.push({ name, offset, data: value });
      }
    }
    this.#files.write(writes, done);
  }

  flush(done: DiskDone): void {
    const record = this.#encodeRecord();
    this.#files.sync((failure) => {
      if (failure !== null || record === null) done(failure);
      else this.#files.saveProgress(record, done);
    });
  }

  snapshot(): RowSource | null {
    if (this.#manifest === null) return null;
    return { scan: scanFileRows(this.#manifest, this.#files, this.#blocks), release: () => {} };
  }

  seal(done: (failure: DiskFailure | null, engine: Engine | null) => void): void {
    if (this.#blocks !== this.#manifest?.blocks) {
      return done(invalid('the snapshot ends before its last file'), null);
    }
    this.#files.publish((failure, engine) => {
      this.#engine = engine;
      done(failure, engine);
    });
  }

  close(done: DiskDone): void {
    if (this.#engine === null) this.#files.close(done);
    else this.#engine.close(done);
  }

  #encodeRecord(): Uint8Array | null {
    if (this.#manifest === null || this.#progressRow === null) return null;
    const body = new ByteWriter(this.#manifest.encoded.length + this.#progressRow.length + 32);
    body.bytes(this.#manifest.encoded);
    body.number(this.#blocks);
    body.bytes(this.#progressRow);
    const bytes = body.finish();
    const w = new ByteWriter(bytes.length + 16);
    w.u8(SnapshotFormat.FILES);
    w.u32(crc32c(bytes));
    w.bytes(bytes);
    return w.finish();
  }

  #restore(record: Uint8Array): void {
    try {
      const outer = new ByteReader(record, 'snapshot progress');
      outer.format(SnapshotFormat.FILES);
      const crc = outer.u32();
      const bytes = outer.view(FIELD_BYTES_MAX);
      if (crc32c(bytes) !== crc) return;
      const r = new ByteReader(bytes, 'snapshot progress');
      const manifest = FileManifest.decode(r.view(FIELD_BYTES_MAX));
      if (typeof manifest === 'string') return;
      this.#manifest = manifest;
      this.#blocks = r.number(manifest.blocks);
      this.#progressRow = r.view(FIELD_BYTES_MAX);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
    }
  }
}

function invalid(message: string): DiskFailure {
  return { code: 'EINVAL', message };
}

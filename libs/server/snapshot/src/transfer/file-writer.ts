import {
  compareBytes,
  crc32c,
  type DiskDone,
  type DiskFailure,
  type Engine,
  type EngineRow,
  type IncomingFiles,
} from '@conclave/base';
import { ByteReader, ByteWriter, DecodeError } from '@conclave/wire';
import { type RowSource, SnapshotFormat } from '../types.js';
import type { Destination } from './destination.js';
import { blockNumber, FileManifest, MANIFEST_KEY, scanFileRows } from './file-rows.js';
import { PROGRESS_KEY } from './progress-row.js';

const FIELD_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Stores the rows of a snapshot in the files format (`file-rows.ts`). Blocks go to their files. The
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

/**
 * The files of a `MemoryEngine` state, for `MemoryDataDirectory`: checkpoints, and received files
 * that lose unsynced writes in a crash.
 */
import {
  type Checkpoint,
  type DiskDone,
  type DiskFailure,
  type EngineRow,
  type FileRange,
  type FileWrite,
  assert,
  concatBytes,
} from '@conclave/base';
import { ByteReader, ByteWriter } from '@conclave/wire';

/** Runs a disk operation later, unless the member crashes first. */
export type DiskOperation = (task: (failure: DiskFailure | null) => void) => void;

type ReadDone = Parameters<Checkpoint['read']>[1];

const TABLES = 3;
const FIELD_BYTES_MAX = 1 << 30;

/** Spreads the rows over a few tables, and adds an empty file. */
export function checkpointOf(
  rows: readonly EngineRow[],
  later: DiskOperation,
  released: () => void,
): Checkpoint {
  const files = new Map<string, Uint8Array>();
  const rowsPerTable = Math.ceil(rows.length / TABLES);
  for (let table = 0; table < TABLES; table++) {
    const w = new ByteWriter(1_024);
    for (const { key, value } of rows.slice(table * rowsPerTable, (table + 1) * rowsPerTable)) {
      w.bytes(key);
      w.bytes(value);
    }
    files.set(`${table}.sst`, w.finish());
  }
  files.set('EMPTY', new Uint8Array(0));
  let isReleased = false;
  let reads = 0;
  return {
    files: [...files].map(([name, { length }]) => ({ name, bytes: length })),
    read: (ranges, done) => {
      assert(!isReleased, 'the checkpoint is not released');
      reads++;
      later((failure) => {
        reads--;
        readRanges(files, ranges, failure, done);
      });
    },
    release: () => {
      assert(!isReleased && reads === 0, 'an idle checkpoint is released once');
      isReleased = true;
      released();
    },
  };
}

export class MemoryIncomingFiles {
  readonly #later: DiskOperation;
  /** The contents, including unsynced writes. Tests may corrupt them. */
  readonly contents = new Map<string, Uint8Array>();
  #unsynced: FileRange[] = [];
  progress: Uint8Array | null = null;
  #saving: Uint8Array | null = null;

  constructor(later: DiskOperation) {
    this.#later = later;
  }

  read(ranges: readonly FileRange[], done: ReadDone): void {
    this.#later((failure) => readRanges(this.contents, ranges, failure, done));
  }

  write(writes: readonly FileWrite[], done: DiskDone): void {
    this.#later((failure) => {
      for (const { name, offset, data } of failure === null ? writes : []) {
        let file = this.contents.get(name) ?? new Uint8Array(0);
        const missing = offset + data.length - file.length;
        if (missing > 0) file = concatBytes([file, new Uint8Array(missing)]);
        file.set(data, offset);
        this.contents.set(name, file);
        this.#unsynced.push({ name, offset, length: data.length });
      }
      done(failure);
    });
  }

  sync(done: DiskDone): void {
    this.#later((failure) => {
      if (failure === null) this.#unsynced = [];
      done(failure);
    });
  }

  saveProgress(record: Uint8Array, done: DiskDone): void {
    this.#saving = record;
    this.#later((failure) => {
      this.#saving = null;
      if (failure === null) this.progress = record;
      done(failure);
    });
  }

  /** Decodes the rows of the complete files. */
  rows(): EngineRow[] {
    assert(this.#unsynced.length === 0, 'received files are synced before they are published');
    assert(this.contents.size === TABLES + 1, 'all files were received');
    const rows: EngineRow[] = [];
    for (const bytes of this.contents.values()) {
      const r = new ByteReader(bytes, 'table');
      while (r.remaining > 0) {
        rows.push({ key: r.view(FIELD_BYTES_MAX), value: r.view(FIELD_BYTES_MAX) });
      }
    }
    return rows;
  }

  /** Zeroes each unsynced write unless `survives`, which also decides a save in flight. */
  crash(survives: () => boolean): void {
    if (this.#saving !== null && survives()) this.progress = this.#saving;
    this.#saving = null;
    for (const { name, offset, length } of this.#unsynced.splice(0)) {
      if (!survives()) this.contents.get(name)?.fill(0, offset, offset + length);
    }
  }
}

function readRanges(
  files: ReadonlyMap<string, Uint8Array>,
  ranges: readonly FileRange[],
  failure: DiskFailure | null,
  done: ReadDone,
): void {
  if (failure !== null) return done(failure, []);
  const values: Uint8Array[] = [];
  for (const { name, offset, length } of ranges) {
    const value = files.get(name)?.slice(offset, offset + length);
    if (value?.length !== length) return done({ code: 'EIO', message: `${name} is short` }, []);
    values.push(value);
  }
  done(null, values);
}

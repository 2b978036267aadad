/**
 * One backup: a snapshot of the engine seen as the bytes of a backup file.
 *
 * How long the file is stands in its first page, so it is decided before a row was read, by what the
 * engine says it holds; what the rows leave of it are free pages. Every reading makes rows into leaves
 * once more, always the same ones; whoever comes first to a leaf also notes it for the branches and gives
 * its versions to HashKV, and whoever reads furthest sums up SHA-256. So a client whose connection broke
 * goes on at any offset that was read, as long as the backup is kept.
 *
 * Invariants: leaves are noted in order, without a gap; bytes are summed up once; the engine snapshot is
 * released once, with no scan in flight.
 */
import {
  type ByteString,
  EMPTY_BYTES,
  type EngineRow,
  type EngineSnapshot,
  assert,
  assertEq,
  assertLe,
  concatBytes,
} from '@conclave/base';
import { EtcdBucket, PAGE_BYTES, type PagePlace, encodeMetaPages, keyIn } from '@conclave/bbolt';
import {
  type BackupHead,
  type BackupTables,
  CONCLAVE_BUCKET,
  HEAD_PAGE,
  backupPages,
  encodeBackupHead,
  encodeBackupRest,
  headPlace,
} from './backup-format.js';
import type { BackupSection, Leaf, LeafMark } from './leaf-source.js';

/** HashKV from rows that are read anyway; `mvcc` has it. */
export interface RowHash {
  begin(ready: () => void): void;
  add(rows: readonly EngineRow[]): void;
  /** Null: the state it looks at was replaced. */
  end(): number | null;
}

/** Implemented by the app: pure rooms have no SHA-256 of their own. */
export interface Sha256 {
  update(bytes: Uint8Array): void;
  digest(): Uint8Array;
}

/** A moment of the state that a backup is made of. */
export interface BackupPoint {
  readonly snapshot: EngineSnapshot;
  readonly head: BackupHead;
  /** Null: no hash is known of this moment. */
  readonly hash: RowHash | null;
  readonly tables: BackupTables;
  /** At least one; those of a bucket in the order of its keys. */
  readonly sections: readonly BackupSection[];
  /** The snapshot has no more rows, nor bytes of keys and values, than this. */
  readonly held: { readonly rows: number; readonly bytes: number };
}

const TOO_LARGE = 'the state exceeded its estimated size; try again';

/** Free pages are given out of this. */
const ZEROS = new Uint8Array(64 * 1024);

export class Backup {
  readonly id: string;
  /** Of the file without its SHA-256. */
  readonly bytes: number;
  readonly #point: BackupPoint;
  readonly #sha: Sha256;
  readonly #head: Uint8Array;
  readonly #leaves: LeafMark[] = [];
  #nextPage: number;
  /** Null: not begun, ended, or given up. */
  #hash: RowHash | null = null;
  #versions = 0;
  /** What is behind the leaves, once all are known; zeros between the two. */
  #end: { readonly rest: Uint8Array; readonly root: Uint8Array } | null = null;
  #summed = 0;
  #digest: Uint8Array = EMPTY_BYTES;
  #reading = 0;
  #closed = false;
  #whenReleased: (() => void) | null = null;

  constructor(point: BackupPoint, sha: Sha256) {
    const { head, held, sections, tables } = point;
    this.id = head.id;
    this.#point = point;
    this.#sha = sha;
    const first = encodeBackupHead(head);
    const headPages = first.length / PAGE_BYTES;
    this.#nextPage = HEAD_PAGE + headPages;
    const pages = backupPages(headPages, tables, held.rows, held.bytes, sections.length);
    this.#head = concatBytes([encodeMetaPages(pages - 1, pages), first]);
    this.bytes = pages * PAGE_BYTES;
  }

  get head(): BackupHead {
    return this.#point.head;
  }

  get snapshot(): EngineSnapshot {
    return this.#point.snapshot;
  }

  get sections(): readonly BackupSection[] {
    return this.#point.sections;
  }

  /** How far the furthest reading came: all before it can be read again. */
  get bytesRead(): number {
    return this.#summed;
  }

  /** Once all was read. */
  get sha256(): Uint8Array {
    return this.#digest;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Once, before all else. `ready` is not called if it was closed meanwhile, or the state was replaced. */
  prepare(ready: () => void): void {
    const { hash } = this.#point;
    if (hash === null) return ready();
    hash.begin(() => {
      if (this.#closed) return void hash.end();
      this.#hash = hash;
      ready();
    });
  }

  /** Does without HashKV: it holds compaction back while rows are read. */
  giveUpHash(): void {
    this.#hash?.end();
    this.#hash = null;
  }

  /** Lets go of the engine; `released` once nothing reads from it any more. */
  close(released: () => void = () => undefined): void {
    assert(!this.#closed, 'a backup is closed once');
    this.#closed = true;
    this.giveUpHash();
    this.#whenReleased = released;
    this.#settle();
  }

  /** A reading holds the engine snapshot from `enter` to `leave`. */
  enter(): void {
    assert(!this.#closed, 'a closed backup is not read');
    this.#reading++;
  }

  leave(): void {
    this.#reading--;
    this.#settle();
  }

  /** Piece of the file at `offset` that is no leaf; null: leaves are there, as far as is known. */
  fixed(offset: number, bytesMax: number): Uint8Array | null {
    if (offset < this.#head.length) return this.#head.subarray(offset, offset + bytesMax);
    const restAt = this.#nextPage * PAGE_BYTES;
    if (this.#end === null || offset < restAt) return null;
    const { rest, root } = this.#end;
    const at = offset - restAt;
    if (at < rest.length) return rest.subarray(at, at + bytesMax);
    const rootAt = this.bytes - root.length;
    if (offset < rootAt) return ZEROS.subarray(0, Math.min(bytesMax, rootAt - offset));
    return root.subarray(offset - rootAt, offset - rootAt + bytesMax);
  }

  /** Where to begin for the leaf that `offset` is in, or for the first that is not known. */
  markAt(offset: number): LeafMark {
    const page = Math.floor(offset / PAGE_BYTES);
    const lo = (this.#point.sections[0] as BackupSection).lo;
    let found: LeafMark = this.#leaves[0] ?? { section: 0, key: lo, page: this.#nextPage };
    let [from, to] = [0, this.#leaves.length];
    while (from < to) {
      const middle = (from + to) >>> 1;
      const mark = this.#leaves[middle] as LeafMark;
      if (mark.page > page) to = middle;
      else {
        found = mark;
        from = middle + 1;
      }
    }
    return found;
  }

  /** A leaf made by any reading; null, or why the backup cannot go on. */
  note({ section, key, page, data, rows }: Leaf): string | null {
    const end = page + data.length / PAGE_BYTES;
    if (page < this.#nextPage) {
      assertLe(end, this.#nextPage, 'leaves are cut at the same places');
      return null;
    }
    assertEq(page, this.#nextPage, 'no reading is ahead of what is noted');
    if (end * PAGE_BYTES >= this.bytes) return TOO_LARGE;
    this.#leaves.push({ section, key: key.slice(), page });
    this.#nextPage = end;
    if (this.sections[section]?.bucket !== EtcdBucket.key) return null;
    this.#versions += rows.length;
    this.#hash?.add(rows);
    return null;
  }

  /** A reading came to the end of the leaves. Answers null, or why the backup cannot go on. */
  finish(): string | null {
    if (this.#end !== null) return null;
    const hash = this.#hash?.end() ?? null;
    this.#hash = null;
    const sum = { versions: this.#versions, hash };
    const pages = this.bytes / PAGE_BYTES;
    this.#end = encodeBackupRest(this.#nextPage, pages, this.#places(), this.#point.tables, sum);
    return this.#end === null ? TOO_LARGE : null;
  }

  /** `bytes` at `offset` leave. */
  sum(offset: number, bytes: Uint8Array): void {
    assertLe(offset, this.#summed, 'no reading is ahead of what is summed up');
    const end = offset + bytes.length;
    if (end <= this.#summed) return;
    this.#sha.update(bytes.subarray(this.#summed - offset));
    this.#summed = end;
    if (end === this.bytes) this.#digest = this.#sha.digest();
  }

  #places(): ReadonlyMap<ByteString, readonly PagePlace[]> {
    const places = new Map<ByteString, PagePlace[]>([[CONCLAVE_BUCKET, [headPlace()]]]);
    for (const { bucket } of this.sections) if (!places.has(bucket)) places.set(bucket, []);
    for (const { section, key, page } of this.#leaves) {
      const { bucket, form } = this.sections[section] as BackupSection;
      places.get(bucket)?.push({ key: keyIn(form, key), page });
    }
    return places;
  }

  #settle(): void {
    if (!this.#closed || this.#reading > 0 || this.#whenReleased === null) return;
    const released = this.#whenReleased;
    this.#whenReleased = null;
    this.#point.snapshot.release();
    released();
  }
}

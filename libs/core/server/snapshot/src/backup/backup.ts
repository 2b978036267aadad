/**
 * One backup: a snapshot of the engine, presented as the bytes of a backup file.
 *
 * The file's size is in its first page, so it is fixed from the engine's estimate before any row is
 * read, and unused space becomes free pages. Every reader encodes the same leaves from the rows.
 * The first reader to reach a leaf records it for the branch pages, and the furthest reader updates
 * the SHA-256. A client can therefore resume at any offset that was already read, as long as the
 * backup is retained.
 *
 * Invariants: leaves are recorded in order and without gaps. Each byte is hashed once. The engine
 * snapshot is released once, with no scan in flight.
 */
import {
  type ByteString,
  type DiskFailure,
  EMPTY_BYTES,
  type EngineRow,
  type EngineSnapshot,
  assert,
  assertEq,
  assertLe,
  concatBytes,
} from '@conclave/base';
import {
  BranchBuilder,
  EtcdBucket,
  type KeyRewrite,
  PAGE_BYTES,
  encodeLeaf,
  encodeMetaPages,
  rewriteKey,
  rowBytes,
} from '@conclave/bbolt';
import {
  type BackupHeader,
  type BackupTables,
  CONCLAVE_BUCKET,
  HEADER_PAGE,
  LEAF_BYTES,
  backupPages,
  encodeBackupHeader,
  encodeBackupTrailer,
  headerLeaf,
} from './backup-format.js';
import { RowScan } from '../rows/row-stream.js';

/** Implemented by the app, because pure packages cannot use node:crypto. */
export interface Sha256 {
  update(bytes: Uint8Array): void;
  digest(): Uint8Array;
}

/** The point-in-time state from which a backup is made. */
export interface BackupPoint {
  readonly snapshot: EngineSnapshot;
  readonly head: BackupHeader;
  /** The state's HashKV, or null if it could not be computed. */
  readonly hash: number | null;
  readonly tables: BackupTables;
  /** At least one. The sections of a bucket are in key order. */
  readonly sections: readonly BackupSection[];
  /** Upper bounds on the snapshot's rows, and on the bytes of their keys and values. */
  readonly sizeBound: { readonly rows: number; readonly bytes: number };
}

const TOO_LARGE = 'the state exceeded its estimated size; try again';

/** The distance between marks, which take memory. A resumed reader encodes this much again. */
const MARK_PAGES = (2 * 1024 * 1024) / PAGE_BYTES;

/** The contents of free pages. */
const ZEROS = new Uint8Array(64 * 1024);

export class Backup {
  readonly id: string;
  /** The size of the file without its SHA-256. */
  readonly bytes: number;
  readonly head: BackupHeader;
  readonly hash: number | null;
  readonly snapshot: EngineSnapshot;
  readonly sections: readonly BackupSection[];
  readonly #tables: BackupTables;
  readonly #sha: Sha256;
  readonly #head: Uint8Array;
  /** The leaves at which a reader can start. */
  readonly #marks: LeafMark[] = [];
  readonly #trees = new Map<ByteString, BranchBuilder>();
  #nextPage: number;
  #versions = 0;
  /** The pages after the leaves, once all leaves are known. Zeros separate `rest` from `root`. */
  #end: { readonly rest: Uint8Array; readonly root: Uint8Array } | null = null;
  #hashedBytes = 0;
  #digest: Uint8Array = EMPTY_BYTES;
  #readers = 0;
  #closed = false;
  #whenReleased: (() => void) | null = null;

  constructor(point: BackupPoint, sha: Sha256) {
    const { head, sizeBound, sections, tables } = point;
    this.id = head.id;
    this.head = head;
    this.hash = point.hash;
    this.snapshot = point.snapshot;
    this.sections = sections;
    this.#tables = tables;
    this.#sha = sha;
    const first = encodeBackupHeader(head);
    const headPages = first.length / PAGE_BYTES;
    this.#nextPage = HEADER_PAGE + headPages;
    const pages = backupPages(headPages, tables, sizeBound.rows, sizeBound.bytes, sections.length);
    this.#head = concatBytes([encodeMetaPages(pages - 1, pages), first]);
    this.bytes = pages * PAGE_BYTES;
    this.#tree(CONCLAVE_BUCKET).add(headerLeaf());
    for (const { bucket } of sections) this.#tree(bucket);
  }

  /** The furthest offset that was read. A reader can resume at or before it. */
  get bytesRead(): number {
    return this.#hashedBytes;
  }

  /** Empty until the whole file has been read. */
  get sha256(): Uint8Array {
    return this.#digest;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Releases the engine snapshot once no reader uses it, and then calls `released`. */
  close(released: () => void = () => undefined): void {
    assert(!this.#closed, 'a backup is closed once');
    this.#closed = true;
    this.#whenReleased = released;
    this.#maybeRelease();
  }

  /** A reader holds the engine snapshot from `enter` to `leave`. */
  enter(): void {
    assert(!this.#closed, 'a closed backup is not read');
    this.#readers++;
  }

  leave(): void {
    this.#readers--;
    this.#maybeRelease();
  }

  /** Returns the chunk at `offset` if it is outside the leaves, and null otherwise. */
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

  /** Returns the last marked leaf that starts at or before `offset`, or the start of the rows. */
  markAt(offset: number): LeafMark {
    const page = Math.floor(offset / PAGE_BYTES);
    const lo = (this.sections[0] as BackupSection).lo;
    const first = this.#marks[0] ?? { section: 0, key: lo, page: this.#nextPage };
    return this.#marks.findLast((mark) => mark.page <= page) ?? first;
  }

  /** Records a leaf that a reader encoded. Returns an error message, or null. */
  recordLeaf({ section, key, page, data, rows }: Leaf): string | null {
    const end = page + data.length / PAGE_BYTES;
    if (page < this.#nextPage) {
      assertLe(end, this.#nextPage, 'leaf boundaries are deterministic');
      return null;
    }
    assertEq(page, this.#nextPage, 'leaves are recorded without gaps');
    if (end * PAGE_BYTES >= this.bytes) return TOO_LARGE;
    const last = this.#marks.at(-1);
    if (last === undefined || page - last.page >= MARK_PAGES) {
      this.#marks.push({ section, key: key.slice(), page });
    }
    const { bucket, form } = this.sections[section] as BackupSection;
    this.#tree(bucket).add({ key: rewriteKey(form, key), page });
    this.#nextPage = end;
    if (bucket === EtcdBucket.key) this.#versions += rows.length;
    return null;
  }

  /**
   * Encodes the trailer after a reader has passed the last leaf. Returns an error message, or null.
   */
  finish(): string | null {
    if (this.#end !== null) return null;
    const sum = { versions: this.#versions, hash: this.hash };
    const pages = this.bytes / PAGE_BYTES;
    this.#end = encodeBackupTrailer(this.#nextPage, pages, this.#trees, this.#tables, sum);
    return this.#end === null ? TOO_LARGE : null;
  }

  /** Adds the bytes at `offset` to the SHA-256, unless they were already hashed. */
  hashBytes(offset: number, bytes: Uint8Array): void {
    assertLe(offset, this.#hashedBytes, 'bytes are hashed without gaps');
    const end = offset + bytes.length;
    if (end <= this.#hashedBytes) return;
    this.#sha.update(bytes.subarray(this.#hashedBytes - offset));
    this.#hashedBytes = end;
    if (end === this.bytes) this.#digest = this.#sha.digest();
  }

  #tree(bucket: ByteString): BranchBuilder {
    const tree = this.#trees.get(bucket) ?? new BranchBuilder();
    this.#trees.set(bucket, tree);
    return tree;
  }

  #maybeRelease(): void {
    if (!this.#closed || this.#readers > 0 || this.#whenReleased === null) return;
    const released = this.#whenReleased;
    this.#whenReleased = null;
    this.snapshot.release();
    released();
  }
}

/** A scan takes several event-loop iterations, so its size limits the rate on a busy member. */
const SCAN_BYTES = 4 * LEAF_BYTES;

/** A range of engine rows that maps, in order, to the rows of a bucket. */
export interface BackupSection {
  readonly bucket: ByteString;
  readonly lo: Uint8Array;
  readonly hi: Uint8Array | null;
  /** How engine keys map to bucket keys. */
  readonly form: KeyRewrite;
}

/** The start of a leaf, from which it can be rebuilt. */
export interface LeafMark {
  readonly section: number;
  /** The engine key of its first row, or a lower bound on it. */
  readonly key: Uint8Array;
  readonly page: number;
}

export interface Leaf extends LeafMark {
  /** Whole pages. */
  readonly data: Uint8Array;
  readonly rows: readonly EngineRow[];
}

/**
 * Encodes the rows of an engine snapshot as the leaves of a backup, section by section, on demand
 * and deterministically. A leaf ends where the next row would exceed LEAF_BYTES.
 */
export class LeafSource {
  readonly #snapshot: EngineSnapshot;
  readonly #sections: readonly BackupSection[];
  readonly #onRows: (failure: DiskFailure | null) => void;
  #section: number;
  #page: number;
  #scan: RowScan;
  #rows: EngineRow[] = [];
  #bytes = 0;

  /** `onRows` is called when rows arrive after `next` returned `wait`. */
  constructor(
    snapshot: EngineSnapshot,
    sections: readonly BackupSection[],
    from: LeafMark,
    onRows: (failure: DiskFailure | null) => void,
  ) {
    this.#snapshot = snapshot;
    this.#sections = sections;
    this.#onRows = onRows;
    this.#section = from.section;
    this.#page = from.page;
    this.#scan = this.#open(from.key);
  }

  /** Stops reading. `idle` is called once no scan is in flight and the snapshot may be released. */
  close(idle: () => void): void {
    this.#scan.close(idle);
  }

  next(): Leaf | 'wait' | 'end' {
    for (;;) {
      const row = this.#scan.peek();
      if (row === 'wait') return 'wait';
      if (row === 'end') {
        if (this.#rows.length > 0) return this.#emit();
        if (this.#section === this.#sections.length - 1) return 'end';
        // The previous section's scan has ended, so nothing is in flight.
        this.#section++;
        this.#scan = this.#open((this.#sections[this.#section] as BackupSection).lo);
        continue;
      }
      const size = rowBytes(row, this.#form);
      if (this.#rows.length > 0 && this.#bytes + size > LEAF_BYTES) return this.#emit();
      this.#rows.push(row);
      this.#bytes += size;
      this.#scan.skip();
    }
  }

  get #form(): KeyRewrite {
    return (this.#sections[this.#section] as BackupSection).form;
  }

  #open(from: Uint8Array): RowScan {
    const { hi } = this.#sections[this.#section] as BackupSection;
    return new RowScan(this.#snapshot, from, hi, SCAN_BYTES, this.#onRows);
  }

  #emit(): Leaf {
    const rows = this.#rows;
    const page = this.#page;
    const data = encodeLeaf(page, rows, this.#form);
    this.#rows = [];
    this.#bytes = 0;
    this.#page += data.length / PAGE_BYTES;
    return { section: this.#section, key: (rows[0] as EngineRow).key, page, data, rows };
  }
}

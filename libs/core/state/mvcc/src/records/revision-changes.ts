/**
 * The changes of one revision in compact form, for a write that may delete millions of keys.
 *
 * The versions are packed into index rows as they are added. A deletion has no object of its own:
 * its record, its version row and its event are derived from the index row on demand.
 *
 * An index row ends after `partRows` versions, or after `PART_BYTES` of deleted keys.
 */
import {
  type ByteString,
  type EngineOp,
  type EngineRow,
  type Revision,
  assert,
  assertDefined,
  crc32c,
} from '@conclave/base';
import { IndexRowReader, type PackedVersion, VersionPacker } from '../encoding/packed-version.js';
import { Slab, bytesFieldSize, encodeDeleted, encodeTombstone } from '../encoding/record.js';
import { copiedIndexRow, versionRow } from '../encoding/rows.js';
import type { KeyIndex } from '../key-index/key-index.js';
import type { KeyRange, LargeRevision, MvccEvent, StoredVersion } from '../types.js';

/** Estimated memory per put in addition to its record. */
const PUT_BYTES = 200;
/** The keys of a part are copied several times on their way to the engine. */
export const PART_BYTES = 1024 * 1024;

interface Part {
  /** Its sub revisions are `[from, to)`. */
  readonly from: number;
  readonly to: number;
  readonly indexRow: Uint8Array;
}

export class RevisionChanges implements LargeRevision {
  readonly main: Revision;
  readonly ranges: KeyRange[] = [];
  size = 0;
  /** The sum of the versions' checksums. */
  checksum = 0;
  /**
   * The estimated memory of the puts. Deletions do not count: they are bounded by the size of the
   * index, and later writes must not wait for them to reach the engine.
   */
  putBytes = 0;
  readonly #index: KeyIndex;
  readonly #partRows: number;
  readonly #packer = new VersionPacker();
  readonly #parts: Part[] = [];
  #partBytes = 0;
  /** The records of the puts, by sub revision. */
  readonly #puts = new Map<number, Uint8Array>();
  readonly #slab = new Slab();
  readonly #tombstone: { -readonly [K in keyof StoredVersion]: StoredVersion[K] };
  /** The checksum of the bytes before the key in a tombstone, by key length. */
  readonly #headerCrcs: number[] = [];
  #keyBytes = new Uint8Array(256);

  constructor(main: Revision, index: KeyIndex, partRows: number) {
    this.main = main;
    this.#index = index;
    this.#partRows = partRows;
    this.#tombstone = {
      main,
      sub: 0,
      create: 0,
      version: 0,
      lease: 0n,
      tombstone: true,
      crc: 0,
      size: 0,
    };
  }

  get deletions(): number {
    return this.size - this.#puts.size;
  }

  addPut(key: ByteString, version: StoredVersion, record: Uint8Array): void {
    this.#puts.set(this.size, record);
    this.putBytes += record.length + PUT_BYTES;
    this.ranges.push({ key, end: `${key}\0` });
    this.#packer.add(key, version);
    this.#added(version);
  }

  /** Returns the tombstone, which the next call reuses. The caller must add to `ranges`. */
  addDelete(key: ByteString | PackedVersion): StoredVersion {
    if (typeof key !== 'string') return this.#addTombstone(key.keyBytes(), key.keyLength);
    if (key.length > this.#keyBytes.length) this.#keyBytes = new Uint8Array(2 * key.length);
    for (let i = 0; i < key.length; i++) this.#keyBytes[i] = key.charCodeAt(i);
    return this.#addTombstone(this.#keyBytes, key.length);
  }

  /** Call this after the last change, and before reading any. */
  finish(): void {
    if (this.#packer.count > 0) this.#endPart();
  }

  /** Returns null for a deletion. */
  putRecord(sub: number): Uint8Array | null {
    return this.#puts.get(sub) ?? null;
  }

  #record(version: PackedVersion): Uint8Array {
    // An index row has whole keys.
    const { tombstone, bytes, keyStart, keyEnd } = version;
    if (tombstone) return encodeTombstone(bytes.subarray(keyStart, keyEnd), this.#slab);
    return assertDefined(this.#puts.get(version.sub), 'a put has a record');
  }

  /** Iterates over the versions from sub revision `from` on. The object is reused. */
  *#versions(from: number): Generator<PackedVersion, void, void> {
    for (const { to, indexRow } of this.#parts) {
      if (to <= from) continue;
      const reader = new IndexRowReader(indexRow);
      for (let version = reader.next(); version !== null; version = reader.next()) {
        if (version.sub >= from) yield version;
      }
      assert(reader.error === null, 'the versions of a revision are valid');
    }
  }

  /** Returns up to `max` version rows, starting at sub revision `from`. */
  rows(from: number, max: number): EngineRow[] {
    const rows: EngineRow[] = [];
    for (const version of this.#versions(from)) {
      const key = versionRow(this.main, version.sub, version.tombstone, this.#slab);
      if (rows.push({ key, value: this.#record(version) }) === max) break;
    }
    return rows;
  }

  /** Appends the operations that write the version rows and the index rows. */
  appendOps(ops: EngineOp[]): void {
    const { main } = this;
    for (const { from, to, indexRow: value } of this.#parts) {
      const [lo, hi] = [versionRow(main, from, false), versionRow(main, to, false)];
      ops.push({ type: 'insert', lo, hi, rows: () => this.rows(from, to - from) });
      const key = copiedIndexRow(main, to - 1);
      const rows = (): EngineRow[] => [{ key, value }];
      ops.push({ type: 'insert', lo: key, hi: copiedIndexRow(main, to), rows });
    }
  }

  events({ key: from, end }: KeyRange, keysMax: number): MvccEvent[] | null {
    const { main } = this;
    const events: MvccEvent[] = [];
    const unvisited = this.#index.walk(from, end, keysMax, (history) => {
      const { key } = history;
      const before = history.aliveAt(main - 1);
      for (let at = history.lowerBound(main, 0); at <= history.find(main); at++) {
        const { sub, create, tombstone } = history.version(at);
        const previous = create === main || before < 0 ? null : history.version(before);
        const kv = this.putRecord(sub) ?? encodeDeleted(encodeTombstone(key), main);
        events.push({ type: tombstone ? 'delete' : 'put', key, main, sub, kv, create, previous });
      }
      return true;
    });
    return unvisited === null ? events.sort((a, b) => a.sub - b.sub) : null;
  }

  #addTombstone(bytes: Uint8Array, length: number): StoredVersion {
    const tombstone = this.#tombstone;
    tombstone.sub = this.size;
    tombstone.size = bytesFieldSize(length);
    this.#headerCrcs[length] ??= crc32c(
      encodeTombstone('\0'.repeat(length)).subarray(0, tombstone.size - length),
    );
    tombstone.crc = crc32c(bytes, this.#headerCrcs[length], 0, length) | 0;
    this.#packer.addTombstone(bytes, length, tombstone);
    this.#partBytes += length;
    this.#added(tombstone);
    return tombstone;
  }

  #added({ crc }: StoredVersion): void {
    this.checksum = (this.checksum + crc) | 0;
    this.size++;
    if (this.#packer.count === this.#partRows || this.#partBytes >= PART_BYTES) this.#endPart();
  }

  #endPart(): void {
    const from = this.size - this.#packer.count;
    this.#parts.push({ from, to: this.size, indexRow: this.#packer.take() });
    this.#partBytes = 0;
  }
}

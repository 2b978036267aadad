/**
 * The changes of one revision in compact form, for a write that may delete millions of keys.
 *
 * A deletion costs one reference to a key that the index holds anyway. Its record, its engine rows
 * and its event are derived from that key on demand.
 */
import type { ByteString, EngineOp, EngineRow, Revision } from '@conclave/base';
import { VersionPacker, storedVersion } from '../encoding/packed-version.js';
import { encodeDeleted, encodeTombstone } from '../encoding/record.js';
import { copiedIndexRow, versionRow } from '../encoding/rows.js';
import { Slab } from '../encoding/slab.js';
import type { KeyIndex } from '../key-index/key-index.js';
import type { KeyRange, LargeRevision, MvccEvent, StoredVersion } from '../types.js';

/** Estimated memory per change, and per put in addition to its record. */
const CHANGE_BYTES = 8;
const PUT_BYTES = 200;

export interface Change {
  readonly key: ByteString;
  readonly version: StoredVersion;
  readonly record: Uint8Array;
}

export class RevisionChanges implements LargeRevision {
  readonly main: Revision;
  readonly ranges: KeyRange[] = [];
  readonly #index: KeyIndex;
  /** By sub revision. */
  readonly #keys: ByteString[] = [];
  readonly #puts = new Map<number, Change>();
  readonly #slab = new Slab();
  #putBytes = 0;
  /** The first change that `ranges` does not cover. */
  #rangeStart = 0;

  constructor(main: Revision, index: KeyIndex) {
    this.main = main;
    this.#index = index;
  }

  get size(): number {
    return this.#keys.length;
  }

  /** Estimated memory. */
  get bytes(): number {
    return this.size * CHANGE_BYTES + this.#putBytes;
  }

  addPut(change: Change): void {
    this.#puts.set(this.size, change);
    this.#keys.push(change.key);
    this.#putBytes += change.record.length + PUT_BYTES;
  }

  /** Returns the tombstone's version. */
  addDelete(key: ByteString): StoredVersion {
    this.#keys.push(key);
    return this.#tombstone(this.size - 1).version;
  }

  /** Covers the keys added since the last call with one range. They must be ascending. */
  endRange(): void {
    const key = this.#keys[this.#rangeStart];
    if (key !== undefined) this.ranges.push({ key, end: `${this.#keys[this.size - 1]}\0` });
    this.#rangeStart = this.size;
  }

  at(sub: number): Change {
    return this.#puts.get(sub) ?? this.#tombstone(sub);
  }

  /** Returns up to `max` version rows, starting at sub revision `from`. */
  rows(from: number, max: number): EngineRow[] {
    const rows: EngineRow[] = [];
    for (let sub = from; sub < Math.min(from + max, this.size); sub++) {
      const put = this.#puts.get(sub);
      const key = versionRow(this.main, sub, put === undefined, this.#slab);
      rows.push({ key, value: put?.record ?? this.#tombstoneRecord(sub) });
    }
    return rows;
  }

  /** Appends operations that write the version rows and index rows, in parts of `partRows`. */
  appendOps(ops: EngineOp[], partRows: number): void {
    const { main } = this;
    for (let from = 0; from < this.size; from += partRows) {
      const to = Math.min(from + partRows, this.size);
      const [lo, hi] = [versionRow(main, from, false), versionRow(main, to, false)];
      ops.push({ type: 'insert', lo, hi, rows: () => this.rows(from, to - from) });
      const key = copiedIndexRow(main, to - 1);
      const rows = (): EngineRow[] => [{ key, value: this.#pack(from, to) }];
      ops.push({ type: 'insert', lo: key, hi: copiedIndexRow(main, to), rows });
    }
  }

  *events(): Iterable<MvccEvent> {
    for (let sub = 0; sub < this.size; sub++) {
      const { key, version, record } = this.at(sub);
      const { main, create, tombstone } = version;
      const history = create === main ? undefined : this.#index.get(key);
      const before = history?.aliveAt(main - 1) ?? -1;
      const previous = history === undefined || before < 0 ? null : history.version(before);
      const kv = tombstone ? encodeDeleted(record, main) : record;
      yield { type: tombstone ? 'delete' : 'put', key, main, sub, kv, create, previous };
    }
  }

  #pack(from: number, to: number): Uint8Array {
    const packer = new VersionPacker();
    for (let sub = from; sub < to; sub++) {
      const { key, version } = this.at(sub);
      packer.add(key, version);
    }
    return packer.take();
  }

  #tombstone(sub: number): Change {
    const record = this.#tombstoneRecord(sub);
    const version = storedVersion(this.main, sub, 0, 0, 0n, true, record);
    return { key: this.#keys[sub] as ByteString, version, record };
  }

  #tombstoneRecord(sub: number): Uint8Array {
    return encodeTombstone(this.#keys[sub] as ByteString, this.#slab);
  }
}

/**
 * The uncompacted versions of one key, without their values. This is etcd's `keyIndex`.
 *
 * The versions are divided into generations. A generation starts with the put that creates the key
 * and ends with a tombstone:
 *
 *     put k      -> 2.0   generation 1: create 2, version 1
 *     put k      -> 3.0                 create 2, version 2
 *     delete k   -> 4.0   tombstone, ends generation 1
 *     put k      -> 6.0   generation 2: create 6, version 1
 *     put k      -> 7.0                 create 6, version 2
 *
 * A read at revision r uses the newest entry with main <= r. If that is a tombstone, the key does
 * not exist. Here r = 3 finds 3.0, r = 4 and r = 5 find nothing, and r = 6 finds 6.0.
 *
 * Compaction at C drops the entries that no read at a revision >= C can see. It retains everything
 * written at C, so that a watch can start there:
 *
 *     compact(2) drops nothing
 *     compact(3) drops 2.0            3.0 is the value at 3 (still create 2, version 2)
 *     compact(4) drops 2.0 3.0        the tombstone 4.0 remains until the next compaction
 *     compact(5) drops 2.0 3.0 4.0    a tombstone below C is equivalent to no entry
 *     compact(7) drops all but 7.0    (create 6, version 2)
 *
 * The newest entry is stored inline. `#older` holds four numbers for each earlier entry: main,
 * 2 * sub + (tombstone ? 1 : 0), and the record's checksum and size. Versions increase by one
 * within a generation, so the version and create revision are stored only for the oldest entry,
 * whose generation may be partly compacted. `#leases` holds two numbers for each entry from the
 * first that has a lease.
 *
 * Invariants: entries ascend by (main, sub). A generation starts with a tombstone only after a
 * compaction. `#starts` lists the entries that directly follow tombstones, in ascending order.
 */
import { type ByteString, type Revision, assertLe } from '@conclave/base';
import { MAP_ENTRY_BYTES, STRING_BYTES, type Tally } from '@conclave/memory';
import type { StoredVersion, Version } from '../types.js';
import { type NumberList, countList, numberAt, withRoom, withoutFirst } from './number-list.js';

const pack = (sub: number, tombstone: boolean): number => sub * 2 + (tombstone ? 1 : 0);
/** The packed value of an empty history. */
const NONE = -1;
/** The numbers per entry in `#older`. */
const STRIDE = 4;
/** The object, its key's header and its entry in the index's map. */
const RESIDENT_BYTES = 112 + STRING_BYTES + MAP_ENTRY_BYTES;

/** Scratch space that converts between a lease ID and two numbers. */
const leaseId = new BigInt64Array(1);
const leaseWords = new Int32Array(leaseId.buffer);

/**
 * `etcdutl snapshot restore --bump-revision` stores an empty record at the new revision. etcd
 * indexes it as version 0 of the empty key, which no client can address, and includes it in HashKV
 * from then on, so it must be retained. Each further bump stores another version 0.
 */
export const BUMP_MARKER_KEY: ByteString = '';

/** Reports whether `next` can directly follow `last` in the history of `key`. */
export function isSuccessor(key: ByteString, last: Predecessor, next: Version): boolean {
  if (next.main < last.main || (next.main === last.main && next.sub <= last.sub)) return false;
  if (key === BUMP_MARKER_KEY) return true;
  return next.tombstone ? !last.tombstone : next.version === last.version + 1;
}

/** The version of a tombstone is 0. */
type Predecessor = Pick<Version, 'main' | 'sub' | 'version' | 'tombstone'>;

export class KeyHistory {
  readonly key: ByteString;
  #newestMain: Revision = 0;
  #newest = NONE;
  #newestCrc = 0;
  #newestSize = 0;
  #older: NumberList | null = null;
  #firstCreate: Revision = 0;
  #firstVersion = 0;
  /** Its positions include the `#cutCount` entries that were removed. */
  #starts: NumberList | null = null;
  #cutCount = 0;
  #leases: NumberList | null = null;

  constructor(key: ByteString) {
    this.key = key;
  }

  get length(): number {
    if (this.#older !== null) return this.#older.length / STRIDE + 1;
    return this.#newest === NONE ? 0 : 1;
  }

  /** True if the newest entry is not a tombstone. */
  get alive(): boolean {
    return this.#newest !== NONE && this.#newest % 2 === 0;
  }

  mainAt(i: number): Revision {
    return this.#field(i, 0, this.#newestMain);
  }

  subAt(i: number): number {
    return Math.floor(this.#packedAt(i) / 2);
  }

  tombstoneAt(i: number): boolean {
    return this.#packedAt(i) % 2 === 1;
  }

  crcAt(i: number): number {
    return this.#field(i, 2, this.#newestCrc);
  }

  sizeAt(i: number): number {
    return this.#field(i, 3, this.#newestSize);
  }

  leaseAt(i: number): bigint {
    const leases = this.#leases;
    const at = leases === null ? -1 : leases.length - 2 * (this.length - i);
    if (leases === null || at < 0) return 0n;
    leaseWords[0] = numberAt(leases, at);
    leaseWords[1] = numberAt(leases, at + 1);
    return leaseId[0] as bigint;
  }

  /** Returns 0 for a tombstone. */
  createAt(i: number): Revision {
    if (this.tombstoneAt(i)) return 0;
    const start = this.#startOf(i);
    return start === 0 ? this.#firstCreate : this.mainAt(start);
  }

  /** Returns 0 for a tombstone. */
  versionAt(i: number): number {
    if (this.tombstoneAt(i)) return 0;
    const start = this.#startOf(i);
    return (start === 0 ? this.#firstVersion : 1) + (i - start);
  }

  /** Returns an immutable copy of entry `i`. */
  version(i: number): Version {
    return {
      main: this.mainAt(i),
      sub: this.subAt(i),
      create: this.createAt(i),
      version: this.versionAt(i),
      lease: this.leaseAt(i),
      tombstone: this.tombstoneAt(i),
      size: this.sizeAt(i),
    };
  }

  /** Returns a copy of entry `i` with its checksum. */
  stored(i: number): StoredVersion {
    const { main, sub, create, version, lease, tombstone, size } = this.version(i);
    return { main, sub, create, version, lease, tombstone, crc: this.crcAt(i), size };
  }

  /** Returns the newest entry with main <= revision, which may be a tombstone, or -1. */
  find(revision: Revision): number {
    const last = this.length - 1;
    if (last < 0 || this.#newestMain <= revision) return last;
    const older = this.#older;
    if (older === null) return -1;
    let lo = 0;
    let hi = last;
    while (lo < hi) {
      const mid = (lo + hi) >>> 1;
      if (numberAt(older, STRIDE * mid) <= revision) lo = mid + 1;
      else hi = mid;
    }
    return lo - 1;
  }

  /**
   * Returns the key's final version in each of up to `limit` revisions <= `max`, newest first.
   * Omits versions that a compaction at `compacted` drops.
   */
  changes(max: Revision, limit: number, compacted: Revision): readonly Version[] {
    const out: Version[] = [];
    const first = this.droppedBy(compacted);
    for (let i = this.find(max); i >= first && out.length < limit; i--) {
      // A transaction may delete a key and put it again.
      if (out[out.length - 1]?.main !== this.mainAt(i)) out.push(this.version(i));
    }
    return out;
  }

  /** Returns the entry visible at `revision`, or -1 if the key does not exist at that revision. */
  aliveAt(revision: Revision): number {
    const i = this.find(revision);
    return i < 0 || this.tombstoneAt(i) ? -1 : i;
  }

  /** Like `aliveAt`, for the moment before the change (main, sub). */
  aliveBefore(main: Revision, sub: number): number {
    const i = this.lowerBound(main, sub) - 1;
    return i < 0 || this.tombstoneAt(i) ? -1 : i;
  }

  /** Returns the first entry at or after (main, sub), or `length` if there is none. */
  lowerBound(main: Revision, sub: number): number {
    let i = this.find(main - 1) + 1;
    while (i < this.length && this.mainAt(i) === main && this.subAt(i) < sub) i++;
    return i;
  }

  /** Returns the entry written at (main, sub), or -1 if there is none or it was compacted. */
  exact(main: Revision, sub: number): number {
    const i = this.lowerBound(main, sub);
    return i < this.length && this.mainAt(i) === main && this.subAt(i) === sub ? i : -1;
  }

  /** Appends an entry. Returns false, without appending, if it cannot follow the existing ones. */
  add(entry: StoredVersion): boolean {
    const { main, sub, lease, tombstone } = entry;
    const n = this.length;
    if (n === 0) {
      this.#firstCreate = entry.create;
      this.#firstVersion = entry.version;
    } else {
      const last = {
        main: this.#newestMain,
        sub: this.subAt(n - 1),
        version: this.versionAt(n - 1),
        tombstone: !this.alive,
      };
      if (!isSuccessor(this.key, last, entry)) return false;
      if (last.tombstone) this.#begin(n);
      this.#retireNewest();
    }
    this.#newestMain = main;
    this.#newest = pack(sub, tombstone);
    this.#newestCrc = entry.crc;
    this.#newestSize = entry.size;
    if (lease !== 0n || this.#leases !== null) this.#addLease(lease);
    return true;
  }

  /** Returns how many of the oldest entries a compaction at `revision` drops. */
  droppedBy(revision: Revision): number {
    const last = this.find(revision);
    if (last < 0) return 0;
    if (this.mainAt(last) < revision) return this.tombstoneAt(last) ? last + 1 : last;
    let first = last;
    while (first > 0 && this.mainAt(first - 1) === revision) first--;
    return first;
  }

  /** Removes the `n` oldest entries. */
  cut(n: number): void {
    assertLe(n, this.length, 'cut: n is at most the length');
    if (n === 0) return;
    if (n < this.length) {
      const create = this.createAt(n);
      const version = this.versionAt(n);
      this.#firstCreate = create;
      this.#firstVersion = version;
    }
    const { length } = this;
    if (this.#older !== null) this.#older = withoutFirst(this.#older, STRIDE * n);
    if (n === length) {
      this.#newestMain = 0;
      this.#newest = NONE;
    }
    const leases = this.#leases;
    if (leases !== null)
      this.#leases = withoutFirst(leases, Math.max(0, leases.length - 2 * (length - n)));
    if (this.#starts !== null) this.#starts = withoutFirst(this.#starts, this.#startsUpTo(n));
    this.#cutCount = this.#starts === null ? 0 : this.#cutCount + n;
  }

  /** Adds the memory of a resident history to `total`, or subtracts it if `sign` is -1. */
  count(total: Tally, sign: 1 | -1): void {
    total.heapBytes += sign * (RESIDENT_BYTES + this.key.length);
    countList(this.#older, total, sign);
    countList(this.#starts, total, sign);
    countList(this.#leases, total, sign);
  }

  #packedAt(i: number): number {
    return this.#field(i, 1, this.#newest);
  }

  #field(i: number, field: number, newest: number): number {
    const older = this.#older;
    const at = STRIDE * i;
    return older === null || at === older.length ? newest : numberAt(older, at + field);
  }

  /** Copies the newest entry to `#older`. */
  #retireNewest(): void {
    if (this.#older === null) {
      this.#older = [this.#newestMain, this.#newest, this.#newestCrc, this.#newestSize];
      return;
    }
    const older = (this.#older = withRoom(this.#older, STRIDE));
    older.push(this.#newestMain);
    older.push(this.#newest);
    older.push(this.#newestCrc);
    older.push(this.#newestSize);
  }

  #begin(i: number): void {
    if (this.#starts === null) this.#starts = [i + this.#cutCount];
    else (this.#starts = withRoom(this.#starts, 1)).push(i + this.#cutCount);
  }

  #addLease(lease: bigint): void {
    leaseId[0] = lease;
    const low = leaseWords[0] as number;
    const high = leaseWords[1] as number;
    if (this.#leases === null) {
      this.#leases = [low, high];
      return;
    }
    const leases = (this.#leases = withRoom(this.#leases, 2));
    leases.push(low);
    leases.push(high);
  }

  /** Returns the first entry of the generation that contains entry `i`. */
  #startOf(i: number): number {
    const count = this.#startsUpTo(i);
    return count === 0 ? 0 : numberAt(this.#starts as NumberList, count - 1) - this.#cutCount;
  }

  /** Counts the generations after the first that start at or before entry `i`. */
  #startsUpTo(i: number): number {
    const starts = this.#starts;
    if (starts === null) return 0;
    let lo = 0;
    let hi = starts.length;
    while (lo < hi) {
      const mid = (lo + hi) >>> 1;
      if (numberAt(starts, mid) <= i + this.#cutCount) lo = mid + 1;
      else hi = mid;
    }
    return lo;
  }
}

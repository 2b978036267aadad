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
 * Most keys have one entry, so the newest is stored inline. `#older` holds two numbers for each
 * earlier entry: main, and 2 * sub + (tombstone ? 1 : 0). Versions increase by one within a
 * generation, so the version and create revision are stored only for the oldest entry, whose
 * generation may be partly compacted. `#leases` is allocated only if an entry has a lease.
 *
 * Invariants: entries ascend by (main, sub). A generation starts with a tombstone only after a
 * compaction. `#starts` lists the entries that directly follow tombstones, in ascending order.
 */
import { type ByteString, type Revision, assert, assertLe } from '@conclave/base';
import type { Version } from '../types.js';

const pack = (sub: number, tombstone: boolean): number => sub * 2 + (tombstone ? 1 : 0);
/** The packed value of an empty history. */
const NONE = -1;

/**
 * `etcdutl snapshot restore --bump-revision` stores an empty record at the new revision. etcd
 * indexes it as version 0 of the empty key, which no client can address, and includes it in HashKV
 * from then on, so it must be retained. Each further bump stores another version 0.
 */
export const BUMP_MARKER_KEY: ByteString = '';

export class KeyHistory {
  readonly key: ByteString;
  #newestMain: Revision = 0;
  #newest = NONE;
  #older: number[] | null = null;
  #firstCreate: Revision = 0;
  #firstVersion = 0;
  #starts: number[] | null = null;
  #leases: bigint[] | null = null;

  constructor(key: ByteString) {
    this.key = key;
  }

  get length(): number {
    if (this.#older !== null) return this.#older.length / 2 + 1;
    return this.#newest === NONE ? 0 : 1;
  }

  /** True if the newest entry is not a tombstone. */
  get alive(): boolean {
    return this.#newest !== NONE && this.#newest % 2 === 0;
  }

  mainAt(i: number): Revision {
    const older = this.#older;
    return older === null || 2 * i === older.length ? this.#newestMain : (older[2 * i] as number);
  }

  subAt(i: number): number {
    return Math.floor(this.#packedAt(i) / 2);
  }

  tombstoneAt(i: number): boolean {
    return this.#packedAt(i) % 2 === 1;
  }

  leaseAt(i: number): bigint {
    return this.#leases === null ? 0n : (this.#leases[i] as bigint);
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
    };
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
      if ((older[2 * mid] as number) <= revision) lo = mid + 1;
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

  /** Returns the entry written at (main, sub), or -1 if there is none or it was compacted. */
  exact(main: Revision, sub: number): number {
    let i = this.find(main);
    while (i >= 0 && this.mainAt(i) === main && this.subAt(i) > sub) i--;
    return i >= 0 && this.mainAt(i) === main && this.subAt(i) === sub ? i : -1;
  }

  /** Appends a put. `lease` is 0n if the key has no lease. */
  put(main: Revision, sub: number, lease: bigint): void {
    const n = this.length;
    if (n === 0) {
      this.#firstCreate = main;
      this.#firstVersion = 1;
    } else if (this.tombstoneAt(n - 1)) {
      this.#begin(n);
    }
    this.#append(main, sub, false, lease);
  }

  /** Appends a tombstone. The key must exist. */
  tombstone(main: Revision, sub: number): void {
    assert(this.length > 0 && !this.tombstoneAt(this.length - 1), 'tombstone: the key exists');
    this.#append(main, sub, true, 0n);
  }

  /**
   * Appends a stored entry while the index is being rebuilt. `create` and `version` are 0 for a
   * tombstone. Returns false, without appending, if the entry cannot follow the existing ones.
   */
  restore(
    main: Revision,
    sub: number,
    create: Revision,
    version: number,
    lease: bigint,
    tombstone: boolean,
  ): boolean {
    const n = this.length;
    if (n === 0) {
      this.#firstCreate = create;
      this.#firstVersion = version;
      this.#newestMain = main;
      this.#newest = pack(sub, tombstone);
      if (lease !== 0n) this.#leases = [lease];
      return true;
    }
    const before = this.#newestMain;
    if (main < before || (main === before && sub <= this.subAt(n - 1))) return false;
    const deleted = this.#newest % 2 === 1;
    const isNext = tombstone ? !deleted : version === (deleted ? 1 : this.versionAt(n - 1) + 1);
    if (!isNext && this.key !== BUMP_MARKER_KEY) return false;
    if (deleted) this.#begin(n);
    this.#append(main, sub, tombstone, lease);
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
    this.#cutEntries(n);
    this.#cutLeases(n);
    if (this.#starts === null) return;
    const starts: number[] = [];
    for (const s of this.#starts) if (s > n) starts.push(s - n);
    this.#starts = starts.length === 0 ? null : starts;
  }

  #cutEntries(n: number): void {
    if (n === this.length) {
      this.#older = null;
      this.#newestMain = 0;
      this.#newest = NONE;
    } else if (this.#older !== null) {
      this.#older = n === this.length - 1 ? null : this.#older.slice(2 * n);
    }
  }

  #cutLeases(n: number): void {
    if (this.#leases === null) return;
    const rest = this.#leases.slice(n);
    this.#leases = rest.some((lease) => lease !== 0n) ? rest : null;
  }

  #packedAt(i: number): number {
    const older = this.#older;
    return older === null || 2 * i === older.length ? this.#newest : (older[2 * i + 1] as number);
  }

  #begin(at: number): void {
    if (this.#starts === null) this.#starts = [at];
    else this.#starts.push(at);
  }

  #append(main: Revision, sub: number, tombstone: boolean, lease: bigint): void {
    const n = this.length;
    if (n > 0) {
      const before = this.#newestMain;
      assert(before < main || (before === main && this.subAt(n - 1) < sub), 'entries ascend');
      if (this.#older === null) this.#older = [before, this.#newest];
      else this.#older.push(before, this.#newest);
    }
    this.#newestMain = main;
    this.#newest = pack(sub, tombstone);
    if (this.#leases !== null) {
      const last = this.#leases[n - 1];
      this.#leases.push(last === lease ? last : lease);
    } else if (lease !== 0n) {
      this.#leases = Array.from({ length: n }, () => 0n);
      this.#leases.push(lease);
    }
  }

  /** Returns the first entry of the generation that contains entry `i`. */
  #startOf(i: number): number {
    const starts = this.#starts;
    if (starts === null) return 0;
    let lo = 0;
    let hi = starts.length;
    while (lo < hi) {
      const mid = (lo + hi) >>> 1;
      if ((starts[mid] as number) <= i) lo = mid + 1;
      else hi = mid;
    }
    return lo === 0 ? 0 : (starts[lo - 1] as number);
  }
}

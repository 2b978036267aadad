/**
 * The key index: an in-memory B+ tree that maps keys to their uncompacted versions.
 *
 * A key with few versions is packed into its leaf (leaf.ts), and lookups return a temporary history
 * for it. More versions unpack it into a resident `KeyHistory`, and compaction packs it again.
 * Resident histories are also in a hash map, which speeds up frequently written keys. Packing
 * costs time, so a small index packs only long keys.
 *
 * Callers must treat histories as read-only, and must not retain them across changes.
 */
import { type ByteString, LargeMap, type Revision, assert, assertLe } from '@conclave/base';
import type { Footprint, Tally } from '@conclave/memory';
import type { PackedVersion } from '../encoding/packed-version.js';
import type { StoredVersion } from '../types.js';
import { KeyHistory, isSuccessor } from './key-history.js';
import { Leaf, isPackable } from './leaf.js';
import { RangeCount } from './range-count.js';
import { Branch, type TreeNode } from './tree-node.js';

/** A position among all versions, which are ordered by key and then by revision. */
export interface VersionPosition {
  readonly key: ByteString;
  readonly main: Revision;
  readonly sub: number;
}

export const FIRST_VERSION: VersionPosition = Object.freeze({ key: '', main: 0, sub: 0 });

/** Receives the versions of a `scan`, and returns false to stop after the current one. */
export interface VersionVisitor {
  /** Receives the only version of a key. The argument is reused after the call. */
  packed(version: PackedVersion): boolean;
  resident(history: KeyHistory, i: number): boolean;
}

/** Is notified of every change to the versions in the index. */
export interface IndexObserver {
  /** `history` includes the new version. It is undefined if the key has no other version. */
  added(key: ByteString, version: StoredVersion, history: KeyHistory | undefined): void;
  /** Runs before the `n` oldest versions are removed. */
  cutting(history: KeyHistory, n: number): void;
}

/** Creates the tombstone for a live key. The index does not retain the result. */
export type TombstoneFor = (live: KeyHistory | PackedVersion) => StoredVersion;

/** `residentMin` is a count, so longer keys would take an unexpectedly large part of the heap. */
const SHORT_KEY_MAX = 256;

export class KeyIndex {
  observer: IndexObserver | null = null;
  readonly #resident = new KeyMap();
  #residentMin: number;
  #memory: Tally = { heapBytes: 0, nativeBytes: 0 };
  #leaf = new Leaf('', this.#memory);
  #root = new Branch([this.#leaf]);
  #size = 0;
  #versions = 0;
  #changes = 0;
  /** At `n`, the newest revision that has a record whose size has `n` bits. */
  readonly #newestBySize = new Float64Array(33);
  /** The key of the last search, which ended in `#leaf` at `#at`. A write repeats its search. */
  #searched: ByteString | null = null;
  #at = 0;

  /** Short keys are packed only if that leaves at least `residentMin` resident. */
  constructor(residentMin = 0) {
    this.#residentMin = residentMin;
  }

  /** The number of keys, including deleted keys that have not been compacted. */
  get size(): number {
    return this.#size;
  }

  /** The number of keys that currently exist. */
  get live(): number {
    return this.#root.live;
  }

  /** The number of versions of all keys. */
  get versions(): number {
    return this.#versions;
  }

  /** The number of versions that were added or cut since the index was empty. */
  get changes(): number {
    return this.#changes;
  }

  /** An upper bound for the size of the records from this revision on. */
  recordBytesMax(from: Revision): number {
    return 2 ** this.#newestBySize.findLastIndex((newest) => newest >= Math.max(1, from));
  }

  get footprint(): Footprint {
    return this.#memory;
  }

  get(key: ByteString): KeyHistory | undefined {
    const resident = this.#resident.get(key);
    if (resident !== undefined) return resident;
    const at = this.#search(key);
    return at < 0 ? undefined : this.#leaf.history(at, key);
  }

  /**
   * Appends a version to a key. Returns false, without appending, if it cannot follow the key's
   * existing versions. During a `walk`, it may be called only for the visited key.
   */
  add(key: ByteString, version: StoredVersion): boolean {
    const resident = this.#resident.get(key);
    const isNew = resident === undefined && this.#search(key) < 0;
    if (isNew) this.#insert(key, version);
    else if (!this.#addNext(key, version, resident)) return false;
    this.#count(version);
    this.observer?.added(key, version, isNew ? undefined : this.get(key));
    return true;
  }

  /**
   * A faster `add` for loading in key order, which does not decode the key. Returns false, without
   * adding, unless the key can be packed after all others.
   */
  append(version: PackedVersion): boolean {
    const leaf = this.#leaf;
    if (version.tombstone || !isPackable(version.keyLength, 1)) return false;
    if (!this.#mayPack(version.keyLength, this.#resident.size) || !leaf.endsBefore(version))
      return false;
    this.#insertSlot(leaf.slots.length, leaf.copy(version), version);
    this.#leaf = leaf.next ?? leaf;
    this.#count(version);
    return true;
  }

  #count({ main, size }: StoredVersion): void {
    this.#versions++;
    this.#changes++;
    const bits = 32 - Math.clz32(size);
    this.#newestBySize[bits] = Math.max(main, this.#newestBySize[bits] as number);
  }

  /**
   * Deletes the live keys among the first `max` keys of `[from, end)`, without unpacking them.
   * Leaves without live keys are skipped, so repeating a delete is cheap.
   * Returns the key to continue from, or null.
   */
  deleteRange(
    from: ByteString,
    end: ByteString | null,
    max: number,
    tombstoneFor: TombstoneFor,
  ): ByteString | null {
    let leaf: Leaf | null = this.#leafOf(from);
    let left = max;
    for (
      let i = leaf.lowerBound(from);
      leaf !== null;
      leaf = leaf.nextLive() as Leaf | null, i = 0
    ) {
      if (end !== null && leaf.low >= end) break;
      const isLast = end !== null && (leaf.next === null || leaf.next.low >= end);
      const to = isLast ? leaf.lowerBound(end) : leaf.slots.length;
      this.#deleteSlots(leaf, i, Math.min(to, i + left), tombstoneFor);
      if (i + left < to) return leaf.history(i + left).key;
      if (isLast) break;
      left -= to - i;
    }
    return null;
  }

  /**
   * Returns the same object for keys that are near each other. Until a key is inserted, the keys of
   * one such group do not interleave with those of another.
   */
  groupOf(key: ByteString): object {
    return this.#leafOf(key);
  }

  /** Like `deleteRange`, for one key. */
  delete(key: ByteString, tombstoneFor: TombstoneFor): void {
    const at = this.#search(key);
    if (at >= 0) this.#deleteSlots(this.#leaf, at, at + 1, tombstoneFor);
  }

  /**
   * Iterates over the only histories that may have versions to `cut` for a compaction at
   * `revision`, even as the index changes. It makes packed keys resident as it goes, so the caller
   * must `release` each history. It yields null after examining a leaf, so that the caller can pause.
   */
  *residents(revision: Revision): Generator<KeyHistory | null, void, void> {
    for (let from: ByteString | null = ''; from !== null;) {
      let leaf = this.#leafOf(from);
      while (!leaf.mayHavePackedHistory && leaf.next !== null) leaf = leaf.next;
      from = leaf.next?.low ?? null;
      const histories = leaf.unpackCompacted(revision);
      for (const history of histories) this.#addResident(history);
      yield* histories;
      yield null;
    }
    yield* this.#resident.values();
  }

  /** Removes the `n` oldest versions of a resident history. A live key must keep its newest. */
  cut(history: KeyHistory, n: number): void {
    if (n === 0) return;
    assertLe(n, history.length - (history.alive ? 1 : 0), 'cut: a live key keeps a version');
    this.observer?.cutting(history, n);
    history.count(this.#memory, -1);
    history.cut(n);
    history.count(this.#memory, 1);
    this.#versions -= n;
    this.#changes += n;
    if (history.length > 0) return;
    const at = this.#removeResident(history);
    const leaf = this.#leaf;
    leaf.remove(at);
    this.#size--;
    this.#searched = null;
    this.#leaf = leaf.previous ?? leaf;
  }

  /** Packs a resident history if that is worthwhile. The caller must not use it afterward. */
  release(history: KeyHistory): void {
    const { key, length } = history;
    if (length === 0 || !this.#mayPack(key.length, this.#resident.size - 1)) return;
    if (!isPackable(key.length, length)) return;
    const at = this.#removeResident(history);
    const leaf = this.#leaf;
    leaf.slots[at] = leaf.pack(key, history.stored(0));
    for (let i = 1; i < length; i++) leaf.extend(at, history.stored(i));
  }

  /** Drops the versions of one key that a compaction at `revision` drops. */
  compactKey(key: ByteString, revision: Revision): void {
    const n = this.get(key)?.droppedBy(revision) ?? 0;
    if (n === 0) return;
    const history = this.#resident.get(key) ?? this.#unpack(key);
    this.cut(history, n);
    this.release(history);
  }

  /**
   * Visits up to `max` histories of `[from, end)` in key order, until `visit` returns false.
   * Returns the key to continue from, or null if the range is exhausted or `visit` stopped the
   * walk. The index may change between calls.
   *
   * It may skip the keys that were deleted by revision `since`. A lock leaves one for each acquisition.
   */
  walk(
    from: ByteString,
    end: ByteString | null,
    max: number,
    visit: (history: KeyHistory) => boolean,
    since: Revision = -1,
  ): ByteString | null {
    if (end !== null && end <= from) return null;
    let leaf: Leaf | null = this.#leafOf(from);
    let left = max;
    for (let i = leaf.lowerBound(from); leaf !== null; leaf = leaf.next, i = 0) {
      if (leaf.isEmptySince(since)) {
        [leaf, i] = [leaf.nextLive(since) as Leaf | null, 0];
        if (leaf === null || (end !== null && leaf.low >= end)) break;
      }
      const isLast = end !== null && (leaf.next === null || leaf.next.low >= end);
      for (const to = isLast ? leaf.lowerBound(end) : leaf.slots.length; i < to; i++) {
        const history = leaf.history(i);
        if (left-- === 0) return history.key;
        if (!visit(history)) return null;
      }
      if (isLast) break;
    }
    return null;
  }

  /** Visits the first live key of `[from, end)`, and others. `visit` returns how many to skip next. */
  sampleLive(
    from: ByteString,
    end: ByteString | null,
    visit: (history: KeyHistory) => number,
  ): void {
    let leaf: Leaf | null = this.#leafOf(from);
    let skip = 0;
    for (
      let i = leaf.lowerBound(from);
      leaf !== null;
      leaf = leaf.nextLive() as Leaf | null, i = 0
    ) {
      if (end !== null && leaf.low >= end) break;
      if (skip >= leaf.live) {
        skip -= leaf.live;
        continue;
      }
      const isLast = end !== null && (leaf.next === null || leaf.next.low >= end);
      for (const to = isLast ? leaf.lowerBound(end) : leaf.slots.length; i < to; i++) {
        if (leaf.count(i, i + 1, Number.MAX_SAFE_INTEGER) === 0 || skip-- > 0) continue;
        skip = visit(leaf.history(i));
      }
    }
  }

  /**
   * Counts the keys of `[from, end)` that exist at `revision`, which must not be compacted. If that
   * requires examining more than `leavesMax` leaves, the result names the key to continue from.
   */
  count(
    from: ByteString,
    end: ByteString | null,
    revision: Revision,
    leavesMax: number,
  ): RangeCount {
    const count = new RangeCount(revision, leavesMax);
    if (end === null || from < end) count.add(this.#root, from, end);
    return count;
  }

  /**
   * Visits the versions from `from` on. A key with one version needs no allocation. Returns the position at which the
   * visitor stopped the scan, or null at the end. The index may change between calls.
   */
  scan(from: VersionPosition, visitor: VersionVisitor): VersionPosition | null {
    let leaf: Leaf | null = this.#leafOf(from.key);
    const found = leaf.search(from.key);
    let first = found < 0 ? 0 : leaf.history(found, from.key).lowerBound(from.main, from.sub);
    let proceed = true;
    for (let i = found < 0 ? ~found : found; leaf !== null; leaf = leaf.next, i = 0) {
      for (; i < leaf.slots.length; i++, first = 0) {
        let slot = leaf.slots[i] as number | KeyHistory;
        if (typeof slot === 'number' && slot < 0) slot = leaf.history(i);
        for (let n = first; n < (typeof slot === 'number' ? 1 : slot.length); n++) {
          if (!proceed) return positionOf(leaf.history(i), n);
          if (typeof slot === 'number') proceed = visitor.packed(leaf.decode(slot));
          else proceed = visitor.resident(slot, n);
        }
      }
    }
    return null;
  }

  /** Visits every live key that is attached to a lease. */
  leasedKeys(visit: (key: ByteString, lease: bigint) => void): void {
    for (let leaf: Leaf | null = this.#leafOf(''); leaf !== null; leaf = leaf.next) {
      for (let i = 0; leaf.mayHaveLeases && i < leaf.slots.length; i++) {
        const history = leaf.history(i);
        const lease = history.leaseAt(history.length - 1);
        if (lease !== 0n) visit(history.key, lease);
      }
    }
  }

  /** Clears an index that is only being measured. Later keys are resident or packed as in the whole index. */
  discard(): void {
    this.#residentMin = Math.max(0, this.#residentMin - this.#resident.size);
    this.clear();
  }

  clear(): void {
    this.#resident.clear();
    this.#memory = { heapBytes: 0, nativeBytes: 0 };
    this.#leaf = new Leaf('', this.#memory);
    this.#root = new Branch([this.#leaf]);
    this.#size = 0;
    this.#versions = 0;
    this.#changes = 0;
    this.#newestBySize.fill(0);
    this.#searched = null;
  }

  #deleteSlots(leaf: Leaf, from: number, to: number, tombstoneFor: TombstoneFor): void {
    let deleted = 0;
    let main = 0;
    for (let i = from; i < to; i++) {
      const slot = leaf.slots[i] as number | KeyHistory;
      let tombstone: StoredVersion;
      if (typeof slot === 'number') {
        const newest = leaf.newest(slot);
        if (newest.tombstone) continue;
        tombstone = tombstoneFor(slot >= 0 ? newest : leaf.history(i));
        leaf.extend(i, tombstone);
      } else {
        if (!slot.alive) continue;
        tombstone = tombstoneFor(slot);
        assert(this.#addToResident(slot, tombstone), 'a tombstone follows a live version');
      }
      this.#count(tombstone);
      deleted++;
      main = tombstone.main;
      if (this.observer === null) continue;
      const history = leaf.history(i);
      this.observer.added(history.key, tombstone, history);
    }
    if (deleted > 0) leaf.adjust(-deleted, main);
  }

  /** Appends a version to a key that is in the index. */
  #addNext(key: ByteString, version: StoredVersion, resident: KeyHistory | undefined): boolean {
    let wasAlive: boolean;
    if (resident === undefined && this.#staysPacked(key)) {
      const newest = this.#leaf.newest(this.#leaf.slots[this.#at] as number);
      if (!isSuccessor(key, newest, version)) return false;
      wasAlive = !newest.tombstone;
      this.#leaf.extend(this.#at, version);
    } else {
      const history = resident ?? this.#unpack(key);
      wasAlive = history.alive;
      if (!this.#addToResident(history, version)) return false;
    }
    const change = (version.tombstone ? 0 : 1) - (wasAlive ? 1 : 0);
    if (change !== 0 || version.lease !== 0n) {
      const leaf = this.#leafOf(key);
      if (change !== 0) leaf.adjust(change, version.main);
      leaf.mayHaveLeases ||= version.lease !== 0n;
    }
    return true;
  }

  /** Reports whether a packed key can take another version. It leaves the key's position in `#at`. */
  #staysPacked(key: ByteString): boolean {
    const at = this.#search(key);
    const length = this.#leaf.lengthOf(this.#leaf.slots[at] as number);
    return this.#mayPack(key.length, this.#resident.size) && isPackable(key.length, length + 1);
  }

  #mayPack(keyLength: number, otherResidents: number): boolean {
    return otherResidents >= this.#residentMin || keyLength > SHORT_KEY_MAX;
  }

  #addToResident(history: KeyHistory, version: StoredVersion): boolean {
    history.count(this.#memory, -1);
    const isAdded = history.add(version);
    history.count(this.#memory, 1);
    return isAdded;
  }

  /** Makes a packed key resident. */
  #unpack(key: ByteString): KeyHistory {
    const at = this.#search(key);
    return this.#addResident(this.#leaf.unpack(at, key));
  }

  #addResident(history: KeyHistory): KeyHistory {
    this.#resident.set(history.key, history);
    history.count(this.#memory, 1);
    return history;
  }

  /** Returns the position of the history in `#leaf`, which the caller must change. */
  #removeResident(history: KeyHistory): number {
    this.#resident.delete(history.key);
    history.count(this.#memory, -1);
    return this.#search(history.key);
  }

  #insert(key: ByteString, version: StoredVersion): void {
    const at = ~this.#search(key);
    const leaf = this.#leaf;
    let slot: number | KeyHistory;
    if (this.#mayPack(key.length, this.#resident.size) && isPackable(key.length, 1)) {
      slot = leaf.pack(key, version);
    } else {
      slot = new KeyHistory(key);
      slot.add(version);
      this.#addResident(slot);
    }
    this.#insertSlot(at, slot, version);
  }

  /** Inserts a new key at position `at` of `#leaf`. */
  #insertSlot(at: number, slot: number | KeyHistory, version: StoredVersion): void {
    const leaf = this.#leaf;
    if (!version.tombstone) leaf.adjust(1, version.main);
    leaf.mayHaveLeases ||= version.lease !== 0n;
    leaf.insert(at, slot);
    this.#size++;
    this.#searched = null;
  }

  /** Sets `#leaf` to the leaf of `key`, and returns the result of `Leaf.search`. */
  #search(key: ByteString): number {
    if (key !== this.#searched) {
      this.#at = this.#leafOf(key).search(key);
      this.#searched = key;
    }
    return this.#at;
  }

  /** Returns the leaf in which `key` belongs. Consecutive calls often return the same one. */
  #leafOf(key: ByteString): Leaf {
    const last = this.#leaf;
    if (last.low <= key && (last.next === null || key < last.next.low)) return last;
    let node: TreeNode = this.#root;
    while (node instanceof Branch) node = node.children[node.childOf(key)] as TreeNode;
    this.#searched = null;
    return (this.#leaf = node as Leaf);
  }
}

/** A position inside a key has the revision of version `n`. At the key's start, it has none. */
function positionOf(history: KeyHistory, n: number): VersionPosition {
  const { key } = history;
  return n === 0
    ? { key, main: 0, sub: 0 }
    : { key, main: history.mainAt(n), sub: history.subAt(n) };
}

// A sharded hash map from keys to their histories.
//
// A JavaScript Map rehashes all entries when it grows, which blocked for 150 ms at half a million
// keys. Shards grow independently. A key's shard depends on its
// length and last characters, where keys differ most. Keys with a common suffix are only slower.

/** Must be a power of two. */
const SHARDS = 256;
const SUFFIX_LENGTH = 4;

class KeyMap {
  readonly #shards = Array.from({ length: SHARDS }, () => new LargeMap<ByteString, KeyHistory>());
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: ByteString): KeyHistory | undefined {
    return this.#shard(key).get(key);
  }

  /** Adds a key that is absent. */
  set(key: ByteString, history: KeyHistory): void {
    this.#shard(key).set(key, history);
    this.#size++;
  }

  delete(key: ByteString): void {
    if (this.#shard(key).delete(key)) this.#size--;
  }

  /** Iterates over the histories. The map may change meanwhile. */
  *values(): Generator<KeyHistory, void, void> {
    for (const shard of this.#shards) yield* shard.values();
  }

  clear(): void {
    for (const shard of this.#shards) shard.clear();
    this.#size = 0;
  }

  #shard(key: ByteString): LargeMap<ByteString, KeyHistory> {
    const { length } = key;
    let hash = length;
    for (let i = length > SUFFIX_LENGTH ? length - SUFFIX_LENGTH : 0; i < length; i++) {
      hash = Math.imul(hash, 31) + key.charCodeAt(i);
    }
    return this.#shards[hash & (SHARDS - 1)] as LargeMap<ByteString, KeyHistory>;
  }
}

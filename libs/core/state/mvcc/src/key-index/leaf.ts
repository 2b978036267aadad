/**
 * A leaf of the key index: up to `KEYS_MAX` keys in ascending order.
 *
 * Most keys have a single version. Such a key is *packed*: its slot is the offset of its encoded
 * version in `#bytes`, which is outside the JavaScript heap and costs the garbage collector
 * nothing. The slot of any other key is a `KeyHistory`. New versions are appended to `#bytes`, and
 * unused ones are dropped when it is resized.
 *
 * A packed key that is deleted stays packed, because unpacking would cost ten times as
 * much. Its slot is then negative, and refers to its offset and its tombstone in `#deletions`.
 */
import { type ByteString, EMPTY_BYTES, type Revision } from '@conclave/base';
import {
  PACKED_OVERHEAD_MAX,
  PackedVersion,
  comparePackedKey,
  packVersion,
} from '../encoding/packed-version.js';
import { bytesFieldSize } from '../encoding/record.js';
import type { StoredVersion } from '../types.js';
import { KeyHistory } from './key-history.js';
import { type Branch, TreeNode } from './tree-node.js';

const KEYS_MAX = 128;
/** Longer keys are not packed, which bounds the time that resizing a leaf takes. */
const PACKED_KEY_MAX = 1_024;
const GROWTH = 1.5;

const decoded = new PackedVersion();

export function isPackable(keyLength: number, version: StoredVersion): boolean {
  return !version.tombstone && keyLength <= PACKED_KEY_MAX;
}

export class Leaf extends TreeNode {
  slots: (number | KeyHistory)[] = [];
  previous: Leaf | null = null;
  next: Leaf | null = null;
  /** False if no key in this leaf has ever had a lease. */
  mayHaveLeases = false;
  #bytes: Uint8Array = EMPTY_BYTES;
  #end = 0;
  /** For a negative slot s, at `~s`: the offset, and the tombstone's main, sub and checksum. */
  #deletions: number[] | null = null;
  /** The bytes before `#end` that no slot refers to. */
  #unused = 0;
  /** The length of the prefix that all keys in this leaf's range share. */
  #prefixLength = 0;

  /**
   * Returns the position of `key`, which must be from `low` to the next leaf's `low`. If it is
   * absent, returns `~i`, where i is its insertion point.
   */
  search(key: ByteString): number {
    let lo = 0;
    let hi = this.slots.length;
    // Keys often arrive in ascending order, so the last key of the index is compared first.
    for (let mid = this.next === null ? hi - 1 : hi >>> 1; lo < hi; mid = (lo + hi) >>> 1) {
      const slot = this.slots[mid] as number | KeyHistory;
      let order: number;
      if (typeof slot === 'number')
        order = comparePackedKey(key, this.#bytes, this.#offsetOf(slot), this.#prefixLength);
      else order = key < slot.key ? -1 : key === slot.key ? 0 : 1;
      if (order === 0) return mid;
      if (order > 0) lo = mid + 1;
      else hi = mid;
    }
    return ~lo;
  }

  /** Returns the position of the first key that is >= `key`. */
  lowerBound(key: ByteString): number {
    const i = this.search(key);
    return i < 0 ? ~i : i;
  }

  /** Decodes a packed slot's put. The result is valid until the next call on any leaf. */
  decode(slot: number): PackedVersion {
    decoded.read(this.#bytes, this.#offsetOf(slot));
    return decoded;
  }

  /** Returns the history at `i`, or a copy if the key is packed. `key` saves decoding the key. */
  history(i: number, key?: ByteString): KeyHistory {
    const slot = this.slots[i] as number | KeyHistory;
    if (typeof slot !== 'number') return slot;
    const version = this.decode(slot);
    const history = new KeyHistory(key ?? version.key);
    history.add(version);
    if (slot < 0) history.add(this.#tombstoneOf(slot, history.key));
    return history;
  }

  /** Adds a tombstone to the live packed key at `i`. The caller adjusts the counts. */
  deletePacked(i: number, { main, sub, crc }: StoredVersion): void {
    const deletions = (this.#deletions ??= []);
    const offset = this.slots[i] as number;
    this.slots[i] = ~deletions.length;
    deletions.push(offset, main, sub, crc);
  }

  /** Unpacks the packed keys that were deleted at or before `revision`. */
  unpackDeleted(revision: Revision): KeyHistory[] {
    const histories: KeyHistory[] = [];
    for (let i = 0; this.#deletions !== null && i < this.slots.length; i++) {
      const slot = this.slots[i];
      if (typeof slot !== 'number' || this.#deletedAt(slot) > revision) continue;
      histories.push(this.#replaceByHistory(i));
    }
    if (histories.length > 0) this.#rewrite(this, this.#end - this.#unused);
    return histories;
  }

  get mayHavePackedDeletions(): boolean {
    return this.#deletions !== null;
  }

  /** Counts the keys at positions [from, to) that exist at `revision`. */
  count(from: number, to: number, revision: Revision): number {
    let count = 0;
    for (let i = from; i < to; i++) {
      const slot = this.slots[i] as number | KeyHistory;
      if (typeof slot !== 'number') count += slot.aliveAt(revision) >= 0 ? 1 : 0;
      else if (this.#deletedAt(slot) > revision && this.decode(slot).main <= revision) count++;
    }
    return count;
  }

  /** Stores a version, and returns the value for its slot. */
  pack(key: ByteString, version: StoredVersion): number {
    const slot = this.#reserve(PACKED_OVERHEAD_MAX + key.length);
    this.#end = packVersion(this.#bytes, slot, key, version);
    return slot;
  }

  /** Like `pack`, for a version that is already encoded. */
  copy(version: PackedVersion): number {
    const slot = this.#reserve(version.at - version.start);
    this.#end = version.copyTo(this.#bytes, slot);
    return slot;
  }

  /** Reports whether the index ends in this leaf with a packed key that is below that of `version`. */
  endsBefore(version: PackedVersion): boolean {
    const slot = this.slots[this.slots.length - 1];
    if (this.next !== null || typeof slot !== 'number') return false;
    decoded.readKey(this.#bytes, this.#offsetOf(slot));
    return decoded.compareKey(version) < 0;
  }

  /** Replaces the packed key at `i` with a history, and returns that. */
  unpack(i: number, key: ByteString): KeyHistory {
    const history = this.#replaceByHistory(i, key);
    if (this.#unused > this.#bytes.length / 2) this.#rewrite(this, this.#end - this.#unused);
    return history;
  }

  /** Inserts a key that the counts already include, and splits the leaf if it is full. */
  insert(i: number, slot: number | KeyHistory): void {
    const isAppended = i === this.slots.length;
    if (isAppended) this.slots.push(slot);
    else this.slots.splice(i, 0, slot);
    // Ascending keys leave full leaves behind.
    if (this.slots.length > KEYS_MAX) this.#split(isAppended ? KEYS_MAX : KEYS_MAX >> 1);
  }

  /** Removes an empty history. An empty leaf leaves the tree, unless it is the first. */
  remove(i: number): void {
    this.slots.splice(i, 1);
    if (this.slots.length > 0 || this.previous === null) return;
    this.previous.#link(this.next);
    this.parent?.remove(this);
  }

  #replaceByHistory(i: number, key?: ByteString): KeyHistory {
    const history = this.history(i, key);
    this.#unused += decoded.at - decoded.start;
    this.slots[i] = history;
    return history;
  }

  #offsetOf(slot: number): number {
    return slot >= 0 ? slot : ((this.#deletions as number[])[~slot] as number);
  }

  /** Returns Infinity if the packed key is live. */
  #deletedAt(slot: number): Revision {
    return slot >= 0 ? Infinity : ((this.#deletions as number[])[~slot + 1] as number);
  }

  #tombstoneOf(slot: number, key: ByteString): StoredVersion {
    const deletions = this.#deletions as number[];
    const main = deletions[~slot + 1] as number;
    const sub = deletions[~slot + 2] as number;
    const crc = deletions[~slot + 3] as number;
    const size = bytesFieldSize(key.length);
    return { main, sub, create: 0, version: 0, lease: 0n, tombstone: true, crc, size };
  }

  /** Makes space for `needed` more bytes, and returns their offset. */
  #reserve(needed: number): number {
    if (this.#end + needed > this.#bytes.length) {
      this.#rewrite(this, (this.#end - this.#unused + needed) * GROWTH);
    }
    return this.#end;
  }

  #link(next: Leaf | null): void {
    this.next = next;
    this.#prefixLength = 0;
    if (next === null) return;
    next.previous = this;
    const { low } = this;
    while (low.charCodeAt(this.#prefixLength) === next.low.charCodeAt(this.#prefixLength)) {
      this.#prefixLength++;
    }
  }

  #split(at: number): void {
    const upper = new Leaf(this.history(at).key);
    upper.slots = this.slots.splice(at);
    upper.mayHaveLeases = this.mayHaveLeases;
    const used = this.#end - this.#unused;
    upper.#rewrite(this, used + 2 * PACKED_OVERHEAD_MAX);
    this.#unused += upper.#end;
    upper.#link(this.next);
    this.#link(upper);
    this.addSibling(upper, upper.count(0, upper.slots.length, Number.MAX_SAFE_INTEGER));
  }

  /** Copies the packed keys from `source` to a new buffer. */
  #rewrite(source: Leaf, capacity: number): void {
    const bytes = capacity === 0 ? EMPTY_BYTES : new Uint8Array(Math.ceil(capacity));
    const { slots } = this;
    let deletions: number[] | null = null;
    let end = 0;
    for (let i = 0; i < slots.length; i++) {
      const slot = slots[i];
      if (typeof slot !== 'number') continue;
      if (slot >= 0) slots[i] = end;
      else {
        slots[i] = ~(deletions ??= []).length;
        deletions.push(end, ...(source.#deletions as number[]).slice(~slot + 1, ~slot + 4));
      }
      end = source.decode(slot).copyTo(bytes, end);
    }
    this.#deletions = deletions;
    this.#bytes = bytes;
    this.#end = end;
    this.#unused = 0;
  }
}

/** Counts the keys in a range at a revision, using the counts in the tree (tree-node.ts). */
export class RangeCount {
  count = 0;
  /** The first key that was not counted because of the limit on leaves, or null. */
  next: ByteString | null = null;
  readonly #revision: Revision;
  #leavesLeft: number;

  /** At most `leavesMax` leaves are examined key by key. It must be at least 1. */
  constructor(revision: Revision, leavesMax: number) {
    this.#revision = revision;
    this.#leavesLeft = leavesMax;
  }

  /** Adds the keys of `node` in [from, end). A null bound lies outside the node. */
  add(node: TreeNode, from: ByteString | null, end: ByteString | null): void {
    const isWhole = from === null && end === null;
    const known = isWhole ? node.knownCount(this.#revision) : -1;
    if (known >= 0) {
      this.count += known;
      return;
    }
    const before = this.count;
    if (node instanceof Leaf) this.#addLeaf(node, from, end);
    else this.#addChildren(node as Branch, from, end);
    if (isWhole && this.next === null) node.cacheCount(this.#revision, this.count - before);
  }

  #addLeaf(leaf: Leaf, from: ByteString | null, end: ByteString | null): void {
    if (this.#leavesLeft-- === 0) {
      this.next = leaf.low;
      return;
    }
    const first = from === null ? 0 : leaf.lowerBound(from);
    const last = end === null ? leaf.slots.length : leaf.lowerBound(end);
    this.count += leaf.count(first, last, this.#revision);
  }

  #addChildren(branch: Branch, from: ByteString | null, end: ByteString | null): void {
    const first = from === null ? 0 : branch.childOf(from);
    const last = end === null ? branch.children.length - 1 : branch.childOf(end);
    for (let i = first; i <= last && this.next === null; i++) {
      this.add(branch.children[i] as TreeNode, i === first ? from : null, i === last ? end : null);
    }
  }
}

/**
 * A leaf of the key index: up to `KEYS_MAX` keys in ascending order.
 *
 * Most keys have few versions. Such a key is *packed*: its versions are encoded in `#bytes`, which is
 * outside the JavaScript heap and costs the garbage collector nothing. The slot of any other key is a
 * `KeyHistory`. New versions are appended to `#bytes`, and unused ones are dropped when it is resized.
 *
 * A packed key omits the prefix that all keys in the leaf's range share, which is most of a typical key.
 *
 * The slot of a packed key with one version is the offset of that version. Each later version is a *link*:
 *
 *     offset of the first version (3 LE)  offset of the previous link, or 0 (3 LE)  version without its key
 *
 * The slot is then `~offset` of the newest link.
 */
import { type ByteString, EMPTY_BYTES, type Revision } from '@conclave/base';
import { TYPED_ARRAY, type Tally } from '@conclave/memory';
import {
  PACKED_OVERHEAD_MAX,
  PackedVersion,
  comparePackedKey,
  isPackedTombstone,
  packVersion,
} from '../encoding/packed-version.js';
import type { StoredVersion } from '../types.js';
import { KeyHistory } from './key-history.js';
import { TreeNode } from './tree-node.js';

const KEYS_MAX = 128;
/**
 * What a leaf keeps if it splits after an ascending key. A load adds up to a third more keys in random order
 * afterwards, which would split every full leaf in half.
 */
const ASCENDING_SHARE = 3 / 4;
/** Longer keys are not packed, which bounds the time that resizing a leaf takes. */
const PACKED_KEY_MAX = 1_024;
/** Each lookup decodes all versions of a packed key. A tombstone may exceed this. */
export const PACKED_VERSIONS_MAX = 8;
const OFFSET_BYTES = 3;
const LINK_BYTES = 2 * OFFSET_BYTES;
/** A full buffer grows by this part of its contents. */
const GROWTH = 1 / 4;
/** The object, its slots, its lowest key and its part of the branches. */
const LEAF_HEAP_BYTES = 1_600 + TYPED_ARRAY.heapBytes;

const decoded = new PackedVersion();
/** Holds the packed keys of any leaf while it is rewritten. */
const scratch = new Uint8Array(
  (KEYS_MAX + 1) *
    (PACKED_KEY_MAX + (PACKED_VERSIONS_MAX + 1) * (LINK_BYTES + PACKED_OVERHEAD_MAX)),
);

export function isPackable(keyLength: number, versions: number): boolean {
  return keyLength <= PACKED_KEY_MAX && versions <= PACKED_VERSIONS_MAX;
}

export class Leaf extends TreeNode {
  slots: (number | KeyHistory)[] = [];
  previous: Leaf | null = null;
  next: Leaf | null = null;
  /** False if no key in this leaf has ever had a lease. */
  mayHaveLeases = false;
  /** False if no packed key has a link or a tombstone, so a compaction can skip the leaf. */
  mayHavePackedHistory = false;
  /** The memory of all leaves of the index. */
  readonly #memory: Tally;
  #bytes: Uint8Array = EMPTY_BYTES;
  #end = 0;
  /** The bytes before `#end` that no slot refers to. */
  #unused = 0;
  /** The length of the prefix that all keys in this leaf's range share. */
  #prefixLength = 0;

  constructor(low: ByteString, memory: Tally) {
    super(low);
    this.#memory = memory;
    this.#count(1);
  }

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

  /** Decodes the first version of a packed key. The result is valid until the next call on any leaf. */
  decode(slot: number): PackedVersion {
    decoded.read(this.#bytes, this.#offsetOf(slot));
    decoded.prefix = this.low;
    decoded.omitted = this.#prefixLength;
    return decoded;
  }

  /** Like `decode`, for the newest version. It has no key unless it is the first. */
  newest(slot: number): PackedVersion {
    if (slot >= 0) return this.decode(slot);
    decoded.read(this.#bytes, ~slot + LINK_BYTES);
    decoded.omitted = 0;
    return decoded;
  }

  /** Returns the number of versions of a packed key. */
  lengthOf(slot: number): number {
    let length = 1;
    for (let at = slot; at < 0; at = this.#before(at)) length++;
    return length;
  }

  /** Returns the history at `i`, or a copy if the key is packed. `key` saves decoding the key. */
  history(i: number, key?: ByteString): KeyHistory {
    const slot = this.slots[i] as number | KeyHistory;
    return typeof slot === 'number' ? this.#historyOf(slot, key) : slot;
  }

  /** Adds a version to the packed key at `i`. The caller validates it and adjusts the counts. */
  extend(i: number, version: StoredVersion): void {
    const at = this.#reserve(LINK_BYTES + PACKED_OVERHEAD_MAX);
    const slot = this.slots[i] as number;
    this.slots[i] = writeLink(this.#bytes, at, this.#offsetOf(slot), slot);
    this.#end = packVersion(this.#bytes, at + LINK_BYTES, '', version);
    this.mayHavePackedHistory = true;
  }

  /** Unpacks the keys of which a compaction at `revision` may drop versions. */
  unpackCompacted(revision: Revision): KeyHistory[] {
    const histories: KeyHistory[] = [];
    this.mayHavePackedHistory = false;
    for (let i = 0; i < this.slots.length; i++) {
      let slot = this.slots[i];
      if (typeof slot !== 'number' || (slot >= 0 && !isPackedTombstone(this.#bytes, slot)))
        continue;
      // Only a tombstone, or a version that has a successor, can be dropped.
      while (slot < 0 && this.#before(slot) < 0) slot = this.#before(slot);
      if (isPackedTombstone(this.#bytes, this.#offsetOf(slot))) slot = this.#offsetOf(slot);
      if (this.newest(slot).main <= revision) histories.push(this.#replaceByHistory(i));
      else this.mayHavePackedHistory = true;
    }
    if (histories.length > 0) this.#rewrite(this, 0);
    return histories;
  }

  /** Counts the keys at positions [from, to) that exist at `revision`. */
  count(from: number, to: number, revision: Revision): number {
    let count = 0;
    for (let i = from; i < to; i++) {
      let slot = this.slots[i] as number | KeyHistory;
      if (typeof slot !== 'number') {
        count += slot.aliveAt(revision) >= 0 ? 1 : 0;
        continue;
      }
      while (this.newest(slot).main > revision && slot < 0) slot = this.#before(slot);
      if (decoded.main <= revision && !decoded.tombstone) count++;
    }
    return count;
  }

  /** Stores the first version of a key, and returns the value for its slot. */
  pack(key: ByteString, version: StoredVersion): number {
    const slot = this.#reserve(PACKED_OVERHEAD_MAX + key.length);
    this.#end = packVersion(this.#bytes, slot, key, version, this.#prefixLength);
    this.mayHavePackedHistory ||= version.tombstone;
    return slot;
  }

  /** Like `pack`, for an encoded version in the last leaf, which has no prefix. */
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
    if (this.#unused > this.#bytes.length * GROWTH) this.#rewrite(this, 0);
    return history;
  }

  /** Inserts a key that the counts already include, and splits the leaf if it is full. */
  insert(i: number, slot: number | KeyHistory): void {
    const isAppended = i === this.slots.length;
    if (isAppended) this.slots.push(slot);
    else this.slots.splice(i, 0, slot);
    if (this.slots.length > KEYS_MAX) this.#split(isAppended);
  }

  /** Removes an empty history. An empty leaf leaves the tree, unless it is the first. */
  remove(i: number): void {
    this.slots.splice(i, 1);
    if (this.slots.length > 0 || this.previous === null) return;
    this.#count(-1);
    this.previous.#link(this.next, this.previous, 0);
    this.parent?.remove(this);
  }

  #count(sign: 1 | -1): void {
    this.#memory.heapBytes += sign * LEAF_HEAP_BYTES;
    this.#memory.nativeBytes += sign * (TYPED_ARRAY.nativeBytes + this.#bytes.length);
  }

  #historyOf(slot: number, key: ByteString | undefined): KeyHistory {
    let history = slot < 0 ? this.#historyOf(this.#before(slot), key) : null;
    const version = this.newest(slot);
    history ??= new KeyHistory(key ?? version.key);
    history.add(version);
    return history;
  }

  #replaceByHistory(i: number, key?: ByteString): KeyHistory {
    const history = this.history(i, key);
    for (let slot = this.slots[i] as number; ; slot = this.#before(slot)) {
      this.#unused += this.newest(slot).at - (slot < 0 ? ~slot : slot);
      if (slot >= 0) break;
    }
    this.slots[i] = history;
    return history;
  }

  #offsetOf(slot: number): number {
    return slot >= 0 ? slot : readOffset(this.#bytes, ~slot);
  }

  /** Returns the slot that a packed key had before its newest link was added. */
  #before(slot: number): number {
    const link = readOffset(this.#bytes, ~slot + OFFSET_BYTES);
    return link === 0 ? this.#offsetOf(slot) : ~link;
  }

  /** Makes space for `needed` more bytes, and returns their offset. */
  #reserve(needed: number): number {
    if (this.#end + needed > this.#bytes.length) {
      const spareBytes = needed + (this.#end - this.#unused) * GROWTH;
      if (this.#unused === 0) this.#replaceBytes(this.#bytes, this.#end, spareBytes);
      else this.#rewrite(this, spareBytes);
    }
    return this.#end;
  }

  /** Makes this leaf's range end at `next`, and takes its packed keys from `source`. */
  #link(next: Leaf | null, source: Leaf, spareBytes: number): void {
    this.next = next;
    let length = 0;
    if (next !== null) {
      next.previous = this;
      while (this.low.charCodeAt(length) === next.low.charCodeAt(length)) length++;
    }
    this.#rewrite(source, spareBytes, length);
  }

  #split(isAppended: boolean): void {
    const at = KEYS_MAX * (isAppended ? ASCENDING_SHARE : 1 / 2);
    const upper = new Leaf(this.history(at).key, this.#memory);
    upper.slots = this.slots.splice(at);
    upper.mayHaveLeases = this.mayHaveLeases;
    upper.mayHavePackedHistory = this.mayHavePackedHistory;
    // After an appended key, the next leaf probably becomes as large as this one.
    upper.#link(this.next, this, isAppended ? ASCENDING_SHARE * (this.#end - this.#unused) : 0);
    this.#link(upper, this, 0);
    this.addSibling(upper, upper.count(0, upper.slots.length, Number.MAX_SAFE_INTEGER));
  }

  /** Copies the packed keys from `source` to a new buffer. */
  #rewrite(source: Leaf, spareBytes: number, prefixLength = this.#prefixLength): void {
    const { slots } = this;
    let end = 0;
    const copy = (slot: number, first: number): number => {
      if (slot >= 0) {
        end = source.decode(slot).copyTo(scratch, first, prefixLength);
        return first;
      }
      const before = copy(source.#before(slot), first);
      const copied = writeLink(scratch, end, first, before);
      end = source.newest(slot).copyTo(scratch, end + LINK_BYTES);
      return copied;
    };
    for (let i = 0; i < slots.length; i++) {
      const slot = slots[i];
      if (typeof slot === 'number') slots[i] = copy(slot, end);
    }
    this.#prefixLength = prefixLength;
    this.#replaceBytes(scratch, end, spareBytes);
  }

  #replaceBytes(source: Uint8Array, end: number, spareBytes: number): void {
    const capacity = Math.ceil(end + spareBytes);
    const bytes = capacity === 0 ? EMPTY_BYTES : new Uint8Array(capacity);
    if (end > 0) bytes.set(source.subarray(0, end));
    this.#memory.nativeBytes += capacity - this.#bytes.length;
    this.#bytes = bytes;
    this.#end = end;
    this.#unused = 0;
  }
}

/** Writes the offsets of a link at `at`, and returns the new slot. `before` is the key's old slot. */
function writeLink(bytes: Uint8Array, at: number, first: number, before: number): number {
  const previous = before < 0 ? ~before : 0;
  for (let i = 0; i < OFFSET_BYTES; i++) {
    bytes[at + i] = first >> (8 * i);
    bytes[at + OFFSET_BYTES + i] = previous >> (8 * i);
  }
  return ~at;
}

function readOffset(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at] as number) | ((bytes[at + 1] as number) << 8) | ((bytes[at + 2] as number) << 16)
  );
}

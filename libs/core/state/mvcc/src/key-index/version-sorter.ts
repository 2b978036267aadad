/**
 * Sorts millions of encoded versions by key, in slices and outside the JavaScript heap. Versions of
 * the same key keep their order.
 *
 * It is a most-significant-byte radix sort that skips the prefix that a group of keys shares.
 */
import { PackedVersion } from '../encoding/packed-version.js';

/** An address is a chunk number followed by this many bits of offset. */
const OFFSET_BITS = 18;
const CHUNK_BYTES = 2 ** OFFSET_BITS;
/** Bounds the time of `#distribute`, which does not yield. */
const VERSIONS_MAX = 4_000_000;
/** Smaller groups are sorted by insertion. */
const GROUP_MIN = 16;
/** The digit of a key that has ended is 0, and that of a byte is its value plus one. */
const DIGITS = 257;

/** The versions at positions [lo, hi), whose keys share their first `depth` bytes. */
interface Group {
  readonly lo: number;
  readonly hi: number;
  depth: number;
}

export class VersionSorter {
  /** After `sort`, the smallest remaining version. It is valid until `advance`. */
  first: PackedVersion | null = null;
  readonly #chunks: Uint8Array[] = [];
  /** The end of the versions in the last chunk. */
  #end = CHUNK_BYTES;
  #addresses = new Uint32Array(16);
  #count = 0;
  #next = 0;
  readonly #version = new PackedVersion();
  readonly #other = new PackedVersion();
  /** Per digit, the number of keys in the current group, and then their next position. */
  readonly #counts = new Uint32Array(DIGITS);
  #digitMin = 0;
  #digitMax = 0;

  /** Reports whether the caller should stop adding. `bytesMax` must be at most 2 GiB. */
  isFull(bytesMax: number): boolean {
    return this.#count >= VERSIONS_MAX || this.#chunks.length * CHUNK_BYTES >= bytesMax;
  }

  add(version: PackedVersion): void {
    const size = version.at - version.start;
    if (this.#end + size > CHUNK_BYTES) {
      this.#chunks.push(new Uint8Array(Math.max(size, CHUNK_BYTES)));
      this.#end = 0;
    }
    if (this.#count === this.#addresses.length) {
      const grown = new Uint32Array(2 * this.#count);
      grown.set(this.#addresses);
      this.#addresses = grown;
    }
    const chunk = this.#chunks.length - 1;
    this.#addresses[this.#count++] = (chunk << OFFSET_BITS) | this.#end;
    this.#end = version.copyTo(this.#chunks[chunk] as Uint8Array, this.#end);
  }

  /** Call it once, after the last `add`. It yields after visiting about `sliceVersions`. */
  *sort(sliceVersions: number): Generator<void, void, void> {
    const digits = new Uint16Array(this.#count);
    const sorted = new Uint32Array(this.#count);
    const groups: Group[] = [{ lo: 0, hi: this.#count, depth: 0 }];
    let visited = 0;
    for (let group = groups.pop(); group !== undefined; group = groups.pop()) {
      const { lo, hi } = group;
      if ((visited += hi - lo) >= sliceVersions) {
        visited = 0;
        yield;
      }
      if (hi - lo < GROUP_MIN) {
        this.#sortByInsertion(group);
        continue;
      }
      let shared = Number.MAX_SAFE_INTEGER;
      for (let at = lo + 1; at < hi && shared > group.depth; at += sliceVersions) {
        if (at > lo + 1) yield;
        shared = this.#sharedLength(group, at, Math.min(hi, at + sliceVersions), shared);
      }
      group.depth = shared;
      this.#digitMin = DIGITS;
      this.#digitMax = 0;
      for (let at = lo; at < hi; at += sliceVersions) {
        if (at > lo) yield;
        this.#countDigits(shared, at, Math.min(hi, at + sliceVersions), digits);
      }
      this.#distribute(group, digits, sorted, groups);
    }
    this.advance();
  }

  /** Moves `first` to the next version. */
  advance(): void {
    if (this.#next === this.#count) this.first = null;
    else {
      const address = this.#addresses[this.#next++] as number;
      this.#version.read(this.#chunkOf(address), address % CHUNK_BYTES);
      this.first = this.#version;
    }
  }

  #sortByInsertion({ lo, hi, depth }: Group): void {
    const addresses = this.#addresses;
    for (let i = lo + 1; i < hi; i++) {
      const address = addresses[i] as number;
      const key = this.#keyAt(i, this.#other);
      let at = i;
      for (; at > lo && this.#keyAt(at - 1, this.#version).compareKey(key, depth) > 0; at--) {
        addresses[at] = addresses[at - 1] as number;
      }
      addresses[at] = address;
    }
  }

  /** Returns how many bytes, up to `max`, the keys at [from, to) share with the group's first. */
  #sharedLength({ lo, depth }: Group, from: number, to: number, max: number): number {
    const first = this.#keyAt(lo, this.#other);
    let shared = Math.min(max, first.keyEnd - first.keyStart);
    for (let i = from; i < to && shared > depth; i++) {
      const { bytes, keyStart, keyEnd } = this.#keyAt(i, this.#version);
      const end = Math.min(shared, keyEnd - keyStart);
      shared = depth;
      while (shared < end && bytes[keyStart + shared] === first.bytes[first.keyStart + shared]) {
        shared++;
      }
    }
    return shared;
  }

  #countDigits(depth: number, from: number, to: number, digits: Uint16Array): void {
    for (let i = from; i < to; i++) {
      const { bytes, keyStart, keyEnd } = this.#keyAt(i, this.#version);
      const digit = keyStart + depth < keyEnd ? (bytes[keyStart + depth] as number) + 1 : 0;
      digits[i] = digit;
      (this.#counts[digit] as number)++;
      if (digit < this.#digitMin) this.#digitMin = digit;
      if (digit > this.#digitMax) this.#digitMax = digit;
    }
  }

  /** Orders a group by its counted digits, and adds the parts that need more sorting to `groups`. */
  #distribute(group: Group, digits: Uint16Array, sorted: Uint32Array, groups: Group[]): void {
    const counts = this.#counts;
    const addresses = this.#addresses;
    for (let digit = this.#digitMin, lo = group.lo; digit <= this.#digitMax; digit++) {
      const hi = lo + (counts[digit] as number);
      if (digit > 0 && hi - lo > 1) groups.push({ lo, hi, depth: group.depth + 1 });
      counts[digit] = lo;
      lo = hi;
    }
    for (let i = group.lo; i < group.hi; i++) {
      sorted[(counts[digits[i] as number] as number)++] = addresses[i] as number;
    }
    for (let i = group.lo; i < group.hi; i++) addresses[i] = sorted[i] as number;
    for (let digit = this.#digitMin; digit <= this.#digitMax; digit++) counts[digit] = 0;
  }

  #keyAt(position: number, version: PackedVersion): PackedVersion {
    const address = this.#addresses[position] as number;
    version.readKey(this.#chunkOf(address), address % CHUNK_BYTES);
    return version;
  }

  #chunkOf(address: number): Uint8Array {
    return this.#chunks[address >>> OFFSET_BITS] as Uint8Array;
  }
}

/**
 * The store's next revision, while a write adds changes to it.
 *
 * Each change goes into the key index at once, where no read can request it yet. The overlay and the
 * caches do not change until `commit` makes the revision visible in one step. A crash or a snapshot
 * therefore discards a pending revision completely.
 *
 * The changes are listed as events until there are more than `listedMax`, or `PART_BYTES` of deleted keys.
 * They are then packed.
 */
import {
  type ByteString,
  type Revision,
  assert,
  assertDefined,
  keyHash,
  toByteString,
} from '@conclave/base';
import type { PutRequest } from '@conclave/wire';
import { PackedVersion, storedVersion } from '../encoding/packed-version.js';
import { encodeDeleted, encodeRecord, encodeTombstone, recordKey } from '../encoding/record.js';
import type { KeyHistory } from '../key-index/key-history.js';
import { PART_BYTES, RevisionChanges } from '../records/revision-changes.js';
import type { StoreState } from '../state.js';
import type {
  AttachedKeys,
  KeyRange,
  LargeRevision,
  MvccEvent,
  StoredVersion,
  Version,
} from '../types.js';

class Change implements MvccEvent {
  readonly type: 'put' | 'delete';
  readonly key: ByteString;
  readonly main: Revision;
  readonly sub: number;
  readonly create: Revision;
  readonly previous: Version | null;
  readonly version: StoredVersion;
  readonly record: Uint8Array;
  readonly keyHash: number;
  #deleted: Uint8Array | null = null;

  constructor(
    key: ByteString,
    keyBytes: Uint8Array,
    version: StoredVersion,
    record: Uint8Array,
    previous: Version | null,
  ) {
    this.type = version.tombstone ? 'delete' : 'put';
    this.key = key;
    this.main = version.main;
    this.sub = version.sub;
    this.create = version.create;
    this.previous = previous;
    this.version = version;
    this.record = record;
    this.keyHash = keyHash(keyBytes);
  }

  /** That of a delete is encoded on first use, because most deleted keys have no watcher. */
  get kv(): Uint8Array {
    if (this.type === 'put') return this.record;
    return (this.#deleted ??= encodeDeleted(this.record, this.main));
  }
}

interface LeaseMove {
  readonly key: ByteString;
  readonly from: bigint;
  readonly to: bigint;
}

export class PendingRevision {
  /** The number of changes, which is also the next sub revision. */
  size = 0;
  /** True once `moveLeaseKeys` has changed a lease. */
  hasMovedLeaseKeys = false;
  readonly #state: StoreState;
  readonly #leases: AttachedKeys;
  readonly #main: Revision;
  readonly #listedMax: number;
  #listed: Change[] = [];
  #deletedBytes = 0;
  #packed: RevisionChanges | null = null;
  #moves: LeaseMove[] | null = null;

  constructor(state: StoreState, leases: AttachedKeys, listedMax: number) {
    this.#state = state;
    this.#leases = leases;
    this.#main = state.gaps.writeAfter(state.revision);
    this.#listedMax = listedMax;
  }

  /** Empty for a large revision. */
  get events(): readonly MvccEvent[] {
    return this.#listed;
  }

  get large(): LargeRevision | null {
    return this.#packed;
  }

  /** Returns true if the key existed. `value` replaces that of the request. */
  put(request: PutRequest, value = request.value): boolean {
    const { index, counts, recordBytes } = this.#state;
    const main = this.#main;
    const key = toByteString(request.key);
    const history = index.get(key);
    const before = history?.alive === true ? history.version(history.length - 1) : null;
    const lease = request.ignoreLease
      ? assertDefined(before, 'ignore_lease: the key exists').lease
      : request.lease;
    const create = before?.create ?? main;
    const number = (before?.version ?? 0) + 1;
    const record = encodeRecord(recordBytes, request.key, create, main, number, value, lease);
    const previous = before?.main === main ? this.#previousOf(history as KeyHistory) : before;
    const packed = this.#packedIfFull();
    const version = storedVersion(main, this.size++, create, number, lease, false, record);
    assert(index.add(key, version), 'write: the version follows the previous one');
    if (packed !== null) packed.addPut(key, version, record);
    else this.#listed.push(new Change(key, request.key, version, record, previous));
    this.#move(key, before?.lease ?? 0n, lease);
    counts.puts++;
    counts.putBytes += key.length + value.length;
    return before !== null;
  }

  /** Like `KeyIndex.deleteRange`. */
  deleteRange(from: ByteString, end: ByteString | null, max: number): ByteString | null {
    const { size } = this;
    const next = this.#state.index.deleteRange(from, end, max, (live) => this.#delete(live));
    if (this.size > size) this.#packed?.ranges.push({ key: from, end: next ?? end });
    return next;
  }

  /** `keys` must be in ascending order, and not empty. */
  deleteKeys(keys: readonly ByteString[]): void {
    for (const key of keys) this.#state.index.delete(key, (live) => this.#delete(live, key));
    const range: KeyRange = { key: keys[0] as ByteString, end: `${keys.at(-1)}\0` };
    this.#packed?.ranges.push(range);
  }

  /** Moves the keys that have changed since the last call to their new leases. */
  moveLeaseKeys(): void {
    if (this.#moves === null) return;
    for (const { key, from, to } of this.#moves) this.#leases.move(key, from, to);
    this.#moves = null;
    this.hasMovedLeaseKeys = true;
  }

  /** Makes the revision visible, unless it has no changes. */
  commit(): void {
    if (this.size === 0) return;
    const state = this.#state;
    const { records, responseCache, changed } = state;
    const packed = this.#packed;
    this.moveLeaseKeys();
    if (this.#main > state.revision + 1) records.overlay.skipTo(this.#main - 1);
    state.revision = this.#main;
    for (const change of this.#listed) {
      records.overlay.add(change.key, change.version, change.record);
      responseCache.invalidate(change.keyHash);
      changed.add(change.keyHash, change.main);
    }
    if (packed === null) return;
    packed.finish();
    records.overlay.addLarge(packed);
    responseCache.clear();
    changed.begin(this.#main);
  }

  /** Records the deletion of a live key, and returns its tombstone. `knownKey` saves decoding it. */
  #delete(live: KeyHistory | PackedVersion, knownKey?: ByteString): StoredVersion {
    const isPacked = live instanceof PackedVersion;
    const lease = isPacked ? live.lease : live.leaseAt(live.length - 1);
    if (lease !== 0n) this.#move(knownKey ?? live.key, lease, 0n);
    const packed = this.#packedIfFull();
    const sub = this.size++;
    if (packed !== null) return packed.addDelete(isPacked ? live : live.key);
    const { key } = live;
    this.#deletedBytes += key.length;
    const record = encodeTombstone(key);
    const tombstone = storedVersion(this.#main, sub, 0, 0, 0n, true, record);
    let previous: Version | null = null;
    if (!isPacked) previous = this.#previousOf(live);
    else if (live.main < this.#main) previous = live.copy();
    this.#listed.push(new Change(key, recordKey(record), tombstone, record, previous));
    return tombstone;
  }

  /** Returns the key's version before this revision. */
  #previousOf(history: KeyHistory): Version | null {
    const at = history.aliveAt(this.#main - 1);
    return at < 0 ? null : history.version(at);
  }

  /** Returns null if the next change can be listed. */
  #packedIfFull(): RevisionChanges | null {
    const fits = this.size < this.#listedMax && this.#deletedBytes <= PART_BYTES;
    if (this.#packed !== null || fits) return this.#packed;
    // A row costs the engine several times what a key costs here.
    const partRows = Math.ceil(this.#listedMax / 4);
    const packed = new RevisionChanges(this.#main, this.#state.index, partRows);
    for (const { key, version, record } of this.#listed) {
      if (!version.tombstone) packed.addPut(key, version, record);
      else {
        packed.addDelete(key);
        packed.ranges.push({ key, end: `${key}\0` });
      }
    }
    this.#listed = [];
    return (this.#packed = packed);
  }

  #move(key: ByteString, from: bigint, to: bigint): void {
    if (from !== to) (this.#moves ??= []).push({ key, from, to });
  }
}

/** A live migration first copies the stored versions of another store, and then replays its revisions. */
import {
  type ByteString,
  EMPTY_BYTES,
  type Revision,
  assertDefined,
  toByteString,
} from '@conclave/base';
import { type ImportVersion, type KeyValue, PutRequest } from '@conclave/wire';
import { VersionPacker, storedVersion } from '../encoding/packed-version.js';
import { Slab, encodeRecord, encodeTombstone } from '../encoding/record.js';
import {
  copiedIndexRow,
  decodeNumber,
  encodeNumber,
  metaRow,
  versionRow,
} from '../encoding/rows.js';
import { BUMP_MARKER_KEY } from '../key-index/key-history.js';
import type { StoreState } from '../state.js';
import type { AttachedKeys, MvccEvent } from '../types.js';
import { PendingRevision } from '../write/pending-revision.js';

// Copies the stored versions of another store into this one, for a live migration.
//
// Versions arrive in revision order, in batches that may end in the middle of a revision. Compacted
// versions are absent. Each version is added to the key index and the engine, but cannot be read
// until `KvStore.openCopy`. The `copying` metadata row records progress, so a copy survives a
// restart.

export interface CopyPosition {
  /** The revision of the store being replaced. A copy that ends below it is rejected. */
  readonly floor: Revision;
  /** The last version copied. */
  readonly main: Revision;
  readonly sub: number;
}

export class StoreCopy {
  readonly #state: StoreState;
  readonly #packer = new VersionPacker();
  readonly #rowKeys = new Slab();
  readonly #floor: Revision;
  #main: Revision;
  #sub: number;

  constructor(state: StoreState, { floor, main, sub }: CopyPosition) {
    this.#state = state;
    this.#floor = floor;
    this.#main = main;
    this.#sub = sub;
  }

  get position(): CopyPosition {
    return { floor: this.#floor, main: this.#main, sub: this.#sub };
  }

  /**
   * Adds versions, skipping those already copied. Returns false at the first version that is
   * inconsistent with the store. The versions before it are retained.
   */
  add(versions: readonly ImportVersion[], acceptsBumpMarker: boolean): boolean {
    let isConsistent = true;
    for (const version of versions) {
      if (!this.#isNew(version)) continue;
      isConsistent = this.#add(version, acceptsBumpMarker);
      if (!isConsistent) break;
    }
    if (this.#packer.count === 0) return isConsistent;
    const { overlay } = this.#state.records;
    const row = copiedIndexRow(this.#main, this.#sub);
    overlay.addRow({ type: 'put', key: row, value: this.#packer.take() });
    overlay.addRow({
      type: 'put',
      key: metaRow('copying'),
      value: encodeCopyPosition(this.position),
    });
    return isConsistent;
  }

  #isNew({ kv, sub }: ImportVersion): boolean {
    const main = kv?.modRevision ?? 0;
    return main > this.#main || (main === this.#main && sub > this.#sub);
  }

  #add({ kv: given, sub }: ImportVersion, acceptsBumpMarker: boolean): boolean {
    const kv = assertDefined(given, 'a new version has a KeyValue');
    const { index, records, recordBytes } = this.#state;
    const { modRevision: main, createRevision: create, version, lease } = kv;
    const key = toByteString(kv.key);
    const isMarker = key === BUMP_MARKER_KEY;
    const tombstone = version === 0 && !isMarker;
    const isValid = isMarker
      ? acceptsBumpMarker && create === 0 && version === 0 && lease === 0n
      : tombstone || (create >= 1 && create <= main && version >= 1);
    if (sub < 0 || !isValid) return false;
    let value: Uint8Array;
    if (isMarker) value = EMPTY_BYTES;
    else if (tombstone) value = encodeTombstone(key);
    else value = encodeRecord(recordBytes, kv.key, create, main, version, kv.value, lease);
    const stored = storedVersion(main, sub, create, version, lease, tombstone, value);
    if (!index.add(key, stored)) return false;
    const row = versionRow(main, sub, tombstone, this.#rowKeys);
    records.overlay.addRow({ type: 'put', key: row, value });
    this.#packer.add(key, stored);
    this.#main = main;
    this.#sub = sub;
    return true;
  }
}

export function encodeCopyPosition({ floor, main, sub }: CopyPosition): Uint8Array {
  const out = new Uint8Array(24);
  for (const [i, n] of [floor, main, sub].entries()) out.set(encodeNumber(n), 8 * i);
  return out;
}

/** Returns null if the bytes are invalid. */
export function decodeCopyPosition(bytes: Uint8Array): CopyPosition | null {
  const numberAt = (at: number): number => decodeNumber(bytes.subarray(at, at + 8));
  const position = { floor: numberAt(0), main: numberAt(8), sub: numberAt(16) };
  return bytes.length === 24 && position.floor + position.main + position.sub >= 0
    ? position
    : null;
}

// Replays revisions of another store. Each revision becomes one write, so it gets the same revision
// number. To keep create revisions and versions equal too, a revision that does not follow from the
// current state is rejected before it changes anything.

export interface ReplayResult {
  /** The events of all applied revisions, in order. */
  readonly events: readonly MvccEvent[];
  /** Why the next revision was rejected, or null if all were applied. */
  readonly code: 'import-order' | 'lease-not-found' | null;
}

/** Skips revisions that the store already has. */
export function replay(
  state: StoreState,
  versions: readonly ImportVersion[],
  leases: AttachedKeys,
): ReplayResult {
  const events: MvccEvent[] = [];
  let at = 0;
  while (at < versions.length && mainOf(versions[at]) <= state.revision) at++;
  while (at < versions.length) {
    const next = readNextRevision(state, versions, at);
    if (next === null) return { events, code: 'import-order' };
    for (const { lease } of next) {
      if (lease !== 0n && !leases.exists(lease)) {
        return { events, code: 'lease-not-found' };
      }
    }
    // The size of the request bounds the changes, so all of them are listed.
    const revision = new PendingRevision(state, leases, Infinity);
    for (const { key, value, lease, version } of next) {
      if (version > 0) revision.put(PutRequest.create({ key, value, lease }));
      else {
        revision.deleteKeys([toByteString(key)]);
        state.counts.deletes++;
      }
    }
    revision.commit();
    for (const event of revision.events) events.push(event);
    at += next.length;
  }
  return { events, code: null };
}

function mainOf(version: ImportVersion | undefined): Revision {
  return version?.kv?.modRevision ?? 0;
}

/** A live key's state within the revision being validated. */
interface KeyState {
  readonly create: Revision;
  readonly version: number;
}

/** Returns the versions of the store's next revision, starting at `at`, or null if invalid. */
function readNextRevision(
  state: StoreState,
  versions: readonly ImportVersion[],
  at: number,
): readonly KeyValue[] | null {
  const main = state.revision + 1;
  const states = new Map<ByteString, KeyState | null>();
  const found: KeyValue[] = [];
  for (let i = at; i < versions.length && mainOf(versions[i]) === main; i++) {
    const { kv, sub } = versions[i] as ImportVersion;
    if (kv === null || kv.key.length === 0 || sub !== found.length) return null;
    const key = toByteString(kv.key);
    const known = states.get(key);
    const before = known === undefined ? currentState(state, key) : known;
    const after = kv.version === 0 ? null : { create: kv.createRevision, version: kv.version };
    if (after === null ? before === null : !follows(after, before, main)) return null;
    states.set(key, after);
    found.push(after === null ? { ...kv, value: EMPTY_BYTES, lease: 0n } : kv);
  }
  return found.length === 0 ? null : found;
}

function follows(after: KeyState, before: KeyState | null, main: Revision): boolean {
  if (before === null) return after.create === main && after.version === 1;
  return after.create === before.create && after.version === before.version + 1;
}

function currentState(state: StoreState, key: ByteString): KeyState | null {
  const history = state.index.get(key);
  const at = history === undefined ? -1 : history.aliveAt(state.revision);
  if (history === undefined || at < 0) return null;
  return { create: history.createAt(at), version: history.versionAt(at) };
}

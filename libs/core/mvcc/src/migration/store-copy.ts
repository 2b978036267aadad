/**
 * Copies the stored versions of another store into this one, for a live migration.
 *
 * Versions arrive in revision order, in batches that may end in the middle of a revision. Compacted
 * versions are absent. Each version is added to the key index and the engine, but cannot be read
 * until `KvStore.openCopy`. The `copying` metadata row records progress, so a copy survives a
 * restart.
 */
import { EMPTY_BYTES, type Revision, assertDefined, toByteString } from '@conclave/base';
import type { ImportVersion } from '@conclave/wire';
import { BUMP_MARKER_KEY } from '../key-index/key-history.js';
import { VersionPacker, storedVersion } from '../encoding/packed-version.js';
import { encodeRecord, encodeTombstone } from '../encoding/record.js';
import {
  copiedIndexRow,
  decodeNumber,
  encodeNumber,
  metaRow,
  versionRow,
} from '../encoding/rows.js';
import type { StoreState } from '../state.js';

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
    records.overlay.addRow({ type: 'put', key: versionRow(main, sub, tombstone), value });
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

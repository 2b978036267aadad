/**
 * The versions of another store, taken in as they were stored there, before the copy is whole.
 *
 * They come in order of revision, in pieces that may end inside a revision; those that a compaction took are
 * missing. They go into the index, and as rows to the engine; nobody reads them before `KvStore.openCopy`.
 * The meta row `copying` says how far the copy came, so a start goes on with it.
 */
import { EMPTY_BYTES, type Revision, assertDefined, toByteString } from '@conclave/base';
import type { ImportVersion } from '@conclave/wire';
import { BUMP_MARKER_KEY } from './key-history.js';
import { encodeRecord, encodeTombstone } from './record.js';
import {
  VersionPacker,
  copiedIndexRow,
  decodeNumber,
  encodeNumber,
  metaRow,
  versionRow,
} from './rows.js';
import type { State } from './state.js';

/** Where a copy stands. */
export interface CopyPlace {
  /** Of the store whose place it takes: a copy that ends below it is refused. */
  readonly floor: Revision;
  /** The last version taken in. */
  readonly main: Revision;
  readonly sub: number;
}

export class CopyIn {
  readonly #state: State;
  readonly #packer = new VersionPacker();
  readonly #floor: Revision;
  #main: Revision;
  #sub: number;

  constructor(state: State, { floor, main, sub }: CopyPlace) {
    this.#state = state;
    this.#floor = floor;
    this.#main = main;
    this.#sub = sub;
  }

  get place(): CopyPlace {
    return { floor: this.#floor, main: this.#main, sub: this.#sub };
  }

  /** Versions that came before are skipped. False: one does not fit what is here; those before it stay. */
  add(versions: readonly ImportVersion[], acceptsBumpMarker: boolean): boolean {
    let isFitting = true;
    for (const version of versions) {
      if (!this.#isBehind(version)) continue;
      isFitting = this.#add(version, acceptsBumpMarker);
      if (!isFitting) break;
    }
    if (this.#packer.count === 0) return isFitting;
    const { overlay } = this.#state.records;
    const row = copiedIndexRow(this.#main, this.#sub);
    overlay.addRow({ type: 'put', key: row, value: this.#packer.take() });
    overlay.addRow({ type: 'put', key: metaRow('copying'), value: encodePlace(this.place) });
    return isFitting;
  }

  #isBehind({ kv, sub }: ImportVersion): boolean {
    const main = kv?.modRevision ?? 0;
    return main > this.#main || (main === this.#main && sub > this.#sub);
  }

  #add({ kv: given, sub }: ImportVersion, acceptsBumpMarker: boolean): boolean {
    const kv = assertDefined(given, 'a version behind another one has a revision');
    const { index, records, recordBytes } = this.#state;
    const { modRevision: main, createRevision: create, version, lease } = kv;
    const key = toByteString(kv.key);
    const isMarker = key === BUMP_MARKER_KEY;
    const tombstone = version === 0 && !isMarker;
    const isValid = isMarker
      ? acceptsBumpMarker && create === 0 && version === 0 && lease === 0n
      : tombstone || (create >= 1 && create <= main && version >= 1);
    if (sub < 0 || !isValid) return false;
    const history = index.restore(key);
    const { alive } = history;
    const leased = tombstone ? 0n : lease;
    const stored = tombstone ? 0 : create;
    if (!history.restore(main, sub, stored, version, leased, tombstone)) return false;
    this.#state.keyCount += (tombstone ? 0 : 1) - (alive ? 1 : 0);
    let value: Uint8Array;
    if (isMarker) value = EMPTY_BYTES;
    else if (tombstone) value = encodeTombstone(key);
    else value = encodeRecord(recordBytes, kv.key, create, main, version, kv.value, lease);
    records.overlay.addRow({ type: 'put', key: versionRow(main, sub, tombstone), value });
    this.#packer.add(key, main, sub, stored, version, leased, tombstone);
    this.#main = main;
    this.#sub = sub;
    return true;
  }
}

export function encodePlace({ floor, main, sub }: CopyPlace): Uint8Array {
  const out = new Uint8Array(24);
  for (const [i, n] of [floor, main, sub].entries()) out.set(encodeNumber(n), 8 * i);
  return out;
}

/** Null: nobody here wrote it. */
export function decodePlace(bytes: Uint8Array): CopyPlace | null {
  const numberAt = (at: number): number => decodeNumber(bytes.subarray(at, at + 8));
  const place = { floor: numberAt(0), main: numberAt(8), sub: numberAt(16) };
  return bytes.length === 24 && place.floor + place.main + place.sub >= 0 ? place : null;
}

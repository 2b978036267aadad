/**
 * A size-bounded cache of records that were read from the engine.
 *
 * Two generations of maps approximate LRU. A hit in the old map moves the record to the young map.
 * When the young map reaches half the limit, it replaces the old map. Records are copied, because
 * they may be views that keep a larger buffer alive.
 */
import type { Revision } from '@conclave/base';
import { Slab } from '../encoding/slab.js';

/** Estimated memory per record in addition to its bytes: two map entries and the array header. */
const OVERHEAD_BYTES = 160;

export type RecordId = number | string;

const SUBS = 8192;
const MAINS = 2 ** 40;

/**
 * Returns a map key for (main, sub). Small numbers are the cheapest keys, so a string is used only
 * for huge transactions or revisions.
 */
export function recordId(main: Revision, sub: number): RecordId {
  if (sub === 0) return main;
  return sub < SUBS && main < MAINS ? -(main * SUBS + sub) : `${main}.${sub}`;
}

export class RecordCache {
  readonly #bytesMax: number;
  readonly #slab = new Slab();
  #young = new Map<RecordId, Uint8Array>();
  #old = new Map<RecordId, Uint8Array>();
  #youngBytes = 0;
  #oldBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** An upper bound, because promoted records are counted in both maps. */
  get bytes(): number {
    return this.#youngBytes + this.#oldBytes;
  }

  get(main: Revision, sub: number): Uint8Array | null {
    const id = recordId(main, sub);
    const young = this.#young.get(id);
    if (young !== undefined) return young;
    const old = this.#old.get(id);
    if (old === undefined) return null;
    this.#old.delete(id);
    const copy = this.#slab.copy(old);
    this.#add(id, copy);
    return copy;
  }

  put(main: Revision, sub: number, record: Uint8Array): void {
    const id = recordId(main, sub);
    if (!this.#young.has(id)) this.#add(id, this.#slab.copy(record));
  }

  clear(): void {
    this.#young.clear();
    this.#old.clear();
    this.#youngBytes = 0;
    this.#oldBytes = 0;
  }

  #add(id: RecordId, record: Uint8Array): void {
    this.#young.set(id, record);
    this.#youngBytes += record.length + OVERHEAD_BYTES;
    if (this.#youngBytes * 2 <= this.#bytesMax) return;
    this.#old = this.#young;
    this.#young = new Map();
    this.#oldBytes = this.#youngBytes;
    this.#youngBytes = 0;
  }
}

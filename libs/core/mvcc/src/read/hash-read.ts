/**
 * Computes HashKV exactly as etcd does: CRC-32C over the bytes `key`, followed by the row key and
 * value of each included version in revision order. At revision R with compact revision C:
 *
 * - If C < main <= R, the version is included, even if it is a tombstone.
 * - If main <= C, the version is included only if it is its key's live value at R. If no key at all
 *   is live at R, it is included if it is its key's live value at C.
 *
 * The hash therefore does not depend on the progress of physical compaction. `KvHasher` hashes rows
 * that its caller supplies, and `readHash` reads the rows from the store.
 */
import { type EngineRow, type Revision, crc32c, encodeUtf8, toByteString } from '@conclave/base';
import type { ActiveRead } from './active-reads.js';
import { recordKey } from '../encoding/record.js';
import { RevisionScan } from './revision-scan.js';
import { rowIsTombstone, rowMain, rowSub } from '../encoding/rows.js';
import type { StoreState } from '../state.js';

/** The initial hash value, which is also the result for a negative revision. */
const SEED = crc32c(encodeUtf8('key'));

const WALK_FACTOR = 16;

export class KvHasher implements ActiveRead {
  /** The compact revision used for the hash. Later compactions wait until `end`. */
  readonly floor: Revision;
  readonly #state: StoreState;
  readonly #revision: Revision;
  /** Called if a snapshot replaces the state, which invalidates the hash. */
  readonly #replaced: () => void;
  #hash = SEED;
  #anyAlive = false;

  /** Blocks physical compaction until `end`. */
  constructor(
    state: StoreState,
    revision: Revision,
    compactRevision: Revision,
    replaced: () => void,
  ) {
    this.#state = state;
    this.#revision = revision;
    this.floor = compactRevision;
    this.#replaced = replaced;
    state.reads.add(this);
  }

  /** Call once. Rows may be added after `ready` is called. */
  begin(ready: () => void): void {
    if (this.floor < 0) ready();
    else this.#findAlive('', ready);
  }

  /** Adds stored versions up to the hashed revision. They must be in revision order. */
  add(rows: readonly EngineRow[]): void {
    let hash = this.#hash;
    for (const row of rows) {
      if (rowMain(row.key) <= this.floor && !this.#counts(row)) continue;
      hash = crc32c(row.key, hash, 1);
      hash = crc32c(row.value, hash);
    }
    this.#hash = hash;
  }

  /** Unblocks compaction and returns the hash. */
  end(): number {
    this.#state.reads.remove(this);
    return this.#hash;
  }

  restart(): void {
    this.#replaced();
  }

  #findAlive(from: string, ready: () => void): void {
    const { index, options, records } = this.#state;
    const next = index.walk(from, null, options.rangeSliceRows * WALK_FACTOR, (history) => {
      this.#anyAlive = history.aliveAt(this.#revision) >= 0;
      return !this.#anyAlive;
    });
    if (next === null) ready();
    else records.yieldTo(records.epoch, () => this.#findAlive(next, ready));
  }

  /** Reports whether a version at or below the compact revision is included. */
  #counts(row: EngineRow): boolean {
    if (rowIsTombstone(row.key)) return false;
    const history = this.#state.index.get(toByteString(recordKey(row.value)));
    if (history === undefined) return false;
    const at = history.aliveAt(this.#anyAlive ? this.#revision : this.floor);
    if (at < 0) return false;
    return history.mainAt(at) === rowMain(row.key) && history.subAt(at) === rowSub(row.key);
  }
}

/** Computes HashKV from the store's own rows. `done` receives null if the state is replaced. */
export function readHash(
  state: StoreState,
  revision: Revision,
  compactRevision: Revision,
  done: (hash: number | null) => void,
): void {
  const hasher = new KvHasher(state, revision, compactRevision, () => done(null));
  const add = (rows: readonly EngineRow[]): void => hasher.add(rows);
  const end = (): void => done(hasher.end());
  hasher.begin(() => new RevisionScan(state, 0, revision + 1, add, end).step());
}

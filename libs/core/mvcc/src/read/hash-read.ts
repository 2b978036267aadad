/**
 * Computes HashKV exactly as etcd does: CRC-32C over the bytes `key`, followed by the row key and
 * record of each included version in revision order. At revision R with compact revision C:
 *
 * - If C < main <= R, the version is included, even if it is a tombstone.
 * - If main <= C, the version is included only if it is its key's live value at R. If no key at all
 *   is live at R, it is included if it is its key's live value at C.
 *
 * The hash therefore does not depend on the progress of physical compaction. No record is read:
 * the checksum of a concatenation follows from the checksums and sizes of its parts, which the key
 * index holds. The scrub (scrub.ts) verifies the stored records against the same checksums.
 */
import type { Revision } from '@conclave/base';
import { FIRST_VERSION, type VersionPosition } from '../key-index/key-index.js';
import { type StoreState, sliceLeaves } from '../state.js';
import type { StoredVersion } from '../types.js';
import type { ActiveRead } from './active-reads.js';
import { ChecksumTable } from './checksum-table.js';

/** One event-loop iteration processes this many times `rangeSliceRows` versions. */
const SLICE_FACTOR = 8;

/** Runs one computation at a time, because each needs memory for all versions. */
export class HashQueue {
  readonly #state: StoreState;
  readonly #reads: HashRead[] = [];

  constructor(state: StoreState) {
    this.#state = state;
  }

  /**
   * Computes the hash at `revision`. Physical compaction above `compactRevision` waits meanwhile.
   * `done` is called asynchronously, with null if a snapshot has replaced the state.
   */
  add(revision: Revision, compactRevision: Revision, done: (hash: number | null) => void): void {
    const steps = hashSteps(this.#state, revision, compactRevision);
    const read = { floor: compactRevision, steps, done, restart: () => undefined };
    this.#state.reads.add(read);
    if (this.#reads.push(read) === 1) this.#schedule();
  }

  /** Abandons all computations. Call this when the state is discarded. */
  clear(): void {
    for (const read of this.#reads.splice(0)) {
      this.#state.reads.remove(read);
      this.#state.scheduler.yieldTo(() => read.done(null));
    }
  }

  #schedule(): void {
    const { records, reads } = this.#state;
    records.yieldTo(records.epoch, () => {
      const read = this.#reads[0] as HashRead;
      const step = read.steps.next();
      if (step.done === true) this.#reads.shift();
      if (this.#reads.length > 0) this.#schedule();
      if (step.done !== true) return;
      reads.remove(read);
      read.done(step.value);
    });
  }
}

interface HashRead extends ActiveRead {
  readonly steps: Generator<void, number, void>;
  done(hash: number | null): void;
}

function* hashSteps(
  { index, options }: StoreState,
  revision: Revision,
  compactRevision: Revision,
): Generator<void, number, void> {
  const slice = options.rangeSliceRows * SLICE_FACTOR;
  let counted = index.count('', null, revision, 1);
  while (counted.count === 0 && counted.next !== null) {
    yield;
    counted = index.count(counted.next, null, revision, sliceLeaves(options));
  }
  const liveAt = counted.count > 0 ? revision : compactRevision;
  const table = new ChecksumTable(index.versions);
  let visited = 0;
  /** `until` is the revision of the key's next version. */
  const visit = (version: StoredVersion, until: Revision): boolean => {
    const { main } = version;
    const isIncluded = main > compactRevision || (!version.tombstone && until > liveAt);
    if (main <= revision && isIncluded) table.add(version);
    return ++visited % slice !== 0;
  };
  let position: VersionPosition | null = FIRST_VERSION;
  while (position !== null) {
    position = index.scan(position, {
      packed: (version) => visit(version, Number.MAX_SAFE_INTEGER),
      resident(history, i) {
        const until = i + 1 < history.length ? history.mainAt(i + 1) : Number.MAX_SAFE_INTEGER;
        return visit(history.stored(i), until);
      },
    });
    if (position !== null) yield;
  }
  return yield* table.hash(slice);
}

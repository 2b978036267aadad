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
 * index holds. `scrubSlice` verifies the stored records against the same checksums.
 *
 * Sorting all versions at once would take more memory than the index. A large index is therefore
 * scanned several times, each time for the next range of revisions.
 */
import { type ByteString, type Revision, crc32c, fatalCauseOf } from '@conclave/base';
import { versionRow } from '../encoding/rows.js';
import { FIRST_VERSION, type VersionPosition } from '../key-index/key-index.js';
import { failureText } from '../records/record-store.js';
import { type StoreState, sliceLeaves } from '../state.js';
import type { StoredVersion } from '../types.js';
import type { ActiveRead } from './active-reads.js';
import { ChecksumTable } from './checksum-table.js';

/** One event-loop iteration processes this many times `rangeSliceRows` versions. */
const SLICE_FACTOR = 8;
/** Skipping a version takes about this part of the time of collecting it. */
const SKIP_COST = 1 / 4;
/** A pass collects at least this many times `rangeSliceRows` versions, which take 6 MiB. */
const PASS_FACTOR = 256;
/** With large caches, a pass collects more. Its table then takes about a fifth of their size. */
const CACHE_BYTES_PER_FACTOR = 128_000;
/** More passes would need less memory, but each scans the whole index. */
const PASSES_MAX = 8;
/** With this many samples for each, the passes differ in size by a few percent. */
const SAMPLES_PER_PASS = 256;
const TABLE_HEADROOM = 1.2;
/** The table has six columns in use, of four bytes each. */
export const HASH_BYTES_PER_VERSION = (24 * TABLE_HEADROOM) / PASSES_MAX;
const GOLDEN_RATIO = 0.618_033_988_75;

interface Position {
  readonly main: Revision;
  readonly sub: number;
}

const compare = (a: Position, main: Revision, sub: number): number => a.main - main || a.sub - sub;
const START: Position = { main: 0, sub: 0 };
const END: Position = { main: Infinity, sub: 0 };

/** Runs one computation at a time, because each needs a large table. */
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
  /** Visits the included versions of [lo, hi). */
  function* scan(
    lo: Position,
    hi: Position,
    add: (version: StoredVersion) => void,
  ): Generator<void> {
    let work = 0;
    /** `until` is the revision of the key's next version. */
    const collect = (version: StoredVersion, until: Revision): void => {
      const { main } = version;
      const isIncluded = main > compactRevision || (!version.tombstone && until > liveAt);
      if (main <= revision && isIncluded) add(version);
      work += 1 - SKIP_COST;
    };
    const isInRange = (main: Revision, sub: number): boolean =>
      compare(lo, main, sub) <= 0 && compare(hi, main, sub) > 0;
    for (let position: VersionPosition | null = FIRST_VERSION; position !== null; work = 0) {
      position = index.scan(position, {
        packed(version) {
          if (isInRange(version.main, version.sub)) collect(version, Infinity);
          return (work += SKIP_COST) < slice;
        },
        resident(history, i) {
          if (isInRange(history.mainAt(i), history.subAt(i)))
            collect(history.stored(i), i + 1 < history.length ? history.mainAt(i + 1) : Infinity);
          return (work += SKIP_COST) < slice;
        },
      });
      if (position !== null) yield;
    }
  }
  const { versions } = index;
  const factor = Math.max(PASS_FACTOR, options.cacheBytesMax / CACHE_BYTES_PER_FACTOR);
  const passes = Math.min(PASSES_MAX, Math.ceil(versions / (factor * options.rangeSliceRows)));
  const samples: Position[] = [];
  if (passes > 1) {
    const share = (passes * SAMPLES_PER_PASS) / versions;
    let phase = 0;
    yield* scan(START, END, ({ main, sub }) => {
      // An irrational step cannot coincide with the number of versions that each key has.
      phase = (phase + GOLDEN_RATIO) % 1;
      if (phase < share) samples.push({ main, sub });
    });
    samples.sort((a, b) => compare(a, b.main, b.sub));
  }
  const table = new ChecksumTable(passes > 1 ? (TABLE_HEADROOM * versions) / passes : versions);
  for (let lo = START, at = SAMPLES_PER_PASS; ; at += SAMPLES_PER_PASS) {
    const hi = samples[at] ?? END;
    yield* scan(lo, hi, (version) => table.add(version));
    const hash = yield* table.hash(slice);
    if (hi === END) return hash;
    lo = hi;
  }
}

// Verifies stored records against the checksums in the key index, one slice at a time.
//
// HashKV is computed from those checksums, so only this check finds a record that is missing or was
// altered on disk. It bypasses the caches, and does not block compaction.

const SLICE_BYTES = 512 * 1024;

export interface ScrubSlice {
  /** The position to continue from, or null after the last version. */
  readonly next: VersionPosition | null;
  readonly versions: number;
  readonly bytes: number;
  /** The versions whose records are missing or differ. */
  readonly damaged: readonly VersionPosition[];
}

/**
 * Verifies the versions at `from`. `done` receives null if the state was replaced meanwhile.
 * Returns `ScrubSlice.next` at once, so that the caller can overlap slices.
 */
export function scrubSlice(
  state: StoreState,
  from: VersionPosition,
  done: (slice: ScrubSlice | null) => void,
): VersionPosition | null {
  const { index, records, options } = state;
  const expected: (VersionPosition & { readonly crc: number })[] = [];
  const rows: Uint8Array[] = [];
  let visited = 0;
  let bytes = 0;
  const visit = (key: ByteString, { main, sub, tombstone, crc, size }: StoredVersion): boolean => {
    if (main <= records.overlay.engineMain) {
      expected.push({ key, main, sub, crc });
      rows.push(versionRow(main, sub, tombstone));
      bytes += size;
    }
    return ++visited < options.rangeSliceRows && bytes < SLICE_BYTES;
  };
  const next = index.scan(from, {
    packed: (version) => visit(version.key, version),
    resident: (history, i) => visit(history.key, history.stored(i)),
  });
  const { epoch } = records;
  records.engine.get(rows, (failure, values) => {
    if (records.epoch !== epoch) return done(null);
    if (failure !== null) return state.failed(failureText('scrub', failure), fatalCauseOf(failure));
    const damaged = expected.filter(({ key, main, sub, crc }, i) => {
      const record = values[i] ?? null;
      if (record !== null) return (crc32c(record) | 0) !== crc;
      // A compaction deletes rows, and repeats the deletion if a crash interrupted it.
      const history = index.get(key);
      return (
        history !== undefined &&
        history.exact(main, sub) >= history.droppedBy(state.compactRevision)
      );
    });
    done({ next, versions: rows.length, bytes, damaged });
  });
  return next;
}

/**
 * Physical compaction: removes compacted versions from the engine and the key index. Compactions
 * run one at a time, in order, and each call to `step` does a bounded amount of work.
 *
 * A compaction at revision C walks all keys in order. For each key it drops the versions counted by
 * `KeyHistory.droppedBy(C)` and packs the remaining versions <= C into the 'k' rows of C. A final
 * batch commits those rows: it deletes the previous compaction's 'k' rows and all 'i' rows up to C,
 * and records C as finished.
 *
 * A crash before that batch leaves C scheduled but unfinished. The next start loads the older rows
 * and repeats the walk. Those rows may list deleted versions, but no read can request them.
 *
 * If `retainedHashes` is not 0, each compaction first computes HashKV at C with the previous
 * compact revision, as etcd does since 3.5.5. Members compare these hashes to detect corruption.
 */
import { type Revision, assert } from '@conclave/base';
import { readHash } from '../read/hash-read.js';
import type { KeyHistory } from '../key-index/key-history.js';
import {
  VersionPacker,
  encodeNumber,
  indexRow,
  keysRow,
  metaRow,
  versionRow,
} from '../encoding/rows.js';
import type { StoreState } from '../state.js';

/** Maximum number of queued compactions. At the limit, the oldest waiting one is skipped. */
const JOBS_MAX = 16;

export interface CompactionHash {
  readonly revision: Revision;
  readonly hash: number;
  /** The compact revision before this compaction. */
  readonly compactRevision: Revision;
}

interface Job {
  readonly revision: Revision;
  /** The previous compact revision. If it is unknown (null), no hash is computed. */
  readonly before: Revision | null;
  phase: 'hash' | 'hashing' | 'walk' | 'walking';
  /** The key at which the walk continues. */
  from: string;
  seq: number;
}

interface Waiter {
  readonly revision: Revision;
  readonly done: () => void;
}

export class Compactor {
  readonly #state: StoreState;
  readonly #packer = new VersionPacker();
  #jobs: Job[] = [];
  #hashes: CompactionHash[] = [];
  #waiters: Waiter[] = [];
  #written: Revision = -1;
  /** Total number of versions dropped. */
  dropped = 0;

  constructor(state: StoreState) {
    this.#state = state;
  }

  /** Queues the physical compaction at `revision`. `before` is the previous compact revision. */
  schedule(revision: Revision, before: Revision | null): void {
    this.#jobs.push({ revision, before, phase: 'hash', from: '', seq: 0 });
    if (this.#jobs.length > JOBS_MAX) this.#jobs.splice(1, 1);
  }

  /** Does one step. Returns true while work remains, even if it is blocked by a read or a hash. */
  step(): boolean {
    const job = this.#jobs[0];
    if (job === undefined) return false;
    if (job.phase === 'hash') this.#hash(job);
    else if (job.phase !== 'hashing') this.#walk(job);
    return this.#jobs.length > 0;
  }

  /** Returns the hash computed by the compaction at exactly `revision`. */
  hashOf(revision: Revision): CompactionHash | null {
    return this.#hashes.find((hash) => hash.revision === revision) ?? null;
  }

  get hashes(): readonly CompactionHash[] {
    return this.#hashes;
  }

  whenWritten(revision: Revision, done: () => void): void {
    if (this.#written >= revision) done();
    else this.#waiters.push({ revision, done });
  }

  /** Resumes an unfinished compaction after a load. Waiters are retained. */
  reset(scheduled: Revision, finished: Revision): void {
    this.#jobs = [];
    this.#hashes = [];
    if (scheduled > finished) this.schedule(scheduled, null);
    this.#finished(finished);
  }

  #hash(job: Job): void {
    const { retainedHashes } = this.#state.options;
    if (retainedHashes === 0 || job.before === null) {
      job.phase = 'walk';
      return;
    }
    const before = job.before;
    job.phase = 'hashing';
    readHash(this.#state, job.revision, before, (hash) => {
      if (hash === null) return;
      this.#hashes.push({ revision: job.revision, hash, compactRevision: before });
      if (this.#hashes.length > retainedHashes) this.#hashes.shift();
      job.phase = 'walk';
    });
  }

  #walk(job: Job): void {
    const { index, reads, records, options } = this.#state;
    if (!reads.allow(job.revision)) return;
    const { overlay } = records;
    if (job.phase === 'walk') {
      job.phase = 'walking';
      const lo = keysRow(job.revision, 0);
      overlay.addRow({ type: 'delete-range', lo, hi: keysRow(job.revision + 1, 0) });
    }
    const emptyKeys: string[] = [];
    let budget = options.compactionBatchRows;
    let cutShort: string | null = null;
    const next = index.walk(job.from, null, options.compactionBatchRows, (history) => {
      const drop = history.droppedBy(job.revision);
      const n = Math.min(drop, budget);
      this.#drop(history, n);
      budget -= n;
      if (n < drop) {
        cutShort = history.key;
        return false;
      }
      if (history.length === 0) emptyKeys.push(history.key);
      else this.#keep(history, job.revision);
      return true;
    });
    for (const key of emptyKeys) index.remove(key);
    if (this.#packer.count > 0) {
      const key = keysRow(job.revision, job.seq++);
      overlay.addRow({ type: 'put', key, value: this.#packer.take() });
    }
    const from = cutShort ?? next;
    if (from !== null) job.from = from;
    else this.#finish(job);
  }

  #drop(history: KeyHistory, n: number): void {
    const { overlay } = this.#state.records;
    for (let i = 0; i < n; i++) {
      const key = versionRow(history.mainAt(i), history.subAt(i), history.tombstoneAt(i));
      overlay.addRow({ type: 'delete', key });
    }
    history.cut(n);
    this.#state.counts.compacted += n;
    this.dropped += n;
  }

  /** Packs the surviving versions <= `revision` for the compaction's 'k' rows. */
  #keep(history: KeyHistory, revision: Revision): void {
    for (let i = 0; i < history.length && history.mainAt(i) <= revision; i++) {
      this.#packer.add(
        history.key,
        history.mainAt(i),
        history.subAt(i),
        history.createAt(i),
        history.versionAt(i),
        history.leaseAt(i),
        history.tombstoneAt(i),
      );
    }
  }

  #finish(job: Job): void {
    const { overlay } = this.#state.records;
    const { revision } = job;
    assert(this.#jobs[0] === job, 'compactions finish in order');
    overlay.addRow({ type: 'delete-range', lo: keysRow(0, 0), hi: keysRow(revision, 0) });
    overlay.addRow({ type: 'delete-range', lo: indexRow(0), hi: indexRow(revision + 1) });
    overlay.addRow({ type: 'put', key: metaRow('finished'), value: encodeNumber(revision) });
    overlay.whenWritten(() => this.#finished(revision));
    this.#jobs.shift();
  }

  #finished(revision: Revision): void {
    this.#written = revision;
    const ready = this.#waiters.filter((waiter) => waiter.revision <= revision);
    this.#waiters = this.#waiters.filter((waiter) => waiter.revision > revision);
    for (const waiter of ready) waiter.done();
  }
}

/**
 * Physical compaction: removes compacted versions from the engine and the key index. Compactions
 * run one at a time, in order, and each call to `step` does a bounded amount of work.
 *
 * A compaction at revision C drops the versions counted by `KeyHistory.droppedBy(C)`, and then
 * records C as finished. It visits only the keys that have several versions or a tombstone.
 *
 * A crash leaves C scheduled but unfinished, and the next start repeats the compaction. The index
 * may then list deleted versions, but no read can request them.
 *
 * If `retainedHashes` is not 0, each compaction first computes HashKV at C with the previous
 * compact revision, as etcd does since 3.5.5. Members compare these hashes to detect corruption.
 */
import { type Revision, assert } from '@conclave/base';
import { Slab } from './encoding/record.js';
import { putMeta, versionRow } from './encoding/rows.js';
import type { KeyHistory } from './key-index/key-history.js';
import type { IndexCheckpoint } from './key-index/stored-index.js';
import type { HashQueue } from './read/hash-read.js';
import type { StoreState } from './state.js';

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
  phase: 'hash' | 'hashing' | 'walk';
  /** The last fetch that began before the reads allowed this compaction. */
  lastFetch?: number;
  histories: Iterator<KeyHistory | null, void> | null;
  /** A history that has more versions to drop than fitted into the last step. */
  unfinished: KeyHistory | null;
}

interface Waiter {
  readonly revision: Revision;
  readonly done: () => void;
}

export class Compactor {
  readonly #state: StoreState;
  readonly #hashQueue: HashQueue;
  readonly #checkpoint: IndexCheckpoint;
  readonly #keys = new Slab();
  #jobs: Job[] = [];
  #hashes: CompactionHash[] = [];
  #waiters: Waiter[] = [];
  #written: Revision = -1;
  /** Total number of versions dropped. */
  dropped = 0;

  constructor(state: StoreState, hashQueue: HashQueue, checkpoint: IndexCheckpoint) {
    this.#state = state;
    this.#hashQueue = hashQueue;
    this.#checkpoint = checkpoint;
  }

  /** Queues the physical compaction at `revision`. `before` is the previous compact revision. */
  schedule(revision: Revision, before: Revision | null): void {
    this.#jobs.push({ revision, before, phase: 'hash', histories: null, unfinished: null });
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

  /** Abandons the queued compactions, because the index is being replaced. */
  cancel(): void {
    this.#jobs = [];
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
    this.#hashQueue.add(job.revision, before, (hash) => {
      if (hash === null) return;
      this.#hashes.push({ revision: job.revision, hash, compactRevision: before });
      if (this.#hashes.length > retainedHashes) this.#hashes.shift();
      job.phase = 'walk';
    });
  }

  #walk(job: Job): void {
    const { index, reads, records, options } = this.#state;
    if (!reads.allow(job.revision)) return;
    // The fetch of a cancelled read may still be queued, and a missing row stops the member.
    if (!records.hasFetched((job.lastFetch ??= records.lastFetch))) return;
    job.histories ??= index.residents(job.revision);
    for (let left = options.compactionBatchRows; left > 0;) {
      const history = job.unfinished ?? job.histories.next().value;
      if (history === undefined) return this.#finish(job);
      if (history === null) {
        left--;
        continue;
      }
      const droppable = history.droppedBy(job.revision);
      const n = Math.min(droppable, left);
      this.#drop(history, n);
      job.unfinished = n < droppable ? history : null;
      if (n === droppable) index.release(history);
      left -= Math.max(1, n);
    }
  }

  #drop(history: KeyHistory, n: number): void {
    const { index, records, counts } = this.#state;
    for (let i = 0; i < n; i++) {
      const key = versionRow(
        history.mainAt(i),
        history.subAt(i),
        history.tombstoneAt(i),
        this.#keys,
      );
      records.overlay.addRow({ type: 'delete', key, size: history.sizeAt(i) });
    }
    index.cut(history, n);
    counts.compacted += n;
    this.dropped += n;
  }

  #finish(job: Job): void {
    const { overlay } = this.#state.records;
    const { revision } = job;
    assert(this.#jobs[0] === job, 'compactions finish in order');
    overlay.addRow(putMeta('finished', revision));
    overlay.whenWritten(() => this.#finished(revision));
    this.#checkpoint.compacted();
    this.#jobs.shift();
  }

  #finished(revision: Revision): void {
    this.#written = revision;
    const ready = this.#waiters.filter((waiter) => waiter.revision <= revision);
    this.#waiters = this.#waiters.filter((waiter) => waiter.revision > revision);
    for (const waiter of ready) waiter.done();
  }
}

/**
 * Records when entries were applied and what they wrote, until they are in the archive. Every member
 * does so, because the next leader uploads what the previous one did not.
 *
 * Entries of the same millisecond share a mark. During a long outage, that period doubles whenever
 * the marks reach their limit.
 */
import type { Clock, Index, Revision } from '@conclave/base';
import type { Applied, Machine } from '@conclave/statemachine';
import type { Mark } from '../format/segment.js';

interface Sample {
  index: Index;
  revision: Revision;
  timeMs: number;
  /** The store's `writeChecksum`. It is comparable only between samples of one epoch. */
  sum: number;
  epoch: number;
  /** Whether an entry since the previous sample changed what a restore would produce. */
  hasChange: boolean;
}

const SAMPLES_MAX = 100_000;

/** Operations that matter to a restore only if they create a revision. */
const HOUSEKEEPING: ReadonlySet<string> = new Set([
  '',
  'Put',
  'DeleteRange',
  'Txn',
  'Alarm',
  'Authenticate',
  'LeaseCheckpoint',
  'SessionOpen',
  'SessionClose',
  'ClusterVersionSet',
  'ClusterMemberAttrSet',
  'MemberUpdate',
  'FeatureSet',
  'TimelineStart',
]);

type RecordedMachine = Pick<Machine, 'appliedIndex'> & {
  readonly store: Pick<Machine['store'], 'revision' | 'writeChecksum'>;
};

export class MarkRecorder {
  /** The last entry that changed what a restore would produce. */
  lastChangeIndex: Index;
  /**
   * The last entry that this member may have applied long after it was acknowledged, because it was a
   * follower or had restarted. The marks up to it share one time, and the first has no checksum.
   */
  untimedIndex: Index = 0;
  readonly #machine: RecordedMachine;
  readonly #clock: Clock;
  /** In index order, and never empty. */
  #samples: Sample[];
  #last: Sample;
  /** Whether later entries may still join `#last`. */
  #isOpen = false;
  #periodMs = 1;

  constructor(machine: RecordedMachine, clock: Clock) {
    this.#machine = machine;
    this.#clock = clock;
    const { appliedIndex: index, store } = machine;
    const timeMs = Math.floor(clock.wallMs());
    // Nothing is known about the entries before a restart, so they count as changes.
    const { revision, writeChecksum: sum } = store;
    this.#last = { index, revision, timeMs, sum, epoch: 0, hasChange: true };
    this.#samples = [this.#last];
    this.lastChangeIndex = index;
  }

  /** Call this after each entry. */
  applied(applied: Pick<Applied, 'index' | 'revision' | 'operation' | 'result'>): void {
    const { index, revision, operation } = applied;
    const timeMs = Math.floor(this.#clock.wallMs());
    let last = this.#last;
    // A snapshot or an import replaces the store, and with it the checksum.
    const isReplaced = index !== last.index + 1 || operation === 'Import';
    const isChange =
      revision !== last.revision ||
      isReplaced ||
      (applied.result.ok && !HOUSEKEEPING.has(operation));
    if (!this.#isOpen || !this.#inOnePeriod(last.timeMs, timeMs)) {
      if (this.#samples.length >= SAMPLES_MAX) this.#thin();
      last = this.#last = { ...last, hasChange: false };
      this.#samples.push(last);
      this.#isOpen = true;
    }
    last.index = index;
    last.revision = revision;
    last.timeMs = timeMs;
    last.sum = this.#machine.store.writeChecksum;
    if (isReplaced) last.epoch++;
    if (!isChange) return;
    last.hasChange = true;
    this.lastChangeIndex = index;
  }

  /** Returns the best end for a segment from `first` to at most `last`: a mark, if there is one. */
  segmentEnd(first: Index, last: Index): Index {
    this.#isOpen = false;
    const index = this.#samples[this.#firstAfter(last) - 1]?.index ?? 0;
    return index >= first ? index : last;
  }

  /** Returns the marks of a segment. `reached` is a revision that was reached before `first`. */
  marks(first: Index, last: Index, reached: Revision = 0): Mark[] {
    const [from, to] = [this.#firstAfter(first - 1), this.#firstAfter(last)];
    const marks: { -readonly [K in keyof Mark]: Mark[K] }[] = [];
    const isUntimed = first <= this.untimedIndex;
    const lastUntimed = this.#samples[this.#firstAfter(this.untimedIndex - 1)] ?? this.#last;
    let timeMs = isUntimed ? lastUntimed.timeMs : 0;
    for (let at = from; at < to; at++) {
      const { index, revision, sum, epoch, ...sample } = this.#samples[at] as Sample;
      const before = this.#samples[at - 1];
      const isKnown =
        before?.epoch === epoch && before.index >= first - 1 && !(isUntimed && at === from);
      timeMs = Math.max(timeMs, sample.timeMs);
      marks.push({ index, revision, timeMs, checksum: isKnown ? (sum - before.sum) >>> 0 : null });
    }
    if (marks.at(-1)?.index !== last) {
      const after = this.#samples[to] ?? this.#last;
      const revision = Math.min(this.#samples[to - 1]?.revision ?? reached, after.revision);
      marks.push({ index: last, revision, timeMs: Math.max(timeMs, after.timeMs), checksum: null });
    }
    // An import that starts over lowers the revision, so earlier marks become lower bounds.
    let ceiling = Number.POSITIVE_INFINITY;
    for (const mark of marks.toReversed()) {
      if (mark.revision > ceiling) Object.assign(mark, { revision: ceiling, checksum: null });
      ceiling = mark.revision;
    }
    return marks;
  }

  /** Returns the Unix time of the first change after `index`, or null if there is none. */
  firstChangeMs(index: Index): number | null {
    if (this.lastChangeIndex <= index) return null;
    for (let at = this.#firstAfter(index); at < this.#samples.length; at++) {
      const sample = this.#samples[at] as Sample;
      if (sample.hasChange) return sample.timeMs;
    }
    return null;
  }

  /** Drops the samples that only segments up to `index` need. */
  discard(index: Index): void {
    this.#samples.splice(0, Math.max(0, this.#firstAfter(index) - 1));
    if (this.#samples.length < SAMPLES_MAX / 8) this.#periodMs = 1;
  }

  #inOnePeriod(aMs: number, bMs: number): boolean {
    return Math.floor(aMs / this.#periodMs) === Math.floor(bMs / this.#periodMs);
  }

  /** Retains the first sample, and the last one of each period. */
  #thin(): void {
    while (this.#samples.length > SAMPLES_MAX * 0.75) {
      this.#periodMs *= 2;
      this.#samples = this.#samples.filter((sample, at, all) => {
        const next = all[at + 1];
        if (at === 0 || next === undefined) return true;
        if (!this.#inOnePeriod(sample.timeMs, next.timeMs)) return true;
        next.hasChange ||= sample.hasChange;
        return false;
      });
    }
  }

  /** Returns the position of the first sample after `index`. */
  #firstAfter(index: Index): number {
    let [lo, hi] = [0, this.#samples.length];
    while (lo < hi) {
      const middle = (lo + hi) >>> 1;
      if ((this.#samples[middle] as Sample).index > index) hi = middle;
      else lo = middle + 1;
    }
    return lo;
  }
}

/**
 * When this member did what for many requests at once: a group of entries went to the log, was durable,
 * was committed; its event loop stood still. A request that turned out slow looks up afterwards where
 * it waited, so the others pay nothing: the cost is a few numbers a group.
 *
 * What is here is of the last `GROUPS_MAX` groups; of older ones nothing is known.
 *
 * Invariants: groups, commits and stalls are in order of time and index, a group of no entry (an
 * earlier term's, overwritten) ends where the one before it does.
 */
import { type Index, assertLe } from '@conclave/base';

const GROUPS_MAX = 4_096;
const STALLS_MAX = 256;
/** Turns of the event loop come every 10 to 25 ms; one that is so late held up what waited for it. */
const STALL_MS = 60;
/** What had to wait is taken up at once then. */
const TAKEN_UP_MS = 10;

/** Where the entry of a write was when; monotonic milliseconds, 0: not yet. */
export interface EntryMoments {
  /** Handed to the log of this member. */
  readonly handedMs: number;
  readonly durableMs: number;
  /** This member knew that a quorum has it. */
  readonly committedMs: number;
}

/** Linearizable reads that were confirmed together; monotonic milliseconds. */
export interface ReadRound {
  /** Their read index was known. */
  readonly knownMs: number;
  /** It was applied. */
  appliedMs: number;
}

export class Timeline {
  /** Of the reads that are being answered; null: they were not confirmed. */
  readRound: ReadRound | null = null;
  /** Changes when the reads gathered so far are asked for: until then others may share one of them. */
  readRounds = 0;
  readonly #groups = new Steps(GROUPS_MAX);
  readonly #durable = new Float64Array(GROUPS_MAX);
  readonly #commits = new Steps(GROUPS_MAX);
  /** Their ends are the indexes here, their beginnings the times. */
  readonly #stalls = new Steps(STALLS_MAX);
  #turnMs = 0;

  /** Entries [first, last] go to the log now. Answers the number of their group, for `durable`. */
  handed(first: Index, last: Index, nowMs: number): number {
    this.#groups.cutFrom(first);
    const group = this.#groups.push(last, nowMs);
    this.#durable[group % GROUPS_MAX] = 0;
    return group;
  }

  durable(group: number, nowMs: number): void {
    if (this.#groups.has(group)) this.#durable[group % GROUPS_MAX] = nowMs;
  }

  committed(last: Index, nowMs: number): void {
    this.#commits.push(last, nowMs);
  }

  /** The event loop has its turn; to be called every 10 to 25 ms. */
  turn(nowMs: number): void {
    if (this.#turnMs > 0 && nowMs - this.#turnMs > STALL_MS) this.#stalls.push(nowMs, this.#turnMs);
    this.#turnMs = nowMs;
  }

  /** The next turn is not due before. */
  rest(untilMs: number): void {
    this.#turnMs = untilMs;
  }

  /** Null: it is too old, or has not come yet. */
  entry(index: Index): EntryMoments | null {
    const group = this.#groups.find(index);
    return group === null ? null : this.#moments(group, index);
  }

  /** Of the first entry that went to the log at `ms` or later; null: there is none. */
  entrySince(ms: number): EntryMoments | null {
    const group = this.#groups.firstSince(ms);
    return group === null ? null : this.#moments(group, this.#groups.indexOf(group));
  }

  /** How long the event loop stood still between two moments, the second of which is now. */
  stalledMs(fromMs: number, nowMs: number): number {
    if (this.#turnMs === 0) return 0;
    let sum = nowMs - this.#turnMs > STALL_MS ? nowMs - Math.max(fromMs, this.#turnMs) : 0;
    const stalls = this.#stalls;
    for (let n = stalls.end - 1; stalls.has(n) && stalls.indexOf(n) > fromMs; n--) {
      sum += stalls.indexOf(n) - Math.max(fromMs, stalls.msOf(n));
    }
    return sum;
  }

  /**
   * How long the event loop had stood still when it took up what came at `ms`. That may have waited
   * for it, unseen.
   */
  stalledBeforeMs(ms: number): number {
    const stalls = this.#stalls;
    let beganMs = this.#turnMs;
    let endMs = Number.POSITIVE_INFINITY;
    for (let n = stalls.end - 1; beganMs > ms - STALL_MS && stalls.has(n); n--) {
      [beganMs, endMs] = [stalls.msOf(n), stalls.indexOf(n)];
    }
    // Messages are taken up just before the turn that ends it, or just behind.
    const stalled = ms - endMs < TAKEN_UP_MS ? Math.min(ms, endMs) - beganMs : 0;
    return beganMs > 0 && stalled > STALL_MS ? stalled : 0;
  }

  #moments(group: number, index: Index): EntryMoments {
    const commit = this.#commits.find(index);
    return {
      handedMs: this.#groups.msOf(group),
      durableMs: this.#durable[group % GROUPS_MAX] as number,
      committedMs: commit === null ? 0 : this.#commits.msOf(commit),
    };
  }
}

/** A ring of steps, each with the index that it reached and its time; both never fall. */
class Steps {
  readonly #max: number;
  readonly #indexes: Float64Array;
  readonly #times: Float64Array;
  /** Of the next step. */
  end = 0;

  constructor(max: number) {
    this.#max = max;
    this.#indexes = new Float64Array(max);
    this.#times = new Float64Array(max);
  }

  has(step: number): boolean {
    return step >= 0 && step < this.end && step >= this.end - this.#max;
  }

  indexOf(step: number): number {
    return this.#indexes[step % this.#max] as number;
  }

  msOf(step: number): number {
    return this.#times[step % this.#max] as number;
  }

  push(index: number, ms: number): number {
    const step = this.end;
    if (step > 0) assertLe(this.indexOf(step - 1), index, 'Steps: forward');
    this.#indexes[step % this.#max] = index;
    this.#times[step % this.#max] = ms;
    this.end++;
    return step;
  }

  /** What reached `index` or more did not: something else took its place. */
  cutFrom(index: number): void {
    for (let n = this.end - 1; this.has(n) && this.indexOf(n) >= index; n--) {
      this.#indexes[n % this.#max] = index - 1;
    }
  }

  /** The step that reached `index`; null: none has, or it is forgotten. */
  find(index: number): number | null {
    const step = this.#first(this.#indexes, index);
    // What the oldest one began with went with the one before it.
    return step === this.end || (step > 0 && !this.has(step - 1)) ? null : step;
  }

  firstSince(ms: number): number | null {
    const step = this.#first(this.#times, ms);
    return step === this.end ? null : step;
  }

  /** The first step whose value is not below `least`; `end`: there is none. */
  #first(values: Float64Array, least: number): number {
    let lo = Math.max(0, this.end - this.#max);
    let hi = this.end;
    while (lo < hi) {
      const middle = Math.floor((lo + hi) / 2);
      if ((values[middle % this.#max] as number) < least) lo = middle + 1;
      else hi = middle;
    }
    return lo;
  }
}

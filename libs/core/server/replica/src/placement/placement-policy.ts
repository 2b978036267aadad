/**
 * Decides when a leader transfers leadership of its own accord (ADR 19). There are two reasons: a
 * candidate would commit much sooner, or a candidate has a higher priority.
 *
 * Invariant: a successor's commit delay is comparable to the lowest one. While delays are constant, the
 * successor therefore has no reason to transfer leadership except to a still higher priority, and
 * leadership settles. Backoffs limit the rate of transfers while delays or connections change.
 */
import {
  Backoff,
  type CommitDelay,
  type DelayCause,
  isComparableDelay,
  isMuchSlower,
  mainCause,
  totalDelayMs,
} from '@conclave/base';

/** The leader must be much slower for this long. If its disk is the cause, also for this many writes. */
const SLOW_FOR_MS = 4_000;
const SLOW_WRITES_MIN = 5;
/** A slow leader receives reports late, so a faster member may seem ineligible for this long. */
const ABSENT_MS = 2_000;
/** A delay is inherited if it appears this early in a term, and has left the previous leader. */
const INHERITED_WITHIN_MS = 10_000;
/** An inherited delay is forgotten once it has been absent for this long. */
const INHERITED_FOR_MS = 600_000;
/** The fault itself can make a transfer time out. This many are repeated without a backoff. */
const RETRIES_MAX = 2;
/** A member with a higher priority must be a candidate for this long. */
const PREFERRED_FOR_MS = 10_000;

const SLOW_BACKOFF_MS = 30_000;
const PRIORITY_BACKOFF_MS = 10_000;
const BACKOFF_MAX_MS = 3_600_000;
/** A backoff returns to its initial length this long after it ended. */
const BACKOFF_RESET_MS = 600_000;

/** A voter that is healthy, caught up and as well connected as the leader. */
export interface Candidate {
  readonly id: bigint;
  readonly priority: number;
  /** Its commit delay in a typical second, and in a bad one. */
  readonly delayMs: number;
  readonly peakDelayMs: number;
  /** Its usual round trip to a quorum. */
  readonly distanceMs: number;
  /** It has recently given up leadership because it was slow. */
  readonly hasYielded: boolean;
}

export interface PlacementInput {
  readonly delay: CommitDelay;
  readonly distanceMs: number;
  /** The leader's count of slow writes, which never decreases. */
  readonly slowWrites: number;
  /** When a sample last confirmed the delay from the network or the CPU. */
  readonly confirmedAtMs: number;
  /** Whether an operator chose this leader, which suspends priorities. */
  readonly isHeld: boolean;
  readonly candidates: readonly Candidate[];
}

export interface PlacementDecision {
  readonly to: Candidate;
  readonly reason: `slow-${DelayCause}` | 'priority';
}

/** The start of the period in which a candidate has been better than the leader. */
interface Streak {
  readonly startMs: number;
  readonly seenMs: number;
  readonly slowWrites: number;
}

type Streaks = ReadonlyMap<bigint, Streak>;

export class PlacementPolicy {
  readonly #priority: number;
  readonly #slowBackoff = new Backoff(SLOW_BACKOFF_MS, BACKOFF_MAX_MS);
  readonly #priorityBackoff = new Backoff(PRIORITY_BACKOFF_MS, BACKOFF_MAX_MS);
  #faster: Streaks = new Map();
  #preferred: Streaks = new Map();
  #slowWrites = 0;
  #confirmedAtMs = 0;
  #leadsSinceMs: number | null = null;
  #retries = 0;
  #inherited: { readonly delayMs: number; seenMs: number } | null = null;

  constructor(priority: number) {
    this.#priority = priority;
  }

  /** Such a member claims no priority, because it may be slow only under a leader's load. */
  hasYielded(nowMs: number): boolean {
    return this.#slowBackoff.isActive(nowMs);
  }

  /** Call this periodically on the leader. The caller must attempt the transfer that it returns. */
  decide(nowMs: number, input: PlacementInput): PlacementDecision | null {
    this.#leadsSinceMs ??= nowMs;
    return this.#leaveIfSlow(nowMs, input) ?? this.#followPriority(nowMs, input);
  }

  #leaveIfSlow(nowMs: number, input: PlacementInput): PlacementDecision | null {
    const { delay, distanceMs, slowWrites, confirmedAtMs, candidates } = input;
    const delayMs = totalDelayMs(delay);
    const cause = mainCause(delay);
    // Under equal packet loss, one member's typical second can be far better by chance. Half of the peak
    // rules that out, and tolerates the jitter of a busy host.
    const otherMs = (c: Candidate): number =>
      cause === 'disk' ? c.delayMs : Math.max(c.delayMs, c.peakDelayMs / 2);
    const faster = candidates.filter(
      (c) => isMuchSlower(delayMs, otherMs(c)) && c.delayMs + c.distanceMs < delayMs + distanceMs,
    );
    const absent = [...this.#faster].filter(
      ([id, { seenMs }]) => nowMs - seenMs < ABSENT_MS && candidates.every((c) => c.id !== id),
    );
    this.#faster = new Map([...absent, ...extend(this.#faster, faster, nowMs, slowWrites)]);
    // A measured delay outlasts its fault, so only a new slow sample triggers a transfer.
    const isStillSlow =
      cause === 'disk' ? slowWrites > this.#slowWrites : confirmedAtMs > this.#confirmedAtMs;
    this.#slowWrites = slowWrites;
    this.#confirmedAtMs = confirmedAtMs;

    const to = best(comparableToFastest(faster).sort((a, b) => a.distanceMs - b.distanceMs));
    if (to === undefined) return null;
    const streak = this.#faster.get(to.id) as Streak;
    if (cause === 'disk') {
      if (slowWrites - streak.slowWrites < SLOW_WRITES_MIN) return null;
    } else if (this.#isInherited(nowMs, delayMs, faster)) return null;
    if (!isStillSlow || nowMs - streak.startMs < SLOW_FOR_MS) return null;
    const decision = { to, reason: `slow-${cause}` } as const;
    if (!this.#slowBackoff.isActive(nowMs)) {
      this.#retries = RETRIES_MAX;
      return this.#transfer(nowMs, this.#slowBackoff, decision);
    }
    if (this.#retries === 0) return null;
    this.#retries--;
    this.reset();
    return decision;
  }

  /** Reports whether the last transfer has only moved this delay, so that another would do the same. */
  #isInherited(nowMs: number, delayMs: number, faster: readonly Candidate[]): boolean {
    const isEarly = nowMs - (this.#leadsSinceMs ?? nowMs) < INHERITED_WITHIN_MS;
    if (isEarly && faster.some((c) => c.hasYielded)) this.#inherited = { delayMs, seenMs: nowMs };
    const inherited = this.#inherited;
    if (inherited === null || nowMs - inherited.seenMs >= INHERITED_FOR_MS) return false;
    inherited.seenMs = nowMs;
    return !isMuchSlower(delayMs, inherited.delayMs);
  }

  #followPriority(nowMs: number, input: PlacementInput): PlacementDecision | null {
    const preferred = comparableToFastest(input.candidates, totalDelayMs(input.delay)).filter(
      (c) => c.priority > this.#priority && !input.isHeld,
    );
    this.#preferred = extend(this.#preferred, preferred, nowMs, 0);
    const to = best(preferred);
    if (to === undefined || this.#priorityBackoff.isActive(nowMs)) return null;
    if (nowMs - (this.#preferred.get(to.id) as Streak).startMs < PREFERRED_FOR_MS) return null;
    return this.#transfer(nowMs, this.#priorityBackoff, { to, reason: 'priority' });
  }

  /** Forgets the observations, but not the backoffs. */
  reset(): void {
    this.#faster = new Map();
    this.#preferred = new Map();
  }

  stepDown(): void {
    this.reset();
    this.#leadsSinceMs = null;
    this.#retries = 0;
  }

  #transfer(nowMs: number, backoff: Backoff, decision: PlacementDecision): PlacementDecision {
    if (nowMs - backoff.notBeforeMs >= BACKOFF_RESET_MS) backoff.reset();
    backoff.start(nowMs);
    this.reset();
    return decision;
  }
}

/** Returns the candidates whose delay is comparable to the lowest of theirs and `otherMs`. */
export function comparableToFastest(
  candidates: readonly Candidate[],
  otherMs = Number.POSITIVE_INFINITY,
): Candidate[] {
  const fastestMs = Math.min(otherMs, ...candidates.map((c) => c.delayMs));
  return candidates.filter((c) => isComparableDelay(c.delayMs, fastestMs));
}

/** Returns the first candidate with the highest priority. */
export function best(candidates: readonly Candidate[]): Candidate | undefined {
  const priority = Math.max(...candidates.map((c) => c.priority));
  return candidates.find((c) => c.priority === priority);
}

/** Continues or starts the streaks of `candidates`, and ends all others. */
function extend(
  streaks: Streaks,
  candidates: readonly Candidate[],
  nowMs: number,
  slowWrites: number,
): Streaks {
  const started = { startMs: nowMs, slowWrites };
  return new Map(
    candidates.map(({ id }) => [id, { ...(streaks.get(id) ?? started), seenMs: nowMs }]),
  );
}

/**
 * Decides when a leader transfers leadership of its own accord (ADR 19). There are two reasons: its
 * disk is much slower than a candidate's, or a candidate has a higher priority.
 *
 * Invariant: a successor's disk is comparable to the fastest one. While latencies are constant, the
 * successor therefore has no reason to transfer leadership except to a still higher priority, and
 * leadership settles. Backoffs limit the rate of transfers while latencies or connections change.
 */
import { Backoff, isComparableDisk, isMuchSlowerDisk } from '@conclave/base';

/** The leader's disk must be much slower for this long, and for this many writes. */
const SLOW_FOR_MS = 4_000;
const SLOW_WRITES_MIN = 5;
/** A member with a higher priority must be a candidate for this long. */
const PREFERRED_FOR_MS = 10_000;

const SLOW_DISK_BACKOFF_MS = 30_000;
const PRIORITY_BACKOFF_MS = 10_000;
const BACKOFF_MAX_MS = 3_600_000;
/** A backoff returns to its initial length this long after it ended. */
const BACKOFF_RESET_MS = 600_000;

/** A voter that is healthy, caught up and as well connected as the leader. */
export interface Candidate {
  readonly id: bigint;
  readonly priority: number;
  readonly diskLatencyMs: number;
}

export interface PlacementInput {
  readonly diskLatencyMs: number;
  /** The leader's count of slow writes, which never decreases. */
  readonly slowWrites: number;
  /** Whether an operator chose this leader, which suspends priorities. */
  readonly isHeld: boolean;
  readonly candidates: readonly Candidate[];
}

export interface PlacementDecision {
  readonly to: Candidate;
  readonly reason: 'slow-disk' | 'priority';
}

/** The start of the period in which a candidate has been better than the leader. */
interface Streak {
  readonly startMs: number;
  readonly slowWrites: number;
}

type Streaks = ReadonlyMap<bigint, Streak>;

export class PlacementPolicy {
  readonly #priority: number;
  readonly #slowDiskBackoff = new Backoff(SLOW_DISK_BACKOFF_MS, BACKOFF_MAX_MS);
  readonly #priorityBackoff = new Backoff(PRIORITY_BACKOFF_MS, BACKOFF_MAX_MS);
  #faster: Streaks = new Map();
  #preferred: Streaks = new Map();
  #slowWrites = 0;

  constructor(priority: number) {
    this.#priority = priority;
  }

  /**
   * The priority to report as a follower. A member that gave up leadership does not reclaim it during
   * its backoff, because its disk may be slow only under a leader's load.
   */
  claimedPriority(nowMs: number): number {
    return this.#slowDiskBackoff.isActive(nowMs) ? 0 : this.#priority;
  }

  /** Call this periodically on the leader. The caller must attempt the transfer that it returns. */
  decide(nowMs: number, input: PlacementInput): PlacementDecision | null {
    const { diskLatencyMs, slowWrites, candidates } = input;
    const now = { startMs: nowMs, slowWrites };
    const faster = candidates.filter((c) => isMuchSlowerDisk(diskLatencyMs, c.diskLatencyMs));
    const preferred = comparableToFastest(candidates, diskLatencyMs).filter(
      (c) => c.priority > this.#priority && !input.isHeld,
    );
    this.#faster = extend(this.#faster, faster, now);
    this.#preferred = extend(this.#preferred, preferred, now);
    // The latency of an idle disk is outdated, so only a new slow write triggers a transfer.
    const isStillSlow = slowWrites > this.#slowWrites;
    this.#slowWrites = slowWrites;

    const fast = best(comparableToFastest(faster));
    if (fast !== undefined && isStillSlow && !this.#slowDiskBackoff.isActive(nowMs)) {
      const streak = this.#faster.get(fast.id) as Streak;
      const isLong = nowMs - streak.startMs >= SLOW_FOR_MS;
      if (isLong && slowWrites - streak.slowWrites >= SLOW_WRITES_MIN) {
        return this.#transfer(nowMs, this.#slowDiskBackoff, { to: fast, reason: 'slow-disk' });
      }
    }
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

  #transfer(nowMs: number, backoff: Backoff, decision: PlacementDecision): PlacementDecision {
    if (nowMs - backoff.notBeforeMs >= BACKOFF_RESET_MS) backoff.reset();
    backoff.start(nowMs);
    this.reset();
    return decision;
  }
}

/** Returns the candidates whose disk is comparable to the fastest of theirs and `otherMs`. */
export function comparableToFastest(
  candidates: readonly Candidate[],
  otherMs = Number.POSITIVE_INFINITY,
): Candidate[] {
  const fastestMs = Math.min(otherMs, ...candidates.map((c) => c.diskLatencyMs));
  return candidates.filter((c) => isComparableDisk(c.diskLatencyMs, fastestMs));
}

/** Returns the first candidate with the highest priority. */
export function best(candidates: readonly Candidate[]): Candidate | undefined {
  const priority = Math.max(...candidates.map((c) => c.priority));
  return candidates.find((c) => c.priority === priority);
}

/** Continues or starts the streaks of `candidates`, and ends all others. */
function extend(streaks: Streaks, candidates: readonly Candidate[], now: Streak): Streaks {
  return new Map(candidates.map(({ id }) => [id, streaks.get(id) ?? now]));
}

/**
 * Where a call waited, told once it is over and was slow: from the few moments that it kept itself, and those
 * that the replica keeps for all calls together. The names are those of traces
 * (docs/guides/operators/monitoring.md).
 */
import type { ReadRound, Timeline } from '@conclave/replica';
import type { SlowPhase } from '@conclave/wire';

const US_PER_MS = 1_000;

/** What a call keeps of its own way; monotonic milliseconds, 0: it did not come so far. */
export interface CallMoments {
  readonly startMs: number;
  /** What it waits for, or waited for last. */
  readonly awaited: Awaited;
  /** Where a write stands in the log; 0: it was not applied. */
  readonly entry: number;
  /** Of a linearizable read that was confirmed. */
  readonly round: ReadRound | null;
  /** What the read of the store took, in microseconds; 0: there was none, or it was quick. */
  readonly engineUs: number;
}

export type Awaited = '' | 'propose' | 'read index' | 'ask leader';

export function whereItWaited(
  call: CallMoments,
  endMs: number,
  timeline: Timeline,
  isLeader: boolean,
): SlowPhase[] {
  const phases = new Phases(call.startMs, endMs);
  if (call.awaited === 'propose') ofWrite(call, phases, timeline, isLeader);
  else if (call.awaited === 'ask leader') phases.next('ask leader', endMs);
  else ofRead(call, endMs, phases);
  return phases.all;
}

function ofWrite(call: CallMoments, phases: Phases, timeline: Timeline, isLeader: boolean): void {
  // One without an answer is where those are that came at the same time, if this member leads.
  const unanswered = isLeader ? timeline.entrySince(call.startMs) : null;
  const entry = call.entry > 0 ? timeline.entry(call.entry) : unanswered;
  if (entry === null) return phases.next('propose', NOT_YET);
  const { handedMs, durableMs, committedMs } = entry;
  phases.next('propose', handedMs);
  // A quorum may do without this member's disk.
  const isFirst = durableMs > 0 && (committedMs === 0 || durableMs < committedMs);
  phases.next('log write', isFirst ? durableMs : committedMs);
  phases.next('replicate', committedMs);
  phases.next('apply', NOT_YET);
}

function ofRead({ awaited, round, engineUs }: CallMoments, endMs: number, phases: Phases): void {
  if (awaited === 'read index') {
    phases.next('read index', round === null ? NOT_YET : round.knownMs);
    if (round !== null) phases.next('apply wait', round.appliedMs);
  }
  phases.last('engine read', endMs - engineUs / US_PER_MS);
}

const NOT_YET = 0;

/** One phase after the other. */
class Phases {
  readonly all: SlowPhase[] = [];
  readonly #startMs: number;
  readonly #endMs: number;
  #atMs: number;

  constructor(startMs: number, endMs: number) {
    this.#startMs = startMs;
    this.#endMs = endMs;
    this.#atMs = startMs;
  }

  /** The next phase ended at `ms`; `NOT_YET`: it went on until the call was over. */
  next(name: string, ms: number): void {
    const endMs = ms === NOT_YET ? this.#endMs : Math.min(ms, this.#endMs);
    const fromUs = Math.round((this.#atMs - this.#startMs) * US_PER_MS);
    const tookUs = Math.round((endMs - this.#atMs) * US_PER_MS);
    if (tookUs <= 0) return;
    this.all.push({ name, fromUs, tookUs });
    this.#atMs = endMs;
  }

  /** From `ms` until the call was over. */
  last(name: string, ms: number): void {
    this.#atMs = Math.max(this.#atMs, ms);
    this.next(name, NOT_YET);
  }
}

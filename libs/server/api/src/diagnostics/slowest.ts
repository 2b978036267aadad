/**
 * Retains the slowest calls of one kind for a day: per minute for the most recent minutes, and per
 * hour before that, so that an earlier incident stays visible. Callers pass in the time.
 *
 * Invariants: a period holds at most `CALLS_PER_PERIOD` calls, each call is in one period, and
 * periods are in chronological order.
 */
import type { SlowCall } from '@conclave/wire';

const CALLS_PER_PERIOD = 20;
const MINUTE_MS = 60_000;
const MINUTES_MAX = 15;
const HOUR_MS = 3_600_000;
const HOURS_MAX = 24;
/** A call that takes no longer than this is never recorded. */
const DURATION_MS_MIN = 1;

interface Period {
  /** Monotonic milliseconds. */
  readonly endMs: number;
  calls: SlowCall[];
}

export class Slowest {
  /**
   * A call that takes at most `floorMs` and ends before `endMs` is not among the slowest. Public
   * for the check on the hot path.
   */
  floorMs = DURATION_MS_MIN;
  endMs = 0;
  #now: SlowCall[] = [];
  readonly #minutes: Period[] = [];
  readonly #hours: Period[] = [];

  admits(tookMs: number, nowMs: number): boolean {
    this.#rotate(nowMs);
    return tookMs > this.floorMs;
  }

  /** Adds a call that `admits` has just accepted. */
  add(call: SlowCall): void {
    if (this.#now.length >= CALLS_PER_PERIOD) this.#now.splice(indexOfFastest(this.#now), 1);
    this.#now.push(call);
    if (this.#now.length < CALLS_PER_PERIOD) return;
    const least = this.#now[indexOfFastest(this.#now)] as SlowCall;
    this.floorMs = Math.max(DURATION_MS_MIN, least.tookUs / 1_000);
  }

  all(nowMs: number): SlowCall[] {
    this.#rotate(nowMs);
    return [...this.#hours, ...this.#minutes, { calls: this.#now }].flatMap(({ calls }) => calls);
  }

  #rotate(nowMs: number): void {
    if (nowMs < this.endMs) return;
    if (this.#now.length > 0) this.#minutes.push({ endMs: this.endMs, calls: this.#now });
    this.#now = [];
    this.floorMs = DURATION_MS_MIN;
    this.endMs = endOf(nowMs, MINUTE_MS);
    for (;;) {
      const first = this.#minutes[0];
      if (first === undefined || first.endMs > nowMs - MINUTES_MAX * MINUTE_MS) break;
      this.#minutes.shift();
      this.#toHour(first);
    }
    const oldestMs = nowMs - HOURS_MAX * HOUR_MS;
    while (this.#hours[0] !== undefined && this.#hours[0].endMs <= oldestMs) this.#hours.shift();
  }

  #toHour(minute: Period): void {
    // `endMs` is exclusive, so the minute's last millisecond selects the hour.
    const endMs = endOf(minute.endMs - 1, HOUR_MS);
    const hour = this.#hours[this.#hours.length - 1];
    if (hour?.endMs !== endMs) this.#hours.push({ endMs, calls: minute.calls });
    else hour.calls = slowestFirst([...hour.calls, ...minute.calls]).slice(0, CALLS_PER_PERIOD);
  }
}

export function slowestFirst(calls: SlowCall[]): SlowCall[] {
  return calls.sort((a, b) => b.tookUs - a.tookUs);
}

function endOf(nowMs: number, periodMs: number): number {
  return (Math.floor(nowMs / periodMs) + 1) * periodMs;
}

/** Returns the index of the fastest call. */
function indexOfFastest(calls: readonly SlowCall[]): number {
  let least = 0;
  for (let i = 1; i < calls.length; i++) {
    if ((calls[i] as SlowCall).tookUs < (calls[least] as SlowCall).tookUs) least = i;
  }
  return least;
}

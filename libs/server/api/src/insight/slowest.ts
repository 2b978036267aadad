/**
 * The slowest calls of one kind within a day: those of each of the last minutes, and of each hour before,
 * so that one bad hour is still there when somebody asks. The time comes with each call.
 *
 * Invariants: a period holds `KEPT_MAX` calls at most; a call is in one period; periods in order of time.
 */
import type { SlowCall } from '@conclave/wire';

/** Of each period. */
const KEPT_MAX = 20;
const MINUTE_MS = 60_000;
const MINUTES_MAX = 15;
const HOUR_MS = 3_600_000;
const HOURS_MAX = 24;
/** Whatever it did, it was not slow. */
const LEAST_MS = 1;

interface Period {
  /** Monotonic milliseconds. */
  readonly endMs: number;
  calls: SlowCall[];
}

export class Slowest {
  /** A call that took no longer, and ended before `endMs`, is none of them: that is all most calls ask. */
  floorMs = LEAST_MS;
  endMs = 0;
  #now: SlowCall[] = [];
  readonly #minutes: Period[] = [];
  readonly #hours: Period[] = [];

  admits(tookMs: number, nowMs: number): boolean {
    this.#turn(nowMs);
    return tookMs > this.floorMs;
  }

  /** One that `admits` let in just now. */
  add(call: SlowCall): void {
    if (this.#now.length >= KEPT_MAX) this.#now.splice(leastOf(this.#now), 1);
    this.#now.push(call);
    if (this.#now.length < KEPT_MAX) return;
    const least = this.#now[leastOf(this.#now)] as SlowCall;
    this.floorMs = Math.max(LEAST_MS, least.tookUs / 1_000);
  }

  all(nowMs: number): SlowCall[] {
    this.#turn(nowMs);
    return [...this.#hours, ...this.#minutes, { calls: this.#now }].flatMap(({ calls }) => calls);
  }

  #turn(nowMs: number): void {
    if (nowMs < this.endMs) return;
    if (this.#now.length > 0) this.#minutes.push({ endMs: this.endMs, calls: this.#now });
    this.#now = [];
    this.floorMs = LEAST_MS;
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
    // The minute belongs to the hour in which it ended, but for its last moment.
    const endMs = endOf(minute.endMs - 1, HOUR_MS);
    const hour = this.#hours[this.#hours.length - 1];
    if (hour?.endMs !== endMs) this.#hours.push({ endMs, calls: minute.calls });
    else hour.calls = slowestFirst([...hour.calls, ...minute.calls]).slice(0, KEPT_MAX);
  }
}

export function slowestFirst(calls: SlowCall[]): SlowCall[] {
  return calls.sort((a, b) => b.tookUs - a.tookUs);
}

function endOf(nowMs: number, periodMs: number): number {
  return (Math.floor(nowMs / periodMs) + 1) * periodMs;
}

/** Where the quickest of them is. */
function leastOf(calls: readonly SlowCall[]): number {
  let least = 0;
  for (let i = 1; i < calls.length; i++) {
    if ((calls[i] as SlowCall).tookUs < (calls[least] as SlowCall).tookUs) least = i;
  }
  return least;
}

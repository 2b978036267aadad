/** A stable merge sort that yields to the event loop between slices of work. */
import { type Scheduler, yieldToBackground } from '../ports/clock.js';

/** The total cost of the rows in one sorted run, and of those merged in one slice. */
const RUN = 1_024;
const MERGE_STEPS = 8_192;

/**
 * Sorts `rows` and passes them to `done`, synchronously if there are few. `cost` is an upper bound on
 * the work of comparing a row with any other, where 1 is a comparison of numbers.
 */
export function sortSliced<T>(
  rows: T[],
  order: (a: T, b: T) => number,
  scheduler: Scheduler,
  done: (sorted: T[]) => void,
  cost: (row: T) => number = () => 1,
): void {
  const runs: T[][] = [];
  const nextRun = (from: number): void => {
    let to = from;
    for (let left = RUN; left > 0 && to < rows.length; to++) left -= cost(rows[to] as T);
    if (to - from === rows.length) return done(rows.sort(order));
    runs.push(rows.slice(from, to).sort(order));
    if (to < rows.length) yieldToBackground(scheduler, () => nextRun(to));
    else yieldToBackground(scheduler, () => new Merge(runs, order, cost, scheduler, done).step());
  };
  nextRun(0);
}

/** Merges adjacent runs in passes until one is left. */
class Merge<T> {
  #runs: T[][];
  #merged: T[][] = [];
  #pair = 0;
  #a = 0;
  #b = 0;
  #out: T[] = [];
  readonly #order: (a: T, b: T) => number;
  readonly #cost: (row: T) => number;
  readonly #scheduler: Scheduler;
  readonly #done: (sorted: T[]) => void;

  constructor(
    runs: T[][],
    order: (a: T, b: T) => number,
    cost: (row: T) => number,
    scheduler: Scheduler,
    done: (sorted: T[]) => void,
  ) {
    this.#runs = runs;
    this.#order = order;
    this.#cost = cost;
    this.#scheduler = scheduler;
    this.#done = done;
  }

  step(): void {
    let left = MERGE_STEPS;
    while (this.#runs.length > 1) {
      left = this.#mergePair(left);
      if (left <= 0) {
        yieldToBackground(this.#scheduler, () => this.step());
        return;
      }
    }
    this.#done(this.#runs[0] as T[]);
  }

  /** Continues merging the current pair, and returns the remaining step budget. */
  #mergePair(left: number): number {
    const a = this.#runs[this.#pair] as T[];
    const b = this.#runs[this.#pair + 1] ?? [];
    while (left > 0 && (this.#a < a.length || this.#b < b.length)) {
      const takeA =
        this.#b === b.length ||
        (this.#a < a.length && this.#order(a[this.#a] as T, b[this.#b] as T) <= 0);
      const row = (takeA ? a[this.#a++] : b[this.#b++]) as T;
      this.#out.push(row);
      left -= this.#cost(row);
    }
    if (this.#a === a.length && this.#b === b.length) this.#nextPair();
    return left;
  }

  #nextPair(): void {
    this.#merged.push(this.#out);
    this.#out = [];
    this.#a = 0;
    this.#b = 0;
    this.#pair += 2;
    if (this.#pair < this.#runs.length) return;
    this.#runs = this.#merged;
    this.#merged = [];
    this.#pair = 0;
  }
}

/**
 * Runs a generator in slices. The generator charges its work to a `SliceBudget`, and yields a
 * `Wait` when it needs the next event-loop iteration or the result of a read.
 */
import type { ByteString, Revision } from '@conclave/base';
import type { KeyHistory } from '../key-index/key-history.js';
import type { RecordRevision } from '../records/record-store.js';
import type { StoreState } from '../state.js';

/** Starts something and calls `resume` when it is done, which may be synchronously. */
export type Wait = (resume: () => void) => void;
export type Steps<T> = Generator<Wait, T, void>;

/** Reading or copying this many bytes of records costs about as much as visiting one key. */
const BYTES_PER_KEY = 256;

/** Waits for the result that `start` passes to its callback. */
export function* resultOf<T>(start: (done: (result: T) => void) => void): Steps<T> {
  let result: T | undefined;
  yield (resume) =>
    start((value) => {
      result = value;
      resume();
    });
  return result as T;
}

/** Returns the records of some versions, and waits only if one is not in memory. */
export function fetchRecords(
  state: StoreState,
  revisions: readonly RecordRevision[],
): Steps<readonly Uint8Array[]> {
  return resultOf((done) => state.records.fetch(revisions, done));
}

/**
 * The work, in keys, that is left for this event-loop iteration. Before each step, the generator
 * runs `if (budget.isSpent) yield budget.pause()`, so a request that fits into one slice never waits.
 */
export class SliceBudget {
  readonly #state: StoreState;
  readonly #isBackground: boolean;
  left: number;

  /** Set `isBackground` unless writes wait for the work. Its slices are then shorter. */
  constructor(state: StoreState, isBackground = false) {
    this.#state = state;
    this.#isBackground = isBackground;
    this.left = this.#sliceKeys;
  }

  get #sliceKeys(): number {
    const { rangeSliceRows, writeSliceKeys } = this.#state.options;
    return this.#isBackground ? rangeSliceRows : writeSliceKeys;
  }

  get isSpent(): boolean {
    return this.left <= 0;
  }

  spendBytes(bytes: number): void {
    this.left -= Math.floor(bytes / BYTES_PER_KEY);
  }

  /** Waits for the next iteration, which has a new budget. */
  pause(): Wait {
    const { scheduler, records } = this.#state;
    this.left = this.#sliceKeys;
    if (this.#isBackground) return (resume) => records.yieldTo(records.epoch, resume);
    return (resume) => scheduler.yieldTo(resume);
  }

  /** Like `KeyIndex.walk`, until the budget is spent. `visit` may spend more of it. */
  walk(
    from: ByteString,
    end: ByteString | null,
    visit: (history: KeyHistory) => boolean,
    since?: Revision,
  ): ByteString | null {
    let next: ByteString | null = null;
    const spend = (history: KeyHistory): boolean => {
      if (this.left-- > 0) return visit(history);
      next = history.key;
      return false;
    };
    this.#state.index.walk(from, end, Number.MAX_SAFE_INTEGER, spend, since);
    this.left--;
    return next;
  }
}

/** Drives `Steps`. It makes progress only inside `advance`, so the caller can abandon it. */
export class SlicedTask<T> {
  readonly #steps: Steps<T>;
  #isWaiting = false;
  isDone = false;
  /** Valid once `isDone` is set. */
  result!: T;

  constructor(steps: Steps<T>) {
    this.#steps = steps;
  }

  /** Returns true if the task has finished. Otherwise calls `ready` when it can advance again. */
  advance(ready: () => void): boolean {
    while (!this.#isWaiting && !this.isDone) {
      const step = this.#steps.next();
      if (step.done !== true) this.#wait(step.value, ready);
      else {
        this.result = step.value;
        this.isDone = true;
      }
    }
    return this.isDone;
  }

  #wait(wait: Wait, ready: () => void): void {
    let isSynchronous = true;
    this.#isWaiting = true;
    wait(() => {
      this.#isWaiting = false;
      if (!isSynchronous) ready();
    });
    isSynchronous = false;
  }
}

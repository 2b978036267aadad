/**
 * Runs a generator in slices. The generator charges its work to a `SliceBudget`, and yields a
 * `Wait` when it needs the next event-loop iteration or the result of a read.
 */
import type { ByteString } from '@conclave/base';
import type { KeyHistory } from '../key-index/key-history.js';
import type { RecordRevision } from '../records/record-store.js';
import type { StoreState } from '../state.js';

/** Starts something and calls `resume` when it is done, which may be synchronously. */
export type Wait = (resume: () => void) => void;
export type Steps<T> = Generator<Wait, T, void>;

/** Copying this many bytes of records costs about as much as visiting one key. */
export const BYTES_PER_KEY = 256;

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

/** The work, in keys, that is left for this event-loop iteration. */
export class SliceBudget {
  readonly #state: StoreState;
  readonly #isBackground: boolean;
  #left: number;

  /** Set `isBackground` unless writes wait for the work. Its slices are then shorter. */
  constructor(state: StoreState, isBackground = false) {
    this.#state = state;
    this.#isBackground = isBackground;
    this.#left = this.#sliceKeys;
  }

  get #sliceKeys(): number {
    const { rangeSliceRows, writeSliceKeys } = this.#state.options;
    return this.#isBackground ? rangeSliceRows : writeSliceKeys;
  }

  /** Returns the keys to visit next. Set `readsValues` if their records are then fetched. */
  keysMax(readsValues: boolean): number {
    return readsValues ? Math.min(this.#left, 4 * this.#state.records.sliceRows) : this.#left;
  }

  /** Charges work, and waits for the next iteration if the budget is used up. */
  *spend(keys: number): Steps<void> {
    this.#left -= keys;
    if (this.#left > 0) return;
    const { scheduler, records } = this.#state;
    if (this.#isBackground) yield (resume) => records.yieldTo(records.epoch, resume);
    else yield (resume) => scheduler.yieldTo(resume);
    this.#left = this.#sliceKeys;
  }

  /** Walks the next `keysMax` keys of a range like `KeyIndex.walk`. */
  *walk(
    from: ByteString,
    end: ByteString | null,
    readsValues: boolean,
    visit: (history: KeyHistory) => boolean,
  ): Steps<ByteString | null> {
    let visited = 0;
    const next = this.#state.index.walk(from, end, this.keysMax(readsValues), (history) => {
      visited++;
      return visit(history);
    });
    yield* this.spend(Math.max(1, visited));
    return next;
  }

  *fetch(revisions: readonly RecordRevision[]): Steps<readonly Uint8Array[]> {
    const { records } = this.#state;
    const found = yield* resultOf<readonly Uint8Array[]>((done) => records.fetch(revisions, done));
    let bytes = 0;
    for (const record of found) bytes += record.length;
    yield* this.spend(Math.floor(bytes / BYTES_PER_KEY));
    return found;
  }
}

/** Drives `Steps`. It makes progress only inside `advance`, so the caller can abandon it. */
export class SlicedTask<T> {
  readonly #steps: Steps<T>;
  #isWaiting = false;
  /** Null until the task has finished. */
  result: T | null = null;

  constructor(steps: Steps<T>) {
    this.#steps = steps;
  }

  /** Returns true if the task has finished. Otherwise calls `ready` when it can advance again. */
  advance(ready: () => void): boolean {
    while (!this.#isWaiting && this.result === null) {
      const step = this.#steps.next();
      if (step.done === true) this.result = step.value;
      else this.#wait(step.value, ready);
    }
    return this.result !== null;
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

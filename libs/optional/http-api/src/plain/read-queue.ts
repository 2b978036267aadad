/** Limits concurrent reads, whose responses may be large. Equal reads that wait share one call. */
import { type SharedRead, SharedReads, type SharingReader } from '@conclave/base';
import type { ApiCaller } from './api-caller.js';
import { ApiError } from './api-error.js';
import { CANCELED, Cancellation } from './cancellation.js';
import type { PlainLimits } from './plain-limits.js';

export interface QueuedRead<T> {
  /** The reads of a group share `readsMax` slots. */
  readonly group: string;
  /** Equal only for equal requests of the group. */
  readonly name: string;
  /** If false, the read fails once it has waited for the timeout of a request. */
  readonly mustComplete: boolean;
  /** The call must use `cancellation` instead of its caller's, because it may serve other clients. */
  run(cancellation: Cancellation): Promise<T>;
}

interface Waiter<T> extends SharingReader<Waiter<T>> {
  readonly read: QueuedRead<T>;
  readonly deadlineMs: number;
  resolve(result: Promise<T>): void;
}

export class ReadQueue<T> {
  readonly #limits: PlainLimits;
  readonly #reads: SharedReads<Waiter<T>>;

  constructor(limits: PlainLimits) {
    this.#limits = limits;
    this.#reads = new SharedReads(limits.readsMax, (shared) => {
      const result = this.#run(shared);
      const finish = (): void => {
        for (const waiter of this.#reads.finish(shared)) waiter.resolve(result);
      };
      result.then(finish, finish);
    });
  }

  async read(caller: ApiCaller, read: QueuedRead<T>): Promise<T> {
    // A wrong password must not occupy a slot while it is checked.
    await caller.login();
    caller.cancellation.throwIfCanceled();
    const waitMs = read.mustComplete ? Infinity : this.#limits.requestTimeoutMs;
    let waiter!: Waiter<T>;
    const result = new Promise<T>((resolve) => {
      const deadlineMs = performance.now() + waitMs;
      waiter = { read, deadlineMs, clientHost: caller.host, resolve, sharedRead: null };
    });
    this.#reads.join(waiter, read.group, caller.credentials + read.name);
    return caller.cancellation.during(result, () => {
      if (waiter.sharedRead === null) return;
      this.#reads.leave(waiter);
      waiter.resolve(Promise.reject(CANCELED));
    });
  }

  async #run(shared: SharedRead<Waiter<T>>): Promise<T> {
    const nowMs = performance.now();
    const timely = [...shared.readers].find(({ deadlineMs }) => nowMs <= deadlineMs);
    if (timely === undefined)
      throw new ApiError('unavailable', 'timed out behind other reads; try again');
    const cancellation = new Cancellation();
    shared.cancel = () => cancellation.cancel();
    return timely.read.run(cancellation);
  }
}

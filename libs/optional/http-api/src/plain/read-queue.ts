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
  readonly cancellation: Cancellation;
  readonly leave: () => void;
  readonly resolve: (result: T) => void;
  readonly reject: (error: unknown) => void;
}

export class ReadQueue<T> {
  readonly #limits: PlainLimits;
  readonly #reads: SharedReads<Waiter<T>>;

  constructor(limits: PlainLimits) {
    this.#limits = limits;
    this.#reads = new SharedReads(limits.readsMax, (shared) => {
      this.#run(shared).then(
        (result) => this.#finish(shared).forEach(({ resolve }) => resolve(result)),
        (error: unknown) => this.#finish(shared).forEach(({ reject }) => reject(error)),
      );
    });
  }

  read(caller: ApiCaller, read: QueuedRead<T>): Promise<T> {
    // A wrong password must not occupy a slot while it is checked.
    if (caller.needsLogin) return caller.login().then(() => this.read(caller, read));
    const { cancellation } = caller;
    return new Promise<T>((resolve, reject) => {
      cancellation.throwIfCanceled();
      const leave = (): void => {
        this.#reads.leave(waiter);
        reject(CANCELED);
      };
      // Only a read that waits can be shared, or be late.
      const waits = !this.#reads.hasSlot(read.group);
      const canExpire = waits && !read.mustComplete;
      const deadlineMs = canExpire ? performance.now() + this.#limits.requestTimeoutMs : Infinity;
      const clientHost = waits ? caller.host : '';
      const waiter: Waiter<T> = {
        read,
        deadlineMs,
        clientHost,
        cancellation,
        leave,
        resolve,
        reject,
        sharedRead: null,
      };
      cancellation.on(leave);
      this.#reads.join(waiter, read.group, waits ? caller.credentials + read.name : '');
    });
  }

  #run(shared: SharedRead<Waiter<T>>): Promise<T> {
    for (const { deadlineMs, read } of shared.readers) {
      if (deadlineMs < Infinity && deadlineMs < performance.now()) continue;
      const cancellation = new Cancellation();
      shared.cancel = cancellation.cancel.bind(cancellation);
      return read.run(cancellation);
    }
    return Promise.reject(new ApiError('unavailable', 'timed out behind other reads; try again'));
  }

  #finish(shared: SharedRead<Waiter<T>>): Waiter<T>[] {
    const waiters = this.#reads.finish(shared);
    for (const { cancellation, leave } of waiters) cancellation.off(leave);
    return waiters;
  }
}

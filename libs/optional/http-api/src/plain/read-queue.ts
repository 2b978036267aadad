/**
 * Limits concurrent reads, whose responses may be large. Equal reads that wait for a slot share one call.
 * That call starts after all of them have arrived, so its result is linearizable for each.
 */
import type { ApiCaller } from './api-caller.js';
import { ApiError } from './api-error.js';
import type { PlainLimits } from './plain-limits.js';

export interface QueuedRead<T> {
  /** The reads of a group share `readsMax` slots. */
  readonly group: string;
  /** Equal only for equal requests of the group. */
  readonly name: string;
  /** If false, the read fails once it has waited for the timeout of a request. */
  readonly mustComplete: boolean;
  run(): Promise<T>;
}

interface Group<T> {
  running: number;
  /** Oldest first. */
  readonly waiting: Map<string, { readonly start: () => void; readonly result: Promise<T> }>;
}

export class ReadQueue<T> {
  readonly #limits: PlainLimits;
  readonly #groups = new Map<string, Group<T>>();

  constructor(limits: PlainLimits) {
    this.#limits = limits;
  }

  async read(caller: ApiCaller, read: QueuedRead<T>): Promise<T> {
    // A wrong password must not occupy a slot while it is checked.
    await caller.login();
    const group: Group<T> = this.#groups.get(read.group) ?? { running: 0, waiting: new Map() };
    this.#groups.set(read.group, group);
    if (group.running < this.#limits.readsMax) {
      group.running++;
      return this.#run(group, read, false);
    }
    const name = caller.credentials + read.name;
    const shared = group.waiting.get(name);
    if (shared !== undefined) return shared.result;
    const deadlineMs = performance.now() + this.#limits.requestTimeoutMs;
    let start!: () => void;
    const result = new Promise<void>((resolve) => (start = resolve)).then(() =>
      this.#run(group, read, !read.mustComplete && performance.now() > deadlineMs),
    );
    group.waiting.set(name, { start, result });
    return result;
  }

  async #run(group: Group<T>, read: QueuedRead<T>, isLate: boolean): Promise<T> {
    try {
      if (isLate) throw new ApiError('unavailable', 'timed out behind other reads; try again');
      return await read.run();
    } finally {
      const [next] = group.waiting;
      if (next !== undefined) {
        group.waiting.delete(next[0]);
        next[1].start();
      } else if (--group.running === 0) this.#groups.delete(read.group);
    }
  }
}

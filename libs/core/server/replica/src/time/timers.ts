import { DeadlineHeap, type HeapItem, type Index, assert } from '@conclave/base';
import type { Cancel } from '../types.js';

/** Exceeding this indicates a leak, because each open call has only a few timers. */
const TIMERS_MAX = 1_000_000;

interface Timer extends HeapItem {
  readonly task: () => void;
}

/** Timers driven by `poll`, ordered by time and then by creation. */
export class Timers {
  readonly #heap = new DeadlineHeap<Timer>();
  #nextId = 0n;

  get length(): number {
    return this.#heap.size;
  }

  /** Infinity if there is no timer. */
  get nextMs(): number {
    return this.#heap.peek()?.dueMs ?? Infinity;
  }

  at(atMs: number, task: () => void): Cancel {
    assert(this.#heap.size < TIMERS_MAX, 'Timers: bounded');
    const timer: Timer = { id: this.#nextId++, dueMs: 0, slot: -1, task };
    this.#heap.schedule(timer, atMs);
    return () => this.#heap.remove(timer);
  }

  /** Runs the tasks that are due, in order. */
  poll(nowMs: number): void {
    for (let first = this.#heap.peek(); first && first.dueMs <= nowMs; first = this.#heap.peek()) {
      this.#heap.remove(first);
      first.task();
    }
  }
}

/** Beyond this many waiters, a new one fails immediately. */
const WAITERS_MAX = 100_000;

interface Waiter {
  readonly index: Index;
  readonly done: (ok: boolean) => void;
  cancelTimer: Cancel;
}

/**
 * Callbacks that wait for an index to be applied. Each is called once, at the latest at its
 * deadline, and is then released.
 */
export class AppliedWaiters {
  readonly #timers: Timers;
  readonly #waiters = new Set<Waiter>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get length(): number {
    return this.#waiters.size;
  }

  add(index: Index, deadlineMs: number, done: (ok: boolean) => void): Cancel {
    const waiter: Waiter = { index, done, cancelTimer: () => undefined };
    if (this.#waiters.size >= WAITERS_MAX) {
      done(false);
      return waiter.cancelTimer;
    }
    this.#waiters.add(waiter);
    waiter.cancelTimer = this.#timers.at(deadlineMs, () => {
      if (this.#waiters.delete(waiter)) done(false);
    });
    return () => {
      if (this.#waiters.delete(waiter)) waiter.cancelTimer();
    };
  }

  applied(index: Index): void {
    if (this.#waiters.size === 0) return;
    for (const waiter of this.#waiters) {
      if (waiter.index > index) continue;
      this.#waiters.delete(waiter);
      waiter.cancelTimer();
      waiter.done(true);
    }
  }
}

/**
 * Pending events, ordered by (time, sequence) in a binary heap over three parallel arrays.
 *
 * Events with the same time are returned in insertion order, which keeps runs deterministic. The
 * queue is bounded, so runaway scheduling fails instead of hanging.
 */
import { assert, assertLe } from '@conclave/base';

export class EventQueue<E> {
  readonly #times: number[] = [];
  readonly #sequences: number[] = [];
  readonly #events: E[] = [];
  readonly #eventsMax: number;
  #sequence = 0;
  #now = 0;

  constructor(eventsMax = 1_000_000) {
    this.#eventsMax = eventsMax;
  }

  get length(): number {
    return this.#events.length;
  }

  /** The time of the last popped event, in microseconds. */
  get now(): number {
    return this.#now;
  }

  /** The time of the next event; Infinity if there is none. */
  get nextAt(): number {
    return this.#times.length === 0 ? Infinity : (this.#times[0] as number);
  }

  /** `at` is in whole microseconds and must not be before `now`. */
  push(at: number, event: E): void {
    assert(this.#events.length < this.#eventsMax, 'EventQueue: bound reached');
    assertLe(this.#now, at, 'EventQueue: cannot schedule an event in the past');
    const times = this.#times;
    const sequences = this.#sequences;
    const events = this.#events;
    const sequence = this.#sequence++;
    let hole = times.length;
    times.push(at);
    sequences.push(sequence);
    events.push(event);
    // The new event has the highest sequence, so it stays below events with the same time.
    while (hole > 0) {
      const parent = (hole - 1) >> 1;
      if ((times[parent] as number) <= at) break;
      times[hole] = times[parent] as number;
      sequences[hole] = sequences[parent] as number;
      events[hole] = events[parent] as E;
      hole = parent;
    }
    times[hole] = at;
    sequences[hole] = sequence;
    events[hole] = event;
  }

  /** Removes the next event and advances time to it. Returns undefined if the queue is empty. */
  pop(): E | undefined {
    const times = this.#times;
    const n = times.length - 1;
    if (n < 0) return undefined;
    const top = this.#events[0] as E;
    this.#now = times[0] as number;
    const at = times.pop() as number;
    const sequence = this.#sequences.pop() as number;
    const event = this.#events.pop() as E;
    if (n > 0) this.#sink(n, at, sequence, event);
    return top;
  }

  /** Sifts an event down from the empty root of a heap of size `n`. */
  #sink(n: number, at: number, sequence: number, event: E): void {
    const times = this.#times;
    const sequences = this.#sequences;
    const events = this.#events;
    let hole = 0;
    for (;;) {
      let child = 2 * hole + 1;
      if (child >= n) break;
      const right = child + 1;
      if (right < n) {
        const a = times[child] as number;
        const b = times[right] as number;
        if (b < a || (b === a && (sequences[right] as number) < (sequences[child] as number))) {
          child = right;
        }
      }
      const time = times[child] as number;
      if (time > at || (time === at && (sequences[child] as number) > sequence)) break;
      times[hole] = time;
      sequences[hole] = sequences[child] as number;
      events[hole] = events[child] as E;
      hole = child;
    }
    times[hole] = at;
    sequences[hole] = sequence;
    events[hole] = event;
  }
}

/**
 * The single thread of a process. Work takes no time unless a scenario calls `spend`. The process's
 * time then runs ahead of virtual time, and its tasks wait in order until virtual time has caught up.
 */
import { Fifo } from '@conclave/base';
import { DriftingClock, MS, type TrueTime } from '../../clock.js';
import type { VirtualTime } from '../virtual-time.js';

export class Processor implements TrueTime {
  spentMs = 0;
  readonly #time: VirtualTime;
  readonly #waiting = new Fifo<() => void>();
  #busyUntil = 0;

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  get now(): number {
    return Math.max(this.#time.now, this.#busyUntil);
  }

  /** The remaining duration of the current task. */
  get aheadMs(): number {
    return (this.now - this.#time.now) / MS;
  }

  get isBusy(): boolean {
    return this.#waiting.length > 0 || this.aheadMs > 0;
  }

  spend(ms: number): void {
    this.spentMs += ms;
    this.#busyUntil = this.now + Math.round(ms * MS);
  }

  enqueue(task: () => void): void {
    this.#waiting.push(task);
    if (this.#waiting.length === 1) this.#runLater();
  }

  #runLater(): void {
    this.#time.after(this.aheadMs, () => {
      while (this.#waiting.length > 0) {
        if (this.aheadMs > 0) return this.#runLater();
        this.#waiting.peek()?.();
        this.#waiting.shift();
      }
    });
  }
}

export class ProcessClock extends DriftingClock {
  readonly #processor: Processor;

  constructor(processor: Processor, driftPpm: number, wallOffsetMs: number) {
    super(processor, driftPpm, wallOffsetMs);
    this.#processor = processor;
  }

  idleMs(): number {
    return this.monotonicMs() - this.#processor.spentMs;
  }
}

/**
 * A process on its own machine. It is running, paused (as by SIGSTOP) or down.
 *
 * All of its code is entered through `deliver`. As a result, tasks of an earlier generation never
 * run after a restart, tasks wait during a pause, and exceptions are attributed to this process.
 * Its monotonic clock has its own rate and keeps running during a pause.
 */
import { type Scheduler, assert, assertLt } from '@conclave/base';
import type { VirtualTime } from '../virtual-time.js';
import type { Trace } from '../trace.js';
import { ProcessClock, Processor } from './processor.js';

/** The duration of an event-loop iteration. It is constant, so a process's tasks stay in order. */
const ITERATION_MS = 0.02;
/** The initial wall time, chosen so that time-based IDs look realistic. */
const WALL_MS = 1_800_000_000_000;
/** The maximum number of tasks queued for a paused process. */
const BACKLOG_MAX = 200_000;

export interface HostPorts {
  readonly time: VirtualTime;
  readonly trace: Trace;
  /** Called when the process throws an exception. */
  crashed(host: Host, error: unknown): void;
}

export class Host {
  readonly name: string;
  readonly processor: Processor;
  readonly clock: ProcessClock;
  readonly scheduler: Scheduler;
  readonly #ports: HostPorts;
  #generation = 0;
  #state: 'down' | 'up' | 'paused' = 'down';
  #backlog: (() => void)[] = [];

  constructor(name: string, driftPpm: number, ports: HostPorts) {
    this.name = name;
    this.#ports = ports;
    this.processor = new Processor(ports.time);
    this.clock = new ProcessClock(this.processor, driftPpm, WALL_MS);
    this.scheduler = { yieldTo: (task) => this.after(ITERATION_MS, task) };
  }

  /** Identifies the current process on this host. Changes at every start and kill. */
  get generation(): number {
    return this.#generation;
  }

  get isUp(): boolean {
    return this.#state !== 'down';
  }

  get isPaused(): boolean {
    return this.#state === 'paused';
  }

  start(): void {
    assert(this.#state === 'down', 'a process starts once');
    this.#generation++;
    this.#state = 'up';
    this.#ports.trace.note(this.name, 'start');
  }

  kill(): void {
    if (this.#state === 'down') return;
    this.#state = 'down';
    this.#generation++;
    this.#backlog = [];
    this.#ports.trace.note(this.name, 'dies');
  }

  pause(): void {
    if (this.#state !== 'up') return;
    this.#state = 'paused';
    this.#ports.trace.note(this.name, 'stands still');
  }

  resume(): void {
    if (this.#state !== 'paused') return;
    this.#state = 'up';
    this.#ports.trace.note(this.name, 'goes on');
    const backlog = this.#backlog;
    this.#backlog = [];
    for (const task of backlog) this.scheduler.yieldTo(task);
  }

  /** Runs `task` in process `generation`: now, after its work or pause, or never if it has died. */
  deliver(generation: number, task: () => void): void {
    if (this.processor.isBusy) this.processor.enqueue(() => this.#run(generation, task));
    else this.#run(generation, task);
  }

  #run(generation: number, task: () => void): void {
    if (generation !== this.#generation || this.#state === 'down') return;
    if (this.#state === 'paused') {
      assertLt(this.#backlog.length, BACKLOG_MAX, 'Host: bound of what waits for a process');
      this.#backlog.push(task);
      return;
    }
    try {
      task();
    } catch (error) {
      this.#ports.crashed(this, error);
    }
  }

  /** Schedules a task in the current process. */
  after(delayMs: number, task: () => void): void {
    const generation = this.#generation;
    this.#ports.time.after(this.processor.aheadMs + delayMs, () => this.deliver(generation, task));
  }

  /** Like `after`, but returns a function that cancels the task. */
  later(delayMs: number, task: () => void): () => void {
    let isCanceled = false;
    this.after(delayMs, () => {
      if (!isCanceled) task();
    });
    return () => void (isCanceled = true);
  }

  /** Starts an interval timer. Ticks that are missed during a pause are coalesced into one. */
  every(periodMs: number, task: () => void): void {
    const generation = this.#generation;
    const { time } = this.#ports;
    let isWaiting = false;
    const fire = (): void => {
      if (generation !== this.#generation) return;
      time.after(periodMs, fire);
      if (isWaiting) return;
      isWaiting = true;
      this.deliver(generation, () => {
        isWaiting = false;
        task();
      });
    };
    time.after(periodMs, fire);
  }
}

/**
 * An in-memory `DataDirectory`: numbered engines, of which one is current. A completed `switchTo`
 * survives `crash()`, and one in flight may or may not. As at the start of a real member, other
 * states are then removed, except the highest one, which may be a partially received snapshot.
 */
import {
  type CurrentState,
  type DataDirectory,
  type DiskDone,
  type DiskFailure,
  type Engine,
  type Random,
  type Scheduler,
  assert,
} from '@conclave/base';
import { MemoryEngine } from './memory-engine.js';
import type { CrashFate } from './memory-log-disk.js';

export class MemoryDataDirectory implements DataDirectory {
  readonly #scheduler: Scheduler;
  readonly #engines = new Map<number, MemoryEngine>();
  readonly #open = new Set<number>();
  #current: CurrentState;
  #switching: CurrentState | null = null;
  #halfReceived: number | null = null;
  #epoch = 0;
  #failure: DiskFailure | null = null;

  constructor(scheduler: Scheduler, current: CurrentState) {
    this.#scheduler = scheduler;
    this.#current = current;
  }

  get current(): CurrentState {
    return this.#current;
  }

  get halfReceived(): number | null {
    return this.#halfReceived;
  }

  /** The numbers of all existing states. */
  get numbers(): readonly number[] {
    return [...this.#engines.keys()];
  }

  isOpen(stateNumber: number): boolean {
    return this.#open.has(stateNumber);
  }

  /** Returns the engine of a state for inspection, whether or not it is open. */
  engine(stateNumber: number): MemoryEngine | null {
    return this.#engines.get(stateNumber) ?? null;
  }

  openState(
    stateNumber: number,
    done: (failure: DiskFailure | null, engine: Engine | null) => void,
  ): void {
    assert(!this.#open.has(stateNumber), 'the state is already open');
    this.#open.add(stateNumber);
    this.#later((failure) => {
      if (failure !== null) {
        done(failure, null);
        return;
      }
      const engine = this.#engines.get(stateNumber) ?? new MemoryEngine(this.#scheduler);
      engine.reopen(() => this.#open.delete(stateNumber));
      this.#engines.set(stateNumber, engine);
      done(null, engine);
    });
  }

  switchTo(current: CurrentState, done: DiskDone): void {
    this.#switching = current;
    this.#later((failure) => {
      this.#switching = null;
      if (failure === null) this.#current = current;
      done(failure);
    });
  }

  removeState(stateNumber: number, done: DiskDone): void {
    assert(stateNumber !== this.#current.stateNumber, 'cannot remove the current state');
    assert(!this.#open.has(stateNumber), 'cannot remove an open state');
    this.#later((failure) => {
      if (failure === null) this.#engines.delete(stateNumber);
      done(failure);
    });
  }

  /** Returns a copy of the durable contents. */
  copy(): MemoryDataDirectory {
    const copy = new MemoryDataDirectory(this.#scheduler, this.#current);
    const { stateNumber } = this.#current;
    const engine = this.#engines.get(stateNumber);
    if (engine !== undefined) copy.#engines.set(stateNumber, engine.copy());
    return copy;
  }

  /**
   * Simulates a crash. Engines revert to their last flush, and `fate` decides whether operations in
   * flight took effect.
   */
  crash(fate: Random | CrashFate): void {
    const happened = (): boolean => {
      return typeof fate === 'string' ? fate === 'all' : fate.chance(0.5);
    };
    this.#epoch++;
    this.#failure = null;
    if (this.#switching !== null && happened()) this.#current = this.#switching;
    this.#switching = null;
    this.#open.clear();
    const { stateNumber } = this.#current;
    const highest = Math.max(...this.#engines.keys());
    this.#halfReceived = highest > stateNumber ? highest : null;
    for (const [number, engine] of this.#engines) {
      engine.crash(happened());
      if (number !== stateNumber && number !== highest) this.#engines.delete(number);
    }
  }

  /** Fails every operation until the next crash. */
  fail(failure: DiskFailure): void {
    this.#failure = failure;
  }

  #later(task: (failure: DiskFailure | null) => void): void {
    const epoch = this.#epoch;
    this.#scheduler.yieldTo(() => {
      if (epoch === this.#epoch) task(this.#failure);
    });
  }
}

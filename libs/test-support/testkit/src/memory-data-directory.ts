/**
 * An in-memory `DataDirectory`: numbered engines, of which one is current. A completed `switchTo`
 * survives `crash()`, and one in flight may or may not. As at the start of a real member, other
 * states are then removed, except the highest one, which may be a partially received snapshot.
 */
import {
  type Checkpoint,
  type CurrentState,
  type DataDirectory,
  type DiskDone,
  type DiskFailure,
  type Engine,
  type EngineReader,
  type IncomingFiles,
  type Random,
  type Scheduler,
  assert,
} from '@conclave/base';
import { MemoryEngine } from './memory-engine.js';
import type { CrashFate } from './memory-log-disk.js';
import { MemoryIncomingFiles, checkpointOf } from './memory-state-files.js';

export class MemoryDataDirectory implements DataDirectory {
  /** Without them, a checkpoint fails. */
  hasHardLinks = true;
  readonly #scheduler: Scheduler;
  readonly #engines = new Map<number, MemoryEngine>();
  readonly #incoming = new Map<number, MemoryIncomingFiles>();
  #checkpoints = 0;
  #isHalfReceivedAsFiles = false;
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

  get isHalfReceivedAsFiles(): boolean {
    return this.#isHalfReceivedAsFiles;
  }

  /** The numbers of all existing states, including those that are being received as files. */
  get numbers(): readonly number[] {
    return [...this.#engines.keys(), ...this.#incoming.keys()];
  }

  /** The number of unreleased checkpoints, for leak checks. */
  get checkpoints(): number {
    return this.#checkpoints;
  }

  /** Returns the unpublished files of a state for inspection. */
  incoming(stateNumber: number): MemoryIncomingFiles | null {
    return this.#incoming.get(stateNumber) ?? null;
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
    assert(!this.#incoming.has(stateNumber), 'unpublished files are never opened as a state');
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

  openIncoming(
    stateNumber: number,
    done: (failure: DiskFailure | null, files: IncomingFiles | null) => void,
  ): void {
    assert(!this.#open.has(stateNumber), 'the files are already open');
    assert(!this.#engines.has(stateNumber), 'the state is not published');
    this.#later((failure) => {
      if (failure !== null) return done(failure, null);
      const files =
        this.#incoming.get(stateNumber) ?? new MemoryIncomingFiles((task) => this.#later(task));
      this.#incoming.set(stateNumber, files);
      this.#open.add(stateNumber);
      done(null, {
        progress: files.progress,
        read: (ranges, read) => files.read(ranges, read),
        write: (writes, written) => files.write(writes, written),
        sync: (synced) => files.sync(synced),
        saveProgress: (record, saved) => files.saveProgress(record, saved),
        publish: (opened) => this.#publish(stateNumber, files, opened),
        close: (closed) => {
          this.#open.delete(stateNumber);
          this.#later(closed);
        },
      });
    });
  }

  checkpoint(
    engine: Engine,
    inspect: (reader: EngineReader, done: () => void) => void,
    done: (failure: DiskFailure | null, checkpoint: Checkpoint | null) => void,
  ): void {
    assert(engine instanceof MemoryEngine, 'the engine is in memory');
    this.#later((failure) => {
      if (failure !== null) return done(failure, null);
      if (!this.hasHardLinks)
        return done({ code: 'EPERM', message: 'hard links are not supported' }, null);
      this.#checkpoints++;
      const rows = engine.dump();
      const later = this.#later.bind(this);
      const checkpoint = checkpointOf(rows, later, () => this.#checkpoints--);
      const reader = MemoryEngine.of(this.#scheduler, rows);
      inspect(reader, () => this.#later(() => done(null, checkpoint)));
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
      if (failure === null) {
        this.#engines.delete(stateNumber);
        this.#incoming.delete(stateNumber);
      }
      done(failure);
    });
  }

  /** Returns a copy of the durable contents. */
  copy(scheduler = this.#scheduler): MemoryDataDirectory {
    const copy = new MemoryDataDirectory(scheduler, this.#current);
    const { stateNumber } = this.#current;
    const engine = this.#engines.get(stateNumber);
    if (engine !== undefined) copy.#engines.set(stateNumber, engine.copy(scheduler));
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
    const highest = Math.max(...this.numbers);
    this.#halfReceived = highest > stateNumber ? highest : null;
    this.#isHalfReceivedAsFiles = highest > stateNumber && this.#incoming.has(highest);
    this.#checkpoints = 0;
    for (const [number, files] of this.#incoming) {
      files.crash(happened);
      if (number !== this.#halfReceived) this.#incoming.delete(number);
    }
    for (const [number, engine] of this.#engines) {
      engine.crash(happened());
      if (number !== stateNumber && number !== highest) this.#engines.delete(number);
    }
  }

  /** Fails every operation until the next crash. */
  fail(failure: DiskFailure): void {
    this.#failure = failure;
  }

  #publish(
    stateNumber: number,
    files: MemoryIncomingFiles,
    done: (failure: DiskFailure | null, engine: Engine | null) => void,
  ): void {
    this.#later((failure) => {
      if (failure !== null) return done(failure, null);
      this.#engines.set(stateNumber, MemoryEngine.of(this.#scheduler, files.rows()));
      this.#incoming.delete(stateNumber);
      this.#open.delete(stateNumber);
      this.openState(stateNumber, done);
    });
  }

  #later(task: (failure: DiskFailure | null) => void): void {
    const epoch = this.#epoch;
    this.#scheduler.yieldTo(() => {
      if (epoch === this.#epoch) task(this.#failure);
    });
  }
}

/**
 * A member's state machine on an engine that nothing else uses. It applies entries while the previous
 * batch is being written.
 */
import { setImmediate as nextIteration } from 'node:timers/promises';
import { type Engine, type EngineReader, NO_PROBE } from '@conclave/base';
import { StateMachine, entryFailure } from '@conclave/statemachine';
import { V2Keys } from '@conclave/v2-service';
import type { Entry } from '@conclave/wire';
import type { ArchiveSource } from './archive-reader.js';

const MIB = 1024 * 1024;
const BATCH_BYTES = MIB;
/** Applying waits for the engine at `overlayBytesMax` unwritten bytes. */
const SIZES = { overlayBytesMax: 16 * MIB, cacheBytesMax: 64 * MIB };
const SMALL_SIZES = { overlayBytesMax: 2 * MIB, cacheBytesMax: 4 * MIB, smallIndexKeys: 0 };
/** Downloads, batches and signals make progress only between slices. */
const SLICE_ENTRIES = 512;
const READ_AHEAD_ENTRIES = 512;

function naming<T>(entry: Entry, step: () => T): T {
  try {
    return step();
  } catch (error) {
    throw entryFailure(entry, error);
  }
}

export class OfflineMachine {
  readonly machine: StateMachine;
  readonly #engine: Engine;
  readonly #signal: AbortSignal | undefined;
  readonly #overlayBytesMax: number;
  #batch: Promise<void> | null = null;
  #failure: Error | null = null;
  #rejectWait: ((error: Error) => void) | null = null;
  #isStopped = false;

  constructor(engine: Engine, { signal, savesMemory }: ArchiveSource) {
    const { overlayBytesMax, ...store } = savesMemory === true ? SMALL_SIZES : SIZES;
    this.#overlayBytesMax = overlayBytesMax;
    this.#engine = engine;
    this.#signal = signal;
    // Background work, such as counting the usage of quotas, must end before the engine is closed.
    const unlessStopped = (task: () => void): void => void (this.#isStopped || task());
    const reader: EngineReader = {
      get: (...args) => unlessStopped(() => engine.get(...args)),
      scan: (...args) => unlessStopped(() => engine.scan(...args)),
    };
    const scheduler = { yieldTo: (task: () => void) => void setImmediate(unlessStopped, task) };
    const failed = (text: string): void => this.#fail(text);
    const ports = { engine: reader, scheduler, probe: NO_PROBE, failed, v2: new V2Keys() };
    // Only a running cluster compares the hashes of compactions.
    this.machine = new StateMachine({ store: { ...store, retainedHashes: 0 } }, ports);
  }

  async load(): Promise<void> {
    const failure = await this.wait<string | null>((done) => this.machine.load(done));
    if (failure !== null) throw new Error(`cannot load the full backup: ${failure}`);
  }

  /** Applies entries in order, until `afterEach` returns false. */
  async apply(entries: readonly Entry[], afterEach: () => boolean): Promise<void> {
    const { machine } = this;
    let readAhead = 0;
    let resume = (): void => undefined;
    const ready = (): void => resume();
    for (let at = 0; at < entries.length; at++) {
      const entry = entries[at] as Entry;
      while (!naming(entry, () => machine.prefetch(entry, ready))) {
        await this.wait<void>((done) => {
          resume = done;
          const end = Math.min(entries.length, at + READ_AHEAD_ENTRIES);
          readAhead = Math.max(readAhead, at + 1);
          while (readAhead < end && machine.readAhead(entries[readAhead++] as Entry));
        });
      }
      const { confChange, compacted } = naming(entry, () => machine.apply(entry, 0));
      // The Raft configuration does not affect any entry, and a restore replaces it.
      if (confChange?.change) machine.confStateChanged(machine.confState);
      if (compacted !== null) while (machine.store.compactionStep()) await this.#yield();
      if (!afterEach()) return;
      if (at % SLICE_ENTRIES === 0 || machine.overlayBytes > this.#overlayBytesMax)
        await this.#yield();
    }
  }

  /** Returns HashKV at the current revision. */
  async hash(): Promise<number> {
    const { store } = this.machine;
    return (await this.wait<number | null>((done) => store.hashAt(store.revision, done))) as number;
  }

  /** Writes all changes to the engine. */
  async flush(): Promise<void> {
    await this.#batch;
    this.#startBatch();
    await this.#batch;
    this.#throwIfFailed();
  }

  /** Waits for a callback of the state machine, which may itself be waiting for a batch. */
  wait<T>(begin: (done: (result: T) => void) => void): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      this.#throwIfFailed();
      this.#rejectWait = reject;
      begin((result) => {
        this.#rejectWait = null;
        resolve(result);
      });
      this.#startBatch();
    });
  }

  /** Resolves when the state machine no longer writes to the engine or starts reads. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#batch;
  }

  async #yield(): Promise<void> {
    if (this.machine.overlayBytes >= BATCH_BYTES) this.#startBatch();
    if (this.machine.overlayBytes > this.#overlayBytesMax) await this.#batch;
    await nextIteration();
    this.#throwIfFailed();
  }

  #startBatch(): void {
    if (this.#batch !== null || this.#isStopped || this.#failure !== null) return;
    const { ops } = this.machine.takeBatch();
    if (ops.length === 0) return;
    this.#batch = new Promise((resolve) => {
      this.#engine.write(ops, (failure) => {
        this.#batch = null;
        if (failure !== null) this.#fail(`cannot write the state: ${failure.message}`);
        else this.machine.batchDone();
        if (this.#rejectWait !== null) this.#startBatch();
        resolve();
      });
    });
  }

  #fail(text: string): void {
    this.#failure ??= new Error(text);
    this.#rejectWait?.(this.#failure);
  }

  #throwIfFailed(): void {
    if (this.#failure !== null) throw this.#failure;
    this.#signal?.throwIfAborted();
  }
}

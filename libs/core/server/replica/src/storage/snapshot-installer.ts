import type { DiskFailure, Engine } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import type { SnapshotMeta } from '@conclave/wire';
import type { ApplyLoop } from './apply-loop.js';
import type { ReceivedState, ReplicaPorts } from '../options.js';
import type { StateWriter } from './state-writer.js';

/** `failed` is fatal. After `missing`, the member continues with its old state. */
export type InstallOutcome = 'installed' | 'missing' | { readonly failed: string };

/**
 * Replaces the state with a received snapshot. It waits for the writes in flight, resets the log,
 * switches `member/current` (the atomic commit point) and loads the new state. No entries are
 * applied or appended meanwhile.
 */
export class SnapshotInstaller {
  readonly #ports: ReplicaPorts;
  readonly #log: DurableLog;
  readonly #apply: ApplyLoop;
  readonly #writer: StateWriter;
  #running = false;
  #whenAppended: (() => void) | null = null;

  constructor(ports: ReplicaPorts, apply: ApplyLoop, writer: StateWriter) {
    this.#ports = ports;
    this.#log = ports.log;
    this.#apply = apply;
    this.#writer = writer;
  }

  get running(): boolean {
    return this.#running;
  }

  start(
    meta: SnapshotMeta,
    appendsInFlight: number,
    done: (outcome: InstallOutcome) => void,
  ): void {
    const received = this.#ports.snapshots.take(meta);
    if (!received) {
      done('missing');
      return;
    }
    this.#running = true;
    const { index } = meta;
    this.#ports.probe.log('info', 'applying snapshot', { 'incoming-leader-snapshot-index': index });
    this.#ports.probe.gauge('etcd_server_snapshot_apply_in_progress_total', 1);
    this.#apply.pause();
    const finish = (outcome: InstallOutcome): void => {
      this.#running = false;
      this.#ports.probe.gauge('etcd_server_snapshot_apply_in_progress_total', 0);
      done(outcome);
    };
    const install = (): void => this.#writer.pause(() => this.#install(meta, received, finish));
    if (appendsInFlight === 0) install();
    else this.#whenAppended = install;
  }

  /** Call this when the last append in flight has completed. */
  appendsDone(): void {
    const install = this.#whenAppended;
    this.#whenAppended = null;
    install?.();
  }

  #install(
    meta: SnapshotMeta,
    received: ReceivedState,
    finish: (outcome: InstallOutcome) => void,
  ): void {
    const { directory, machine } = this.#ports;
    const oldNumber = directory.current.stateNumber;
    const oldEngine = this.#writer.engine;
    const { stateNumber, engine } = received;
    this.#log.reset(
      meta,
      (firstSegment, published) => directory.switchTo({ stateNumber, firstSegment }, published),
      (failure) => {
        if (failure) {
          finish({ failed: `cannot switch to a received snapshot: ${failure.message}` });
          return;
        }
        machine.attach(engine);
        machine.load((error) => {
          if (error !== null) {
            finish({ failed: `cannot load a received snapshot: ${error}` });
            return;
          }
          this.#writer.resume(engine, machine.appliedIndex);
          this.#dispose(oldEngine, oldNumber);
          const fields = { 'incoming-leader-snapshot-index': meta.index, state: stateNumber };
          this.#ports.probe.log('info', 'applied snapshot', fields);
          finish('installed');
        });
      },
    );
  }

  /** Closes and deletes the old state in the background, once all its readers have released it. */
  #dispose(engine: Engine, stateNumber: number): void {
    const report = (failure: DiskFailure | null): void => {
      if (!failure) return;
      const fields = { error: failure.message };
      this.#ports.probe.log(
        'warn',
        'failed to delete the old state; it will be deleted at the next start',
        fields,
      );
    };
    const { snapshots, directory } = this.#ports;
    snapshots.release(() =>
      engine.close((failure) => {
        if (failure) report(failure);
        else directory.removeState(stateNumber, report);
      }),
    );
  }
}

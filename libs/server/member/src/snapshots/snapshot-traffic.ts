import type { Clock, Index } from '@conclave/base';
import type { SnapshotTransfer } from '@conclave/replica';
import {
  type Backups,
  type IncomingEvents,
  type IncomingStream,
  type ReceivedState,
  SnapshotExchange,
} from '@conclave/snapshot';
import { readSnapshotHead } from '@conclave/statemachine';
import type { SnapshotMeta } from '@conclave/wire';
import { SnapshotMetrics } from './snapshot-metrics.js';

const TICK_MS = 100;
/** Limits the ticks after a local stall, so that it does not make transfers time out. */
const TICKS_MAX = 10;

export interface SnapshotTrafficPorts extends Omit<
  ConstructorParameters<typeof SnapshotExchange>[1],
  'readHead'
> {
  readonly clock: Clock;
  readonly backups: Backups;
}

/** Combines snapshot transfers and backups, records their metrics and delivers their ticks. */
export class SnapshotTraffic implements SnapshotTransfer {
  readonly #backups: Backups;
  readonly #exchange: SnapshotExchange;
  readonly #metrics: SnapshotMetrics;
  #tickMs: number;

  constructor(
    options: ConstructorParameters<typeof SnapshotExchange>[0],
    { clock, backups, ...ports }: SnapshotTrafficPorts,
  ) {
    this.#backups = backups;
    this.#tickMs = clock.monotonicMs();
    this.#metrics = new SnapshotMetrics(ports.probe, clock);
    this.#exchange = new SnapshotExchange(options, { ...ports, readHead: readSnapshotHead });
  }

  /** Resumes a partially received snapshot. Call this before serving peers. */
  resume(done: () => void): void {
    this.#exchange.resume(done);
  }

  send(to: bigint, done: (meta: SnapshotMeta | null) => void): void {
    this.#exchange.send(to, this.#metrics.sending(to, done));
  }

  take(meta: SnapshotMeta): ReceivedState | null {
    return this.#exchange.take(meta);
  }

  get retainedIndex(): Index | null {
    return this.#exchange.retainedIndex;
  }

  setUrgent(isUrgent: boolean): void {
    this.#exchange.setUrgent(isUrgent);
  }

  release(released: () => void): void {
    this.#exchange.release(() => this.#backups.release(released));
  }

  /** Accepts a connection on which a member will offer a snapshot. */
  accept(from: bigint, stream: IncomingStream): IncomingEvents {
    return this.#metrics.receiving(from, stream, (own) => this.#exchange.accept(from, own));
  }

  /** An idle member is polled less often than once per tick, so several ticks may be due. */
  tick(nowMs: number): void {
    const ticks = Math.min(Math.floor((nowMs - this.#tickMs) / TICK_MS), TICKS_MAX);
    if (ticks > 0) this.#tickMs = nowMs;
    for (let n = 0; n < ticks; n++) {
      this.#exchange.tick();
      this.#backups.tick();
    }
  }

  /** Aborts all transfers and backups, and calls `done` once they have released the engine. */
  close(done: () => void): void {
    this.#exchange.close(() => this.#backups.release(done));
  }
}

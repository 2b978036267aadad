import { type Clock, type Index, type Probe, hexId } from '@conclave/base';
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
    this.#tickMs = ticks === TICKS_MAX ? nowMs : this.#tickMs + ticks * TICK_MS;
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

const MS_PER_S = 1_000;

const RECEIVED = 'etcd_network_snapshot_receive_success';
const NOT_RECEIVED = 'etcd_network_snapshot_receive_failures';

/** Records etcd's metrics for snapshot transfers. */
class SnapshotMetrics {
  readonly #probe: Probe;
  readonly #clock: Clock;
  #sending = 0;
  #receiving = 0;

  constructor(probe: Probe, clock: Clock) {
    this.#probe = probe;
    this.#clock = clock;
  }

  /** Wraps the callback of an outgoing transfer to record its result. */
  sending(
    to: bigint,
    done: (meta: SnapshotMeta | null) => void,
  ): (meta: SnapshotMeta | null) => void {
    const labels = { To: hexId(to) };
    const startMs = this.#clock.monotonicMs();
    const inflights = 'etcd_network_snapshot_send_inflights_total';
    this.#probe.gauge(inflights, ++this.#sending, labels);
    return (meta) => {
      this.#probe.gauge(inflights, --this.#sending, labels);
      const seconds = (this.#clock.monotonicMs() - startMs) / MS_PER_S;
      if (meta === null) this.#probe.count('etcd_network_snapshot_send_failures', 1, labels);
      else {
        this.#probe.count('etcd_network_snapshot_send_success', 1, labels);
        this.#probe.observe('etcd_network_snapshot_send_total_duration_seconds', seconds, labels);
      }
      done(meta);
    };
  }

  /** Wraps an incoming stream and its handler, which `accept` creates, to record the result. */
  receiving(
    from: bigint,
    stream: IncomingStream,
    accept: (stream: IncomingStream) => IncomingEvents,
  ): IncomingEvents {
    const labels = { From: hexId(from) };
    const inflights = 'etcd_network_snapshot_receive_inflights_total';
    let startMs = 0;
    let inProgress = false;
    const ended = (outcome: typeof RECEIVED | typeof NOT_RECEIVED): void => {
      if (!inProgress) return;
      inProgress = false;
      this.#probe.gauge(inflights, --this.#receiving, labels);
      this.#probe.count(outcome, 1, labels);
      if (outcome === NOT_RECEIVED) return;
      const seconds = (this.#clock.monotonicMs() - startMs) / MS_PER_S;
      this.#probe.observe('etcd_network_snapshot_receive_total_duration_seconds', seconds, labels);
      // Chunks are written to disk as they arrive, so saving takes as long as receiving.
      this.#probe.observe('etcd_snap_db_save_total_duration_seconds', seconds);
    };
    const events = accept({
      ack: (frame) => {
        if (frame.state === 'received') ended(RECEIVED);
        else if (frame.state === 'refused') ended(NOT_RECEIVED);
        stream.ack(frame);
      },
      close: (reason) => {
        ended(NOT_RECEIVED);
        stream.close(reason);
      },
    });
    return {
      begin: (frame) => {
        if (!inProgress) {
          inProgress = true;
          startMs = this.#clock.monotonicMs();
          this.#probe.gauge(inflights, ++this.#receiving, labels);
        }
        events.begin(frame);
      },
      chunk: (frame) => events.chunk(frame),
      end: (frame) => events.end(frame),
      closed: (reason) => {
        ended(NOT_RECEIVED);
        events.closed(reason);
      },
    };
  }
}

import { assertLe, hexId, type Index, type Random } from '@conclave/base';
import { SNAPSHOT_CHUNK_BYTES_MAX, type SnapshotMeta } from '@conclave/wire';
import {
  NO_THROTTLE,
  type OutgoingEvents,
  type OutgoingStream,
  type Throttle,
  DAMAGED_SNAPSHOT,
} from '../types.js';
import {
  type CaptureOptions,
  type CapturePorts,
  type RetainedSnapshot,
  RetainedSnapshots,
  type RetentionOptions,
  captureState,
} from './retained-snapshots.js';
import { BLOCK_OVERHEAD_BYTES } from './file-rows.js';
import { SendAttempt, type SendOutcome } from './send-attempt.js';

/**
 * Sends this member's state to other members. It connects, captures the state in a format that the
 * receiver supports, and streams it. An interrupted stream resumes from the same snapshot on a new
 * connection.
 *
 * There is at most one transfer per member. It succeeds once the receiver has verified the whole
 * state.
 */
export interface SnapshotSenderOptions extends RetentionOptions, CaptureOptions {
  readonly clusterId: bigint;
  /** An attempt fails if there is no acknowledgement for this long. */
  readonly silenceTicksMax: number;
  /** Maximum connections per transfer, including the first. */
  readonly attemptsMax: number;
  /** The delay between two attempts. */
  readonly retryTicks: number;
}

export interface SnapshotSenderPorts extends CapturePorts {
  /** The log cannot continue a snapshot below this index. */
  indexMin(): Index;
  /** Opens a connection. `events` must not be called synchronously. */
  open(to: bigint, events: OutgoingEvents): OutgoingStream;
  /** Shared by all transfers. Unthrottled by default. */
  readonly throttle?: Throttle;
  /** Called if a receiver has found damage in a snapshot. */
  readonly damageReported?: () => void;
  /** Generates snapshot IDs. */
  readonly random: Random;
}

interface Delivery {
  readonly to: bigint;
  readonly done: (meta: SnapshotMeta | null) => void;
  attempts: number;
  /** Null between attempts. */
  attempt: SendAttempt | null;
  waitTicks: number;
  cancelled: boolean;
}

export class SnapshotSender {
  readonly #options: SnapshotSenderOptions;
  readonly #ports: SnapshotSenderPorts;
  readonly #retained: RetainedSnapshots;
  readonly #deliveries = new Map<bigint, Delivery>();

  constructor(options: SnapshotSenderOptions, ports: SnapshotSenderPorts) {
    assertLe(1, options.chunkBytes, 'chunkBytes');
    assertLe(options.chunkBytes, SNAPSHOT_CHUNK_BYTES_MAX, 'chunkBytes');
    assertLe(1, options.fileBlockBytes, 'fileBlockBytes');
    assertLe(options.fileBlockBytes + BLOCK_OVERHEAD_BYTES, SNAPSHOT_CHUNK_BYTES_MAX, 'block row');
    assertLe(1, options.attemptsMax, 'attemptsMax');
    this.#options = options;
    this.#ports = ports;
    this.#retained = new RetainedSnapshots(options, ports.random);
  }

  /** The number of snapshots that are held. */
  get retainedCount(): number {
    return this.#retained.size;
  }

  /**
   * The log must retain the entries after this index. Otherwise a member that installs one of these
   * snapshots would immediately need another. 0 means all entries, and null means none.
   */
  get retainedIndex(): Index | null {
    return this.#retained.indexMin;
  }

  /**
   * Calls `done(meta)` once the member has the state, or `done(null)` on failure. Fails immediately
   * if a transfer to that member is already in progress.
   */
  send(to: bigint, done: (meta: SnapshotMeta | null) => void): void {
    if (this.#deliveries.has(to)) {
      done(null);
      return;
    }
    const delivery = { to, done, attempts: 0, attempt: null, waitTicks: 0, cancelled: false };
    this.#deliveries.set(to, delivery);
    this.#attempt(delivery);
  }

  tick(): void {
    this.#retained.tick();
    for (const delivery of [...this.#deliveries.values()]) {
      if (delivery.attempt !== null) delivery.attempt.tick();
      else if (delivery.waitTicks > 0 && --delivery.waitTicks === 0) this.#attempt(delivery);
    }
  }

  /**
   * Fails all transfers, for a shutdown or because the engine is being replaced. Calls `released`
   * once this engine may be closed. Later transfers use the next engine, and do not delay
   * `released`.
   */
  close(released: () => void = () => {}): void {
    for (const delivery of [...this.#deliveries.values()]) {
      delivery.cancelled = true;
      delivery.attempt?.close('the sender is shutting down');
      this.#finish(delivery, null);
    }
    this.#retained.clear(released);
  }

  #attempt(delivery: Delivery): void {
    delivery.attempts++;
    const attempt: SendAttempt = new SendAttempt(
      {
        ...this.#options,
        throttle: this.#ports.throttle ?? NO_THROTTLE,
        capture: () =>
          this.#acquire(delivery.to, (snapshot) => {
            if (typeof snapshot === 'string') attempt.close(snapshot);
            else if (!attempt.offer(snapshot)) this.#retained.release(snapshot, true);
          }),
      },
      (outcome) => {
        delivery.attempt = null;
        const { snapshot } = attempt;
        if (snapshot !== null) this.#retained.release(snapshot, outcome.type === 'broken');
        if (!delivery.cancelled) this.#ended(delivery, outcome);
      },
    );
    delivery.attempt = attempt;
    attempt.connect((events) => this.#ports.open(delivery.to, events));
  }

  #acquire(to: bigint, done: (snapshot: RetainedSnapshot | string) => void): void {
    const previous = this.#retained.reuse(to, this.#ports.indexMin());
    if (previous !== null) return done(previous);
    this.#retained.open(to, (captured) => captureState(this.#options, this.#ports, captured), done);
  }

  #ended(delivery: Delivery, outcome: SendOutcome): void {
    const to = hexId(delivery.to);
    switch (outcome.type) {
      case 'delivered':
        this.#ports.probe.log('info', 'sent snapshot', { to, index: outcome.meta.index });
        this.#finish(delivery, outcome.meta);
        return;
      case 'refused':
        this.#ports.probe.log('warn', 'snapshot rejected by peer', { to, error: outcome.text });
        if (outcome.text.startsWith(DAMAGED_SNAPSHOT)) this.#ports.damageReported?.();
        this.#finish(delivery, null);
        return;
      case 'broken':
        this.#ports.probe.log('warn', 'snapshot transfer interrupted', { to, error: outcome.text });
        if (delivery.attempts >= this.#options.attemptsMax) this.#finish(delivery, null);
        else delivery.waitTicks = Math.max(1, this.#options.retryTicks);
    }
  }

  #finish(delivery: Delivery, meta: SnapshotMeta | null): void {
    this.#deliveries.delete(delivery.to);
    delivery.done(meta);
  }
}

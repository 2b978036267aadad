import {
  assertLe,
  type EngineSnapshot,
  hexId,
  type Index,
  type Probe,
  type Random,
} from '@conclave/base';
import { SNAPSHOT_CHUNK_BYTES_MAX, type SnapshotMeta } from '@conclave/wire';
import { KeptSnapshots } from './retained-snapshots.js';
import { Sending, type SendingOutcome } from './send-attempt.js';
import {
  NO_PACE,
  type OutgoingEvents,
  type OutgoingStream,
  type Pace,
  type ReadHead,
} from '../types.js';

/**
 * Sends this member's state to other members. It takes a snapshot of the engine, streams it, and
 * resumes an interrupted stream from the same snapshot on a new connection.
 *
 * There is at most one transfer per member. It succeeds once the receiver has verified the whole
 * state.
 */
export interface SnapshotSenderOptions {
  readonly clusterId: bigint;
  /** At most 1 MiB. */
  readonly chunkBytes: number;
  /** Maximum engine snapshots, whether in use or idle. */
  readonly keptMax: number;
  /** How long an idle snapshot is retained. */
  readonly keptTicks: number;
  /** An attempt fails if there is no acknowledgement for this long. */
  readonly silenceTicksMax: number;
  /** Maximum connections per transfer, including the first. */
  readonly attemptsMax: number;
  /** The delay between two attempts. */
  readonly retryTicks: number;
}

export interface SnapshotSenderPorts {
  snapshot(): EngineSnapshot;
  readonly readHead: ReadHead;
  /** The log cannot continue a snapshot below this index. */
  indexMin(): Index;
  /** Opens a connection. `events` must not be called synchronously. */
  open(to: bigint, events: OutgoingEvents): OutgoingStream;
  /** Shared by all transfers. Unthrottled by default. */
  readonly pace?: Pace;
  /** Generates snapshot IDs. */
  readonly random: Random;
  readonly probe: Probe;
}

interface Delivery {
  readonly to: bigint;
  readonly done: (meta: SnapshotMeta | null) => void;
  attempts: number;
  /** Null between attempts, and while the snapshot's header is being read. */
  sending: Sending | null;
  waitTicks: number;
  cancelled: boolean;
}

export class SnapshotSender {
  readonly #options: SnapshotSenderOptions;
  readonly #ports: SnapshotSenderPorts;
  readonly #kept: KeptSnapshots;
  readonly #deliveries = new Map<bigint, Delivery>();

  constructor(options: SnapshotSenderOptions, ports: SnapshotSenderPorts) {
    assertLe(1, options.chunkBytes, 'chunkBytes');
    assertLe(options.chunkBytes, SNAPSHOT_CHUNK_BYTES_MAX, 'chunkBytes');
    assertLe(1, options.attemptsMax, 'attemptsMax');
    this.#options = options;
    this.#ports = ports;
    this.#kept = new KeptSnapshots(options, ports.readHead, ports.random);
  }

  /** The number of engine snapshots that are held. */
  get held(): number {
    return this.#kept.size;
  }

  /**
   * The log must retain the entries after this index. Otherwise a member that installs one of these
   * snapshots would immediately need another. 0 means all entries, and null means none.
   */
  get heldIndex(): Index | null {
    return this.#kept.indexMin;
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
    const delivery = { to, done, attempts: 0, sending: null, waitTicks: 0, cancelled: false };
    this.#deliveries.set(to, delivery);
    this.#attempt(delivery);
  }

  tick(): void {
    this.#kept.tick();
    for (const delivery of [...this.#deliveries.values()]) {
      if (delivery.sending !== null) delivery.sending.tick();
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
      delivery.sending?.close('the sender is shutting down');
      this.#finish(delivery, null);
    }
    this.#kept.clear(released);
  }

  #attempt(delivery: Delivery): void {
    delivery.attempts++;
    const again = this.#kept.again(delivery.to, this.#ports.indexMin());
    if (again !== null) {
      this.#start(delivery, again);
      return;
    }
    this.#kept.open(this.#ports.snapshot, (kept, failure) => {
      if (delivery.cancelled) {
        if (kept !== null) this.#kept.release(kept, false);
      } else if (kept === null) this.#ended(delivery, { type: 'broken', text: failure });
      else this.#start(delivery, kept);
    });
  }

  #start(delivery: Delivery, kept: Sending['kept']): void {
    kept.targets.add(delivery.to);
    const sending = new Sending(
      { ...this.#options, pace: this.#ports.pace ?? NO_PACE },
      kept,
      (outcome) => {
        delivery.sending = null;
        this.#kept.release(kept, outcome.type === 'broken' && !delivery.cancelled);
        if (!delivery.cancelled) this.#ended(delivery, outcome);
      },
    );
    delivery.sending = sending;
    sending.connect((events) => this.#ports.open(delivery.to, events));
  }

  #ended(delivery: Delivery, outcome: SendingOutcome): void {
    const to = hexId(delivery.to);
    switch (outcome.type) {
      case 'delivered':
        this.#ports.probe.log('info', 'sent snapshot', { to, index: outcome.meta.index });
        this.#finish(delivery, outcome.meta);
        return;
      case 'refused':
        this.#ports.probe.log('warn', 'snapshot rejected by peer', { to, error: outcome.text });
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

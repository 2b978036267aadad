import { assert, type DataDirectory, type DiskFailure, type Index } from '@conclave/base';
import type { SnapshotMeta } from '@conclave/wire';
import {
  type IncomingEvents,
  type IncomingStream,
  NO_THROTTLE,
  type ReceivedState,
  SnapshotFormat,
} from '../types.js';
import { type Destination, engineDestination } from './destination.js';
import { FileWriter } from './file-rows.js';
import {
  SnapshotReceiver,
  type SnapshotReceiverOptions,
  type SnapshotReceiverPorts,
} from './snapshot-receiver.js';
import {
  SnapshotSender,
  type SnapshotSenderOptions,
  type SnapshotSenderPorts,
} from './snapshot-sender.js';

/**
 * A member's snapshot transfers in both directions: the sender, the receiver, and the
 * directories for incoming snapshots.
 *
 * A partially received state survives a shutdown or crash. At startup, it is passed to the
 * receiver, or removed if it is unusable. Any other state that is not installed is closed and
 * removed.
 *
 * Invariant: state numbers only increase within a process, so a number never refers to two states,
 * however slowly old ones are removed.
 */
export interface SnapshotExchangeOptions {
  readonly sender: SnapshotSenderOptions;
  readonly receiver: SnapshotReceiverOptions;
}

export interface SnapshotExchangePorts extends Pick<
  SnapshotSenderPorts & SnapshotReceiverPorts,
  'engine' | 'readHead' | 'open' | 'throttle' | 'damageReported' | 'random' | 'probe'
> {
  readonly directory: DataDirectory;
  appliedIndex(): Index;
  /** The log cannot continue a snapshot below this index. */
  cutIndex(): Index;
}

export class SnapshotExchange {
  readonly #ports: SnapshotExchangePorts;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  #stateNumber: number;
  #isUrgent = false;
  /** Set by `close`. From then on, states are closed but not removed. */
  #closing = false;
  /** The number of states being closed, and the callback that waits for them. */
  #disposing = 0;
  #whenDisposed: (() => void) | null = null;

  constructor(options: SnapshotExchangeOptions, ports: SnapshotExchangePorts) {
    this.#ports = ports;
    const { directory, readHead, throttle = NO_THROTTLE, random, probe } = ports;
    this.#stateNumber = Math.max(directory.current.stateNumber, directory.halfReceived ?? 0);
    this.#sender = new SnapshotSender(options.sender, {
      directory,
      engine: () => ports.engine(),
      readHead,
      damageReported: () => ports.damageReported?.(),
      indexMin: () => ports.cutIndex(),
      open: (to, events) => ports.open(to, events),
      throttle: (bytes, resume) => (this.#isUrgent ? resume() : throttle(bytes, resume)),
      random,
      probe,
    });
    this.#receiver = new SnapshotReceiver(options.receiver, {
      fresh: (format, done) =>
        this.#open(++this.#stateNumber, format === SnapshotFormat.FILES, done),
      discard: (state) => this.#discard(state),
      readHead,
      validate: (meta) =>
        meta.index > ports.appliedIndex()
          ? null
          : 'this member has already applied the snapshot index',
      probe,
    });
  }

  /**
   * Resumes or removes a partially received state from the last run. Call this once, before
   * accepting connections. `done` is always called, because an unreadable state must not prevent
   * startup.
   */
  resume(done: () => void): void {
    const { directory, probe } = this.#ports;
    const stateNumber = directory.halfReceived;
    if (stateNumber === null) return done();
    this.#open(stateNumber, directory.isHalfReceivedAsFiles, (failure, state) => {
      if (state === null) {
        probe.log('warn', 'cannot read a partially received snapshot', {
          error: failure?.message ?? '',
        });
        this.#remove(stateNumber);
        return done();
      }
      this.#receiver.resume(state, (taken) => {
        if (!taken) this.#discard(state);
        done();
      });
    });
  }

  /** See `SnapshotSender.send`. */
  send(to: bigint, done: (meta: SnapshotMeta | null) => void): void {
    this.#sender.send(to, done);
  }

  /** See `SnapshotSender.retainedIndex`. */
  get retainedIndex(): Index | null {
    return this.#sender.retainedIndex;
  }

  /** Urgent transfers bypass the throttle. */
  setUrgent(isUrgent: boolean): void {
    this.#isUrgent = isUrgent;
  }

  /** See `SnapshotReceiver.take`. */
  take(meta: SnapshotMeta): ReceivedState | null {
    return this.#receiver.take(meta);
  }

  /** See `SnapshotSender.close`. */
  release(released: () => void): void {
    this.#sender.close(released);
  }

  /** Accepts a connection on which a member will offer a snapshot. */
  accept(from: bigint, stream: IncomingStream): IncomingEvents {
    return this.#receiver.accept(from, stream);
  }

  tick(): void {
    this.#sender.tick();
    this.#receiver.tick();
  }

  /**
   * Ends all transfers for a shutdown. Calls `done` once the member's engine is released and any
   * incoming state is closed. That state stays on disk for the next start.
   */
  close(done: () => void): void {
    assert(!this.#closing, 'snapshots are closed once');
    this.#closing = true;
    // The receiver may have a batch in flight, in which case it calls `#discard` later.
    this.#disposing++;
    this.#receiver.close(() => this.#disposed());
    this.#sender.close(() => {
      if (this.#disposing === 0) done();
      else this.#whenDisposed = done;
    });
  }

  #open(
    stateNumber: number,
    asFiles: boolean,
    done: (failure: DiskFailure | null, state: Destination | null) => void,
  ): void {
    const { directory } = this.#ports;
    if (asFiles) {
      directory.openIncoming(stateNumber, (failure, files) =>
        done(failure, files && new FileWriter(stateNumber, files)),
      );
    } else {
      directory.openState(stateNumber, (failure, engine) =>
        done(failure, engine && engineDestination({ stateNumber, engine })),
      );
    }
  }

  #discard(state: Destination): void {
    this.#disposing++;
    state.close(() => {
      if (!this.#closing) this.#remove(state.stateNumber);
      this.#disposed();
    });
  }

  #disposed(): void {
    this.#disposing--;
    if (this.#disposing > 0) return;
    const done = this.#whenDisposed;
    this.#whenDisposed = null;
    done?.();
  }

  #remove(stateNumber: number): void {
    this.#ports.directory.removeState(stateNumber, (failure) => {
      if (failure === null) return;
      const fields = { error: failure.message };
      this.#ports.probe.log(
        'warn',
        'failed to delete a discarded snapshot; it will be deleted at the next start',
        fields,
      );
    });
  }
}

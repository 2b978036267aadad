import {
  assertLe,
  type DiskFailure,
  hexId,
  ONLY_COPY_DAMAGED_ADVICE,
  type Probe,
} from '@conclave/base';
import type { SnapshotAckState, SnapshotBeginFrame, SnapshotMeta } from '@conclave/wire';
import { STREAM_START } from '../rows/row-stream.js';
import {
  DAMAGED_SNAPSHOT,
  type IncomingEvents,
  type IncomingStream,
  type ReadSnapshotHeader,
  type ReceivedState,
  SnapshotFormat,
} from '../types.js';
import {
  type Destination,
  type ReceiveProgress,
  decodeProgress,
  engineDestination,
} from './destination.js';
import { IncomingSnapshot, sameMeta } from './incoming-snapshot.js';

/**
 * Receives snapshots from other members, one at a time, each into its own empty state.
 *
 * An interrupted transfer can resume on another connection, even after a restart (`resume`). A
 * newer snapshot replaces an older one, and an older one is rejected while a newer one is arriving.
 * A complete snapshot waits for `take`.
 *
 * Invariants: at most one of `#incoming` and `#complete` is set, and `#stream` belongs to
 * `#incoming`. Every state from `fresh` or `resume` ends in `take` or `discard`, with nothing in
 * flight.
 */
export interface SnapshotReceiverOptions {
  readonly clusterId: bigint;
  /** The highest feature number that this build supports. */
  readonly feature: number;
  readonly rowBytesMax: number;
  readonly creditChunks: number;
  readonly flushBytes: number;
  /** How long an interrupted or complete snapshot is retained before it is discarded. */
  readonly retentionTicks: number;
}

export interface SnapshotReceiverPorts {
  /** Creates an empty destination for a snapshot in this format. */
  fresh(
    format: number,
    done: (failure: DiskFailure | null, state: Destination | null) => void,
  ): void;
  /** Closes the destination and removes its directory. */
  discard(state: Destination): void;
  readonly readHead: ReadSnapshotHeader;
  /** Returns why a snapshot with this metadata is not needed, or null if it is. */
  validate(meta: SnapshotMeta): string | null;
  readonly probe: Probe;
}

interface Offer {
  readonly stream: IncomingStream;
  readonly frame: SnapshotBeginFrame;
}

export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  readonly #ports: SnapshotReceiverPorts;
  #incoming: IncomingSnapshot | null = null;
  /** The connection that `#incoming` is arriving on. */
  #stream: IncomingStream | null = null;
  /** An offer that waits for an empty state to be created. */
  #offer: Offer | null = null;
  #preparing = false;
  #complete: { readonly meta: SnapshotMeta; readonly state: ReceivedState } | null = null;
  #idleTicks = 0;

  constructor(options: SnapshotReceiverOptions, ports: SnapshotReceiverPorts) {
    assertLe(1, options.creditChunks, 'creditChunks');
    assertLe(1, options.rowBytesMax, 'rowBytesMax');
    this.#options = options;
    this.#ports = ports;
  }

  /** Adopts a partial state from an earlier run. If it is unusable, the caller still owns it. */
  resume(state: Destination, done: (taken: boolean) => void): void {
    state.readProgress((row) => {
      const progress = decodeProgress(row);
      const usable =
        progress !== null &&
        progress.clusterId === this.#options.clusterId &&
        progress.feature <= this.#options.feature &&
        this.#ports.validate(progress.meta) === null;
      if (!usable || this.#incoming !== null || this.#preparing || this.#complete !== null) {
        return done(false);
      }
      this.#incoming = this.#start(progress, state);
      this.#log('found a partially received snapshot', this.#incoming);
      done(true);
    });
  }

  /**
   * Transfers ownership of the verified state that matches `meta`. Returns null if there is none.
   */
  take(meta: SnapshotMeta): ReceivedState | null {
    const complete = this.#complete;
    if (complete === null || !sameMeta(complete.meta, meta)) return null;
    this.#complete = null;
    return complete.state;
  }

  /** Accepts a connection on which a member will offer a snapshot. */
  accept(from: bigint, stream: IncomingStream): IncomingEvents {
    let begun = false;
    return {
      begin: (frame) => {
        if (begun) return this.#drop(stream, 'duplicate begin frame');
        begun = true;
        this.#ports.probe.log('info', 'receiving snapshot', {
          from: hexId(from),
          index: frame.meta.index,
          format: frame.format === SnapshotFormat.FILES ? 'files' : 'rows',
        });
        this.#begin({ stream, frame });
      },
      chunk: (frame) => this.#handleFrame(stream, frame.snapshotId, (r) => r.chunk(frame)),
      end: (frame) => this.#handleFrame(stream, frame.snapshotId, (r) => r.end(frame)),
      closed: () => this.#closed(stream),
    };
  }

  tick(): void {
    const incoming = this.#incoming;
    if (incoming !== null && this.#stream !== null) {
      this.#idleTicks = 0;
      // Verification can be slow, so keep the sender from timing out.
      if (incoming.stage === 'finishing') this.#ack(this.#stream, incoming, 'receiving');
      return;
    }
    if (incoming === null && this.#complete === null) return;
    if (++this.#idleTicks < this.#options.retentionTicks) return;
    if (incoming !== null && incoming.stage === 'finishing') return;
    this.#idleTicks = 0;
    this.#abandon();
  }

  /** Ends the transfer and discards all states. Calls `done` once none is in use. */
  close(done: () => void = () => {}): void {
    const stream = this.#stream;
    this.#offer = null;
    this.#abandon(done);
    stream?.close('the receiver is shutting down');
  }

  #begin(offer: Offer): void {
    const { frame, stream } = offer;
    const error = this.#checkCompatibility(frame) ?? this.#ports.validate(frame.meta);
    if (error !== null) return this.#reject(offer, error);
    const complete = this.#complete;
    if (complete !== null) {
      if (sameMeta(complete.meta, frame.meta)) {
        this.#sendAck(stream, frame.snapshotId, 'received', 0, 0);
        return;
      }
      if (frame.meta.index <= complete.meta.index) {
        return this.#reject(offer, 'a newer snapshot is waiting to be applied');
      }
    }
    const incoming = this.#incoming;
    if (incoming?.id === frame.snapshotId && sameMeta(incoming.meta, frame.meta)) {
      if (incoming.stage !== 'over') return this.#resumeOn(incoming, stream);
    } else if (this.#isBusyWithNewer(frame.meta)) {
      return this.#reject(offer, 'a newer snapshot is being received');
    }
    if (this.#offer !== null) this.#reject(this.#offer, 'superseded by a newer snapshot');
    this.#offer = offer;
    this.#prepare();
  }

  #checkCompatibility({ format, clusterId, feature }: SnapshotBeginFrame): string | null {
    if (format !== SnapshotFormat.ROWS && format !== SnapshotFormat.FILES) {
      return `unsupported snapshot format ${format}; this member supports up to ${SnapshotFormat.FILES}`;
    }
    if (clusterId !== this.#options.clusterId) return 'the snapshot belongs to a different cluster';
    if (feature > this.#options.feature) {
      return `the snapshot requires feature number ${feature}, but this member supports up to ${this.#options.feature}`;
    }
    return null;
  }

  /** An interrupted transfer does not count. */
  #isBusyWithNewer(meta: SnapshotMeta): boolean {
    if (this.#offer !== null && meta.index <= this.#offer.frame.meta.index) return true;
    return (
      this.#incoming !== null &&
      (this.#stream !== null || this.#incoming.stage === 'finishing') &&
      meta.index <= this.#incoming.meta.index
    );
  }

  /** Resumes the current snapshot on another connection. */
  #resumeOn(incoming: IncomingSnapshot, stream: IncomingStream): void {
    const older = this.#stream;
    this.#stream = stream;
    older?.close('the transfer was resumed on another connection');
    incoming.rewind(() => {
      if (this.#stream === stream && this.#incoming === incoming) {
        this.#log('resuming snapshot transfer', incoming);
        this.#ack(stream, incoming, incoming.stage === 'whole' ? 'received' : 'receiving');
      }
    });
  }

  /** Discards the previous states, and then creates an empty one for the latest offer. */
  #prepare(): void {
    if (this.#preparing) return;
    this.#preparing = true;
    this.#abandon(() => this.#create());
  }

  #create(): void {
    const format = this.#offer?.frame.format;
    if (format === undefined) {
      this.#preparing = false;
      return;
    }
    this.#ports.fresh(format, (failure, state) => {
      const offer = this.#offer;
      if (offer?.frame.format !== format) {
        // The offer was withdrawn, or replaced by one that needs the other kind of destination.
        if (state !== null) this.#ports.discard(state);
        return this.#create();
      }
      this.#preparing = false;
      this.#offer = null;
      if (state === null) return this.#reject(offer, `${failure?.code}: ${failure?.message}`);
      const { snapshotId, clusterId, feature, meta } = offer.frame;
      const from = { snapshotId, clusterId, feature, meta, next: 0, position: STREAM_START };
      const incoming = this.#start(from, state);
      this.#incoming = incoming;
      this.#stream = offer.stream;
      this.#ack(offer.stream, incoming, 'receiving');
    });
  }

  #start(from: ReceiveProgress, state: Destination): IncomingSnapshot {
    this.#idleTicks = 0;
    const options = { ...this.#options, readHead: this.#ports.readHead };
    const incoming: IncomingSnapshot = new IncomingSnapshot(options, from, state, {
      acked: () => {
        if (this.#stream !== null) this.#ack(this.#stream, incoming, 'receiving');
      },
      flushed: () => this.#log('flushed partial snapshot', incoming),
      completed: (received) => this.#completed(incoming, received),
      failed: (text) => this.#failed(incoming, text),
    });
    return incoming;
  }

  /** Logs a message with the progress from which the transfer would resume. */
  #log(message: string, incoming: IncomingSnapshot): void {
    const { meta, next, position } = incoming.progress;
    const fields = { index: meta.index, chunks: next, rows: position.rows, bytes: position.bytes };
    this.#ports.probe.log('info', message, fields);
  }

  #completed(incoming: IncomingSnapshot, state: ReceivedState): void {
    const stream = this.#stream;
    this.#incoming = null;
    this.#stream = null;
    this.#idleTicks = 0;
    this.#complete = { meta: incoming.meta, state };
    this.#ports.probe.log('info', 'received snapshot', { index: incoming.meta.index });
    if (stream !== null) this.#ack(stream, incoming, 'received');
  }

  #failed(incoming: IncomingSnapshot, text: string): void {
    const advice = `if the sender logs "found damage in the data directory", another member takes over; ${ONLY_COPY_DAMAGED_ADVICE}`;
    this.#ports.probe.log('error', 'cannot use snapshot', {
      error: text,
      ...(text.startsWith(DAMAGED_SNAPSHOT) && { advice }),
    });
    const stream = this.#stream;
    this.#abandon();
    if (stream !== null) this.#sendAck(stream, incoming.id, 'refused', 0, 0, text);
  }

  /** Discards the incoming and the complete state. */
  #abandon(done: () => void = () => {}): void {
    const { discard } = this.#ports;
    const complete = this.#complete;
    this.#complete = null;
    if (complete !== null) discard(engineDestination(complete.state));
    const incoming = this.#incoming;
    const stream = this.#stream;
    this.#incoming = null;
    this.#stream = null;
    if (incoming === null) return done();
    if (this.#offer !== null && stream !== null) {
      this.#sendAck(stream, incoming.id, 'refused', 0, 0, 'superseded by a newer snapshot');
    }
    incoming.retire(() => {
      discard(incoming.destination);
      done();
    });
  }

  #handleFrame(
    stream: IncomingStream,
    snapshotId: bigint,
    handle: (incoming: IncomingSnapshot) => string | null,
  ): void {
    if (stream !== this.#stream || this.#incoming === null) return;
    const error =
      snapshotId === this.#incoming.id
        ? handle(this.#incoming)
        : 'received a frame for a different snapshot';
    if (error !== null) this.#drop(stream, error);
  }

  #closed(stream: IncomingStream): void {
    if (this.#stream === stream) this.#stream = null;
    if (this.#offer?.stream === stream) this.#offer = null;
  }

  /** Closes the connection, but retains the data that it delivered. */
  #drop(stream: IncomingStream, reason: string): void {
    this.#ports.probe.log('warn', 'closed snapshot stream', { error: reason });
    this.#closed(stream);
    stream.close(reason);
  }

  #reject({ stream, frame }: Offer, text: string): void {
    this.#sendAck(stream, frame.snapshotId, 'refused', 0, 0, text);
  }

  #ack(stream: IncomingStream, incoming: IncomingSnapshot, state: SnapshotAckState): void {
    this.#sendAck(stream, incoming.id, state, incoming.next, incoming.credit);
  }

  #sendAck(
    stream: IncomingStream,
    snapshotId: bigint,
    state: SnapshotAckState,
    next: number,
    credit: number,
    text = '',
  ): void {
    stream.ack({ type: 'snapshot-ack', snapshotId, state, next, credit, text });
  }
}

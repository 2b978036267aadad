import { assertDefined, type DiskFailure } from '@conclave/base';
import type { SnapshotAckFrame, SnapshotMeta } from '@conclave/wire';
import type { OutgoingEvents, OutgoingStream, Throttle } from '../types.js';
import { ChunkSource } from './chunk-source.js';
import type { RetainedSnapshot } from './retained-snapshots.js';

/**
 * One attempt to send a snapshot over one connection.
 *
 *   connecting --opened--> capturing --> offered
 *   offered --ack(next, credit)--> streaming --all sent--> ended --ack(received)--> over
 *
 * There are three kinds of backpressure: the receiver's credit (`ack.next + ack.credit`), the
 * connection's buffer and the throttle. The receiver chooses the first chunk, and its later
 * acknowledgements must not go backwards.
 */
export type SendOutcome =
  | { readonly type: 'delivered'; readonly meta: SnapshotMeta }
  /** The receiver rejected this snapshot, so it must not be retried. */
  | { readonly type: 'refused'; readonly text: string }
  /** The connection failed or timed out. Another connection can resume the stream. */
  | { readonly type: 'broken'; readonly text: string };

export interface SendAttemptOptions {
  readonly clusterId: bigint;
  readonly silenceTicksMax: number;
  readonly throttle: Throttle;
  /** Called once the connection is open. It must lead to a call of `offer` or `close`. */
  capture(): void;
}

type State = 'connecting' | 'capturing' | 'offered' | 'streaming' | 'ended' | 'over';

export class SendAttempt implements OutgoingEvents {
  readonly #options: SendAttemptOptions;
  readonly #done: (outcome: SendOutcome) => void;
  #state: State = 'connecting';
  #stream: OutgoingStream | null = null;
  #snapshot: RetainedSnapshot | null = null;
  #source: ChunkSource | null = null;
  /**
   * The first chunk that the receiver lacks, and the first one for which it has given no credit.
   */
  #next = 0;
  #limit = 0;
  #blocked = false;
  /** Whether the throttle has yet to resume this attempt. */
  #pausing = false;
  #silentTicks = 0;

  constructor(options: SendAttemptOptions, done: (outcome: SendOutcome) => void) {
    this.#options = options;
    this.#done = done;
  }

  /** Null until `offer` has accepted a snapshot. */
  get snapshot(): RetainedSnapshot | null {
    return this.#snapshot;
  }

  get #retained(): RetainedSnapshot {
    return assertDefined(this.#snapshot, 'a snapshot was offered');
  }

  get #meta(): SnapshotMeta {
    const { index, term, confState } = this.#retained.head;
    return { index, term, confState };
  }

  connect(open: (events: OutgoingEvents) => OutgoingStream): void {
    this.#stream = open(this);
  }

  opened(): void {
    if (this.#state !== 'connecting') return;
    this.#state = 'capturing';
    this.#options.capture();
  }

  /** Returns false if the attempt ended while the snapshot was being captured. */
  offer(snapshot: RetainedSnapshot): boolean {
    if (this.#state !== 'capturing') return false;
    this.#state = 'offered';
    this.#silentTicks = 0;
    this.#snapshot = snapshot;
    const { id, head, format } = snapshot;
    this.#send({
      type: 'snapshot-begin',
      snapshotId: id,
      format,
      clusterId: this.#options.clusterId,
      feature: head.feature,
      meta: this.#meta,
    });
    return true;
  }

  ack(frame: SnapshotAckFrame): void {
    if (this.#state === 'over' || this.#snapshot === null) return;
    if (frame.snapshotId !== this.#retained.id) {
      this.close('received an acknowledgement for a different snapshot');
      return;
    }
    this.#silentTicks = 0;
    if (frame.state === 'refused') this.#finish({ type: 'refused', text: frame.text });
    // The receiver may already have had the whole snapshot before this connection.
    else if (frame.state === 'received') this.#finish({ type: 'delivered', meta: this.#meta });
    else if (this.#state === 'offered') this.#begin(frame);
    else this.#advance(frame);
  }

  drained(): void {
    this.#blocked = false;
    this.#pump();
  }

  closed(reason: string): void {
    this.#stream = null;
    this.#finish({ type: 'broken', text: reason });
  }

  tick(): void {
    // A capture waits for this member's disk, and another attempt would only start it again.
    if (this.#state === 'over' || this.#state === 'capturing') return;
    if (++this.#silentTicks >= this.#options.silenceTicksMax) {
      this.close('timed out waiting for the receiver');
    }
  }

  #begin(frame: SnapshotAckFrame): void {
    this.#state = 'streaming';
    this.#next = frame.next;
    this.#limit = frame.next + frame.credit;
    const { rows, marks, chunkBytes } = this.#retained;
    const from = marks.before(frame.next);
    this.#source = new ChunkSource(rows, marks, from, chunkBytes, (failure) =>
      this.#onRows(failure),
    );
    this.#pump();
  }

  #advance(frame: SnapshotAckFrame): void {
    const sent = assertDefined(this.#source, 'a started stream has a source').number;
    if (frame.next < this.#next || frame.next > sent) {
      this.close(
        `invalid acknowledgement: the receiver moved from chunk ${this.#next} to ${frame.next}, with ${sent} sent`,
      );
      return;
    }
    this.#next = frame.next;
    this.#limit = Math.max(this.#limit, frame.next + frame.credit);
    this.#pump();
  }

  #onRows(failure: DiskFailure | null): void {
    if (failure === null) this.#pump();
    else this.close(`${failure.code}: ${failure.message}`);
  }

  #pump(): void {
    while (this.#state === 'streaming' && !this.#blocked && !this.#pausing) {
      const source = this.#source as ChunkSource;
      if (source.number >= this.#limit) return;
      const chunk = source.next();
      if (chunk === 'wait') return;
      if (chunk === 'end') this.#end(source);
      else if (chunk.number >= this.#next) {
        const { number, data, crc } = chunk;
        this.#send({ type: 'snapshot-chunk', snapshotId: this.#retained.id, number, crc, data });
        this.#pause(data.length);
      }
    }
  }

  #pause(bytes: number): void {
    let isSynchronous = true;
    this.#pausing = true;
    this.#options.throttle(bytes, () => {
      this.#pausing = false;
      if (!isSynchronous) this.#pump();
    });
    isSynchronous = false;
  }

  #end(source: ChunkSource): void {
    if (source.number < this.#next) {
      this.close(
        `the receiver requested chunk ${this.#next}, but the snapshot has ${source.number}`,
      );
      return;
    }
    this.#state = 'ended';
    const { rows, bytes, crc } = source.position;
    const chunks = source.number;
    this.#send({ type: 'snapshot-end', snapshotId: this.#retained.id, chunks, rows, bytes, crc });
  }

  #send(frame: Parameters<OutgoingStream['send']>[0]): void {
    if (this.#stream === null) return;
    // Set the flag first, so that a synchronous `drained` is not lost.
    this.#blocked = true;
    if (this.#stream.send(frame)) this.#blocked = false;
  }

  close(text: string): void {
    this.#finish({ type: 'broken', text });
  }

  #finish(outcome: SendOutcome): void {
    if (this.#state === 'over') return;
    this.#state = 'over';
    const stream = this.#stream;
    this.#stream = null;
    stream?.close(outcome.type === 'delivered' ? 'delivered' : outcome.text);
    // The callback may release the snapshot, so wait for any scan in flight.
    if (this.#source === null) this.#done(outcome);
    else this.#source.close(() => this.#done(outcome));
  }
}

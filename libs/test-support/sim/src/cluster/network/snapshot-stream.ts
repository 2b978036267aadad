/** Both ends of a snapshot stream between two members. */
import { assert } from '@conclave/base';
import type { PeerNetworkEvents } from '@conclave/member';
import type {
  IncomingEvents,
  IncomingStream,
  OutgoingEvents,
  OutgoingStream,
} from '@conclave/snapshot';
import type { SnapshotAckFrame } from '@conclave/wire';
import { Connection, type ConnectionPorts } from './connection.js';
import type { Host } from '../processes/host.js';

/** The receiving member. `network` is null unless it is listening. */
interface SnapshotTarget {
  readonly host: Host;
  readonly network: { readonly side: PeerNetworkEvents } | null;
}

/** The number of queued chunks at which the stream applies backpressure. */
const CHUNKS_QUEUED_MAX = 4;

export class SnapshotStream implements OutgoingStream {
  readonly #links: ConnectionPorts;
  readonly #sender: Host;
  readonly #events: OutgoingEvents;
  #connection: Connection | null = null;
  #receiver: IncomingEvents | null = null;
  #queued = 0;
  #isBehind = false;
  #isClosedHere = false;
  #isClosedThere = false;

  constructor(links: ConnectionPorts, sender: Host, events: OutgoingEvents) {
    this.#links = links;
    this.#sender = sender;
    this.#events = events;
  }

  /** Called when the receiver has accepted the hello. */
  connect(target: SnapshotTarget, from: bigint): void {
    if (this.#isClosedHere) return;
    const connection = new Connection(this.#links, this.#sender, target.host, {
      openerClosed: () => this.#closedHere('connection lost'),
      serverClosed: () => this.#closedThere('connection lost'),
    });
    this.#connection = connection;
    connection.there.send(() => {
      this.#receiver =
        target.network?.side.acceptSnapshot(from, this.#incoming(connection)) ?? null;
      if (this.#receiver === null) connection.break();
    });
    this.#events.opened();
  }

  giveUpUnlessConnected(): void {
    if (this.#connection === null) this.#closedHere('no answer');
  }

  send(frame: Parameters<OutgoingStream['send']>[0]): boolean {
    const connection = this.#connection;
    if (this.#isClosedHere || connection === null) return true;
    this.#queued++;
    // The data is only borrowed until this method returns.
    const copy = frame.type === 'snapshot-chunk' ? { ...frame, data: frame.data.slice() } : frame;
    connection.there.send(() => {
      if (!this.#isClosedThere && this.#receiver !== null) {
        if (copy.type === 'snapshot-begin') this.#receiver.begin(copy);
        else if (copy.type === 'snapshot-chunk') this.#receiver.chunk(copy);
        else this.#receiver.end(copy);
      }
      connection.back.send(() => this.#taken());
    });
    this.#isBehind ||= this.#queued >= CHUNKS_QUEUED_MAX;
    return !this.#isBehind;
  }

  close(reason: string): void {
    this.#connection?.break();
    this.#closedHere(reason);
  }

  #taken(): void {
    this.#queued--;
    if (!this.#isBehind || this.#queued > 0 || this.#isClosedHere) return;
    this.#isBehind = false;
    this.#events.drained();
  }

  #incoming(connection: Connection): IncomingStream {
    return {
      ack: (frame: SnapshotAckFrame) => {
        assert(frame.type === 'snapshot-ack', 'expected a snapshot-ack frame');
        connection.back.send(() => {
          if (!this.#isClosedHere) this.#events.ack(frame);
        });
      },
      close: (reason) => {
        connection.break();
        this.#closedThere(reason);
      },
    };
  }

  #closedHere(reason: string): void {
    if (this.#isClosedHere) return;
    this.#isClosedHere = true;
    this.#sender.scheduler.yieldTo(() => this.#events.closed(reason));
  }

  #closedThere(reason: string): void {
    if (this.#isClosedThere) return;
    this.#isClosedThere = true;
    this.#receiver?.closed(reason);
  }
}

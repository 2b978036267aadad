/**
 * A link in the simulated network. It replaces the sockets of `peer-links` and carries the
 * production frames of `call-mux` over a connection that can break, stall and build a backlog. Both
 * ends run production code, so a protocol error is a bug and ends the run.
 */
import { type CallHandler, assert, peerAt } from '@conclave/base';
import {
  MuxServer,
  MuxClient,
  type MuxClientEvents,
  type CallsOptions,
  type FrameSocketEvents,
  type MessageSocket,
} from '@conclave/call-mux';
import type { Coverage } from '../../coverage.js';
import { Connection, type ConnectionPorts } from './connection.js';
import type { Host } from '../processes/host.js';
import type { Pipe } from './network.js';

export interface LinkContext {
  readonly links: ConnectionPorts;
  readonly linkOptions: CallsOptions;
  readonly coverage: Coverage;
}

/**
 * Returns the production options, except that per-call limits are derived from `callCreditBytes`.
 */
export function linkOptions(callCreditBytes: number): CallsOptions {
  return {
    callCreditBytes,
    callBatchBytes: callCreditBytes,
    callBufferedBytesMax: callCreditBytes / 4,
    requestBytesMax: 64 * 1024 * 1024,
    responseBytesMax: 1024 * 1024 * 1024,
    callsMax: 100_000,
    linkBytesMax: 1024 * 1024 * 1024,
  };
}

export class CallLink {
  readonly connection: Connection;
  readonly opener: MuxClient;
  readonly answerer: MuxServer;
  readonly #openerEnd: SimSocket;

  constructor(
    context: LinkContext,
    opener: Host,
    server: Host,
    handler: CallHandler,
    events: MuxClientEvents,
  ) {
    const { links, linkOptions: options } = context;
    const connection = new Connection(links, opener, server, {
      openerClosed: () => near.lost(),
      serverClosed: () => far.lost(),
    });
    const { there, back } = connection;
    const fellBehind = (): void => context.coverage.count('link fell behind');
    const near = new SimSocket(connection, there, back, fellBehind);
    const far = new SimSocket(connection, back, there, fellBehind);
    const portsOf = ({ scheduler }: Host) => ({ scheduler, deadlines: null });
    this.connection = connection;
    this.opener = new MuxClient(near, options, events, portsOf(opener));
    const peer = peerAt(opener.name);
    const ended = (): void => undefined;
    this.answerer = new MuxServer(far, options, handler, peer, ended, portsOf(server));
    near.pair(far, this.opener);
    far.pair(near, this.answerer);
    this.#openerEnd = near;
    this.opener.useLinkFrames();
    this.answerer.useLinkFrames();
  }

  /** Closes the link from the opener's side. */
  close(reason: string): void {
    this.#openerEnd.close(reason);
  }
}

/** One end of a link. Bytes count as buffered until they arrive. */
class SimSocket implements MessageSocket {
  readonly rttMs = -1;
  isClosed = false;
  bufferedBytes = 0;
  readonly #connection: Connection;
  readonly #out: Pipe;
  readonly #in: Pipe;
  readonly #fellBehind: () => void;
  #other: SimSocket | null = null;
  #events: FrameSocketEvents | null = null;

  constructor(connection: Connection, out: Pipe, back: Pipe, fellBehind: () => void) {
    this.#connection = connection;
    this.#out = out;
    this.#in = back;
    this.#fellBehind = fellBehind;
  }

  pair(other: SimSocket, events: FrameSocketEvents): void {
    this.#other = other;
    this.#events = events;
  }

  send(bytes: Uint8Array): void {
    this.#send(bytes, false);
  }

  sendAndNotify(bytes: Uint8Array): void {
    this.#fellBehind();
    this.#send(bytes, true);
  }

  #send(bytes: Uint8Array, notifiesDrain: boolean): void {
    if (this.isClosed) return;
    this.bufferedBytes += bytes.length;
    this.#out.send(() => {
      this.bufferedBytes -= bytes.length;
      if (notifiesDrain) this.#in.send(() => !this.isClosed && this.#events?.drained());
      this.#other?.receive(bytes);
    });
  }

  receive(bytes: Uint8Array): void {
    if (!this.isClosed) this.#events?.message(bytes);
  }

  close(reason: string): void {
    if (this.isClosed) return;
    // Queued after all earlier sends.
    this.#out.send(() => this.#connection.break());
    this.#end(reason);
  }

  destroy(reason: string): void {
    assert(false, `a link between processes of ours: ${reason}`);
  }

  /** Called when this end notices that the connection is lost. */
  lost(): void {
    if (!this.isClosed) this.#end('connection lost');
  }

  #end(reason: string): void {
    this.isClosed = true;
    this.#events?.closed(reason, 'broken');
  }
}

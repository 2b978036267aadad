/**
 * The connections of a channel: the current one, and those that are draining. They flush into one
 * shared `OutBuffer` at the end of each event-loop iteration.
 */
import type { Duplex } from 'node:stream';

import { type ClientCallEvents, type Metadata, Status } from '@conclave/base';

import { DeadlineWheel } from '../deadlines.js';
import { OutBuffer } from '../http2/out-buffer.js';
import { Http2ClientCall } from './client-call.js';
import {
  type ConnectionOwner,
  Http2ClientConnection,
  type ClientConnectionOptions,
} from './client-connection.js';

export class ClientConnectionPool implements ConnectionOwner {
  readonly deadlines = new DeadlineWheel();
  readonly #options: ClientConnectionOptions;
  readonly #dialSocket: () => Duplex;
  readonly #connections = new Set<Http2ClientConnection>();
  #current: Http2ClientConnection | null = null;
  #out: OutBuffer | null = null;
  #dirty: Http2ClientConnection[] = [];
  readonly #flush = (): void => this.#flushConnections();

  constructor(options: ClientConnectionOptions, dialSocket: () => Duplex) {
    this.#options = options;
    this.#dialSocket = dialSocket;
  }

  open(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): Http2ClientCall {
    const connection = this.#connected();
    const call = new Http2ClientCall(method, metadata, timeoutMs, events, connection.streams);
    connection.streams.open(call);
    return call;
  }

  #connected(): Http2ClientConnection {
    if (this.#current !== null) return this.#current;
    const connection = new Http2ClientConnection(this.#dialSocket(), this.#options, this);
    this.#connections.add(connection);
    this.#current = connection;
    return connection;
  }

  left(connection: Http2ClientConnection): void {
    if (this.#current === connection) this.#current = null;
  }

  retryUnprocessed(call: Http2ClientCall, reason: string): void {
    if (!call.canRetry) {
      call.lost(Status.UNAVAILABLE, reason, 'unsent');
      return;
    }
    const next = this.#connected();
    call.resetForRetry(next.streams);
    next.streams.open(call);
  }

  closed(connection: Http2ClientConnection): void {
    this.#connections.delete(connection);
  }

  markDirty(connection: Http2ClientConnection): void {
    this.#dirty.push(connection);
    if (this.#dirty.length === 1) process.nextTick(this.#flush);
  }

  #flushConnections(): void {
    this.#out ??= new OutBuffer();
    const connections = this.#dirty;
    this.#dirty = [];
    for (const connection of connections) connection.flush(this.#out);
  }

  /** Closes all connections and ends their calls with this message. */
  close(text: string): void {
    for (const connection of this.#connections) connection.close(text);
  }
}

/**
 * The connections of a channel: the one that new calls go to, and those that end with their last call.
 *
 * Connections write at the end of a turn, one after the other, into one `OutBuffer`.
 */
import type { Duplex } from 'node:stream';

import { type ClientCallEvents, type Metadata, Status } from '@conclave/base';

import { DeadlineWheel } from '../deadlines.js';
import { OutBuffer } from '../http2/out-buffer.js';
import { DialledCall } from './client-call.js';
import {
  type ConnectionOwner,
  DialledConnection,
  type DialledOptions,
} from './client-connection.js';

export class Dialler implements ConnectionOwner {
  readonly deadlines = new DeadlineWheel();
  readonly #options: DialledOptions;
  readonly #dialSocket: () => Duplex;
  readonly #connections = new Set<DialledConnection>();
  #current: DialledConnection | null = null;
  #out: OutBuffer | null = null;
  #dirty: DialledConnection[] = [];
  readonly #flush = (): void => this.#flushConnections();

  constructor(options: DialledOptions, dialSocket: () => Duplex) {
    this.#options = options;
    this.#dialSocket = dialSocket;
  }

  open(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): DialledCall {
    const connection = this.#connected();
    const call = new DialledCall(method, metadata, timeoutMs, events, connection.streams);
    connection.streams.open(call);
    return call;
  }

  #connected(): DialledConnection {
    if (this.#current !== null) return this.#current;
    const connection = new DialledConnection(this.#dialSocket(), this.#options, this);
    this.#connections.add(connection);
    this.#current = connection;
    return connection;
  }

  left(connection: DialledConnection): void {
    if (this.#current === connection) this.#current = null;
  }

  notBegun(call: DialledCall, why: string): void {
    if (!call.mayBeginAgain) {
      call.lost(Status.UNAVAILABLE, why, 'unsent');
      return;
    }
    const next = this.#connected();
    call.beginAgain(next.streams);
    next.streams.open(call);
  }

  closed(connection: DialledConnection): void {
    this.#connections.delete(connection);
  }

  markDirty(connection: DialledConnection): void {
    this.#dirty.push(connection);
    if (this.#dirty.length === 1) process.nextTick(this.#flush);
  }

  #flushConnections(): void {
    this.#out ??= new OutBuffer();
    const connections = this.#dirty;
    this.#dirty = [];
    for (const connection of connections) connection.flush(this.#out);
  }

  /** Ends all calls with this text, and all connections. */
  close(text: string): void {
    for (const connection of this.#connections) connection.close(text);
  }
}

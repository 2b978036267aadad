/**
 * Limits the HTTP/1.1 requests that one event-loop iteration starts.
 *
 * A client opens a connection for each waiting request, and Node.js parses all ready connections in one
 * iteration. A renewal takes several iterations, so other requests wait for a later one if this one is long.
 * A rejection then closes its connection, and new connections wait in a queue.
 */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { ConnectionQueue } from './connection-queue.js';

/** The server is busy if the requests of one iteration span this time. */
const LONG_ITERATION_MS = 40;
const BUSY_MS = 1_000;
/** On a busy server, iterations are this short while an urgent request is late. */
const SHORT_ITERATION_MS = 4;
const LATE_MS = 300;
/** An older request is a stream, or has a slow client. */
const STREAM_MS = 3_000;
/** Renewals and monitoring never wait. Only its body shows whether a v2 `PUT` is a renewal. */
const URGENT =
  /^PUT \/v2\/keys|^\w+ \/(?:api\/renew|v3\w*\/(?:kv\/)?lease\/keepalive|health|livez|readyz|metrics|version)/;
const REQUEST_LINE_BYTES = 64;

export class Http1Backpressure {
  readonly #nowMs: () => number;
  readonly #queue: ConnectionQueue<Socket>;
  #iterationStartMs: number | null = null;
  #busyUntilMs = 0;
  /** At most one request of each connection. */
  #waiting = 0;
  /** The start times of the urgent requests in progress, oldest first. */
  readonly #urgent = new Map<EventEmitter, number>();

  constructor(start: (socket: Socket) => void, nowMs = (): number => performance.now()) {
    this.#nowMs = nowMs;
    this.#queue = new ConnectionQueue({
      nowMs,
      hasTime: () => this.#waiting === 0,
      start,
      left() {},
    });
  }

  /** Calls `start` now or in a later iteration. Requests that are not urgent keep their order. */
  schedule(
    { method, url }: Pick<IncomingMessage, 'method' | 'url'>,
    response: EventEmitter,
    start: () => void,
  ): void {
    if (URGENT.test(`${method} ${url}`)) {
      this.#urgent.set(response, this.#nowMs());
      response.once('close', () => this.#urgent.delete(response));
      return start();
    }
    if (this.#waiting === 0 && this.#hasTime()) return start();
    // Node.js runs the promises of one callback before the next, so their time counts too.
    const attempt = (): void => {
      if (!this.#hasTime()) return void setImmediate(attempt);
      this.#waiting--;
      start();
    };
    this.#waiting++;
    setImmediate(attempt);
  }

  #hasTime(): boolean {
    const nowMs = this.#nowMs();
    if (this.#iterationStartMs === null) {
      this.#iterationStartMs = nowMs;
      setImmediate(() => (this.#iterationStartMs = null));
    }
    const spentMs = nowMs - this.#iterationStartMs;
    if (spentMs > LONG_ITERATION_MS) this.#busyUntilMs = nowMs + BUSY_MS;
    if (spentMs <= SHORT_ITERATION_MS || nowMs >= this.#busyUntilMs) return true;
    return spentMs <= LONG_ITERATION_MS && !this.#hasLateRequest(nowMs);
  }

  #hasLateRequest(nowMs: number): boolean {
    for (const [response, startMs] of this.#urgent) {
      if (nowMs - startMs < STREAM_MS) return nowMs - startMs >= LATE_MS;
      this.#urgent.delete(response);
    }
    return false;
  }

  get isBusy(): boolean {
    return this.#nowMs() < this.#busyUntilMs;
  }

  /** Returns true if it takes a paused socket, which then starts later. */
  defers(socket: Socket): boolean {
    if (!this.isBusy && this.#queue.isEmpty) return false;
    const seen = socket.read() as Buffer | null;
    if (seen === null) return false;
    socket.unshift(seen);
    if (URGENT.test(seen.toString('latin1', 0, REQUEST_LINE_BYTES))) return false;
    this.#queue.add(socket);
    return true;
  }

  close(): void {
    this.#queue.close();
  }
}

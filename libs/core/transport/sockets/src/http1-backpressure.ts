/**
 * Limits the number of HTTP/1.1 connections that keep a server busy.
 *
 * A client opens a connection for each waiting request, and Node.js parses all ready connections in one
 * event-loop iteration. If iterations become long, a rejection therefore closes its connection, and new
 * connections wait in a queue. Open connections, such as those of renewals, then keep working.
 */
import type { Socket } from 'node:net';
import { ConnectionQueue } from './connection-queue.js';

/** The server is busy if the requests of one iteration span this time. */
const LONG_ITERATION_MS = 40;
const BUSY_MS = 1_000;
/** Renewals and monitoring never wait. */
const URGENT =
  /^\w+ \/(?:api\/renew|v3\w*\/(?:kv\/)?lease\/keepalive|health|livez|readyz|metrics|version)/;
const REQUEST_LINE_BYTES = 64;

export class Http1Backpressure {
  readonly #nowMs: () => number;
  readonly #queue: ConnectionQueue<Socket>;
  #iterationStartMs: number | null = null;
  #busyUntilMs = 0;

  constructor(start: (socket: Socket) => void, nowMs = (): number => performance.now()) {
    this.#nowMs = nowMs;
    this.#queue = new ConnectionQueue({ nowMs, start, left() {} });
  }

  requestReceived(): void {
    const nowMs = this.#nowMs();
    if (this.#iterationStartMs === null) {
      this.#iterationStartMs = nowMs;
      setImmediate(() => (this.#iterationStartMs = null));
    } else if (nowMs - this.#iterationStartMs > LONG_ITERATION_MS)
      this.#busyUntilMs = nowMs + BUSY_MS;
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

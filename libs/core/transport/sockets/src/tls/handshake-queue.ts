/**
 * The connections that wait for the start of their TLS handshake, which costs a signature.
 *
 * A client sends no deadline, and disconnects instead. Waiting sockets are therefore still read, so that
 * no handshake starts for a client that has left. If the queue is long, the newest connection goes
 * first, because the oldest would time out during its handshake.
 */
import type { Duplex } from 'node:stream';
import { ACCEPTS_PER_ITERATION } from '../listening-socket.js';

/** A handshake takes 1 to 5 ms if both sides use RSA keys. */
const STARTS_PER_ITERATION = 4;
/** The consecutive iterations that only accept connections. */
const SKIPS_MAX = 16;
const LONG_WAIT_MS = 500;
/** A socket is paused once it has sent this much. A ClientHello is usually below 2 KiB. */
const READ_BYTES_MAX = 16 * 1024;

interface Waiting<Socket> {
  readonly socket: Socket;
  readonly sinceMs: number;
  /** Pauses the socket, and returns its input to it. */
  stopReading(): void;
}

export interface HandshakeQueuePorts<Socket> {
  nowMs(): number;
  start(socket: Socket): void;
  /** The client has disconnected while it was waiting. */
  left(socket: Socket): void;
}

export class HandshakeQueue<Socket extends Duplex> {
  readonly #ports: HandshakeQueuePorts<Socket>;
  /** Oldest first. It includes up to `#left` sockets that were destroyed. */
  #waiting: Waiting<Socket>[] = [];
  #left = 0;
  /** In this iteration. */
  #arrivals = 0;
  #skips = 0;

  constructor(ports: HandshakeQueuePorts<Socket>) {
    this.#ports = ports;
  }

  add(socket: Socket): void {
    let seen = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      seen = Buffer.concat([seen, chunk]);
      if (seen.length >= READ_BYTES_MAX) socket.pause();
    };
    const onEnd = (): void => void socket.destroy();
    const onClose = (): void => {
      this.#left++;
      this.#ports.left(socket);
    };
    const stopReading = (): void => {
      socket.off('data', onData).off('end', onEnd).off('close', onClose).pause().unshift(seen);
    };
    socket.on('data', onData).on('end', onEnd).on('close', onClose).resume();
    this.#arrivals++;
    this.#waiting.push({ socket, sinceMs: this.#ports.nowMs(), stopReading });
    if (this.#waiting.length === 1) setImmediate(() => this.#startSome());
  }

  close(): void {
    for (const waiting of this.#waiting.splice(0)) {
      waiting.stopReading();
      waiting.socket.destroy();
    }
  }

  #startSome(): void {
    if (2 * this.#left > this.#waiting.length) {
      this.#waiting = this.#waiting.filter(({ socket }) => !socket.destroyed);
      this.#left = 0;
    }
    const waiting = this.#waiting;
    const isLong = this.#ports.nowMs() - (waiting[0]?.sinceMs ?? 0) > LONG_WAIT_MS;
    // The kernel's queue is first in, first out, so emptying it has priority.
    const isAccepting = this.#arrivals >= ACCEPTS_PER_ITERATION && this.#skips < SKIPS_MAX;
    let starts = isAccepting ? 0 : STARTS_PER_ITERATION;
    this.#skips = isAccepting ? this.#skips + 1 : 0;
    this.#arrivals = 0;
    while (starts > 0 && waiting.length > 0) {
      const next = (isLong ? waiting.pop() : waiting.shift()) as Waiting<Socket>;
      if (next.socket.destroyed) continue;
      starts--;
      next.stopReading();
      this.#ports.start(next.socket);
    }
    if (waiting.length > 0) setImmediate(() => this.#startSome());
  }
}

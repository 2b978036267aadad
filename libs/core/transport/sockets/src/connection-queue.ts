/**
 * The connections that wait for an expensive start, such as a TLS handshake.
 *
 * A client sends no deadline, and disconnects instead. Waiting sockets are therefore still read, so that
 * no work starts for a client that has left. While clients leave a long queue, the newest connection goes
 * first, because the oldest would time out before it is served. An address with no other waiting
 * connection has priority.
 */
import type { Duplex } from 'node:stream';
import { ACCEPTS_PER_ITERATION } from './accept-backlog.js';

/** A handshake takes 1 to 5 ms if both sides use RSA keys. */
const STARTS_PER_ITERATION = 4;
/** The consecutive iterations that only accept connections. */
const SKIPS_MAX = 2;
const LONG_WAIT_MS = 500;
/** The newest connection goes first for this long after a client has left a long wait. */
const NEWEST_FIRST_MS = 3_000;
/** A socket is paused once it has sent this much. A ClientHello is usually below 2 KiB. */
const READ_BYTES_MAX = 16 * 1024;

interface Waiting<Socket> {
  readonly socket: Socket;
  readonly sinceMs: number;
  /** Pauses the socket, and returns its input to it. */
  stopReading(): void;
}

export interface ConnectionQueuePorts<Socket> {
  nowMs(): number;
  /** Whether connections may start as fast as they are accepted. */
  hasTime?(): boolean;
  start(socket: Socket): void;
  /** The client has disconnected while it was waiting. */
  left(socket: Socket): void;
}

export class ConnectionQueue<
  Socket extends Duplex & { readonly remoteAddress?: string | undefined },
> {
  readonly #ports: ConnectionQueuePorts<Socket>;
  /** The first connection of each address, and the others, oldest first. Up to `#left` were destroyed. */
  #first: Waiting<Socket>[] = [];
  #others: Waiting<Socket>[] = [];
  /** The number of waiting connections of each address. */
  readonly #counts = new Map<string | undefined, number>();
  #left = 0;
  #newestFirstUntilMs = 0;
  /** The connections of this iteration. Only the next read shows whether a client has already left. */
  #arrivals: (Waiting<Socket> & { readonly isFirst: boolean })[] = [];
  #skips = 0;

  constructor(ports: ConnectionQueuePorts<Socket>) {
    this.#ports = ports;
  }

  get isEmpty(): boolean {
    return this.#ready + this.#arrivals.length === 0;
  }

  get #ready(): number {
    return this.#first.length + this.#others.length;
  }

  add(socket: Socket): void {
    const [sinceMs, address] = [this.#ports.nowMs(), socket.remoteAddress];
    let seen = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      seen = seen.length === 0 ? (chunk as typeof seen) : Buffer.concat([seen, chunk]);
      if (seen.length >= READ_BYTES_MAX) socket.pause();
    };
    const onEnd = (): void => void socket.destroy();
    const onClose = (): void => {
      const nowMs = this.#ports.nowMs();
      if (nowMs - sinceMs > LONG_WAIT_MS) this.#newestFirstUntilMs = nowMs + NEWEST_FIRST_MS;
      this.#left++;
      this.#count(address, -1);
      this.#ports.left(socket);
    };
    const stopReading = (): void => {
      this.#count(address, -1);
      socket.off('data', onData).off('end', onEnd).off('close', onClose).pause().unshift(seen);
    };
    socket.on('data', onData).on('end', onEnd).on('close', onClose).resume();
    if (this.isEmpty) setImmediate(() => this.#startSome());
    this.#arrivals.push({ socket, sinceMs, stopReading, isFirst: this.#count(address, 1) === 1 });
  }

  close(): void {
    for (const waiting of [this.#first, this.#others, this.#arrivals].flatMap((all) =>
      all.splice(0),
    )) {
      waiting.stopReading();
      waiting.socket.destroy();
    }
  }

  #count(address: string | undefined, change: number): number {
    const count = (this.#counts.get(address) ?? 0) + change;
    if (count > 0) this.#counts.set(address, count);
    else this.#counts.delete(address);
    return count;
  }

  #startSome(): void {
    if (2 * this.#left > this.#ready) {
      this.#first = this.#first.filter(({ socket }) => !socket.destroyed);
      this.#others = this.#others.filter(({ socket }) => !socket.destroyed);
      this.#left = 0;
    }
    const nowMs = this.#ports.nowMs();
    // The kernel's queue is first in, first out, so emptying it has priority.
    const isAccepting = this.#arrivals.length >= ACCEPTS_PER_ITERATION && this.#skips < SKIPS_MAX;
    let starts = isAccepting ? 0 : STARTS_PER_ITERATION;
    if (this.#ports.hasTime?.() === true) starts = ACCEPTS_PER_ITERATION;
    this.#skips = isAccepting ? this.#skips + 1 : 0;
    while (starts > 0 && this.#ready > 0) {
      // The last start is reserved, so that new addresses cannot starve the others.
      const isReserved = starts === 1 && this.#others.length > 0;
      const waiting = this.#first.length === 0 || isReserved ? this.#others : this.#first;
      const isLong = nowMs - (waiting[0]?.sinceMs ?? 0) > LONG_WAIT_MS;
      const next = (
        isLong && nowMs < this.#newestFirstUntilMs ? waiting.pop() : waiting.shift()
      ) as Waiting<Socket>;
      if (next.socket.destroyed) continue;
      starts--;
      next.stopReading();
      this.#ports.start(next.socket);
    }
    for (const one of this.#arrivals.splice(0))
      (one.isFirst ? this.#first : this.#others).push(one);
    if (!this.isEmpty) setImmediate(() => this.#startSome());
  }
}

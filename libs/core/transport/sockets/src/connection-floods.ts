/** Applies `AcceptBacklog` to a listening socket, and reports a flood with its busiest client. */
import type { Server, Socket } from 'node:net';
import { OverloadReport, type Probe } from '@conclave/base';
import { ACCEPTS_PER_ITERATION, AcceptBacklog } from './accept-backlog.js';
import { remoteIp } from './peer-identity.js';

/** The interval of reports. A short queue also grows again at this interval if no connections arrive. */
const POLL_MS = 500;
const DISCARDS_PER_ITERATION = 256;

type NativeServer = Server & { _handle?: { listen(backlog: number): void } | null };

export class ConnectionFloods {
  readonly #backlog: AcceptBacklog;
  readonly #report: OverloadReport;
  readonly #discard: () => boolean;
  readonly #onClose: (this: Socket) => void;
  /** The connections of each address since the last poll. They are a sample of those that were dropped. */
  readonly #counts = new Map<string, number>();
  #batch = 0;
  /** No connection has arrived since the last poll. */
  #isIdle = false;
  #poller: NodeJS.Timeout | undefined;

  /** `discard` costs a fraction of a `Socket`. See `SocketCalls.discardConnection`. */
  constructor(server: NativeServer, probe: Probe, discard: () => boolean) {
    this.#discard = discard;
    const backlog = (this.#backlog = new AcceptBacklog((size) => {
      server._handle?.listen(size);
      this.#poller ??= setInterval(() => this.#poll(), POLL_MS).unref();
    }));
    this.#report = new OverloadReport(probe, 'connection');
    this.#onClose = function () {
      if (this.bytesRead > 0 && this.bytesWritten === 0) backlog.unanswered++;
    };
  }

  /** Records a new connection, and returns false if it must be closed. */
  admit(socket: Socket): boolean {
    if (this.#batch++ === 0) setImmediate(() => this.#endBatch());
    this.#isIdle = false;
    if (this.#backlog.isDiscarding) return false;
    socket.on('close', this.#onClose);
    const address = this.#backlog.isDropping ? remoteIp(socket) : undefined;
    if (address !== undefined) this.#counts.set(address, (this.#counts.get(address) ?? 0) + 1);
    return true;
  }

  #endBatch(): void {
    let isFull = this.#batch >= ACCEPTS_PER_ITERATION;
    for (let i = 0; this.#backlog.isDiscarding && isFull && i < DISCARDS_PER_ITERATION; i++)
      isFull = this.#discard();
    this.#backlog.batchEnded(this.#batch, isFull, performance.now());
    this.#batch = 0;
  }

  #poll(): void {
    const nowMs = performance.now();
    if (this.#isIdle) this.#endBatch();
    this.#isIdle = true;
    const isReported = this.#report.update(nowMs, this.#counts.size > 0 ? this.#counts : null);
    if (this.#counts.size > 0) this.#report.warn(nowMs, 'dropped new connections');
    this.#counts.clear();
    if (isReported || this.#backlog.isShort) return;
    clearInterval(this.#poller);
    this.#poller = undefined;
  }
}

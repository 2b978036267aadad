/**
 * Limits the input that one event-loop iteration processes, across all connections of a server.
 *
 * Node.js reads up to 2 MiB from each ready socket before it runs anything else. Under a high load,
 * that takes seconds, while Raft's messages and the calls in progress wait. Input beyond the budget
 * therefore stays in its paused socket, and such sockets take turns in later iterations.
 *
 * Connections that rarely start calls have a budget of their own, so their renewals and flow-control
 * frames do not wait for a turn.
 */
import type { Readable } from 'node:stream';
import { Fifo, TimeBudget } from '@conclave/base';

/** For one connection. */
export const CALLS_PER_ITERATION = 512;
/** A smaller read has emptied the socket. This is the size of a full TLS record. */
const FULL_READ_BYTES = 16 * 1024;
/** A connection is quiet if it has started no call for this long. */
const QUIET_MS = 500;

export class InputPacer {
  readonly #nowMs: () => number;
  readonly #busy = new TimeBudget();
  readonly #quiet = new TimeBudget();
  readonly #paused = new Fifo<Readable>();
  /** The socket whose turn it is. */
  #current: Readable | null = null;
  #iteration = 0;
  #isScheduled = false;

  constructor(nowMs = (): number => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Passes the input of `socket` to `process`, in order. That returns the number of calls that it has started. */
  read(socket: Readable, process: (chunk: Buffer) => number): void {
    let calledMs = Number.NEGATIVE_INFINITY;
    let [calls, iteration] = [0, 0];
    socket.on('data', (chunk: Buffer) => {
      const startMs = this.#nowMs();
      const hasTurn = this.#current === socket;
      const budget = hasTurn || startMs - calledMs < QUIET_MS ? this.#busy : this.#quiet;
      if (iteration !== this.#iteration) [calls, iteration] = [0, this.#iteration];
      if (!hasTurn && (budget.isSpent || calls >= CALLS_PER_ITERATION)) {
        socket.pause().unshift(chunk);
        return this.#paused.push(socket);
      }
      const started = process(chunk);
      const endMs = this.#nowMs();
      if (started > 0) calledMs = endMs;
      if (chunk.length >= FULL_READ_BYTES) calls += started;
      if (budget.spend(endMs - startMs, endMs) || calls > 0) this.#schedule();
    });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => this.#nextIteration());
  }

  #nextIteration(): void {
    this.#isScheduled = false;
    this.#iteration++;
    this.#busy.renew(this.#nowMs());
    this.#quiet.renew(this.#nowMs());
    while (this.#paused.length > 0 && !this.#busy.isSpent) {
      const socket = (this.#current = this.#paused.shift() as Readable);
      // This emits the buffered input synchronously.
      for (let left = socket.readableLength; left > 0;)
        left -= (socket.read() as Buffer | null)?.length ?? left;
      socket.resume();
    }
    this.#current = null;
  }
}

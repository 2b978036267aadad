/**
 * Limits the calls that one connection starts per event-loop iteration. Node.js reads up to 2 MiB
 * from a socket before it turns to the next one, which can be more than 10,000 calls.
 */
import type { Readable } from 'node:stream';

export const CALLS_PER_ITERATION = 512;
/** A smaller read has emptied the socket. This is the size of a full TLS record. */
const FULL_READ_BYTES = 16 * 1024;

export class InputPacer {
  readonly #socket: Pick<Readable, 'pause' | 'resume'>;
  /** The calls that full reads have started in this iteration. */
  #calls = 0;

  constructor(socket: Pick<Readable, 'pause' | 'resume'>) {
    this.#socket = socket;
  }

  /** Records a read of `bytes` that started `calls` calls. */
  onRead(bytes: number, calls: number): void {
    if (bytes < FULL_READ_BYTES || calls === 0) return;
    if (this.#calls === 0) setImmediate(() => this.#endIteration());
    this.#calls += calls;
    if (this.#calls >= CALLS_PER_ITERATION) this.#socket.pause();
  }

  #endIteration(): void {
    if (this.#calls >= CALLS_PER_ITERATION) this.#socket.resume();
    this.#calls = 0;
  }
}

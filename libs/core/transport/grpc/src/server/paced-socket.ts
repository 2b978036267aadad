/** Passes the input of a socket to its connection when the overload control allows it. */
import type { Readable } from 'node:stream';
import { announcePart } from '@conclave/base';
import { type InputScheduler, PacedConnection, type PacedTransport } from '@conclave/overload';

/** A read that leaves input in the kernel is a multiple of this, the size of a full TLS record. */
const FULL_READ_BYTES = 16 * 1024;
/** A paused socket reads about this much more, without reporting it. */
const READ_AHEAD_BYTES = 64 * 1024;

export interface InputReceiver extends Pick<PacedTransport, 'isSuspendable' | 'setSuspended'> {
  readonly peer: { readonly address: string };
  readonly callsOpened: number;
  /** Processes the start of `chunk`, and returns its length. If `isLate`, the rest may cancel its calls. */
  process(chunk: Buffer, isLate: boolean): number;
}

export class PacedSocket implements PacedTransport {
  readonly address: string;
  unread: PacedTransport['unread'] = 'none';
  readonly #socket: Readable;
  readonly #receiver: InputReceiver;
  readonly #input: InputScheduler;
  readonly #paced: PacedConnection;
  /** The input of the next read. While it is small, the socket keeps reading, so that all of it counts. */
  readonly #chunks: Buffer[] = [];
  /** Includes the part that has been read, which the rest retains. */
  #chunksBytes = 0;
  #countedBytes = 0;
  #isFullRead = false;

  static attach(socket: Readable, receiver: InputReceiver, input: InputScheduler): PacedConnection {
    const paced = new PacedSocket(socket, receiver, input);
    socket.on('data', (chunk: Buffer) => paced.#received(chunk));
    socket.on('close', () => input.suspensions.closed(paced));
    return paced.#paced;
  }

  private constructor(socket: Readable, receiver: InputReceiver, input: InputScheduler) {
    this.address = receiver.peer.address;
    this.#socket = socket;
    this.#receiver = receiver;
    this.#input = input;
    this.#paced = new PacedConnection(input, this);
  }

  get isSuspendable(): boolean {
    return this.#receiver.isSuspendable;
  }

  setSuspended(isSuspended: boolean): void {
    this.#receiver.setSuspended(isSuspended);
  }

  close(): void {
    this.#socket.destroy();
    this.#chunks.length = this.#chunksBytes = 0;
    this.#count();
  }

  #received(chunk: Buffer): void {
    announcePart(chunk.length);
    this.#chunksBytes += chunk.length;
    this.#isFullRead = chunk.length % FULL_READ_BYTES === 0;
    if (this.#chunks.push(chunk) === 1 && !this.#paced.received()) return;
    if (this.#chunksBytes >= FULL_READ_BYTES) this.#socket.pause();
    this.#count();
  }

  #count(): void {
    const aheadBytes = this.#socket.isPaused() ? READ_AHEAD_BYTES : 0;
    const bytes = this.#chunks.length === 0 ? 0 : this.#chunksBytes + aheadBytes;
    const change = bytes - this.#countedBytes;
    this.#countedBytes = bytes;
    this.#input.countUnread(change);
  }

  read(isLate: boolean): number {
    const [socket, receiver, chunks] = [this.#socket, this.#receiver, this.#chunks];
    // A paused socket keeps reading until its buffer is full. This emits that input as one chunk.
    if (socket.readableLength > 0 && socket.isPaused() && this.unread !== 'buffered') socket.read();
    const chunk = chunks.length === 1 ? (chunks.pop() as Buffer) : Buffer.concat(chunks.splice(0));
    const { callsOpened } = receiver;
    const bytes = receiver.process(chunk, isLate);
    if (bytes < chunk.length) {
      chunks.push(chunk.subarray(bytes));
      this.unread = 'buffered';
      socket.pause();
    } else {
      const isLikely = this.#isFullRead || socket.readableLength > 0;
      [this.#chunksBytes, this.unread] = [0, isLikely ? 'likely' : 'none'];
      if (socket.isPaused()) socket.resume();
    }
    this.#count();
    return receiver.callsOpened - callsOpened;
  }
}

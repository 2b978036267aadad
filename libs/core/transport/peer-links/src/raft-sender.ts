/**
 * Writes Raft messages to one connection, so that a large entry does not delay heartbeats.
 *
 * A message with a large entry is sent in fragments, at the speed of the connection. Meanwhile,
 * later appends, proposals and snapshots wait in a queue, which preserves their order. All other
 * messages are sent between the fragments. Raft tolerates any reordering.
 */
import { Fifo, allocateBytes } from '@conclave/base';
import type { MessageSocket } from '@conclave/call-mux';
import {
  DecodeError,
  LARGE_ENTRY_BYTES,
  MessageType,
  type RaftFrameHeader,
  type RaftMessage,
  encodeRaftFrameChunks,
  encodeRaftFrames,
} from '@conclave/wire';
import type { LinkOptions } from './options.js';

/** The limit on fragments that the operating system has not yet accepted. */
const WRITES_MAX = 4;

interface FragmentedFrame {
  readonly size: number;
  readonly fragments: Iterator<Uint8Array>;
}

export class RaftSender {
  readonly socket: MessageSocket;
  readonly #header: RaftFrameHeader;
  readonly #options: LinkOptions;
  readonly #queue = new Fifo<Uint8Array | FragmentedFrame>();
  /** The sizes of the whole and the fragmented frames in the queue. */
  #wholeBytes = 0;
  #fragmentedBytes = 0;
  #writes = 0;

  constructor(socket: MessageSocket, header: RaftFrameHeader, options: LinkOptions) {
    this.socket = socket;
    this.#header = header;
    this.#options = options;
  }

  /** Returns the number of messages that were dropped. Entries must not be modified afterwards. */
  send(messages: readonly RaftMessage[]): number {
    const { peerBufferedBytesMax, peerMessagesMax } = this.#options;
    const { bufferedBytes } = this.socket;
    if (bufferedBytes > peerBufferedBytesMax || messages.length > peerMessagesMax) {
      return messages.length;
    }
    const isIdle = this.#queue.length === 0;
    if (isIdle && !messages.some(isLarge)) {
      this.#sendNow(messages);
      return 0;
    }
    this.#sendNow(messages.filter((m) => !isOrdered(m)));
    let dropped = 0;
    for (const m of messages) if (isOrdered(m) && !this.#enqueue(m)) dropped++;
    this.#pump();
    return dropped;
  }

  /** Call this on the socket's `drained` event. */
  drained(): void {
    this.#writes--;
    this.#pump();
  }

  #sendNow(messages: readonly RaftMessage[]): void {
    for (const frame of encodeRaftFrames(this.#header, messages)) this.socket.send(frame);
  }

  /** Returns false if the queue is full. */
  #enqueue(m: RaftMessage): boolean {
    if (isLarge(m)) {
      if (this.#fragmentedBytes > this.#options.raftPayloadBytesMax) return false;
      const chunks = encodeRaftFrameChunks(this.#header, m);
      const size = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
      this.#fragmentedBytes += size;
      this.#queue.push({ size, fragments: fragmentsOf(chunks, size) });
      return true;
    }
    if (this.#wholeBytes > this.#options.peerBufferedBytesMax) return false;
    for (const frame of encodeRaftFrames(this.#header, [m])) {
      this.#wholeBytes += frame.length;
      this.#queue.push(frame);
    }
    return true;
  }

  #pump(): void {
    for (let head = this.#queue.peek(); head !== undefined; head = this.#queue.peek()) {
      if (head instanceof Uint8Array) {
        this.socket.send(head);
        this.#wholeBytes -= head.length;
      } else if (this.#sendFragments(head)) this.#fragmentedBytes -= head.size;
      else return;
      this.#queue.shift();
    }
  }

  /** Returns true once the last fragment has been sent. */
  #sendFragments({ fragments }: FragmentedFrame): boolean {
    while (this.#writes < WRITES_MAX) {
      const next = fragments.next();
      if (next.done === true) return true;
      this.#writes++;
      this.socket.sendAndNotify(next.value);
    }
    return false;
  }
}

function isLarge({ entries }: RaftMessage): boolean {
  return entries.some(({ data }) => data.length > LARGE_ENTRY_BYTES);
}

function isOrdered({ type }: RaftMessage): boolean {
  const { APPEND, PROPOSE, SNAPSHOT } = MessageType;
  return type === APPEND || type === PROPOSE || type === SNAPSHOT;
}

const FRAGMENT = 0x80;
const HEADER_BYTES = 5;
const DATA_BYTES_MAX = 256 * 1024;

/**
 * Splits a large Raft frame into WebSocket messages, so that other frames can be sent between them.
 *
 *   fragment: 0x80 | the size of the frame (4 bytes, little-endian) | the next bytes of the frame
 *
 * The first byte of a whole frame is its format number, which is lower. A connection carries the
 * fragments of one frame at a time, in order.
 *
 * Yields the fragments of the frame that consists of `chunks`, copying each one on demand.
 */
export function* fragmentsOf(chunks: readonly Uint8Array[], size: number): Generator<Uint8Array> {
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += DATA_BYTES_MAX) {
      const data = chunk.subarray(at, at + DATA_BYTES_MAX);
      const fragment = Buffer.allocUnsafe(HEADER_BYTES + data.length);
      fragment[0] = FRAGMENT;
      fragment.writeUInt32LE(size, 1);
      fragment.set(data, HEADER_BYTES);
      yield fragment;
    }
  }
}

export class RaftFrameAssembler {
  readonly #frameBytesMax: number;
  /** The incomplete frame, of which `#filled` bytes have arrived. */
  #frame: Uint8Array | null = null;
  #filled = 0;

  constructor(frameBytesMax: number) {
    this.#frameBytesMax = frameBytesMax;
  }

  /** Returns the frame that `message` is or completes, or null. Throws `DecodeError`. */
  push(message: Uint8Array): Uint8Array | null {
    if (message[0] !== FRAGMENT) return message;
    if (message.length <= HEADER_BYTES) throw new DecodeError('a fragment has no data');
    const size = new DataView(message.buffer, message.byteOffset).getUint32(1, true);
    if (size > this.#frameBytesMax) {
      throw new DecodeError(`a frame of ${size} bytes exceeds the limit of ${this.#frameBytesMax}`);
    }
    const frame = (this.#frame ??= allocateBytes(size));
    const data = message.subarray(HEADER_BYTES);
    if (size !== frame.length || this.#filled + data.length > size) {
      throw new DecodeError(`a fragment does not fit its frame of ${frame.length} bytes`);
    }
    frame.set(data, this.#filled);
    this.#filled += data.length;
    if (this.#filled < size) return null;
    this.#frame = null;
    this.#filled = 0;
    return frame;
  }
}

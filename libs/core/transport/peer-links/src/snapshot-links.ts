/**
 * Transports snapshots, each on its own connection, so that they never delay heartbeats.
 *
 * This file only carries frames. The sender and receiver handle order, flow control, hashes and
 * resumption. After a disconnect, the sender opens a new stream and the receiver selects the next
 * chunk.
 */
import { readFrames } from '@conclave/call-mux';
import {
  type Hello,
  type LinkFrame,
  type SnapshotAckFrame,
  type SnapshotBeginFrame,
  type SnapshotChunkFrame,
  type SnapshotEndFrame,
  encodeLinkFrames,
} from '@conclave/wire';
import { Dialer } from './dialer.js';
import type { FrameSocket, FrameSocketEvents } from './frame-socket.js';
import type { LinkOptions } from './options.js';
import { type PeerLinksPorts, memberTarget } from './peer-links.js';

/** The sending end. Frames sent before `opened` or after `closed` are dropped. */
export interface SnapshotStreamSender {
  /** Returns false if the socket's buffer is full. The caller should then wait for `drained`. */
  send(frame: SnapshotBeginFrame | SnapshotChunkFrame | SnapshotEndFrame): boolean;
  close(reason: string): void;
}

export interface SnapshotSenderEvents {
  opened(): void;
  ack(frame: SnapshotAckFrame): void;
  drained(): void;
  /** The final event. It is called once, even if the connection was never established. */
  closed(reason: string): void;
}

/** The receiving end. */
export interface SnapshotStreamReceiver {
  ack(frame: SnapshotAckFrame): void;
  close(reason: string): void;
}

export interface SnapshotReceiverEvents {
  begin(frame: SnapshotBeginFrame): void;
  /** `data` is a view that pins its socket message. Its checksum has been verified. */
  chunk(frame: SnapshotChunkFrame): void;
  end(frame: SnapshotEndFrame): void;
  closed(reason: string): void;
}

/** Creates the receiver for an accepted stream. */
export type SnapshotAcceptor = (
  from: bigint,
  stream: SnapshotStreamReceiver,
) => SnapshotReceiverEvents;

/** The socket buffer size, two chunks, above which `send` returns false. */
const BUFFERED_BYTES_MAX = 2 * 1024 * 1024;

export class SnapshotLinks {
  readonly #options: LinkOptions;
  readonly #ports: PeerLinksPorts;
  readonly #accept: SnapshotAcceptor;
  readonly #incoming = new Map<bigint, FrameSocket>();
  readonly #outgoing = new Set<OutgoingStream>();

  constructor(options: LinkOptions, ports: PeerLinksPorts, accept: SnapshotAcceptor) {
    this.#options = options;
    this.#ports = ports;
    this.#accept = accept;
  }

  /** Opens a stream to a peer. Tries each URL once, in order. */
  open(to: bigint, urls: readonly string[], events: SnapshotSenderEvents): SnapshotStreamSender {
    const release = (): void => void this.#outgoing.delete(stream);
    const stream = new OutgoingStream(this.#options, this.#ports, { to, urls, release }, events);
    this.#outgoing.add(stream);
    return stream;
  }

  /** Takes ownership of a `/raft/snapshot` connection, which replaces the peer's previous one. */
  accepted(socket: FrameSocket, hello: Hello): FrameSocketEvents {
    const from = hello.from;
    const older = this.#incoming.get(from);
    this.#incoming.set(from, socket);
    older?.destroy('replaced by a newer snapshot stream from the same peer');
    let last: { readonly frame: SnapshotAckFrame; readonly sentMs: number } | null = null;
    const ack = (frame: SnapshotAckFrame): void => {
      last = { frame, sentMs: this.#ports.clock.monotonicMs() };
      socket.send(encodeLinkFrames([frame]));
    };
    // The sender times out without acknowledgements, however slowly a chunk arrives.
    socket.onProgress = (nowMs) => {
      if (last?.frame.state !== 'receiving') return;
      if (nowMs - last.sentMs >= this.#options.pingMs) ack(last.frame);
    };
    const events = this.#accept(from, { ack, close: (reason) => socket.close(reason) });
    return {
      message: (bytes) => {
        const frames = readFrames(socket, bytes);
        for (const frame of frames) if (!socket.isClosed) deliver(socket, events, frame);
      },
      drained() {},
      closed: (reason) => {
        if (this.#incoming.get(from) === socket) this.#incoming.delete(from);
        events.closed(reason);
      },
    };
  }

  close(reason: string): void {
    for (const stream of [...this.#outgoing]) stream.close(reason);
    for (const socket of [...this.#incoming.values()]) socket.close(reason);
  }
}

function deliver(socket: FrameSocket, events: SnapshotReceiverEvents, frame: LinkFrame): void {
  if (frame.type === 'snapshot-begin') events.begin(frame);
  else if (frame.type === 'snapshot-chunk') events.chunk(frame);
  else if (frame.type === 'snapshot-end') events.end(frame);
  else socket.destroy(`unexpected ${frame.type} frame in a snapshot stream`);
}

class OutgoingStream implements SnapshotStreamSender {
  readonly #dialer: Dialer;
  readonly #events: SnapshotSenderEvents;
  readonly #release: () => void;
  #socket: FrameSocket | null = null;
  #closed = false;

  constructor(
    options: LinkOptions,
    ports: PeerLinksPorts,
    target: { readonly to: bigint; readonly urls: readonly string[]; release(): void },
    events: SnapshotSenderEvents,
  ) {
    const { to, urls } = target;
    this.#events = events;
    this.#release = target.release;
    let untried = urls.length;
    const failed = (text: string): string => {
      if (--untried <= 0) this.close(text);
      return text;
    };
    const peer = memberTarget(options, ports, to, '/raft/snapshot');
    this.#dialer = new Dialer(options, ports, peer, urls, {
      up: (socket, response) => {
        const error = ports.validateHelloResponse(response, to);
        return error === null ? this.#up(socket) : failed(error);
      },
      refused: (code, text) => failed(`${code}: ${text}`),
      failed,
    });
  }

  #up(socket: FrameSocket): FrameSocketEvents {
    this.#socket = socket;
    queueMicrotask(() => !this.#closed && this.#events.opened());
    return {
      message: (bytes) => {
        for (const frame of readFrames(socket, bytes)) {
          if (this.#closed) return;
          if (frame.type === 'snapshot-ack') this.#events.ack(frame);
          else socket.destroy(`expected an acknowledgement, got a ${frame.type} frame`);
        }
      },
      drained: () => !this.#closed && this.#events.drained(),
      closed: (reason) => this.close(reason),
    };
  }

  send(frame: SnapshotBeginFrame | SnapshotChunkFrame | SnapshotEndFrame): boolean {
    if (this.#socket === null || this.#closed) return true;
    const bytes = encodeLinkFrames([frame]);
    if (this.#socket.bufferedBytes + bytes.length <= BUFFERED_BYTES_MAX) {
      this.#socket.send(bytes);
      return true;
    }
    this.#socket.sendAndNotify(bytes);
    return false;
  }

  close(reason: string): void {
    if (this.#closed) return;
    this.#closed = true;
    // Deferred, because this may run inside a dialer callback.
    queueMicrotask(() => this.#dialer.close(reason));
    this.#release();
    this.#events.closed(reason);
  }
}

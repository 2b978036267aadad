/**
 * A client of the peer port that writes raw WebSocket frames, so that a test controls every bit.
 */
import { type Socket, connect } from 'node:net';
import { concatBytes, crc32c, encodeUtf8 } from '@conclave/base';
import { type Hello, type LinkFrame, decodeLinkFrames, encodeLinkFrames } from '@conclave/wire';

export type PeerPath = '/raft' | '/raft/snapshot' | '/link';

const LINK_VERSION = 11;
/** Each message ends with the checksum of all messages so far, in hexadecimal. */
const CHECKSUM_BYTES = 8;
const MASKED = 0x80;
/** The first byte of a frame: FIN and the opcode. */
export const BINARY = 0x82;
export const TEXT = 0x81;
export const PING = 0x89;
export const CLOSE = 0x88;

const UPGRADE = (path: string, extra: string): string =>
  `GET ${path} HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
  `conclave-link-version: ${LINK_VERSION}\r\n` +
  `Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n${extra}\r\n`;

/** Builds a client frame with a zero mask. `announced` can differ from the real payload length. */
export function wsFrame(
  first: number,
  payload: Uint8Array,
  announced = payload.length,
): Uint8Array {
  const header = Buffer.alloc(14);
  header[0] = first;
  let at = 2;
  if (announced < 126) header[1] = MASKED | announced;
  else if (announced < 65_536) {
    header[1] = MASKED | 126;
    at = header.writeUInt16BE(announced, 2);
  } else {
    header[1] = MASKED | 127;
    at = header.writeBigUInt64BE(BigInt(announced), 2);
  }
  return concatBytes([header.subarray(0, at + 4), payload]);
}

/** Builds a frame without a mask, which only servers may send. */
export function unmasked(first: number, payload: Uint8Array): Uint8Array {
  return concatBytes([Uint8Array.of(first, payload.length), payload]);
}

export class RawPeer {
  readonly socket: Socket;
  /** Resolves when the connection closes. */
  readonly closed: Promise<void>;
  /** All received bytes, including the HTTP headers. */
  received: Buffer = Buffer.alloc(0);
  #checksum = 0;

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.on('error', () => undefined);
    socket.on('data', (bytes) => {
      this.received = Buffer.concat([this.received, bytes]);
    });
    this.closed = new Promise((resolve) => socket.once('close', () => resolve()));
  }

  /** Connects and requests the upgrade. Resolves on the first response bytes, or on close. */
  static async open(peerUrl: string, path: string, headers = ''): Promise<RawPeer> {
    const { hostname, port } = new URL(peerUrl);
    const socket = connect(Number(port), hostname);
    const peer = new RawPeer(socket);
    socket.write(UPGRADE(path, headers));
    await Promise.race([new Promise((done) => socket.once('data', done)), peer.closed]);
    return peer;
  }

  get upgraded(): boolean {
    return this.received.toString('latin1').startsWith('HTTP/1.1 101');
  }

  /** The link frames of all unfragmented messages received so far. */
  get frames(): LinkFrame[] {
    const end = this.received.indexOf('\r\n\r\n');
    const frames: LinkFrame[] = [];
    let at = end < 0 ? this.received.length : end + 4;
    while (at + 2 <= this.received.length) {
      const first = this.received[at] as number;
      let length = (this.received[at + 1] as number) & 0x7f;
      at += 2;
      if (length === 126) {
        length = this.received.readUInt16BE(at);
        at += 2;
      } else if (length === 127) {
        length = Number(this.received.readBigUInt64BE(at));
        at += 8;
      }
      if (at + length > this.received.length) break;
      if (first === BINARY) {
        const message = this.received.subarray(at, at + length - CHECKSUM_BYTES);
        frames.push(...decodeLinkFrames(new Uint8Array(message)));
      }
      at += length;
    }
    return frames;
  }

  raw(...chunks: readonly Uint8Array[]): this {
    for (const chunk of chunks) if (!this.socket.destroyed) this.socket.write(chunk);
    return this;
  }

  send(bytes: Uint8Array): this {
    this.#checksum = crc32c(bytes, this.#checksum);
    const digits = encodeUtf8(this.#checksum.toString(16).padStart(CHECKSUM_BYTES, '0'));
    return this.raw(wsFrame(BINARY, concatBytes([bytes, digits])));
  }

  hello(hello: Hello): this {
    return this.send(encodeLinkFrames([hello]));
  }

  destroy(): void {
    this.socket.destroy();
  }
}

/** The dialing end of a link without a `Dialer`, so that a test chooses every message. */
import { type Hello, encodeLinkFrames } from '@conclave/wire';
import { type ClientOptions, WebSocket } from 'ws';
import { readHelloResponse } from '../handshake.js';
import { LINK_VERSION_HEADER, LINK_VERSION_MAX } from '../link-version.js';
import { CHECKSUM_BYTES, MessageChecksums } from '../message-checksums.js';

export interface RawLink {
  readonly ws: WebSocket;
  readonly response: ReturnType<typeof readHelloResponse>;
  /** Resolves with the reason. */
  readonly closed: Promise<string>;
  /** Sends a message with its checksum. */
  readonly send: (bytes: Uint8Array) => void;
}

/** Resolves once the listener has responded to `hello`. */
export async function openRawLink(
  url: string,
  hello: Hello,
  tls: ClientOptions = {},
): Promise<RawLink> {
  const headers = { [LINK_VERSION_HEADER]: String(LINK_VERSION_MAX) };
  const ws = new WebSocket(url.replace('http', 'ws'), { ...tls, headers });
  ws.on('error', () => {});
  const closed = new Promise<string>((done) => {
    ws.once('close', (_code, reason) => done(reason.toString()));
  });
  const checksums = new MessageChecksums();
  const send = (bytes: Uint8Array): void => ws.send(checksums.append(bytes));
  ws.once('open', () => send(encodeLinkFrames([hello])));
  const bytes = await new Promise<Buffer>((done) => ws.once('message', done));
  return { ws, closed, send, response: readHelloResponse(bytes.subarray(0, -CHECKSUM_BYTES)) };
}

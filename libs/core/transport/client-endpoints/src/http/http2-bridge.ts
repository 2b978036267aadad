/**
 * Serves plain HTTP requests that arrive over HTTP/2, which curl, Prometheus and browsers negotiate
 * through ALPN. Each is converted to an in-process HTTP/1.1 request, so both versions behave
 * identically.
 */
import { type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http';
import type { Socket } from 'node:net';
import { type Duplex, duplexPair } from 'node:stream';

import {
  type CallHandler,
  type Metadata,
  type ServerCall,
  type ServerCallEvents,
  Status,
  rejectCall,
} from '@conclave/base';
import type { HttpCall } from '@conclave/grpc';
import type { ClientBudget } from '@conclave/memory';
import { type Http1Server, chargeSocket, identify } from '@conclave/sockets';

/** Hop-by-hop headers, which HTTP/2 forbids. */
const HOP_BY_HOP_HEADERS = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
]);

/** The measured memory for the pair of streams, the client's request and the two parsers. */
const BRIDGE_FOOTPRINT = { heapBytes: 14 * 1024, nativeBytes: 4 * 1024 };

export class Http2Bridge implements CallHandler {
  readonly #server: Pick<Http1Server, 'accept'>;
  readonly #clients: ClientBudget | null;

  constructor(server: Pick<Http1Server, 'accept'>, clients: ClientBudget | null = null) {
    this.#server = server;
    this.#clients = clients;
  }

  open(call: ServerCall): ServerCallEvents {
    const { metadata } = call.headers;
    if (!isValidRequestLine(metadata.get(':method'), metadata.get(':path')))
      return sendBadRequest(call);
    const [clientEnd, serverEnd] = duplexPair();
    // Close both ends together, like a real socket.
    clientEnd.once('close', () => serverEnd.destroy());
    serverEnd.once('close', () => clientEnd.destroy());
    // A request that waits is refused when it makes its call, so this charge needs no admission.
    if (this.#clients !== null)
      chargeSocket(this.#clients, serverEnd, call.headers.peer.address, BRIDGE_FOOTPRINT);
    identify(serverEnd as Socket, call.headers.peer);
    Object.assign(serverEnd, { encrypted: metadata.get(':scheme') === 'https' });
    this.#server.accept(serverEnd as Socket);
    try {
      return new BridgedRequest(call as HttpCall, clientEnd);
    } catch (error) {
      clientEnd.destroy();
      assertInvalidRequest(error);
      return sendBadRequest(call);
    }
  }
}

/** Rethrows anything but an error with which Node's HTTP client rejects an invalid request. */
function assertInvalidRequest(error: unknown): void {
  if (!String((error as NodeJS.ErrnoException).code).startsWith('ERR_')) throw error;
}

function sendBadRequest(call: ServerCall): ServerCallEvents {
  (call as HttpCall).respond(400, []);
  return rejectCall(call, Status.OK, '');
}

/** Rejects CONNECT, and values that are not valid in an HTTP/1.1 request line. */
function isValidRequestLine(method = '', path = ''): boolean {
  return /^[A-Z]+$/.test(method) && method !== 'CONNECT' && /^[\x21-\x7e]+$/.test(path);
}

class BridgedRequest implements ServerCallEvents {
  readonly #call: HttpCall;
  readonly #request: ClientRequest;
  readonly #connection: Duplex;
  #response: IncomingMessage | null = null;
  /** The rest of `Content-Length`, or null if the request has none. */
  #missingBytes: number | null;
  /** It would complete the body, so it waits until the stream has ended without further data. */
  #lastChunk: Buffer | undefined;

  constructor(call: HttpCall, connection: Duplex) {
    this.#call = call;
    this.#connection = connection;
    const { metadata } = call.headers;
    const length = metadata.get('content-length');
    this.#missingBytes = length === undefined ? null : Number(length);
    this.#request = httpRequest({
      createConnection: () => connection,
      method: metadata.get(':method') ?? 'GET',
      path: metadata.get(':path') ?? '/',
      headers: toHttp1Headers(metadata),
      setHost: false,
    });
    this.#request.on('continue', () => call.sendContinue());
    this.#request.on('response', (response) => this.#onResponse(response));
    this.#request.on('drain', () => call.resumeInput());
    // The server may respond and close the connection before it has read the whole body.
    this.#request.on('error', () => void (this.#response?.complete === true || this.#fail()));
  }

  message(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    if (this.#missingBytes !== null && (this.#missingBytes -= bytes.length) < 0)
      return this.#fail();
    // Copy the bytes, because the connection reuses its buffer.
    const chunk = Buffer.from(bytes);
    if (this.#missingBytes === 0) this.#lastChunk = chunk;
    else this.#tryWrite(() => void (this.#request.write(chunk) || this.#call.pauseInput()));
  }

  halfClosed(): void {
    if ((this.#missingBytes ?? 0) > 0) this.#fail();
    else this.#tryWrite(() => this.#request.end(this.#lastChunk));
  }

  /** Node detects some invalid headers only when it sends the request. */
  #tryWrite(step: () => void): void {
    try {
      step();
    } catch (error) {
      assertInvalidRequest(error);
      sendBadRequest(this.#call);
      this.#connection.destroy();
    }
  }

  cancelled(): void {
    this.#connection.destroy();
  }

  drained(): void {
    this.#response?.resume();
  }

  #onResponse(response: IncomingMessage): void {
    this.#response = response;
    const fields: [string, string][] = [];
    for (let i = 0; i + 1 < response.rawHeaders.length; i += 2) {
      const name = (response.rawHeaders[i] as string).toLowerCase();
      if (!HOP_BY_HOP_HEADERS.has(name)) fields.push([name, response.rawHeaders[i + 1] as string]);
    }
    this.#call.respond(response.statusCode ?? 500, fields);
    response.on('data', (bytes: Buffer) => {
      if (bytes.length > 0 && !this.#call.send(bytes)) response.pause();
    });
    response.on('end', () => this.#call.end(0, ''));
    response.on('error', () => this.#fail());
  }

  /** Resets the stream. The request may have been carried out, so no status would be true. */
  #fail(): void {
    this.#call.end(Status.INTERNAL, '');
    this.#connection.destroy();
  }
}

function toHttp1Headers(metadata: Metadata): Record<string, string> {
  const fields: Record<string, string> = { host: metadata.get(':authority') ?? '' };
  for (const [name, value] of metadata) if (!name.startsWith(':')) fields[name] = value;
  return { ...fields, connection: 'close' };
}

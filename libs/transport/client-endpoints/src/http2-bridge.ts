/**
 * HTTP over HTTP/2, for clients that take it where TLS offers it: curl, Prometheus, browsers. What they
 * ask becomes a request of HTTP/1.1 inside the process, to the very server that answers on a port of
 * HTTP/1.1, so that both are the same in everything.
 */
import { type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http';
import type { Socket } from 'node:net';
import { type Duplex, duplexPair } from 'node:stream';

import type { CallHandler, Metadata, ServerCall, ServerCallEvents } from '@conclave/base';
import type { HttpCall } from '@conclave/grpc';
import { type Http1Server, identify } from '@conclave/sockets';

/** Fields of one connection, which mean nothing on the other. */
const OF_CONNECTION = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
]);

export class Http2Bridge implements CallHandler {
  readonly #server: Pick<Http1Server, 'accept'>;

  constructor(server: Pick<Http1Server, 'accept'>) {
    this.#server = server;
  }

  open(call: ServerCall): ServerCallEvents {
    const { metadata } = call.headers;
    if (!isAskable(metadata.get(':method'), metadata.get(':path'))) return refuse(call);
    const [ours, theirs] = duplexPair();
    // They end together, as the two ends of a socket do.
    ours.once('close', () => theirs.destroy());
    theirs.once('close', () => ours.destroy());
    identify(theirs as Socket, call.headers.peer);
    this.#server.accept(theirs as Socket);
    try {
      return new Exchange(call as HttpCall, ours);
    } catch (error) {
      ours.destroy();
      assertRefusal(error);
      return refuse(call);
    }
  }
}

/** Fields that contradict each other are found out by Node's client, in words of its own. */
function assertRefusal(error: unknown): void {
  if (!String((error as NodeJS.ErrnoException).code).startsWith('ERR_')) throw error;
}

function refuse(call: ServerCall): ServerCallEvents {
  (call as HttpCall).respond(400, []);
  call.end(0, '');
  return NOTHING;
}

const NOTHING: ServerCallEvents = Object.freeze({
  message() {},
  halfClosed() {},
  cancelled() {},
  drained() {},
});

/** HTTP/2 carries more than a request line of HTTP/1.1 can, and tunnels are not for us. */
function isAskable(method = '', path = ''): boolean {
  return /^[A-Z]+$/.test(method) && method !== 'CONNECT' && /^[\x21-\x7e]+$/.test(path);
}

class Exchange implements ServerCallEvents {
  readonly #call: HttpCall;
  readonly #request: ClientRequest;
  readonly #connection: Duplex;
  #response: IncomingMessage | null = null;

  constructor(call: HttpCall, connection: Duplex) {
    this.#call = call;
    this.#connection = connection;
    const { metadata } = call.headers;
    this.#request = httpRequest({
      createConnection: () => connection,
      method: metadata.get(':method') ?? 'GET',
      path: metadata.get(':path') ?? '/',
      headers: fieldsOf(metadata),
      setHost: false,
    });
    this.#request.on('response', (response) => this.#answer(response));
    this.#request.on('drain', () => call.resumeInput());
    this.#request.on('error', () => this.#fail());
  }

  message(bytes: Uint8Array): void {
    // The bytes are the connection's, which goes on with them.
    this.#ask(() => {
      if (!this.#request.write(Buffer.from(bytes))) this.#call.pauseInput();
    });
  }

  halfClosed(): void {
    this.#ask(() => this.#request.end());
  }

  /** Some is found out only when the request leaves. */
  #ask(step: () => void): void {
    try {
      step();
    } catch (error) {
      assertRefusal(error);
      refuse(this.#call);
      this.#connection.destroy();
    }
  }

  cancelled(): void {
    this.#connection.destroy();
  }

  drained(): void {
    this.#response?.resume();
  }

  #answer(response: IncomingMessage): void {
    this.#response = response;
    const fields: [string, string][] = [];
    for (let i = 0; i + 1 < response.rawHeaders.length; i += 2) {
      const name = (response.rawHeaders[i] as string).toLowerCase();
      if (!OF_CONNECTION.has(name)) fields.push([name, response.rawHeaders[i + 1] as string]);
    }
    this.#call.respond(response.statusCode ?? 500, fields);
    response.on('data', (bytes: Buffer) => {
      if (bytes.length > 0 && !this.#call.send(bytes)) response.pause();
    });
    response.on('end', () => this.#call.end(0, ''));
    response.on('error', () => this.#fail());
  }

  /** The server closed the connection: it does so with what it cannot read. */
  #fail(): void {
    if (this.#response === null) refuse(this.#call);
    else this.#call.end(0, '');
  }
}

function fieldsOf(metadata: Metadata): Record<string, string> {
  const fields: Record<string, string> = { host: metadata.get(':authority') ?? '' };
  for (const [name, value] of metadata) if (!name.startsWith(':')) fields[name] = value;
  return { ...fields, connection: 'close' };
}

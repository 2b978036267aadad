/**
 * Reaches a member that can dial out but accepts no connections, as behind a firewall or NAT.
 *
 * The requester sends a random token on the `/raft` connection that the other member has dialed.
 * That member dials the requester again, and presents the token in an HTTP upgrade. The roles then
 * change: the dialing member serves the socket as if its peer port had accepted it, and the requester
 * uses it as if it had dialed. TLS and the link handshake run again inside it, so a reverse connection
 * is authenticated exactly like a direct one. The token only matches a socket with its request.
 */
import { randomBytes } from 'node:crypto';
import { type IncomingMessage, request } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { MessageSocket } from '@conclave/call-mux';
import { DialRace, type Tunnel, closeWithHttpError, parseDialUrl } from '@conclave/sockets';
import type { LinkPorts } from './dialer.js';
import type { LinkOptions } from './options.js';

const PATH = '/raft/reverse';
const PROTOCOL = 'conclave-reverse';
const TOKEN_HEADER = 'conclave-token';
const TOKEN_BYTES = 16;
const SWITCHING = `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${PROTOCOL}\r\n\r\n`;
/** The limit on connections that are being opened for one peer. Further requests are ignored. */
const DIALS_MAX = 16;

interface PendingRequest {
  readonly link: MessageSocket;
  readonly done: (result: Socket | Error) => void;
}

/** The side that cannot connect. */
export class ReverseRequests {
  /** By token. A request is canceled with its connection attempt, which bounds the map. */
  readonly #pending = new Map<string, PendingRequest>();

  /** Returns a route to the member that has dialed `link`. */
  tunnel(link: MessageSocket): Tunnel {
    return (done) => {
      if (link.isClosed) throw new Error('the member is not connected');
      const bytes = randomBytes(TOKEN_BYTES);
      const token = bytes.toString('hex');
      this.#pending.set(token, { link, done });
      link.send(bytes);
      return () => void this.#pending.delete(token);
    };
  }

  /** Fails the requests that were sent on `link`. */
  linkClosed(link: MessageSocket): void {
    for (const [token, pending] of [...this.#pending]) {
      if (pending.link !== link || !this.#pending.delete(token)) continue;
      pending.done(new Error('the member has disconnected'));
    }
  }

  /** Returns true if the request was for a reverse connection and has been handled. */
  handleUpgrade({ url, headers, socket }: IncomingMessage, _: Duplex, head: Buffer): boolean {
    if (url !== PATH) return false;
    socket.on('error', () => socket.destroy());
    const token = String(headers[TOKEN_HEADER]);
    const pending = this.#pending.get(token);
    if (pending === undefined || head.length > 0) {
      closeWithHttpError(socket, '403 Forbidden', 'no connection was requested with this token');
      return true;
    }
    this.#pending.delete(token);
    socket.allowHalfOpen = false;
    // TLS must not start on a socket that has a write in progress.
    socket.write(SWITCHING, (error) => pending.done(error ?? socket));
    return true;
  }
}

/** The side that cannot be reached. It serves the requests from one outgoing `/raft` connection. */
export class ReverseDialer {
  readonly #options: LinkOptions;
  readonly #ports: LinkPorts;
  readonly #url: string;
  readonly #serve: (socket: Socket) => void;
  /** Each function aborts a connection that is being opened. */
  readonly #dials = new Set<() => void>();

  constructor(
    options: LinkOptions,
    ports: LinkPorts,
    url: string,
    serve: (socket: Socket) => void,
  ) {
    this.#options = options;
    this.#ports = ports;
    this.#url = url;
    this.#serve = serve;
  }

  /** Returns false if the message is not a valid request. If dialing fails, the request times out. */
  requested(token: Uint8Array): boolean {
    if (token.length !== TOKEN_BYTES) return false;
    if (this.#dials.size < DIALS_MAX) this.#dial(Buffer.from(token).toString('hex'));
    return true;
  }

  close(): void {
    for (const abort of [...this.#dials]) abort();
  }

  #dial(token: string): void {
    const to = parseDialUrl(this.#url);
    if (!to.ok) return;
    const { handshakeMs } = this.#options;
    const headers = { connection: 'Upgrade', upgrade: PROTOCOL, [TOKEN_HEADER]: token };
    let opening: Socket | null = null;
    const finish = (): void => {
      this.#dials.delete(finish);
      clearTimeout(timer);
      race.cancel();
      opening?.destroy();
    };
    const timer = setTimeout(finish, handshakeMs).unref();
    const race = new DialRace(to, { ...this.#options, lookupMs: handshakeMs }, this.#ports, {
      connected: (socket) => {
        opening = socket;
        request(`http://${to.authority}${PATH}`, { headers, createConnection: () => socket })
          .on('error', (error) => race.next(error))
          .on('response', () => {
            socket.destroy();
            race.next(new Error('the connection was not upgraded'));
          })
          .on('upgrade', (_response, _socket, head) => {
            opening = null;
            finish();
            socket.unshift(head);
            this.#serve(socket);
          })
          .end();
      },
      failed: finish,
    });
    this.#dials.add(finish);
    race.dial(this.#ports.addresses?.of(to.authority) ?? []);
  }
}

/**
 * Accepts WebSocket upgrades on `/raft`, `/raft/snapshot` and `/link`, performs the handshake, and
 * passes each connection to the handler of its path. The owner of the port supplies the upgrades.
 *
 * It records the address of each admitted member, and reports these addresses to the other members
 * and to gateways.
 *
 * Unauthenticated peers can hold at most `connectionsMax` sockets, for `handshakeMs` each.
 */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { remoteIp } from '@conclave/sockets';
import {
  type Hello,
  type HelloResponse,
  type LinkIdentity,
  type RefusalReason,
  encodeLinkFrames,
} from '@conclave/wire';
import { type WebSocket, WebSocketServer } from 'ws';
import type { LinkPorts } from './dialer.js';
import {
  FrameSocket,
  type FrameSocketEvents,
  SOCKET_LIMITS,
  type SocketEnd,
  awaitHandshake,
} from './frame-socket.js';
import { LogOnce, readHello } from './handshake.js';
import {
  CLIENT_ADDRESSES_HEADER,
  COMMIT_HEADER,
  LINK_VERSION_HEADER,
  MISSING_HEADER_ADVICE,
  RELEASE_HEADER,
  UNSUPPORTED_GATEWAY,
  UNSUPPORTED_MEMBER,
  UNSUPPORTED_RELEASE,
  isOlderVersion,
  negotiatedVersion,
} from './link-version.js';
import { type MemberSettings, settingsHeaders } from './member-settings.js';
import { CHECKSUM_BYTES } from './message-checksums.js';
import type { LinkOptions } from './options.js';

export type LinkPath = '/raft' | '/raft/snapshot' | '/link';

/** Decides whether a gateway is a server, which it must be while authentication is on. */
export interface GatewayProof {
  isGivenBy(socket: Socket): boolean;
  isRequired(): boolean;
  /** Returns the text of the refusal. */
  refuse(what: 'a gateway'): string;
}

export interface LinkServerPorts extends Pick<
  LinkPorts,
  'clock' | 'probe' | 'startBeat' | 'addresses'
> {
  readonly needsClientAddresses?: boolean;
  /** Reported to gateways. */
  readonly settings?: MemberSettings;
  /** If absent, every gateway is admitted. */
  readonly proof?: GatewayProof;
  identity(): LinkIdentity;
  /**
   * Validates a `hello`, and calls `done` with null to accept it. May be asynchronous, because a
   * new incarnation is persisted first. `lacksProof` is true if a gateway would be refused.
   */
  admit(
    hello: Hello,
    path: LinkPath,
    done: (reason: RefusalReason | null) => void,
    lacksProof: boolean,
  ): void;
  /** Called for each `hello` of a member of this cluster, even if it is refused. */
  releaseSeen?(memberId: bigint, isOlder: boolean): void;
  /** Called after a member of this cluster was refused for its release. */
  unsupportedSeen?(memberId: bigint, text: string): void;
  /** Resolves to true if this admitted member is found to run `UNSUPPORTED_RELEASE`. Never rejects. */
  runsUnsupportedRelease?(memberId: bigint): Promise<boolean>;
  /** Takes ownership of a connection after the handshake response has been sent. */
  accepted(socket: FrameSocket, hello: Hello, path: LinkPath, peer: string): FrameSocketEvents;
}

const RELEASE_CHARS_MAX = 64;
const PATHS: ReadonlySet<string> = new Set(['/raft', '/raft/snapshot', '/link']);

/** The event handler of a refused connection. */
const IGNORED: FrameSocketEvents = Object.freeze({ message() {}, drained() {}, closed() {} });

export class LinkServer {
  readonly #options: LinkOptions;
  readonly #ports: LinkServerPorts;
  readonly #raft: WebSocketServer;
  readonly #plain: WebSocketServer;
  readonly #logOnce: LogOnce;
  readonly #sockets = new Set<FrameSocket>();
  /** The admitted connections that receive the members' addresses. */
  readonly #subscribers = new Set<FrameSocket>();
  /** The connections that have not proved to be a server's. */
  readonly #unproven = new WeakSet<FrameSocket>();
  /** The admitted gateways among them, by name and address. */
  readonly #unprovenGateways = new Map<FrameSocket, string>();
  /** Includes connections whose upgrade is in progress. */
  #connections = 0;
  #closed = false;

  constructor(options: LinkOptions, ports: LinkServerPorts) {
    this.#options = options;
    this.#ports = ports;
    const common = { ...SOCKET_LIMITS, noServer: true, clientTracking: false };
    this.#raft = new WebSocketServer({
      ...common,
      maxPayload: options.raftPayloadBytesMax + CHECKSUM_BYTES,
    });
    this.#plain = new WebSocketServer({
      ...common,
      maxPayload: options.payloadBytesMax + CHECKSUM_BYTES,
    });
    this.#raft.on('headers', addVersionHeader);
    this.#plain.on('headers', addVersionHeader);
    const forGateways = ports.settings === undefined ? [] : settingsHeaders(ports.settings);
    if (ports.needsClientAddresses === true) forGateways.push(`${CLIENT_ADDRESSES_HEADER}: true`);
    this.#plain.on('headers', (headers) => headers.push(...forGateways));
    this.#logOnce = new LogOnce(ports.probe);
  }

  get connections(): number {
    return this.#connections;
  }

  /** The connected gateways that authentication would cut off. */
  get unprovenGateways(): string[] {
    return [...new Set(this.#unprovenGateways.values())];
  }

  /** Call this periodically. It ends the open calls of those gateways once authentication is on. */
  enforceProof(): void {
    for (const socket of [...this.#unprovenGateways.keys()]) this.#closeIfUnproven(socket);
  }

  #lacksProof(socket: FrameSocket): boolean {
    return this.#unproven.has(socket) && this.#ports.proof?.isRequired() === true;
  }

  #closeIfUnproven(socket: FrameSocket): boolean {
    if (!this.#lacksProof(socket)) return false;
    socket.close('authentication was enabled');
    return true;
  }

  /** Returns true if the request was for a link path and has been handled. */
  handleUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): boolean {
    const path = (request.url ?? '').split('?', 1)[0] as string;
    if (!PATHS.has(path)) return false;
    socket.on('error', () => socket.destroy());
    if (this.#closed) return reject(socket, '503 Service Unavailable');
    // Only browsers send Origin, and web pages must not reach this port.
    if (request.headers.origin !== undefined) return reject(socket, '403 Forbidden');
    if (this.#connections >= this.#options.connectionsMax) {
      return reject(socket, '503 Service Unavailable');
    }
    const server = path === '/raft' ? this.#raft : this.#plain;
    this.#connections++;
    socket.once('close', () => {
      this.#connections--;
    });
    const peer = `${remoteIp(request.socket) ?? 'local'}:${request.socket.remotePort ?? 0}`;
    const version = negotiatedVersion(request.headers);
    server.handleUpgrade(request, socket, head, (ws) => {
      const link = this.#handshake(ws, socket, path as LinkPath, peer, version);
      if (this.#ports.proof?.isGivenBy(request.socket) === false) this.#unproven.add(link);
      const read = (name: string): string =>
        String(request.headers[name] ?? '').slice(0, RELEASE_CHARS_MAX);
      link.release = { version: read(RELEASE_HEADER), commit: read(COMMIT_HEADER) };
    });
    return true;
  }

  #handshake(
    ws: WebSocket,
    stream: Duplex,
    path: LinkPath,
    peer: string,
    version: number | null,
  ): FrameSocket {
    let hasHello = false;
    const options = { ...this.#options, stream, version, isPassive: true };
    const socket: FrameSocket = awaitHandshake(ws, options, this.#ports, {
      message: (bytes) => {
        // The dialer must wait for the handshake response.
        if (hasHello)
          return socket.destroy('received a frame before the handshake completed', 'violation');
        hasHello = true;
        const hello = readHello(bytes);
        if (!('type' in hello)) return this.#refuse(socket, hello, path, peer);
        this.#hello(socket, hello, path, peer);
      },
      closed: (reason, end) => this.#closedBy(socket, reason, end, path, peer),
    });
    this.#sockets.add(socket);
    return socket;
  }

  #hello(socket: FrameSocket, hello: Hello, path: LinkPath, peer: string): void {
    this.#admit(socket, hello, path, (reason) => {
      if (socket.isClosed) return;
      if (this.#closed) {
        reason = { code: 'stopping', text: 'the member is stopping' };
      }
      const isUnproven = hello.role === 'gateway' && this.#unproven.has(socket);
      const { proof } = this.#ports;
      if (isUnproven && proof?.isRequired())
        reason ??= { code: 'bad-hello', text: proof.refuse('a gateway') };
      if (reason !== null) return this.#refuse(socket, reason, path, peer);
      if (isUnproven) this.#unprovenGateways.set(socket, `${hello.name} at ${hostOf(peer)}`);
      socket.send(encodeLinkFrames([this.#helloResponse()]));
      const release = this.#shareAddresses(socket, hello, path, peer);
      const owner = this.#ports.accepted(socket, hello, path, peer);
      socket.setEvents({
        message: (frame) => {
          if (!isUnproven || !this.#closeIfUnproven(socket)) owner.message(frame);
        },
        drained: () => owner.drained(),
        closed: (reason, end) => {
          release();
          this.#unprovenGateways.delete(socket);
          this.#closedBy(socket, reason, end, path, peer);
          owner.closed(reason, end);
        },
      });
    });
  }

  /** An unsupported release may still serve the cluster, so its refusal must not make it exit. */
  #admit(
    socket: FrameSocket,
    hello: Hello,
    path: LinkPath,
    done: (reason: RefusalReason | null) => void,
  ): void {
    const { linkVersion, release } = socket;
    const ports = this.#ports;
    const isMember = hello.role === 'member';
    const isOlder = isOlderVersion(linkVersion);
    const isOwnMember = isMember && hello.clusterId === ports.identity().clusterId;
    if (isOwnMember) ports.releaseSeen?.(hello.from, isOlder);
    const refuse = (advice = ''): void => {
      const text = (isMember ? UNSUPPORTED_MEMBER : UNSUPPORTED_GATEWAY) + advice;
      done({ code: 'unknown-format', text });
      if (isOwnMember) ports.unsupportedSeen?.(hello.from, text);
    };
    if (linkVersion === null) return refuse(`. ${MISSING_HEADER_ADVICE}`);
    if (release.version === UNSUPPORTED_RELEASE) return refuse();
    const admitted = (reason: RefusalReason | null): void => {
      if (reason !== null || !isOlder || path !== '/raft' || !ports.runsUnsupportedRelease)
        return done(reason);
      void ports.runsUnsupportedRelease(hello.from).then((is) => (is ? refuse() : done(null)));
    };
    ports.admit(hello, path, admitted, this.#lacksProof(socket));
  }

  /** Records and reports addresses for an admitted connection. Returns its cleanup function. */
  #shareAddresses(socket: FrameSocket, hello: Hello, path: LinkPath, peer: string): () => void {
    const { addresses } = this.#ports;
    if (addresses === undefined || path === '/raft/snapshot') return () => undefined;
    const release = path === '/raft' ? addresses.connectedFrom(hello.peerURLs, hostOf(peer)) : null;
    this.#subscribers.add(socket);
    const text = addresses.encodeConnected();
    if (text !== null) {
      for (const to of release === null ? [socket] : this.#subscribers) to.sendText(text);
    }
    return () => {
      this.#subscribers.delete(socket);
      release?.();
    };
  }

  /** Logs a violation once per reason, path and host, so that a peer cannot flood the log. */
  #closedBy(
    socket: FrameSocket,
    reason: string,
    end: SocketEnd,
    path: LinkPath,
    peer: string,
  ): void {
    this.#sockets.delete(socket);
    if (end !== 'violation') return;
    const host = hostOf(peer);
    const text = 'closed connection after a protocol violation';
    const fields = { 'remote-peer': peer, path, error: reason };
    this.#logOnce.log(`violation ${reason} ${path} ${host}`, 'warn', text, fields);
  }

  #helloResponse(): HelloResponse {
    const { clusterId, memberId, incarnation, feature, name } = this.#ports.identity();
    return { type: 'hello-answer', clusterId, memberId, incarnation, feature, name };
  }

  #refuse(socket: FrameSocket, reason: RefusalReason, path: LinkPath, peer: string): void {
    const cause = `${reason.code} ${path} ${hostOf(peer)}`;
    const fields = { 'remote-peer': peer, path, code: reason.code, error: reason.text };
    this.#logOnce.log(cause, 'warn', 'rejected peer or gateway connection', fields);
    socket.send(encodeLinkFrames([{ ...reason, type: 'refusal' }]));
    this.#sockets.delete(socket);
    socket.setEvents(IGNORED);
    socket.close(reason.code);
  }

  /** Closes all connections and rejects later upgrades. */
  close(reason: string): void {
    this.#closed = true;
    for (const socket of [...this.#sockets]) socket.close(reason);
    this.#raft.close();
    this.#plain.close();
  }
}

function hostOf(peer: string): string {
  return peer.slice(0, peer.lastIndexOf(':'));
}

function addVersionHeader(headers: string[], request: IncomingMessage): void {
  const version = negotiatedVersion(request.headers);
  if (version !== null) headers.push(`${LINK_VERSION_HEADER}: ${version}`);
}

function reject(socket: Duplex, status: string): true {
  socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`);
  return true;
}

/**
 * Serves several protocols on one port by inspecting the first bytes of each connection.
 *
 * - 0x16, a TLS handshake record: completes the handshake, then inspects the decrypted bytes
 * - the HTTP/2 preface: `http2` (prior knowledge, as gRPC uses)
 * - anything else: `http1`, whose parser rejects what is not HTTP
 *
 * A URL enables plaintext (`http`, `unix`) or TLS (`https`, `unixs`) on its address. As in etcd,
 * two URLs can enable both on one address. A client that uses a mode which is not enabled receives
 * a short explanation.
 *
 * As in Go, `0.0.0.0` also accepts IPv6 connections, unless the port is in use on an IPv6 address.
 *
 * The inspected bytes are pushed back, so the handler reads the connection from its first byte.
 */
import { lstatSync, unlinkSync } from 'node:fs';
import { isIPv6, type ListenOptions, type Socket } from 'node:net';
import {
  NO_PROBE,
  type PeerIdentity,
  type Probe,
  timerMs,
  hostOf,
  announcePart,
} from '@conclave/base';
import type { InputScheduler } from '@conclave/overload';
import type { ClientBudget } from '@conclave/memory';
import type { AddressRule } from './tls/address-rule.js';
import { Handshakes } from './tls/handshakes.js';
import { chargeSocket } from './charge-socket.js';
import { closeWithHttpError } from './close-with-http-error.js';
import { DescriptorBudget, type OpenFiles } from './descriptor-budget.js';
import { ListenError, type ListenAddress, listenAdvice, parseListenUrl } from './listen-url.js';
import { type ListeningSocket, openListeningSocket, type SocketCalls } from './listening-socket.js';
import { addressOf, identityOf } from './peer-identity.js';
import { createInputScheduler } from './system-input.js';
import type { Tls } from './tls/tls.js';
import { LOG_BURST, LOGS_PER_SECOND, TokenBucket } from './token-bucket.js';

/** Takes ownership of a socket whose first bytes are unread. */
export type SocketHandler = (socket: Socket, peer: PeerIdentity) => void;

export interface PortProtocols {
  /** Null disables HTTP/2, as on a metrics port. */
  readonly http2: SocketHandler | null;
  /** Null disables HTTP/1.x. */
  readonly http1: SocketHandler | null;
}

export interface PortListenerOptions {
  readonly protocols: PortProtocols;
  /** A connection whose protocol is still unknown after this long is closed. */
  readonly firstByteMs?: number;
  /** If set, connections are refused before the process runs out of file descriptors. */
  readonly files?: OpenFiles;
  /** If set, connections count against the memory for clients. */
  readonly clients?: ClientBudget | null;
  /** Lets a busy process accept many connections at once. */
  readonly socketCalls?: SocketCalls | null;
  /** By default, the listener creates one that reports no overload. */
  readonly input?: InputScheduler;
  /** Set for peer ports, which may use part of the reserved file descriptors. */
  readonly isForPeers?: boolean;
  /** Sets SO_REUSEPORT. Requires `canReusePort()`. */
  readonly reusePort?: boolean;
  /** Required for `https` and `unixs` URLs. */
  readonly tls?: Tls | null;
  /** If set, a certificate must be valid for the peer's address. */
  readonly addressRule?: AddressRule | null;
  /** The TLS handshake timeout. */
  readonly handshakeMs?: number;
  readonly handshakesMax?: number;
  readonly probe?: Probe;
}

/** A bound URL. If port 0 was requested, `url` has the assigned port. */
export interface BoundPort {
  readonly url: string;
  /** 0 for a `unix://` URL. */
  readonly port: number;
}

/** How long a client may take for each step of opening a connection. This is grpc-go's timeout. */
export const CONNECTION_SETUP_MS = 120_000;

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');
const NO_BYTES = Buffer.alloc(0);
const TLS_HANDSHAKE = 0x16;
const FIRST_BYTE_MS = 10_000;
/** Across all URLs of one listener. */
const SOCKETS_MAX = 40_000;
const HANDSHAKE_MS = 10_000;
const HANDSHAKES_MAX = 4_000;
const PLAIN_TO_TLS =
  'Client sent an HTTP request to an HTTPS server: this port requires TLS; use https://';
const TLS_TO_PLAIN = 'this port serves plain HTTP, not TLS; use http://';
/** A socket that waits for its start is read up to this size. A ClientHello is usually below 2 KiB. */
const WAITING_BYTES_MAX = 16 * 1024;
const ANY_IPV4 = '0.0.0.0';
/** Refused clients retry constantly, so the warning is logged once a minute. */
const FULL_LINES_PER_SECOND = 1 / 60;

/** The measured memory for an idle connection of the protocol that needs the most. */
const CONNECTION_FOOTPRINT = { heapBytes: 8 * 1024, nativeBytes: 2 * 1024 };
/** What TLS adds. An idle connection has 24 KiB outside the heap, and its buffers grow with use. */
const TLS_FOOTPRINT = { heapBytes: 3 * 1024, nativeBytes: 32 * 1024 };

type Protocol = 'http2' | 'http1' | 'tls';

/** A listening socket and the modes that its URLs enable. */
interface Binding {
  readonly server: ListeningSocket;
  readonly modes: Set<'plaintext' | 'tls'>;
}

/** Detects the protocol, or returns 'more' if the bytes are not sufficient. */
export function sniff(bytes: Uint8Array): Protocol | 'more' {
  if (bytes.length === 0) return 'more';
  if (bytes[0] === TLS_HANDSHAKE) return 'tls';
  const n = Math.min(bytes.length, PREFACE.length);
  for (let i = 0; i < n; i++) if (bytes[i] !== PREFACE[i]) return 'http1';
  return n === PREFACE.length ? 'http2' : 'more';
}

/** Listens on any number of URLs, and dispatches each connection by protocol. */
export class PortListener {
  readonly #protocols: PortProtocols;
  readonly #firstByteMs: number;
  readonly #reusePort: boolean;
  readonly #socketCalls: SocketCalls | null;
  readonly #probe: Probe;
  readonly #logRate = new TokenBucket(LOG_BURST, LOGS_PER_SECOND, performance.now());
  readonly #fullRate = new TokenBucket(1, FULL_LINES_PER_SECOND, performance.now());
  readonly #descriptors: DescriptorBudget | null;
  readonly #clients: ClientBudget | null;
  readonly #handshakes: Handshakes | null;
  /** Keyed by the bound address. */
  readonly #bindings = new Map<string, Binding>();
  /** Sockets whose protocol is not known yet, or that wait for their start. */
  readonly #unknown = new Set<Socket>();
  readonly #input: InputScheduler;
  #sockets = 0;

  constructor(options: PortListenerOptions) {
    this.#protocols = options.protocols;
    this.#firstByteMs = options.firstByteMs ?? FIRST_BYTE_MS;
    const { files, isForPeers = false } = options;
    this.#descriptors = files === undefined ? null : new DescriptorBudget(files, isForPeers);
    this.#clients = options.clients ?? null;
    this.#reusePort = options.reusePort ?? false;
    this.#socketCalls = options.socketCalls ?? null;
    this.#probe = options.probe ?? NO_PROBE;
    this.#input = options.input ?? createInputScheduler(NO_PROBE);
    this.#handshakes = options.tls ? this.#createHandshakes(options.tls, options) : null;
  }

  #createHandshakes(tls: Tls, options: PortListenerOptions): Handshakes {
    const { http2, http1 } = options.protocols;
    const alpn = [...(http2 === null ? [] : ['h2']), ...(http1 === null ? [] : ['http/1.1'])];
    const { handshakeMs = HANDSHAKE_MS, handshakesMax = HANDSHAKES_MAX } = options;
    const { addressRule = null } = options;
    return new Handshakes(
      tls,
      { alpn, deadlineMs: handshakeMs, handshakesMax, addressRule },
      {
        accepted: (socket) =>
          this.#detectProtocol(socket, (protocol, seen) => {
            this.#dispatch(socket, protocol === 'tls' ? 'http1' : protocol, seen);
          }),
        log: (level, message, fields) => this.#log(level, message, fields),
      },
    );
  }

  /** Resolves once connections are accepted. Rejects with a `ListenError`. */
  async listen(url: string): Promise<BoundPort> {
    const address = parseListenUrl(url);
    if (address.isTls && this.#handshakes === null) throw withoutCertificate(url);
    const mode = address.isTls ? 'tls' : 'plaintext';
    const binding =
      this.#bindings.get(addressKey(address)) ??
      (await this.#bind(address).catch((cause: Error) => {
        const text = `cannot listen at ${url}: ${cause.message}; ${listenAdvice(cause)}`;
        throw new ListenError('listen-failed', text, { url }, cause);
      }));
    binding.modes.add(mode);
    const bound = boundPort(url, address, binding.server);
    this.#bindings.set(addressKey(address, bound.port), binding);
    return bound;
  }

  async #bind(address: ListenAddress): Promise<Binding> {
    if (address.type === 'unix') {
      removeStaleSocket(address.path);
      return this.#open({ path: address.path });
    }
    const { host, port } = address;
    if (host === ANY_IPV4) {
      // Without a host, Node.js binds a dual-stack socket, or an IPv4 socket if IPv6 is unavailable.
      return this.#open({ port }).catch(() => this.#openIpv4(port));
    }
    const wildcardKey = addressKey({ ...address, host: ANY_IPV4 });
    const wildcard = this.#bindings.get(wildcardKey);
    if (wildcard !== undefined && isIPv6(host)) {
      wildcard.server.close();
      this.#bindings.set(wildcardKey, await this.#openIpv4(port, wildcard.modes));
    }
    return this.#open({ host, port });
  }

  async #openIpv4(port: number, modes?: Binding['modes']): Promise<Binding> {
    const binding = await this.#open({ host: ANY_IPV4, port }, modes);
    const text = `${ANY_IPV4}:${port} serves only IPv4, because the port is in use on an IPv6 address`;
    this.#probe.log('warn', text);
    return binding;
  }

  async #open(at: ListenOptions, modes: Binding['modes'] = new Set()): Promise<Binding> {
    const sharing = this.#reusePort && at.path === undefined ? { reusePort: true } : {};
    const server = await openListeningSocket(
      { ...at, ...sharing },
      { calls: this.#socketCalls, input: this.#input, probe: this.#probe },
      (socket) => this.#accept(socket, modes),
    );
    return { server, modes };
  }

  /**
   * Serves a socket that was not accepted on a port. It must start a TLS handshake if any URL uses
   * TLS, because a plaintext URL may be meant only for local clients.
   */
  adopt(socket: Socket): void {
    const bindings = [...this.#bindings.values()];
    if (bindings.length === 0) return void socket.destroy();
    const isTls = bindings.some(({ modes }) => modes.has('tls'));
    this.#accept(socket, new Set([isTls ? 'tls' : 'plaintext']));
  }

  /** Stops accepting connections. The protocol handlers close those that were dispatched. */
  close(): void {
    for (const { server } of this.#bindings.values()) server.close();
    this.#bindings.clear();
    for (const socket of this.#unknown) socket.destroy();
    this.#unknown.clear();
    this.#handshakes?.close();
  }

  #accept(socket: Socket, modes: Binding['modes']): void {
    socket.on('error', () => socket.destroy());
    if (this.#sockets >= SOCKETS_MAX) {
      this.#logRejection(identityOf(socket), 'too_many_connections');
      socket.destroy();
      return;
    }
    const nowMs = performance.now();
    if (this.#descriptors?.allows(this.#sockets, nowMs) === false) {
      socket.destroy();
      if (this.#fullRate.take(nowMs)) this.#probe.log('warn', this.#descriptors.warning());
      return;
    }
    const [clients, address] = [this.#clients, addressOf(socket)];
    // The budget logs the refusal. gRPC clients reconnect with exponential backoff.
    if (clients?.admits(hostOf(address), '') === false) return void socket.destroy();
    const charge = clients && chargeSocket(clients, socket, address, CONNECTION_FOOTPRINT);
    this.#sockets++;
    socket.once('close', () => {
      this.#sockets--;
    });
    this.#detectProtocol(socket, (protocol, seen) => {
      const mode = protocol === 'tls' ? 'tls' : 'plaintext';
      if (!modes.has(mode)) return this.#rejectWrongMode(socket, protocol, seen);
      if (protocol === 'tls') charge?.grow(TLS_FOOTPRINT.heapBytes, TLS_FOOTPRINT.nativeBytes);
      this.#schedule(socket, protocol, seen);
    });
  }

  /**
   * A socket is read while it waits, because only that shows whether its client has left. One that has
   * sent much starts at once, because only its protocol can count that memory, or refuse it.
   */
  #schedule(socket: Socket, protocol: Protocol, first: Buffer): void {
    let seen = first;
    let isStarted = false;
    const start = (): void => {
      if (isStarted) return;
      isStarted = true;
      this.#start(socket.off('data', onData).pause(), protocol, seen);
      // The queue may retain this task.
      seen = NO_BYTES;
    };
    const onData = (chunk: Buffer): void => {
      seen = Buffer.concat([seen, chunk]);
      announcePart(chunk.length + seen.length);
      if (seen.length < WAITING_BYTES_MAX) return;
      if (protocol === 'tls') socket.pause();
      else start();
    };
    if (protocol !== 'tls' && seen.length >= WAITING_BYTES_MAX) return start();
    this.#unknown.add(socket);
    const waits = this.#input.submit(addressOf(socket), protocol, {
      run: start,
      drop: () => void (isStarted || this.#unknown.delete(socket.destroy())),
      hasLeft: () => !isStarted && socket.destroyed,
    });
    if (waits) socket.on('data', onData).resume();
  }

  #start(socket: Socket, protocol: Protocol, seen: Buffer): void {
    this.#unknown.delete(socket);
    if (socket.destroyed) return;
    if (protocol !== 'tls') return this.#dispatch(socket, protocol, seen);
    socket.unshift(seen);
    this.#handshakes?.accept(socket);
  }

  /** Calls `done` at most once, with the socket paused. */
  #detectProtocol(socket: Socket, done: (protocol: Protocol, seen: Buffer) => void): void {
    let seen: Buffer = Buffer.alloc(0);
    const timer = setTimeout(() => socket.destroy(), timerMs(this.#firstByteMs));
    const settle = (): void => {
      clearTimeout(timer);
      socket.off('data', onData);
      socket.off('close', settle);
      this.#unknown.delete(socket);
    };
    const onData = (chunk: Buffer): void => {
      seen = seen.length === 0 ? chunk : Buffer.concat([seen, chunk]);
      // A paused socket reads once more, and the HTTP parser copies both reads.
      announcePart(4 * chunk.length);
      const protocol = sniff(seen);
      if (protocol === 'more') return;
      settle();
      socket.pause();
      done(protocol, seen);
    };
    this.#unknown.add(socket);
    socket.on('data', onData);
    socket.on('close', settle);
  }

  #dispatch(socket: Socket, protocol: 'http2' | 'http1', seen: Buffer): void {
    const handler = this.#protocols[protocol];
    const peer = identityOf(socket);
    if (handler === null) {
      this.#logRejection(
        peer,
        `this port does not serve ${protocol}; check that the client uses the correct port`,
      );
      socket.destroy();
      return;
    }
    socket.unshift(seen);
    handler(socket, peer);
  }

  /** Rejects plaintext on a TLS port, or TLS on a plaintext port. */
  #rejectWrongMode(socket: Socket, protocol: Protocol, seen: Buffer): void {
    const text = protocol === 'tls' ? TLS_TO_PLAIN : PLAIN_TO_TLS;
    this.#logRejection(identityOf(socket), text);
    // A client that uses neither TLS nor HTTP could not read the response.
    const isText = protocol !== 'http1' || /^[A-Z]+ /.test(seen.toString('latin1', 0, 16));
    if (isText) closeWithHttpError(socket, '400 Bad Request', text);
    else socket.destroy();
  }

  #logRejection(peer: PeerIdentity, reason: string): void {
    this.#log('warn', 'rejected connection', { 'remote-addr': peer.address, reason });
  }

  #log: Probe['log'] = (level, message, fields) => {
    if (this.#logRate.take(performance.now())) this.#probe.log(level, message, fields);
  };
}

function withoutCertificate(url: string): ListenError {
  const text = `cannot listen at ${url}: no TLS certificate is configured; set --cert-file and --key-file`;
  return new ListenError('no-certificate', text, { url });
}

/** Older versions of Node silently ignore the `reusePort` option. On macOS and Windows, it fails. */
export function canReusePort(
  version = process.versions.node,
  platform = process.platform,
): boolean {
  if (platform === 'darwin' || platform === 'win32') return false;
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > 23 || (major === 23 && minor >= 1) || (major === 22 && minor >= 12);
}

/** `actualPort` replaces the URL's port, so that port 0 never matches an existing binding. */
function addressKey(address: ListenAddress, actualPort?: number): string {
  if (address.type === 'unix') return `unix ${address.path}`;
  return `tcp ${address.host} ${actualPort ?? address.port}`;
}

function boundPort(url: string, address: ListenAddress, { port }: ListeningSocket): BoundPort {
  if (address.type === 'unix') return { url, port };
  const host = address.host.includes(':') ? `[${address.host}]` : address.host;
  return { url: `${address.isTls ? 'https' : 'http'}://${host}:${port}`, port };
}

/** A socket file that a killed process left behind would cause EADDRINUSE. */
function removeStaleSocket(path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() === true) unlinkSync(path);
}

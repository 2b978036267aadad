/**
 * Maintains a link to one target: tries its URLs in rotation, performs the handshake, passes the
 * socket to the owner, and reconnects with backoff. If a URL's host does not lead to the target, the
 * same attempt continues with the addresses from which the target has connected, then with a reverse
 * connection, and then with a host that all members share. A reverse connection is replaced as soon
 * as the URL works.
 *
 * There is at most one connection or attempt at a time, and none after `close`.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { Backoff, type Clock, NO_PROBE, type Probe, type Random, withJitter } from '@conclave/base';
import {
  DialRace,
  type DialRacePorts,
  type DialUrl,
  type Fallback,
  type Tls,
  parseDialUrl,
} from '@conclave/sockets';
import {
  type Hello,
  type HelloResponse,
  type TimelineStamp,
  type Refusal,
  type RefusalCode,
  encodeLinkFrames,
} from '@conclave/wire';
import { WebSocket } from 'ws';
import {
  FrameSocket,
  type FrameSocketEvents,
  type Liveness,
  type SocketEnd,
  awaitHandshake,
  clientOptions,
} from './frame-socket.js';
import { adviceFor, refusalText } from './dial-errors.js';
import { LogOnce, readHelloResponse } from './handshake.js';
import {
  CLIENT_ADDRESSES_HEADER,
  LINK_VERSION_HEADER,
  LINK_VERSION_MAX,
  MISSING_HEADER_ADVICE,
  UNSUPPORTED_MEMBER,
  negotiatedVersion,
} from './link-version.js';
import { readSettingsHeaders } from './member-settings.js';
import type { LinkOptions } from './options.js';
import type { PeerAddresses } from './peer-addresses.js';

/** The number of characters of an HTTP error body that are reported. */
const BODY_CHARS_MAX = 300;
/** How many listeners may refuse one attempt before it stops dialing the shared host again. */
const WRONG_LISTENERS_MAX = 8;
/** The longest interval between checks of a peer URL, as a multiple of the first. */
const RECHECK_FACTOR_MAX = 12;

/** The refusals of a listener that has not confirmed that it is the target. */
const WRONG_LISTENER: readonly RefusalCode[] = [
  'other-cluster',
  'other-member',
  'bad-hello',
  'unknown-format',
];

export interface LinkPorts extends DialRacePorts {
  readonly clock: Clock;
  /** Used only for jitter. */
  readonly random: Pick<Random, 'fraction'>;
  readonly probe: Probe;
  /** For `https` URLs. If null or absent, servers are verified against Node's default CAs. */
  readonly tls?: Tls | null;
  /** Schedules keepalives. If absent, each connection has its own timer. */
  readonly startBeat?: Liveness['startBeat'];
  /** If absent, only URLs are dialed. */
  readonly addresses?: PeerAddresses | undefined;
}

export interface DialerTarget {
  /** Used in logs. */
  readonly label: string;
  readonly path: string;
  readonly payloadBytesMax: number;
  /** Additional headers of the WebSocket upgrade request. */
  readonly headers?: Readonly<Record<string, string>>;
  hello(): Hello;
  /** Returns the hosts that lead each connection to a random member, which may be the target. */
  sharedHosts?(): readonly string[];
}

export interface DialerEvents {
  /** The handshake succeeded. Returns the socket's event handler, or a reason to reject it. */
  up(socket: FrameSocket, response: HelloResponse, url: string): FrameSocketEvents | string;
  /** The peer refused the handshake. The dialer retries, because the peer's state may change. */
  refused(code: RefusalCode, text: string, timeline?: TimelineStamp): void;
  /** The connection attempt failed. */
  failed(text: string): void;
  /** A listener runs a release that is not supported, and has not identified itself. */
  unsupported?(): void;
}

/** A connection attempt to one URL. */
interface Attempt {
  readonly url: string;
  readonly race: DialRace;
  wrongListeners: number;
}

/** The handshake was refused by the listener or, if `refusal` is null, rejected by the owner. */
class HandshakeError extends Error {
  readonly refusal: Refusal | null;

  constructor(refusal: Refusal | null) {
    super('the handshake failed');
    this.refusal = refusal;
  }
}

export class Dialer {
  readonly #options: LinkOptions;
  readonly #ports: LinkPorts;
  readonly #target: DialerTarget;
  readonly #events: DialerEvents;
  readonly #backoff: Backoff;
  readonly #logOnce: LogOnce;
  readonly #unsubscribe: (() => void) | undefined;
  #urls: readonly string[];
  #urlIndex = 0;
  #timer: NodeJS.Timeout | null = null;
  #attempt: Attempt | null = null;
  #attemptStartMs = 0;
  #connecting: WebSocket | null = null;
  /** The remote address of `#connecting` or `#socket`. */
  #address: string | undefined;
  #socket: FrameSocket | null = null;
  /** Dials the URL while `#socket` is a reverse connection. */
  #recheck: Dialer | null = null;
  /** The URL that `#recheck` has reached. The next attempt dials nothing else. */
  #workingUrl: string | null = null;
  #closed = false;
  /** The time of the first of the current series of failures, or null. */
  #failingSinceMs: number | null = null;

  constructor(
    options: LinkOptions,
    ports: LinkPorts,
    target: DialerTarget,
    urls: readonly string[],
    events: DialerEvents,
  ) {
    this.#options = options;
    this.#ports = ports;
    this.#target = target;
    this.#urls = urls;
    this.#events = events;
    this.#backoff = new Backoff(options.backoffMs, options.backoffMaxMs);
    this.#logOnce = new LogOnce(ports.probe);
    this.#unsubscribe = ports.addresses?.subscribe((host, old) => this.#addressLearned(host, old));
    this.#wait(0);
  }

  /** Sets the URLs, and skips the backoff if they changed. An established connection stays open. */
  setUrls(urls: readonly string[]): void {
    if (urls.join() === this.#urls.join()) return;
    this.#urls = urls;
    this.#urlIndex = 0;
    this.#recheck?.setUrls(urls);
    this.dialNow();
  }

  /** Skips the current backoff, or adds the current fallbacks to the attempt in progress. */
  dialNow(): void {
    this.#attempt?.race.dial(this.#fallbacks(this.#attempt.url));
    if (this.#timer === null || this.#closed) return;
    clearTimeout(this.#timer);
    this.#timer = null;
    this.#wait(0);
  }

  /**
   * Call this when the target has connected to this process. A proxy may hold a connection that was
   * opened before the target listened, so an upgrade that stays unanswered is started again.
   */
  targetSeen(): void {
    this.dialNow();
    const ws = this.#connecting;
    if (ws === null) return;
    setTimeout(() => {
      if (this.#connecting !== ws || ws.readyState !== WebSocket.CONNECTING) return;
      this.#connecting = null;
      ws.terminate();
      this.#endAttempt();
      this.#wait(0);
    }, this.#options.fallbackMs).unref();
  }

  close(reason: string): void {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#unsubscribe?.();
    this.#recheck?.close(reason);
    this.#endAttempt();
    this.#connecting?.terminate();
    this.#connecting = null;
    const socket = this.#socket;
    this.#socket = null;
    socket?.close(reason);
  }

  #wait(ms: number): void {
    if (this.#closed || this.#timer !== null) return;
    this.#timer = setTimeout(() => {
      this.#timer = null;
      this.#dial();
    }, ms);
    this.#timer.unref();
  }

  #addressLearned(authority: string, vacated: string | null): void {
    const matches = (url: string): boolean => {
      const target = dialTarget(url, this.#target.path);
      return target.ok && target.to.authority === authority;
    };
    if (!this.#urls.some(matches)) return;
    // A machine that has disappeared sends no reset, and keepalives would take seconds to fail.
    if (vacated === this.#address) this.#socket?.destroy('the peer has moved to another address');
    this.dialNow();
  }

  #dial(): void {
    this.#attemptStartMs = this.#ports.clock.monotonicMs();
    if (this.#urls.length === 0) return this.#failed('no peer URL is known');
    const working = this.#workingUrl;
    this.#workingUrl = null;
    const url = working ?? (this.#urls[this.#urlIndex++ % this.#urls.length] as string);
    const target = dialTarget(url, this.#target.path);
    if (!target.ok) return this.#failed(target.text);
    const options = { ...this.#options, lookupMs: this.#options.handshakeMs };
    const race = new DialRace(target.to, options, this.#ports, {
      connected: (socket) => this.#upgrade(attempt, socket, target.url),
      failed: (error) => this.#attemptFailed(url, error),
    });
    const attempt: Attempt = { url, race, wrongListeners: 0 };
    this.#attempt = attempt;
    race.dial(working === null ? this.#fallbacks(url) : []);
  }

  #fallbacks(url: string): Fallback[] {
    const known = this.#ports.addresses?.fallbacks(url) ?? [];
    return [...known, ...(this.#target.sharedHosts?.() ?? [])];
  }

  #upgrade(attempt: Attempt, socket: Socket, requestUrl: string): void {
    this.#address = socket.remoteAddress;
    // `ws` clears this timeout once the WebSocket is open.
    socket.setTimeout(this.#options.handshakeMs);
    const headers = { ...this.#target.headers, [LINK_VERSION_HEADER]: String(LINK_VERSION_MAX) };
    const options = clientOptions(this.#options.handshakeMs, this.#target.payloadBytesMax);
    const ws = new WebSocket(requestUrl, { ...options, headers, createConnection: () => socket });
    this.#connecting = ws;
    const fail = (error: Error): void => {
      if (this.#connecting !== ws) return;
      this.#connecting = null;
      attempt.race.next(error);
    };
    ws.on('error', fail);
    ws.once('unexpected-response', (request, response) => {
      readBodyPrefix(response, (body) => {
        request.destroy();
        fail(new Error(refusalText(response, body)));
      });
    });
    let received: IncomingHttpHeaders = {};
    ws.once('upgrade', (response) => (received = response.headers));
    ws.once('open', () => {
      if (this.#connecting !== ws) return ws.terminate();
      if (negotiatedVersion(received) === null) {
        fail(new Error(`${UNSUPPORTED_MEMBER}. ${MISSING_HEADER_ADVICE}`));
        ws.terminate();
        return this.#events.unsupported?.();
      }
      ws.off('error', fail);
      this.#handshake(ws, socket, attempt, received);
    });
  }

  /** Sends `hello` on an open WebSocket and waits for the response. */
  #handshake(ws: WebSocket, stream: Socket, attempt: Attempt, headers: IncomingHttpHeaders): void {
    const version = negotiatedVersion(headers);
    const socket = awaitHandshake(ws, { ...this.#options, stream, version }, this.#ports, {
      message: (bytes) => this.#onHelloResponse(socket, bytes, attempt),
      closed: (reason) => {
        if (this.#connecting !== ws) return;
        this.#connecting = null;
        attempt.race.next(new Error(reason));
      },
    });
    socket.needsClientAddresses = headers[CLIENT_ADDRESSES_HEADER] === 'true';
    socket.memberSettings = readSettingsHeaders(headers);
    socket.send(encodeLinkFrames([this.#target.hello()]));
  }

  #onHelloResponse(socket: FrameSocket, bytes: Uint8Array, attempt: Attempt): void {
    const { url, race } = attempt;
    const response = readHelloResponse(bytes);
    this.#connecting = null;
    if (response.type === 'refusal') {
      socket.close('refused');
      const error = new HandshakeError(response);
      if (!WRONG_LISTENER.includes(response.code)) return this.#attemptFailed(url, error);
      const mayRepeat = ++attempt.wrongListeners < WRONG_LISTENERS_MAX;
      return race.next(error, mayRepeat ? this.#target.sharedHosts?.() : []);
    }
    const owner = this.#events.up(socket, response, url);
    if (typeof owner === 'string') {
      socket.close(owner);
      return race.next(new HandshakeError(null));
    }
    if (race.isTunneled) {
      const fields = { to: this.#target.label, url, path: this.#target.path };
      const text = 'cannot reach the peer URL of member; using a reverse connection';
      this.#ports.probe.log('info', text, fields);
      // A snapshot's connection ends soon, and closing it would interrupt the transfer.
      if (fields.path !== '/raft/snapshot') this.#recheck = this.#startRecheck(response);
    }
    this.#endAttempt();
    socket.onText = (text) => this.#ports.addresses?.learn(text);
    this.#logOnce.reset();
    this.#failingSinceMs = null;
    // The first URL is the most likely to work, so the next attempt starts there.
    this.#urlIndex = 0;
    this.#socket = socket;
    this.#backoff.reset();
    const closed = (reason: string, end: SocketEnd): void => {
      this.#socket = null;
      this.#recheck?.close(reason);
      this.#recheck = null;
      owner.closed(reason, end);
      this.#wait(this.#workingUrl === null ? this.#nextDelayMs() : 0);
    };
    if (socket.isClosed) return closed('closed immediately after the handshake', 'broken');
    socket.setEvents({
      message: (frame) => owner.message(frame),
      drained: () => owner.drained(),
      closed,
    });
  }

  /**
   * Closes the reverse connection once a URL leads to the same process. The check uses `/link`, because
   * a new `/raft` connection would replace the current one and drop its last frames.
   */
  #startRecheck({ memberId, incarnation }: HelloResponse): Dialer {
    const { recheckMs } = this.#options;
    const options = {
      ...this.#options,
      backoffMs: recheckMs,
      backoffMaxMs: RECHECK_FACTOR_MAX * recheckMs,
    };
    const ports = { ...this.#ports, probe: NO_PROBE, addresses: undefined };
    const target = { ...this.#target, path: '/link', sharedHosts: () => [] };
    return new Dialer(options, ports, target, this.#urls, {
      up: (_socket, response, url) => {
        const isSame = response.memberId === memberId && response.incarnation === incarnation;
        // Deferred, because it closes the dialer that is calling.
        if (isSame) queueMicrotask(() => this.#returnTo(url));
        return 'the peer URL has been checked';
      },
      refused() {},
      failed() {},
    });
  }

  #returnTo(url: string): void {
    const fields = { to: this.#target.label, url, path: this.#target.path };
    this.#ports.probe.log('info', 'the peer URL of member is reachable again', fields);
    this.#workingUrl = url;
    this.#socket?.close('the reverse connection is no longer needed');
  }

  #endAttempt(): void {
    this.#attempt?.race.cancel();
    this.#attempt = null;
  }

  #attemptFailed(url: string, error: Error): void {
    this.#endAttempt();
    if (!(error instanceof HandshakeError)) {
      return this.#failed(`${url}: ${error.message}${adviceFor(error)}`);
    }
    if (error.refusal !== null) {
      const { code, text, timeline } = error.refusal;
      this.#logOnce.log(`refused ${code}`, 'warn', 'connection rejected by member', {
        to: this.#target.label,
        url,
        path: this.#target.path,
        code,
        error: text,
      });
      this.#events.refused(code, text, timeline);
    }
    this.#wait(this.#nextDelayMs());
  }

  #failed(text: string): void {
    const nowMs = this.#ports.clock.monotonicMs();
    this.#failingSinceMs ??= nowMs;
    // Brief failures are normal while members start or restart.
    if (nowMs - this.#failingSinceMs >= this.#options.failingMs) {
      this.#logOnce.log(`failed ${text}`, 'warn', 'failed to connect to member', {
        to: this.#target.label,
        path: this.#target.path,
        error: text,
      });
    }
    this.#events.failed(text);
    // The backoff counts from the start of the attempt, so a timeout is not followed by a delay.
    this.#wait(Math.max(0, this.#attemptStartMs + this.#nextDelayMs() - nowMs));
  }

  /** The jitter keeps members from reconnecting at the same time. */
  #nextDelayMs(): number {
    const delayMs = withJitter(this.#backoff.next(), this.#ports.random.fraction());
    return Math.max(this.#options.backoffMs, delayMs);
  }
}

/** Reads the start of a response body. */
function readBodyPrefix(response: IncomingMessage, done: (body: string) => void): void {
  let body = '';
  response.setEncoding('utf8');
  response.on('data', (chunk: string) => (body = (body + chunk).slice(0, BODY_CHARS_MAX)));
  response.once('close', () => done(body.trim()));
}

export type DialTarget =
  | {
      readonly ok: true;
      /**
       * The request URL. It is always `ws:`, because the socket, including TLS, is opened from
       * `to`.
       */
      readonly url: string;
      readonly to: DialUrl;
    }
  | { readonly ok: false; readonly text: string };

/**
 * Converts an etcd peer URL (`https://10.0.0.1:2380`, `unix://path`) to a WebSocket target.
 *
 * `path` is `/raft`, `/raft/snapshot` or `/link`.
 */
export function dialTarget(peerUrl: string, path: string): DialTarget {
  const to = parseDialUrl(peerUrl);
  return to.ok ? { ok: true, url: `ws://${to.authority}${path}`, to } : to;
}

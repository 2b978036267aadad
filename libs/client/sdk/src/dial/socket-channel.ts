/**
 * A channel to one server over WebSocket. It connects on the first call and reconnects after a failure.
 * All calls of one event-loop iteration are sent in one message, which keeps small calls cheap.
 *
 * Invariants: a call ends once, and one that never left the client ends with the origin `unsent`.
 */
import {
  type ClientCall,
  type ClientCallEvents,
  DeadlineWheel,
  type Metadata,
  NO_CALL,
  Status,
  timerMs,
} from '@conclave/base';
import { type CallsOptions, type CallsPorts, MuxClient } from '@conclave/call-mux';
import { CallFrames, DecodeError, decodeLinkFrames, encodeLinkFrames } from '@conclave/wire';
import type { ClosableChannel } from '../calls/channels.js';
import { startInterval } from '../calls/interval.js';
import { type OpenWebSocket, WebSocketAdapter } from './web-socket.js';

/** The path on the client port at which members and gateways accept WebSocket clients. */
const PATH = '/conclave/calls';
const CLIENT_NAME = '@conclave/client';
/**
 * The ping interval while calls are in flight. The connection is closed if a ping gets no response by
 * the next.
 */
const PING_MS = 10_000;

const CALL_OPTIONS: CallsOptions = Object.freeze({
  callBufferedBytesMax: 1024 * 1024,
  // The server grants credit only for complete messages, and on a slow link that is its sign of life.
  callBatchBytes: 32 * 1024,
  callCreditBytes: 256 * 1024,
  requestBytesMax: 0x7fff_ffff,
  responseBytesMax: 0x7fff_ffff,
  callsMax: 1_000_000,
  linkBytesMax: 1024 * 1024 * 1024,
});

/** Converts an endpoint to a WebSocket URL, and adds the default path if it has none. */
export function socketUrl(url: string): string {
  const parsed = new URL(url.replace(/^http/, 'ws'));
  if (parsed.pathname === '/') parsed.pathname = PATH;
  return parsed.href;
}

export class SocketChannel implements ClosableChannel {
  readonly url: string;
  progress = 0;
  readonly #open: OpenWebSocket;
  readonly #connectTimeoutMs: number;
  readonly #ports: CallsPorts;
  /** The connection for new calls. */
  #link: ClientLink | null = null;
  /** All connections, including those that are draining. */
  readonly #links = new Set<ClientLink>();
  #isClosed = false;

  /** `open` creates a WebSocket, and throws for an invalid URL. */
  constructor(url: string, open: OpenWebSocket, connectTimeoutMs: number) {
    this.url = url;
    this.#open = open;
    this.#connectTimeoutMs = connectTimeoutMs;
    const deadlines = new DeadlineWheel(() => performance.now(), startInterval);
    this.#ports = {
      scheduler: { yieldTo: createImmediateScheduler() },
      nowMs: () => performance.now(),
      deadlines,
    };
  }

  open(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): ClientCall {
    if (this.#isClosed) return failUnsent(events, 'the channel is closed');
    if (this.#link === null || this.#link.isOver) {
      try {
        const events: ClientLinkEvents = {
          received: () => void this.progress++,
          closed: (link) => void this.#links.delete(link),
        };
        this.#link = new ClientLink(
          this.url,
          this.#open,
          this.#connectTimeoutMs,
          this.#ports,
          events,
        );
        this.#links.add(this.#link);
      } catch (error) {
        return failUnsent(events, `dial ${this.url}: ${(error as Error).message}`);
      }
    }
    return this.#link.opener.open(method, metadata, timeoutMs, events);
  }

  close(): void {
    this.#isClosed = true;
    for (const link of this.#links) link.close('the channel is closed');
    this.#link = null;
  }
}

function failUnsent(events: ClientCallEvents, text: string): ClientCall {
  queueMicrotask(() => events.ended(Status.UNAVAILABLE, text, 'unsent'));
  return NO_CALL;
}

interface ClientLinkEvents {
  received(): void;
  closed(link: ClientLink): void;
}

/** One connection, from dialing until it closes. */
class ClientLink {
  readonly opener: MuxClient;
  /** True if new calls need another connection. */
  isOver = false;
  readonly #url: string;
  readonly #events: ClientLinkEvents;
  readonly #socket: WebSocketAdapter;
  readonly #stopPings: () => void;
  readonly #dialTimer: unknown;
  #isEstablished = false;
  #hasResponded = true;
  #lastTickMs = performance.now();

  constructor(
    url: string,
    open: OpenWebSocket,
    connectTimeoutMs: number,
    ports: CallsPorts,
    events: ClientLinkEvents,
  ) {
    this.#url = url;
    this.#events = events;
    this.#socket = new WebSocketAdapter(open(socketUrl(url)), () => this.#sendHello(), {
      message: (bytes) => this.#message(bytes),
      drained: () => this.opener.drained(),
      closed: (reason) => this.#closed(reason),
    });
    this.opener = new MuxClient(
      this.#socket,
      CALL_OPTIONS,
      {
        members() {},
        closed() {},
        leaving: () => (this.isOver = true),
        lostText: (reason) => this.#lostText(reason),
      },
      ports,
    );
    this.opener.awaitWelcome();
    this.#dialTimer = setTimeout(
      () => this.#socket.destroy('connection timed out'),
      timerMs(connectTimeoutMs),
    );
    this.#stopPings = startInterval(PING_MS, () => this.#tick());
  }

  close(reason: string): void {
    this.#socket.close(reason);
  }

  #sendHello(): void {
    const frames = CallFrames.UNARY;
    this.#socket.send(encodeLinkFrames([{ type: 'client-hello', frames, name: CLIENT_NAME }]));
  }

  #message(bytes: Uint8Array): void {
    this.#hasResponded = true;
    this.#events.received();
    if (this.#isEstablished) this.opener.message(bytes);
    else this.#handshake(bytes);
  }

  #handshake(bytes: Uint8Array): void {
    try {
      const [frame] = decodeLinkFrames(bytes);
      if (frame?.type === 'welcome') {
        this.#isEstablished = true;
        clearTimeout(this.#dialTimer as number);
        this.opener.welcomed(frame);
      } else if (frame?.type === 'refusal') this.#socket.destroy(frame.text);
      else
        this.#socket.destroy(
          'unexpected handshake; the server is not a Conclave member or gateway',
        );
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#socket.destroy(error.message);
    }
  }

  #tick(): void {
    const nowMs = performance.now();
    // After this process was paused, a response may be waiting that has not been read yet.
    const wasPaused = nowMs - this.#lastTickMs > 1.5 * PING_MS;
    this.#lastTickMs = nowMs;
    if (!this.#isEstablished || wasPaused) return;
    if (!this.#hasResponded) return this.#socket.destroy('the server did not respond to a ping');
    if (this.opener.openCalls === 0) return;
    this.#hasResponded = false;
    this.opener.ping(0);
  }

  #lostText(reason: string): string {
    return this.#isEstablished
      ? `the connection to ${this.#url} was lost: ${reason}`
      : `dial ${this.#url}: ${reason}`;
  }

  #closed(reason: string): void {
    this.isOver = true;
    this.#events.closed(this);
    clearTimeout(this.#dialTimer as number);
    this.#stopPings();
    this.opener.closed(reason);
  }
}

/**
 * Returns a function that runs a task in the next event-loop iteration: `setImmediate` in Node, and
 * elsewhere a `MessageChannel`, because browsers delay `setTimeout` by up to 4 ms.
 */
export function createImmediateScheduler(): (task: () => void) => void {
  const { setImmediate: immediate } = globalThis as {
    setImmediate?: (task: () => void) => unknown;
  };
  if (immediate !== undefined) return (task) => void immediate(task);
  const tasks: (() => void)[] = [];
  const { port1, port2 } = new MessageChannel();
  (port1 as unknown as { onmessage: () => void }).onmessage = () => tasks.shift()?.();
  return (task) => {
    tasks.push(task);
    port2.postMessage(0);
  };
}

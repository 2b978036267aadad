/**
 * One connection attempt to a URL whose DNS record may be stale or missing.
 *
 * The URL's host is dialed first. A fallback, which is an address or a tunnel, is dialed when the
 * earlier routes have failed or have not connected within `fallbackMs`, as in Happy Eyeballs
 * (RFC 8305). The first TCP connection wins, and the others are canceled before they send anything.
 * On every route, TLS verifies the server against the URL's host.
 */
import { type LookupFunction, Socket } from 'node:net';

import { dial, dialOver, type DialUrl } from './dial-url.js';
import type { Tls } from './tls/tls.js';

export interface DialRaceOptions {
  /** The head start of each route over the next one. */
  readonly fallbackMs: number;
  /** The timeout for resolving the host. */
  readonly lookupMs: number;
  /** The timeout for a TCP connection to one address. */
  readonly connectMs: number;
}

export interface DialRacePorts {
  readonly tls?: Tls | null;
  /** Replaces the system resolver. */
  readonly lookup?: LookupFunction;
}

export interface DialRaceEvents {
  /** The owner takes the socket, and then calls `cancel`, or `next` if the socket is unusable. */
  connected(socket: Socket): void;
  /** The final event. `error` is the failure of the URL's host, not of a fallback address. */
  failed(error: Error): void;
}

/**
 * Opens a connection to the server by other means than dialing it, and returns a function that cancels
 * the attempt. It may throw. `done` is asynchronous, and may still be called after a cancellation.
 */
export type Tunnel = (done: (result: Socket | Error) => void) => () => void;

/** An IP address, a host name or a tunnel. */
export type Fallback = string | Tunnel;

/** Null stands for the URL's host. */
type Route = Fallback | null;

export class DialRace {
  readonly #to: DialUrl;
  readonly #options: DialRaceOptions;
  readonly #ports: DialRacePorts;
  readonly #events: DialRaceEvents;
  #queued: Route[] = [null];
  /** The routes that are connecting, each with the function that cancels it. */
  readonly #connecting = new Map<Route, () => void>();
  /** The route whose socket the owner has. */
  #winner: { readonly route: Route } | null = null;
  #headStart: NodeJS.Timeout | null = null;
  #error = new Error('cannot connect');
  #isOver = false;

  constructor(to: DialUrl, options: DialRaceOptions, ports: DialRacePorts, events: DialRaceEvents) {
    this.#to = to;
    this.#options = options;
    this.#ports = ports;
    this.#events = events;
  }

  /** Whether the socket that the owner has leads through a tunnel. */
  get isTunneled(): boolean {
    return typeof this.#winner?.route === 'function';
  }

  /** Starts the attempt, or adds fallbacks to it. A fallback that has failed is dialed again. */
  dial(fallbacks: readonly Fallback[]): void {
    for (const route of fallbacks) {
      const isActive = this.#connecting.has(route) || this.#winner?.route === route;
      if (!isActive && !this.#queued.includes(route)) this.#queued.push(route);
    }
    if (this.#headStart === null) this.#advance();
  }

  /**
   * Continues with the remaining routes, because the connected socket led to `error`. If that socket's
   * route is in `repeatable`, it is dialed again after them.
   */
  next(error: Error, repeatable: readonly Fallback[] = []): void {
    const route = this.#winner?.route;
    if (route === null) this.#error = error;
    else if (route !== undefined && repeatable.includes(route)) this.#queued.push(route);
    this.#winner = null;
    this.#advance();
  }

  /** Ends the attempt without further events. A socket that the owner has stays open. */
  cancel(): void {
    this.#isOver = true;
    this.#cancelConnecting();
  }

  #advance(): void {
    if (this.#isOver || this.#winner !== null) return;
    this.#endHeadStart();
    const route = this.#queued.shift();
    if (route !== undefined) return this.#connect(route);
    if (this.#connecting.size > 0) return;
    this.#isOver = true;
    this.#events.failed(this.#error);
  }

  #connect(route: Route): void {
    try {
      if (typeof route === 'function') this.#openTunnel(route);
      else this.#openSocket(route);
    } catch (error) {
      return this.#routeFailed(route, error as Error);
    }
    this.#headStart = setTimeout(() => this.#advance(), this.#options.fallbackMs).unref();
  }

  #openTunnel(tunnel: Tunnel): void {
    const settle = (result: Socket | Error): void => {
      const isCurrent = this.#connecting.get(tunnel) === cancel && this.#connecting.delete(tunnel);
      cancel();
      if (result instanceof Socket) {
        if (isCurrent) this.#tunnelOpened(tunnel, result);
        else result.destroy();
      } else if (isCurrent) this.#advance();
    };
    const abort = tunnel(settle);
    const timer = setTimeout(() => settle(new Error('timed out')), this.#options.connectMs).unref();
    const cancel = (): void => {
      clearTimeout(timer);
      abort();
    };
    this.#connecting.set(tunnel, cancel);
  }

  #tunnelOpened(tunnel: Tunnel, outer: Socket): void {
    if (outer.destroyed) return this.#advance();
    let socket: Socket;
    try {
      socket = dialOver(outer, this.#to, this.#ports.tls ?? null);
    } catch {
      outer.destroy();
      return this.#advance();
    }
    socket.on('error', () => socket.destroy());
    this.#won(tunnel, socket);
  }

  #openSocket(route: string | null): void {
    const { lookupMs, connectMs } = this.#options;
    const { tls = null, lookup } = this.#ports;
    const { at } = this.#to;
    const to =
      route !== null && 'port' in at ? { ...this.#to, at: { ...at, host: route } } : this.#to;
    const socket = dial(to, tls, lookup);
    const timeOut = (what: string, ms: number): NodeJS.Timeout =>
      setTimeout(() => socket.destroy(new Error(`${what} timed out`)), ms).unref();
    let timer = timeOut('DNS lookup', lookupMs);
    const cancel = (): void => {
      clearTimeout(timer);
      socket.destroy();
    };
    const release = (): boolean => {
      clearTimeout(timer);
      return this.#connecting.get(route) === cancel && this.#connecting.delete(route);
    };
    this.#connecting.set(route, cancel);
    socket.on('connectionAttempt', (address) => {
      clearTimeout(timer);
      timer = timeOut(`connection to ${address}`, connectMs);
    });
    socket.on('error', (error) => release() && this.#routeFailed(route, error));
    socket.once('connect', () => release() && this.#won(route, socket));
  }

  #routeFailed(route: Route, error: Error): void {
    if (route === null) this.#error = error;
    this.#advance();
  }

  #won(route: Route, socket: Socket): void {
    this.#winner = { route };
    // The winner may turn out to be another server, so the canceled routes get another chance.
    this.#queued = [...this.#connecting.keys(), ...this.#queued];
    this.#cancelConnecting();
    this.#events.connected(socket);
  }

  #cancelConnecting(): void {
    this.#endHeadStart();
    for (const cancel of this.#connecting.values()) cancel();
    this.#connecting.clear();
  }

  #endHeadStart(): void {
    if (this.#headStart !== null) clearTimeout(this.#headStart);
    this.#headStart = null;
  }
}

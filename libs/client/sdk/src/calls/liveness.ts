/**
 * Detects an endpoint that keeps its connection open but has stopped responding, such as a frozen process.
 *
 * A request has a timeout, but a watch cannot distinguish a frozen server from an idle key. Transport pings
 * take up to 20 s, because gRPC servers limit their rate. So while an endpoint has a watch stream and is
 * silent, the client sends it a gRPC health check. Any response counts, even an error. A request that times
 * out also causes a check, because it may have been slow for reasons of its own. So does a request that
 * has waited for half a second and can move to another server. It stays while the server responds.
 * On a slow link, a check waits behind a large message, so the transfer's progress counts as a response.
 *
 * Time is counted in timer ticks, so a pause of this process is not mistaken for a pause of the server.
 */
import { type ClientCall, EMPTY_BYTES, EMPTY_METADATA, Status } from '@conclave/base';
import { type ClientError, errorFromStatus } from '../client-error.js';
import type { Channels } from './channels.js';
import type { ConnectionState } from './connection-state.js';
import { startInterval } from './interval.js';

const HEALTH_CHECK = '/grpc.health.v1.Health/Check';
const TICK_MS = 500;
/** The bounds of the silence after which an endpoint is unresponsive. */
const SILENCE_MS_MIN = 5_000;
const SILENCE_MS_MAX = 20_000;
/** The health check has at least this many ticks to complete. */
const CHECK_TICKS = 6;
/** The ticks that remain after a request has timed out. */
const SUSPECT_TICKS = 4;

export interface MonitoredStream {
  /** True once the server has accepted a watch on it. */
  readonly isEstablished: boolean;
  /** Ends the stream, so that its watches move to another endpoint. */
  abandon(error: ClientError): void;
  /** Reports that the only endpoint is unresponsive, or with null that it responds again. */
  setStalled(error: ClientError | null): void;
}

/** An attempt of a request that can be repeated. */
export interface MonitoredRequest {
  readonly url: string;
  waitedTicks: number;
  /** Ends the attempt, so that the request moves to another server. */
  abandon(error: ClientError): void;
}

interface MonitoredEndpoint {
  readonly streams: Set<MonitoredStream>;
  readonly stopTicks: () => void;
  /** Zero or less while the endpoint is unresponsive. */
  ticksLeft: number;
  /** True from a request's timeout until the endpoint responds or is found unresponsive. */
  isSuspect: boolean;
  check: ClientCall | null;
  /** The channel's progress at the previous tick. */
  progress: number;
}

export class Liveness {
  readonly #channels: Channels;
  readonly #state: ConnectionState;
  readonly #silenceTicks: number;
  readonly #endpoints = new Map<string, MonitoredEndpoint>();
  readonly #requests = new Set<MonitoredRequest>();
  #stopRequestTicks: (() => void) | null = null;
  /**
   * How often streams were abandoned since a health check last succeeded. Each time extends the limit,
   * because on a slow link a check waits behind a large watch response, which would otherwise never arrive.
   */
  #abandoned = 0;

  constructor(channels: Channels, state: ConnectionState, timeoutMs: number) {
    this.#channels = channels;
    this.#state = state;
    this.#silenceTicks = Math.min(SILENCE_MS_MAX, Math.max(SILENCE_MS_MIN, timeoutMs)) / TICK_MS;
  }

  add(url: string, stream: MonitoredStream): void {
    this.#monitor(url).streams.add(stream);
  }

  remove(url: string, stream: MonitoredStream): void {
    this.#endpoints.get(url)?.streams.delete(stream);
    this.#stopIfUnused(url);
  }

  addRequest(request: MonitoredRequest): void {
    request.waitedTicks = 0;
    this.#requests.add(request);
    this.#stopRequestTicks ??= startInterval(TICK_MS / 2, () => this.#tickRequests());
  }

  removeRequest(request: MonitoredRequest): void {
    this.#requests.delete(request);
  }

  /** Records that a request timed out, or has waited for long. */
  suspect(url: string): void {
    const endpoint = this.#monitor(url);
    endpoint.isSuspect = true;
    endpoint.ticksLeft = Math.min(endpoint.ticksLeft, SUSPECT_TICKS * (1 + this.#abandoned));
  }

  /** Records that anything was received from an endpoint. */
  received(url: string): void {
    const endpoint = this.#endpoints.get(url);
    if (endpoint === undefined) return;
    if (endpoint.ticksLeft <= 0) for (const stream of endpoint.streams) stream.setStalled(null);
    endpoint.ticksLeft = this.#ticksMax;
    endpoint.isSuspect = false;
    this.#stopIfUnused(url);
  }

  close(): void {
    for (const { stopTicks } of this.#endpoints.values()) stopTicks();
    this.#endpoints.clear();
    this.#stopRequestTicks?.();
  }

  #tickRequests(): void {
    for (const request of this.#requests) if (++request.waitedTicks > 1) this.suspect(request.url);
    if (this.#requests.size > 0) return;
    this.#stopRequestTicks?.();
    this.#stopRequestTicks = null;
  }

  get #ticksMax(): number {
    return this.#silenceTicks * (1 + this.#abandoned);
  }

  #monitor(url: string): MonitoredEndpoint {
    const endpoint: MonitoredEndpoint = this.#endpoints.get(url) ?? {
      streams: new Set(),
      stopTicks: startInterval(TICK_MS, () => this.#tick(url, endpoint)),
      ticksLeft: this.#ticksMax,
      isSuspect: false,
      check: null,
      progress: this.#channels.progressOf(url),
    };
    this.#endpoints.set(url, endpoint);
    return endpoint;
  }

  #stopIfUnused(url: string): void {
    const endpoint = this.#endpoints.get(url);
    if (endpoint === undefined || endpoint.streams.size > 0 || endpoint.isSuspect) return;
    this.#endpoints.delete(url);
    endpoint.stopTicks();
    endpoint.check?.cancel();
  }

  #tick(url: string, endpoint: MonitoredEndpoint): void {
    const before = endpoint.progress;
    endpoint.progress = this.#channels.progressOf(url);
    if (endpoint.progress > before) this.received(url);
    else if (--endpoint.ticksLeft <= 0) this.#unresponsive(url, endpoint);
    else if (
      endpoint.check === null &&
      (endpoint.isSuspect ||
        this.#abandoned > 0 ||
        this.#ticksMax - endpoint.ticksLeft >= this.#silenceTicks - CHECK_TICKS)
    ) {
      try {
        this.#sendCheck(url, endpoint);
      } catch {
        // An application's own transport may support only etcd's methods.
        this.received(url);
      }
    }
  }

  #sendCheck(url: string, endpoint: MonitoredEndpoint): void {
    let isOver = false;
    const call = this.#channels.get(url).open(HEALTH_CHECK, EMPTY_METADATA, null, {
      message() {},
      drained() {},
      ended: (_status, _message, origin = 'handler') => {
        isOver = true;
        endpoint.check = null;
        if (origin !== 'handler' || this.#endpoints.get(url) !== endpoint) return;
        this.#abandoned = 0;
        // A server that cannot serve requests passes the check too, but it ends or delays watches.
        const isServing = [...endpoint.streams].some((stream) => stream.isEstablished);
        if (isServing && !this.#state.isConnected) this.#state.responded(url);
        this.received(url);
      },
    });
    if (!isOver) endpoint.check = call;
    call.send(EMPTY_BYTES);
    call.halfClose();
  }

  /** With a single endpoint, streams stay open: a new one could fail if its revision was compacted. */
  #unresponsive(url: string, endpoint: MonitoredEndpoint): void {
    const text = `the server at ${url} is not responding`;
    const error = errorFromStatus(Status.UNAVAILABLE, text, { endpoint: url, origin: 'lost' });
    const canMove = this.#channels.urls.some((other) => other !== url);
    const requests = [...this.#requests].filter((request) => request.url === url);
    if (canMove && endpoint.streams.size > 0) this.#abandoned++;
    this.#state.failed(url, error);
    this.#channels.avoid(url);
    endpoint.isSuspect = false;
    for (const stream of endpoint.streams) {
      if (canMove) stream.abandon(error);
      else stream.setStalled(error);
    }
    for (const request of requests) request.abandon(error);
    this.#channels.get(url).leave?.();
    this.#stopIfUnused(url);
  }
}

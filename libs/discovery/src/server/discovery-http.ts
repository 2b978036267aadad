/**
 * The discovery service's HTTP handler: routing, rate limits, error handling and shutdown.
 *
 *     GET|PUT|POST /new?size=N       creates a token and returns its URL as text
 *     /TOKEN…                        v2 keys, for etcd's discovery client
 *     /v1/clusters…                  the JSON API
 *     / and /ui/TOKEN                the web page
 *     /health /healthz /metrics /version /robots.txt
 */
import { randomBytes } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  type Clock,
  EMPTY_METADATA,
  type Probe,
  type TraceSpan,
  type Tracer,
  peerAt,
} from '@conclave/base';
import { CONSOLE_FOLDER, PageFiles } from '@conclave/console-server';
import { type KeyError, KeyErrorCode, KeysHttp, sendKeyError, v2Limits } from '@conclave/v2-http';
import { onlyMethods } from '@conclave/client-endpoints';
import { isToken } from '../names.js';
import { type RegistryStore, StoreError } from '../registry/registry-store.js';
import { AddressLimiter } from './address-limiter.js';
import { type HttpRequest, beginSpan, endSpan, readRequest } from './http-request.js';
import { JsonApi, sendJsonError } from './json-api.js';
import { PendingWaits } from './pending-waits.js';
import { RegistryKeys, pathOf, v2Target } from './registry-keys.js';

export interface DiscoveryHttpOptions {
  /** Such as `https://discovery.example.org`. If null, the request's scheme and Host header are used. */
  readonly advertiseUrl: string | null;
  readonly clusterSizeMax: number;
  readonly bodyBytesMax: number;
  readonly valueBytesMax: number;
  /** The limit on concurrent long polls and event streams. */
  readonly waitingMax: number;
  /** The timeout of a long poll. */
  readonly waitMs: number;
  /** Per address. 0 disables the limit. */
  readonly requestsPerSecond: number;
  /** Per address. 0 disables the limit. */
  readonly tokensPerMinute: number;
  readonly version: string;
  /** The directory that contains the built web page. */
  readonly pagesFolder: string;
}

export interface DiscoveryHttpPorts {
  readonly store: RegistryStore;
  readonly clock: Clock;
  readonly probe: Probe;
  /** The body of `/metrics`. */
  readonly exposition: () => string;
  /** Tracing is disabled if this is absent or null. */
  readonly tracer?: Tracer | null;
}

export const DEFAULT_HTTP_OPTIONS: DiscoveryHttpOptions = Object.freeze({
  advertiseUrl: null,
  clusterSizeMax: 64,
  bodyBytesMax: 16 * 1024,
  valueBytesMax: 4 * 1024,
  waitingMax: 10_000,
  waitMs: 60_000,
  requestsPerSecond: 100,
  tokensPerMinute: 60,
  version: '0.0.0',
  pagesFolder: CONSOLE_FOLDER,
});

/** The burst size, as a multiple of the per-second rate. */
const BURST_FACTOR = 4;
const TOKEN_BYTES = 16;
/** Excludes POST, because the registry has no in-order keys. */
const METHODS = ['GET', 'HEAD', 'PUT', 'DELETE'] as const;
/** Allows for a leader election in the backend cluster. */
const RESPONSE_TIMEOUT_MS = 60_000;

type RouteKind = 'new' | 'v2' | 'api' | 'page' | 'health' | 'metrics' | 'other';

export class DiscoveryHttp {
  readonly #options: DiscoveryHttpOptions;
  readonly #ports: DiscoveryHttpPorts;
  readonly #waiting: PendingWaits;
  readonly #keys: KeysHttp;
  readonly #api: JsonApi;
  readonly #pages: PageFiles;
  readonly #requests: AddressLimiter;
  readonly #creations: AddressLimiter;

  constructor(options: DiscoveryHttpOptions, ports: DiscoveryHttpPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#pages = new PageFiles(options.pagesFolder);
    this.#waiting = new PendingWaits(ports.store, options.waitingMax);
    const handler = new RegistryKeys(options, {
      store: ports.store,
      waiting: this.#waiting,
      failed: (error) => this.#storeFailed(error),
    });
    // There is no authentication. Knowing the token grants access.
    const caller = { metadata: EMPTY_METADATA, peer: peerAt('unix') };
    this.#keys = new KeysHttp(v2Limits(RESPONSE_TIMEOUT_MS), {
      handler,
      authenticator: { authenticate: (_request, _route, done) => done(caller), evict: () => false },
      sendError,
    });
    this.#api = new JsonApi(ports.store, this.#waiting, {
      clusterSizeMax: options.clusterSizeMax,
      urlOf: (token, request) => this.#urlOf(token, request),
      newToken,
      mayCreate: (request) => this.#mayCreate(request),
    });
    const { requestsPerSecond, tokensPerMinute } = options;
    this.#requests = new AddressLimiter(requestsPerSecond, BURST_FACTOR * requestsPerSecond);
    this.#creations = new AddressLimiter(tokensPerMinute / 60, tokensPerMinute);
  }

  /** The number of open long polls and event streams. */
  get waitingCount(): number {
    return this.#waiting.count;
  }

  /** Ends all long polls and event streams, so that connections can close. */
  close(): void {
    this.#waiting.close();
  }

  handle(message: IncomingMessage, response: ServerResponse): void {
    const startMs = this.#ports.clock.monotonicMs();
    let kind: RouteKind = 'other';
    let span: TraceSpan | null = null;
    response.once('close', () => {
      if (span !== null) endSpan(span, response.statusCode, response.writableFinished);
      const { probe, clock } = this.#ports;
      const code = String(response.statusCode);
      probe.count('conclave_discovery_requests_total', 1, { kind, code });
      const seconds = (clock.monotonicMs() - startMs) / 1_000;
      if (kind !== 'other') probe.observe('conclave_discovery_request_seconds', seconds, { kind });
    });
    readRequest(message, this.#options.bodyBytesMax)
      .then(async (read) => {
        if (read === null) return;
        if (!read.ok) {
          response.setHeader('Connection', 'close');
          sendText(response, read.status, read.text);
          return;
        }
        kind = routeKind(read.request.path);
        span = beginSpan(this.#ports.tracer ?? null, kind, read.request, message);
        await this.#dispatch(kind, read.request, message, response);
      })
      .catch((error: unknown) => this.#failed(kind, error, response));
  }

  /** Serves only health and metrics, for additional listeners. */
  handleMetrics(message: IncomingMessage, response: ServerResponse): void {
    readRequest(message, this.#options.bodyBytesMax)
      .then(async (read) => {
        if (read === null) return;
        const kind = read.ok ? routeKind(read.request.path) : 'other';
        if (!read.ok || (kind !== 'health' && kind !== 'metrics')) {
          sendText(response, 404, '404 page not found');
        } else await this.#dispatch(kind, read.request, message, response);
      })
      .catch((error: unknown) => this.#failed('other', error, response));
  }

  async #dispatch(
    kind: RouteKind,
    request: HttpRequest,
    message: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const { clock, exposition } = this.#ports;
    if (kind === 'metrics') {
      response.writeHead(200, { 'Content-Type': 'text/plain; version=0.0.4; charset=utf-8' });
      response.end(exposition());
      return;
    }
    if (kind === 'health') {
      await this.#health(request, response);
      return;
    }
    if (!this.#requests.take(request.address, clock.monotonicMs())) {
      if (kind === 'v2') sendRetryLater(response, 'too many requests from this address');
      else {
        response.setHeader('Retry-After', '1');
        sendText(response, 429, 'too many requests from this address');
      }
      return;
    }
    switch (kind) {
      case 'new':
        await this.#new(request, response);
        return;
      case 'v2': {
        const target = v2Target(request.path);
        if (target === null) sendText(response, 404, '404 page not found');
        else if (isCreation(target.type, request) && !this.#mayCreate(request)) {
          sendRetryLater(response, 'too many tokens created from this address');
        } else if (onlyMethods(message, response, METHODS)) {
          response.setHeader('Cache-Control', 'no-store');
          this.#keys.handleWithBody(message, response, pathOf(target), Buffer.from(request.body));
        }
        return;
      }
      case 'api':
        await this.#api.handle(request, response);
        return;
      case 'page':
        if (!this.#pages.send(message, response, pageFileAt(request.path) ?? '')) {
          sendText(response, 404, '404 page not found');
        }
        return;
      case 'other':
        this.#other(request, response);
    }
  }

  async #new(request: HttpRequest, response: ServerResponse): Promise<void> {
    if (!['GET', 'PUT', 'POST'].includes(request.method)) {
      response.setHeader('Allow', 'GET, PUT, POST');
      sendText(response, 405, 'Method Not Allowed');
      return;
    }
    const text = request.query.get('size') ?? request.form?.get('size') ?? '';
    if (text !== '' && !/^[+-]?\d+$/.test(text)) {
      const quoted = JSON.stringify(text.slice(0, 64));
      sendText(response, 400, `strconv.Atoi: parsing ${quoted}: invalid syntax`);
      return;
    }
    const size = text === '' ? 3 : Number(text);
    const { clusterSizeMax } = this.#options;
    if (size < 1 || size > clusterSizeMax) {
      sendText(response, 400, `size must be between 1 and ${clusterSizeMax}`);
      return;
    }
    if (!this.#mayCreate(request)) {
      response.setHeader('Retry-After', '60');
      sendText(response, 429, 'too many tokens created from this address');
      return;
    }
    const token = newToken();
    const changed = await this.#ports.store.createToken(token, size);
    if (!changed.ok) {
      this.#ports.probe.log('warn', 'failed to create discovery token', { reason: changed.code });
      sendText(response, 400, 'unable to generate token');
      return;
    }
    this.#ports.probe.log('info', 'created discovery token', { size });
    response.writeHead(200, { 'Content-Type': 'text/plain; charset=utf-8' });
    response.end(this.#urlOf(token, request));
  }

  async #health(request: HttpRequest, response: ServerResponse): Promise<void> {
    const isHealthy = await this.#ports.store.isHealthy().catch(() => false);
    if (isHealthy) sendText(response, 200, 'OK', '');
    else {
      const status = request.path === '/health' ? 400 : 503;
      sendText(response, status, 'the registry is not writable');
    }
  }

  #other(request: HttpRequest, response: ServerResponse): void {
    if (request.path === '/robots.txt') sendText(response, 200, 'User-agent: *\nDisallow: /');
    else if (request.path === '/version') {
      response.writeHead(200, { 'Content-Type': 'application/json' });
      response.end(`${JSON.stringify({ conclavediscovery: this.#options.version })}\n`);
    } else sendText(response, 404, '404 page not found');
  }

  #failed(kind: RouteKind, error: unknown, response: ServerResponse): void {
    if (!(error instanceof StoreError)) throw error;
    this.#storeFailed(error);
    if (response.headersSent) {
      response.destroy();
      return;
    }
    if (kind === 'new') sendText(response, 400, 'unable to generate token');
    else sendJsonError(response, 503, 'store-unavailable', error.message);
  }

  #storeFailed({ message }: StoreError): void {
    this.#ports.probe.count('conclave_discovery_store_failures_total', 1);
    this.#ports.probe.log('warn', 'registry request failed', { error: message });
  }

  #mayCreate(request: HttpRequest): boolean {
    return this.#creations.take(request.address, this.#ports.clock.monotonicMs());
  }

  #urlOf(token: string, request: HttpRequest): string {
    const base = this.#options.advertiseUrl ?? request.origin;
    return `${base.replace(/\/+$/, '')}/${token}`;
  }
}

/** A token is the only secret that protects a cluster while it forms. */
function newToken(): string {
  return randomBytes(TOKEN_BYTES).toString('hex');
}

function isCreation(type: string, request: HttpRequest): boolean {
  return type === 'size' && request.method === 'PUT';
}

function routeKind(path: string): RouteKind {
  const first = path.split('/')[1] ?? '';
  if (pageFileAt(path) !== null) return 'page';
  if (path === '/new') return 'new';
  if (path === '/health' || path === '/healthz') return 'health';
  if (path === '/metrics') return 'metrics';
  if (first === 'v1') return 'api';
  return first === 'v2' || isToken(first) ? 'v2' : 'other';
}

/** etcd's discovery client retries after a 503, but gives up on any other error. */
function sendError(response: ServerResponse, error: KeyError): void {
  if (error.code === KeyErrorCode.RAFT_INTERNAL) sendKeyError(response, error, 503);
  else sendKeyError(response, error);
}

function sendRetryLater(response: ServerResponse, cause: string): void {
  sendError(response, { code: KeyErrorCode.RAFT_INTERNAL, cause, index: 0 });
}

function sendText(response: ServerResponse, status: number, text: string, end = '\n'): void {
  response.writeHead(status, {
    'Content-Type': 'text/plain; charset=utf-8',
    'X-Content-Type-Options': 'nosniff',
  });
  response.end(`${text}${end}`);
}

/**
 * Maps request paths to the files of the discovery web page, which is built with the console and
 * served from the same directory.
 */
const PAGE = 'discovery.html';
/** The page loads its assets by relative URL. */
const ASSET = /^[\w-]+\.(js|css|svg)$/;

/**
 * Returns the file for `/`, `/ui/TOKEN` or an asset beside either. Returns null for any other path.
 */
export function pageFileAt(path: string): string | null {
  const [, first = '', ...rest] = path.split('/');
  if (first === '' && rest.length === 0) return PAGE;
  const last = rest.at(-1) ?? first;
  if (first !== 'ui' && rest.length > 0) return null;
  if (ASSET.test(last)) return last;
  return first === 'ui' && rest.length <= 2 ? PAGE : null;
}

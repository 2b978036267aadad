/** The plain HTTP API under `/api/` (ADR 39): its routes, and the checks that precede all of them. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { assertDefined, jsonText, type RequestMemory } from '@conclave/base';
import type { Caches } from '@conclave/memory';
import { httpExemption } from '@conclave/overload';
import type { EndpointFactory } from '@conclave/client-endpoints';
import { AuthService, type RangeResponse } from '@conclave/wire';
import { BodyReader } from '../body-reader.js';
import { PasswordLogins } from '../password-logins.js';
import { ApiCaller, type CallerPorts } from './api-caller.js';
import { ApiError } from './api-error.js';
import {
  type ApiRequest,
  EVENT_ID_HEADER,
  FENCING_TOKEN_HEADER,
  LOCK_HEADER,
  TTL_HEADER,
} from './api-request.js';
import { EventEncoder } from './event-encoder.js';
import { streamEvents } from './event-route.js';
import { Exchange, JSON_TYPE } from './exchange.js';
import { KeyLeases } from './key-leases.js';
import { acquireLock, getLock, releaseLock, renewLock } from './lock-routes.js';
import { OpenExchanges } from './open-exchanges.js';
import { openApiDocument } from './openapi.js';
import { PageReader } from './page-reader.js';
import {
  PLAINTEXT_SUBSCRIBER_BYTES,
  type PlainLimits,
  SUBSCRIBER_BYTES_MAX,
  TLS_SUBSCRIBER_BYTES,
  plainLimits,
} from './plain-limits.js';
import { ReadQueue } from './read-queue.js';
import { getKey, listKeys } from './read-routes.js';
import { RequestTarget } from './request-target.js';
import { SharedWaits } from './shared-waits.js';
import { runTxn } from './txn-route.js';
import { deleteKey, putKey, renewKey } from './write-routes.js';

interface Operation {
  readonly serve: (request: ApiRequest) => Promise<void> | void;
  /** The query parameters, besides the key of a route that has one. */
  readonly parameters: readonly string[];
}

interface Route {
  readonly path: string;
  /** The key follows the path, or is the parameter `key`. */
  readonly hasKey: boolean;
  readonly methods: Readonly<Record<string, Operation>>;
}

const BASE = '/api/';
const GET_KEY: Operation = { serve: getKey, parameters: ['wait', 'after'] };
const LIST_PARAMETERS = ['prefix', 'delimiter', 'limit', 'page', 'wait', 'after'];

export const ROUTES: readonly Route[] = [
  {
    path: '/api/keys',
    hasKey: true,
    methods: {
      GET: GET_KEY,
      HEAD: GET_KEY,
      PUT: { serve: putKey, parameters: ['ttl', 'lock'] },
      DELETE: { serve: deleteKey, parameters: ['lock'] },
    },
  },
  { path: '/api/txn', hasKey: false, methods: { POST: { serve: runTxn, parameters: ['lock'] } } },
  { path: '/api/renew', hasKey: true, methods: { POST: { serve: renewKey, parameters: [] } } },
  {
    path: '/api/locks',
    hasKey: true,
    methods: {
      GET: { serve: getLock, parameters: ['wait'] },
      PUT: { serve: acquireLock, parameters: ['id', 'ttl', 'wait'] },
      POST: { serve: renewLock, parameters: ['id', 'token'] },
      DELETE: { serve: releaseLock, parameters: ['id', 'token'] },
    },
  },
  {
    path: '/api/list',
    hasKey: false,
    methods: { GET: { serve: listKeys, parameters: LIST_PARAMETERS } },
  },
  {
    path: '/api/events',
    hasKey: false,
    methods: {
      GET: { serve: streamEvents, parameters: ['prefix', 'key', 'after', 'lastEventId'] },
    },
  },
  {
    path: '/api/openapi.json',
    hasKey: false,
    methods: { GET: { serve: sendOpenApi, parameters: [] } },
  },
];

const EXPOSED_HEADERS = [
  'ETag',
  EVENT_ID_HEADER,
  FENCING_TOKEN_HEADER,
  LOCK_HEADER,
  TTL_HEADER,
].join(', ');

function sendOpenApi({ exchange }: ApiRequest): void {
  exchange.respond(200, { 'Content-Type': JSON_TYPE }, `${jsonText(openApiDocument())}\n`);
}

/** A program with a memory limit passes a share of it as `subscriberBytesMax`, and its ledger's caches. */
export function plainEndpoint(
  overrides: Partial<PlainLimits> = {},
  caches?: Caches,
): EndpointFactory {
  return ({ limits, services, handler, requests }) => {
    const own = limits.derive(({ messageBytesMax }, requestTimeoutMs) => ({
      ...plainLimits(messageBytesMax, requestTimeoutMs),
      ...overrides,
    }));
    const api = new PlainApi(own, { services, handler }, requests);
    caches?.add(api.encoder.cache);
    return {
      handle: (request, response, path) => api.handle(request, response, path),
      hint: 'The HTTP API is described at /api/openapi.json',
      rejectRedirect: (_request, response, path) => api.rejectRedirect(response, path),
      callCount: () => api.exchanges.size,
      shutdown(graceMs, done) {
        api.exchanges.stop();
        api.leases.stop(graceMs, done);
      },
    };
  };
}

class PlainApi {
  readonly exchanges: OpenExchanges;
  readonly leases: KeyLeases;
  readonly encoder = new EventEncoder();
  readonly #limits: PlainLimits;
  readonly #callerPorts: CallerPorts;
  readonly #bodies: BodyReader;
  readonly #pages: PageReader;
  readonly #gets: ReadQueue<RangeResponse>;
  readonly #waits: SharedWaits;
  /** A request counts until its calls have ended, even if its client has disconnected. */
  #requests = 0;
  #subscriberBytes = 0;

  constructor(
    limits: PlainLimits,
    { services, handler }: Pick<CallerPorts, 'services' | 'handler'>,
    memory: RequestMemory,
  ) {
    this.#limits = limits;
    this.exchanges = new OpenExchanges(limits);
    this.#bodies = new BodyReader(limits, memory);
    this.#pages = new PageReader(limits);
    this.#gets = new ReadQueue(limits);
    this.#waits = new SharedWaits(limits);
    this.leases = new KeyLeases(limits);
    const auth = assertDefined(services.get(AuthService.authenticate.service), 'Auth is served');
    const logins = new PasswordLogins(auth);
    this.#callerPorts = { services, handler, logins, limits };
  }

  handle(message: IncomingMessage, response: ServerResponse, path: string): boolean {
    if (!path.startsWith(BASE) && path !== '/api') return false;
    const exchange = new Exchange(response, this.exchanges);
    this.#serve(message, response, exchange).catch((error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
      exchange.fail(error);
    });
    return true;
  }

  /** A redirect would select another key, and `curl -f` would take it for a success. */
  rejectRedirect(response: ServerResponse, path: string): boolean {
    if (!path.startsWith(BASE)) return false;
    const text =
      'the path has //, /./ or /../; pass such a key as a parameter, as in /api/keys?key=/app/color';
    new Exchange(response, this.exchanges).fail(new ApiError('invalid-request', text));
    return true;
  }

  async #serve(
    message: IncomingMessage,
    response: ServerResponse,
    exchange: Exchange,
  ): Promise<void> {
    if ('origin' in message.headers)
      response.setHeader('Access-Control-Expose-Headers', EXPOSED_HEADERS);
    const target = new RequestTarget(message.url ?? '');
    const route = routeOf(target.path);
    const { serve, parameters } = operationOf(route, message.method ?? '', response);
    const isKeyInPath = target.path !== route.path;
    target.allowOnly(route.hasKey && !isKeyInPath ? ['key', ...parameters] : parameters);
    exchange.streamsOutages = serve === streamEvents && isEventSource(message);
    // Subscribers have their own limit, so that they cannot lock out other requests.
    const isSubscriber = serve === streamEvents || target.text('wait') !== null;
    const bytes = isSubscriber ? subscriberBytes(message) : 0;
    this.#checkCapacity(bytes);
    const isUrgent = httpExemption(message.method, message.url) !== 'none';
    const caller = new ApiCaller(
      this.#callerPorts,
      message,
      route.path,
      isUrgent,
      exchange.cancellation,
    );
    this.#requests += Number(!isSubscriber);
    this.#subscriberBytes += bytes;
    try {
      await serve({
        message,
        response,
        target,
        key: isKeyInPath ? target.path.slice(route.path.length + 1) : target.text('key'),
        caller,
        exchange,
        limits: this.#limits,
        bodies: this.#bodies,
        pages: this.#pages,
        gets: this.#gets,
        waits: this.#waits,
        leases: this.leases,
        encoder: this.encoder,
      });
    } finally {
      this.#requests -= Number(!isSubscriber);
      this.#subscriberBytes -= bytes;
    }
  }

  /** `bytes` is 0 unless the request is a subscriber. */
  #checkCapacity(bytes: number): void {
    const { requestsMax, subscriberBytesMax } = this.#limits;
    if (bytes === 0 && this.#requests + this.leases.backlog >= requestsMax) {
      throw new ApiError('too-many-requests', `the server has ${requestsMax} open requests`);
    }
    if (this.#subscriberBytes + bytes > Math.min(subscriberBytesMax, SUBSCRIBER_BYTES_MAX)) {
      const text =
        'the memory for subscribers is full; use another server, or raise its memory limit';
      throw new ApiError('too-many-requests', text);
    }
  }
}

/** A browser never reconnects after an error status. Other clients need it to choose another server. */
function isEventSource({ headers }: IncomingMessage): boolean {
  return (
    headers.accept === 'text/event-stream' && (headers['user-agent'] ?? '').startsWith('Mozilla/')
  );
}

/** An HTTP/2 stream arrives on an in-process socket, and counts like a TLS connection. */
function subscriberBytes({ socket }: IncomingMessage): number {
  const isPlaintext = socket instanceof Socket && !('encrypted' in socket);
  return isPlaintext ? PLAINTEXT_SUBSCRIBER_BYTES : TLS_SUBSCRIBER_BYTES;
}

function routeOf(path: string): Route {
  for (const route of ROUTES) {
    if (!path.startsWith(route.path)) continue;
    if (path === route.path || (route.hasKey && path[route.path.length] === '/')) return route;
  }
  const paths = ROUTES.map((route) => route.path).join(', ');
  throw new ApiError('route-not-found', `the route does not exist; use one of ${paths}`);
}

function operationOf(
  { path, methods }: Route,
  method: string,
  response: ServerResponse,
): Operation {
  const operation = methods[method];
  if (operation !== undefined) return operation;
  const allowed = Object.keys(methods).join(', ');
  response.setHeader('Allow', allowed);
  throw new ApiError('method-not-allowed', `${path} accepts ${allowed}, got ${method}`);
}

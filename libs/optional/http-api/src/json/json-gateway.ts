/**
 * The JSON gateway: `POST /v3/...` with a JSON message. The .proto files map paths to methods.
 * Requests use the same service handlers as gRPC, including their metrics and tracing.
 *
 * As in etcd, `/v3beta/` is an alias of `/v3/`. HTTP methods other than POST fail with
 * UNIMPLEMENTED, and unknown paths with NOT_FOUND.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Readable } from 'node:stream';
import { clientOriginOf, identityOf } from '@conclave/sockets';
import {
  type CallHandler,
  type RequestHeaders,
  Status,
  WRITE_ID,
  assertDefined,
  type RequestMemory,
} from '@conclave/base';
import { AuthService, METHODS_BY_HTTP_PATH, type MethodDescriptor } from '@conclave/wire';
import { redirect } from '@conclave/client-endpoints';
import { bodyLength } from '../body-reader.js';
import type { ResponseSink } from '../http-output.js';
import { type LoginResult, PasswordLogins, basicCredentials } from '../password-logins.js';
import { type JsonGatewayLimits, readJsonHeaders, sendStatus } from './json-protocol.js';
import { JsonExchange, type JsonExchangeHost, type JsonMethod } from './json-exchange.js';
import { MessagePlans } from './message-plan.js';

const BETA = '/v3beta/';
const STABLE = '/v3/';

export class JsonGateway implements JsonExchangeHost {
  readonly limits: JsonGatewayLimits;
  readonly memory: RequestMemory;
  readonly #methods: ReadonlyMap<string, JsonMethod>;
  readonly #open = new Set<JsonExchange>();
  readonly #logins: PasswordLogins;

  /** `services` holds the gRPC handlers by service name. */
  constructor(
    limits: JsonGatewayLimits,
    services: ReadonlyMap<string, CallHandler>,
    memory: RequestMemory,
  ) {
    this.limits = limits;
    this.memory = memory;
    const auth = assertDefined(services.get(AuthService.authenticate.service), 'Auth is served');
    this.#logins = new PasswordLogins(auth);
    const plans = new MessagePlans();
    const methods = new Map<string, JsonMethod>();
    for (const [path, method] of METHODS_BY_HTTP_PATH) {
      const descriptor = method as MethodDescriptor<object, object>;
      methods.set(path, {
        descriptor,
        route: path,
        request: plans.of(descriptor.request.typeName),
        response: plans.of(descriptor.response.typeName),
        handler: assertDefined(services.get(descriptor.service), 'each service has a handler'),
      });
    }
    this.#methods = methods;
  }

  get callCount(): number {
    return this.#open.size;
  }

  /** Returns true if the path is under `/v3/`, in which case it handles the request. */
  handle(request: IncomingMessage, response: ServerResponse, path: string): boolean {
    if (path === '/v3' || path === '/v3beta') {
      redirect(request, response, `${path}/`);
      return true;
    }
    if (!path.startsWith(STABLE) && !path.startsWith(BETA)) return false;
    const method = this.methodAt(path);
    if (method === undefined) sendStatus(response, Status.NOT_FOUND, 'Not Found');
    else if (request.method !== 'POST') {
      sendStatus(response, Status.UNIMPLEMENTED, 'Method Not Allowed');
    } else this.begin(method, request, request, response);
    return true;
  }

  methodAt(path: string): JsonMethod | undefined {
    return this.#methods.get(path.startsWith(BETA) ? STABLE + path.slice(BETA.length) : path);
  }

  /** Starts a call with the headers of `request`. `token` applies if it has no `Authorization`. */
  begin(
    method: JsonMethod,
    request: IncomingMessage,
    body: Readable,
    response: ResponseSink,
    token?: string,
  ): void {
    const { rawHeaders } = request;
    const headers = readJsonHeaders(token ? [...rawHeaders, 'authorization', token] : rawHeaders);
    if (!headers.ok) {
      sendStatus(response, Status.INVALID_ARGUMENT, headers.message);
      return;
    }
    if (this.#open.size >= this.limits.callsMax) {
      sendStatus(response, Status.RESOURCE_EXHAUSTED, 'too many concurrent requests');
      return;
    }
    const { timeoutMs } = headers;
    const writeId = request.headers[WRITE_ID];
    const metadata =
      typeof writeId === 'string'
        ? new Map(headers.metadata).set(WRITE_ID, writeId)
        : headers.metadata;
    const { path } = method.descriptor;
    const identity = identityOf(request.socket);
    // As in etcd, a JSON client whose certificate has no common name is anonymous.
    const isNameless = identity.certificate?.commonName === '';
    const peer = isNameless ? { ...identity, certificate: null } : identity;
    const http = { method: request.method ?? '', route: method.route };
    const exchange = new JsonExchange(
      { method: path, metadata, timeoutMs, peer, http, client: clientOriginOf(request) },
      method,
      body,
      response,
      this,
    );
    this.#open.add(exchange);
    const isOneMessage = body === request && !method.descriptor.clientStreaming;
    exchange.start(
      this.#login(request, exchange.headers),
      isOneMessage ? bodyLength(request) : null,
    );
  }

  /** Returns null unless the caller is identified by a password. */
  #login(
    request: IncomingMessage,
    { method, metadata, peer, http }: RequestHeaders,
  ): Promise<LoginResult> | null {
    const basic = basicCredentials(request.headers.authorization);
    // In these requests, the password is for a proxy.
    const isForProxy = metadata.has('token') || method === AuthService.authenticate.path;
    if (basic === null || isForProxy) return null;
    return this.#logins.verifiedLogin(basic, { metadata, peer, ...(http && { http }) });
  }

  mayPause(method: string): boolean {
    if (!this.limits.pausableMethods.includes(method)) return false;
    let queuedBytes = 0;
    for (const exchange of this.#open) queuedBytes += exchange.queuedBytes;
    return queuedBytes <= this.limits.pausedBytesMax;
  }

  closed(exchange: JsonExchange): void {
    this.#open.delete(exchange);
  }

  /** Ends every call that is still open with UNAVAILABLE. */
  endCalls(message: string): void {
    for (const exchange of this.#open) exchange.abort(Status.UNAVAILABLE, message);
  }
}

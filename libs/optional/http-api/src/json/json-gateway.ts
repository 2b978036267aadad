/**
 * The JSON gateway: `POST /v3/...` with a JSON message. The .proto files map paths to methods.
 * Requests use the same service handlers as gRPC, including their metrics and tracing.
 *
 * As in etcd, `/v3beta/` is an alias of `/v3/`. HTTP methods other than POST fail with
 * UNIMPLEMENTED, and unknown paths with NOT_FOUND.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { identityOf } from '@conclave/sockets';
import { type CallHandler, Status, assertDefined } from '@conclave/base';
import { METHODS_BY_HTTP_PATH, type MethodDescriptor } from '@conclave/wire';
import { redirect } from '@conclave/client-endpoints';
import { type JsonGatewayLimits, readJsonHeaders, sendStatus } from './json-protocol.js';
import { JsonExchange, type JsonExchangeHost, type JsonMethod } from './json-exchange.js';
import { MessagePlans } from './message-plan.js';

const BETA = '/v3beta/';
const STABLE = '/v3/';

export class JsonGateway implements JsonExchangeHost {
  readonly limits: JsonGatewayLimits;
  readonly #methods: ReadonlyMap<string, JsonMethod>;
  readonly #open = new Set<JsonExchange>();
  #heldBytes = 0;

  /** `services` holds the gRPC handlers by service name. */
  constructor(limits: JsonGatewayLimits, services: ReadonlyMap<string, CallHandler>) {
    this.limits = limits;
    const plans = new MessagePlans();
    const methods = new Map<string, JsonMethod>();
    for (const [path, method] of METHODS_BY_HTTP_PATH) {
      const descriptor = method as MethodDescriptor<object, object>;
      methods.set(path, {
        descriptor,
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
    const stable = path.startsWith(BETA) ? STABLE + path.slice(BETA.length) : path;
    if (!stable.startsWith(STABLE)) return false;
    const method = this.#methods.get(stable);
    if (method === undefined) sendStatus(response, Status.NOT_FOUND, 'Not Found');
    else if (request.method !== 'POST') {
      sendStatus(response, Status.UNIMPLEMENTED, 'Method Not Allowed');
    } else this.#begin(method, stable, request, response);
    return true;
  }

  #begin(
    method: JsonMethod,
    route: string,
    request: IncomingMessage,
    response: ServerResponse,
  ): void {
    const headers = readJsonHeaders(request.rawHeaders);
    if (!headers.ok) {
      sendStatus(response, Status.INVALID_ARGUMENT, headers.message);
      return;
    }
    if (this.#open.size >= this.limits.callsMax) {
      sendStatus(response, Status.RESOURCE_EXHAUSTED, 'too many concurrent requests');
      return;
    }
    const { metadata, timeoutMs } = headers;
    const { path } = method.descriptor;
    const identity = identityOf(request.socket);
    // As in etcd, a JSON client whose certificate has no common name is anonymous.
    const isNameless = identity.certificate?.commonName === '';
    const peer = isNameless ? { ...identity, certificate: null } : identity;
    const http = { method: 'POST', route };
    const exchange = new JsonExchange(
      { method: path, metadata, timeoutMs, peer, http },
      method,
      request,
      response,
      this,
    );
    this.#open.add(exchange);
    exchange.start();
  }

  hold(bytes: number): boolean {
    this.#heldBytes += bytes;
    return bytes <= 0 || this.#heldBytes <= this.limits.heldBytesMax;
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

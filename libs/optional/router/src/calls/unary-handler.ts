/** The entry point of every unary call from a client, whichever protocol delivered it. */
import {
  ChunkedMessage,
  type Metadata,
  SessionMetadata,
  type StatusCode,
  type UnaryHandler,
  type UnaryResponder,
  type UnaryServerCall,
  type WriteSequence,
} from '@conclave/base';
import { KvService } from '@conclave/wire';
import type { RouterContext } from '../context.js';
import type { ListSharing } from './list-sharing.js';
import { singleGetKey } from './methods.js';
import type { CallRoute } from './retrying-call.js';
import { ScheduledRead } from './scheduled-read.js';
import { RoutedUnaryCall } from './unary-call.js';
import { NEUTRAL_NAMES } from './metadata.js';
import { type ClientCredentials, clientCredentials } from '../cache/permissions.js';
import type { PendingGet } from '../cache/read-cache.js';

export class RouterUnaryHandler implements UnaryHandler {
  readonly #context: RouterContext;
  readonly #route: CallRoute;
  readonly #lists: ListSharing;
  /** Null if calls with these headers bypass the read cache. */
  readonly #gets: GetRoute | null;

  constructor(context: RouterContext, route: CallRoute, lists: ListSharing) {
    this.#context = context;
    this.#route = route;
    this.#lists = lists;
    const mayCache = route.method === KvService.range.path && isCacheable(route.metadata);
    this.#gets = mayCache ? new GetRoute(context, route) : null;
  }

  handle(
    responder: UnaryResponder,
    callId: number,
    request: Uint8Array,
    timeoutMs: number | null,
    writeSequence: WriteSequence | null,
  ): UnaryServerCall {
    const rejection = this.#context.admit(this.#route.requiresLeader === true);
    if (rejection !== null) {
      const rejected = { callId, requestBytes: request.length, isFinished: true, cancel() {} };
      responder.onError(rejected, rejection.code, rejection.text);
      return rejected;
    }
    const gets = this.#gets;
    const key = gets === null ? null : singleGetKey(request);
    if (gets !== null && key !== null) {
      const get = new CachedGet(gets, responder, callId, request, key, timeoutMs);
      get.start();
      return get;
    }
    if (this.#route.method === KvService.range.path) {
      const read = new ScheduledRead(
        this.#context,
        this.#route,
        responder,
        callId,
        request,
        this.#lists,
      );
      read.submit(timeoutMs);
      return read;
    }
    const call = new RoutedUnaryCall(this.#context, this.#route, responder, callId, request.length);
    if (this.#route.metadata.has(SessionMetadata.SESSION)) call.clientSequence = writeSequence;
    call.start(request, timeoutMs);
    return call;
  }

  flush(): void {}
}

/** A member may reject a `client-api-version` with other characters. */
const PRINTABLE_ASCII = /^[\x20-\x7e]*$/;

/** Reports whether gets with this forwarded metadata may use the cache. */
function isCacheable(metadata: Metadata): boolean {
  for (const [name, value] of metadata) {
    const isVersion = name === 'client-api-version' && PRINTABLE_ASCII.test(value);
    if (!isVersion && !NEUTRAL_NAMES.has(name)) return false;
  }
  return true;
}

/** What the cacheable gets with the same request headers share. */
class GetRoute {
  readonly context: RouterContext;
  readonly route: CallRoute;
  #credentials: ClientCredentials | null = null;

  constructor(context: RouterContext, route: CallRoute) {
    this.context = context;
    this.route = route;
  }

  get credentials(): ClientCredentials {
    return (this.#credentials ??= clientCredentials(this.route.metadata));
  }
}

/** A single-key get, which is served from the read cache if possible and by a member otherwise. */
class CachedGet implements UnaryServerCall, PendingGet, UnaryResponder {
  readonly callId: number;
  isFinished = false;
  readonly #shared: GetRoute;
  readonly #responder: UnaryResponder;
  readonly #request: Uint8Array;
  readonly #key: Uint8Array;
  readonly #timeoutMs: number | null;
  /** The call to a member, after a miss. */
  #forwarded: ScheduledRead | null = null;
  #enqueuedMs = 0;
  #generation = 0;

  constructor(
    shared: GetRoute,
    responder: UnaryResponder,
    callId: number,
    request: Uint8Array,
    key: Uint8Array,
    timeoutMs: number | null,
  ) {
    this.#shared = shared;
    this.#responder = responder;
    this.callId = callId;
    this.#request = request;
    this.#key = key;
    this.#timeoutMs = timeoutMs;
  }

  get requestBytes(): number {
    return this.#request.length;
  }

  get credentials(): ClientCredentials {
    return this.#shared.credentials;
  }

  start(): void {
    const { context } = this.#shared;
    // A validation can take `leaderlessMs` and then fail, which must not cost a client its deadline.
    const hasTime = this.#timeoutMs === null || this.#timeoutMs > 2 * context.options.leaderlessMs;
    if (hasTime && context.cache.enqueue(this, this.#key)) this.#enqueuedMs = context.now();
    else this.#forward(0);
  }

  hit(response: Uint8Array): void {
    this.isFinished = true;
    this.#shared.context.closed();
    this.#responder.onResponse(this, response);
  }

  miss(): void {
    this.#forward(this.#shared.context.now() - this.#enqueuedMs);
  }

  #forward(elapsedMs: number): void {
    const { context, route } = this.#shared;
    this.#generation = context.cache.generation;
    this.#forwarded = new ScheduledRead(context, route, this, this.callId, this.#request);
    this.#forwarded.submit(this.#timeoutMs, elapsedMs);
  }

  onResponse(_call: UnaryServerCall, response: Uint8Array | ChunkedMessage): void {
    this.isFinished = true;
    if (!(response instanceof ChunkedMessage)) {
      this.#shared.context.cache.store(this.#key, response, this.#generation);
    }
    this.#responder.onResponse(this, response);
  }

  onError(_call: UnaryServerCall, code: StatusCode, text: string): void {
    this.isFinished = true;
    this.#responder.onError(this, code, text);
  }

  cancel(): void {
    if (this.isFinished) return;
    this.isFinished = true;
    if (this.#forwarded === null) this.#shared.context.closed();
    else this.#forwarded.cancel();
  }
}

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
import type { RequestType } from '@conclave/overload';
import { KvService, writePriority } from '@conclave/wire';
import type { RouterContext } from '../context.js';
import type { ListSharing } from './list-sharing.js';
import { hasRangeEnd, singleGetKey } from './methods.js';
import type { CallRoute } from './retrying-call.js';
import { ScheduledCall, scheduledType } from './scheduled-call.js';
import { RoutedUnaryCall } from './unary-call.js';
import { NEUTRAL_NAMES } from './metadata.js';
import { type ClientCredentials, clientCredentials } from '../cache/permissions.js';
import type { PendingGet } from '../cache/read-cache.js';

/** A larger transaction is not decoded, and has normal priority until it reaches a member. */
const TXN_OPERATIONS_MAX = 1_024;

export class RouterUnaryHandler implements UnaryHandler {
  readonly #context: RouterContext;
  readonly #route: CallRoute;
  readonly #type: RequestType | null;
  readonly #lists: ListSharing;
  /** Null if calls with these headers bypass the read cache. */
  readonly #gets: GetRoute | null;

  constructor(context: RouterContext, route: CallRoute, lists: ListSharing) {
    this.#context = context;
    this.#route = route;
    this.#type = scheduledType(route);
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
    const [context, route, gets] = [this.#context, this.#route, this.#gets];
    const key = gets === null ? null : singleGetKey(request);
    const { priorities } = context.members;
    let type = this.#type;
    if (type === 'get' && key === null && hasRangeEnd(request)) type = 'list';
    else if (type === 'write' && priorities === null) type = null;
    const priority =
      type === 'write' && priorities !== null
        ? writePriority(priorities, route.method, request, TXN_OPERATIONS_MAX)
        : 'normal';
    if (priority === 'high') responder.onHighPriority?.();
    const rejection = context.admit(route.requiresLeader === true);
    if (rejection !== null) {
      const rejected = { callId, requestBytes: request.length, isFinished: true, cancel() {} };
      responder.onError(rejected, rejection.code, rejection.text);
      return rejected;
    }
    if (gets !== null && key !== null) {
      const get = new CachedGet(gets, responder, callId, request, key, timeoutMs);
      get.start();
      return get;
    }
    const call =
      type === null
        ? new RoutedUnaryCall(context, route, responder, callId, request.length)
        : new ScheduledCall(context, route, responder, callId, request, type, this.#lists);
    if (this.#type !== 'get' && route.metadata.has(SessionMetadata.SESSION))
      (call instanceof ScheduledCall ? call.routed : call).clientSequence = writeSequence;
    if (call instanceof ScheduledCall) call.submit(timeoutMs, 0, priority);
    else call.start(request, timeoutMs);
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
  #forwarded: ScheduledCall | null = null;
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
    this.#forwarded = new ScheduledCall(context, route, this, this.callId, this.#request, 'get');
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

  onShareExceeded(): void {
    this.#responder.onShareExceeded?.();
  }

  cancel(): void {
    if (this.isFinished) return;
    this.isFinished = true;
    if (this.#forwarded === null) this.#shared.context.closed();
    else this.#forwarded.cancel();
  }
}

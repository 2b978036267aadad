/** The entry point of every unary call from a client, whichever protocol delivered it. */
import type { UnaryHandler, UnaryResponder, UnaryServerCall } from '@conclave/base';
import { KvService } from '@conclave/wire';
import { CachedGet, GetRoute, isCacheable } from '../cache/cached-get.js';
import type { RouterContext } from '../context.js';
import { singleGetKey } from './methods.js';
import type { CallRoute } from './retrying-call.js';
import { RoutedUnaryCall } from './unary-call.js';

export class RouterUnaryHandler implements UnaryHandler {
  readonly #context: RouterContext;
  readonly #route: CallRoute;
  readonly #requiresLeader: boolean;
  /** Null if calls with these headers bypass the read cache. */
  readonly #gets: GetRoute | null;

  constructor(context: RouterContext, route: CallRoute, requiresLeader: boolean) {
    this.#context = context;
    this.#route = route;
    this.#requiresLeader = requiresLeader;
    const mayCache = route.method === KvService.range.path && isCacheable(route.metadata);
    this.#gets = mayCache ? new GetRoute(context, route) : null;
  }

  /** Ignores a client's write sequence, because the router assigns its own. */
  handle(
    responder: UnaryResponder,
    callId: number,
    request: Uint8Array,
    timeoutMs: number | null,
  ): UnaryServerCall {
    const rejection = this.#context.admit(this.#requiresLeader);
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
    const call = new RoutedUnaryCall(this.#context, this.#route, responder, callId, request.length);
    call.start(request, timeoutMs);
    return call;
  }

  flush(): void {}
}

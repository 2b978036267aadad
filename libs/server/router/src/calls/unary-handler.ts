/** The entry point of every unary call from a client, whichever protocol delivered it. */
import type { UnaryHandler, UnaryResponder, UnaryServerCall } from '@conclave/base';
import { KvService } from '@conclave/wire';
import { CachedGet, GetRoute, isCacheable } from '../cache/cached-get.js';
import type { RouterCore } from '../context.js';
import { keyOfGet } from './methods.js';
import type { CallRoute } from './retrying-call.js';
import { RoutedUnaryCall } from './unary-call.js';

export class RouterUnaryHandler implements UnaryHandler {
  readonly #core: RouterCore;
  readonly #route: CallRoute;
  readonly #requiresLeader: boolean;
  /** Null if calls with these headers bypass the read cache. */
  readonly #gets: GetRoute | null;

  constructor(core: RouterCore, route: CallRoute, requiresLeader: boolean) {
    this.#core = core;
    this.#route = route;
    this.#requiresLeader = requiresLeader;
    const mayCache = route.method === KvService.range.path && isCacheable(route.metadata);
    this.#gets = mayCache ? new GetRoute(core, route) : null;
  }

  /** Ignores a client's write sequence, because the router assigns its own. */
  handle(
    responder: UnaryResponder,
    callId: number,
    request: Uint8Array,
    timeoutMs: number | null,
  ): UnaryServerCall {
    const rejection = this.#core.admit(this.#requiresLeader);
    if (rejection !== null) {
      const rejected = { callId, requestBytes: request.length, isFinished: true, cancel() {} };
      responder.onError(rejected, rejection.code, rejection.text);
      return rejected;
    }
    const gets = this.#gets;
    const key = gets === null ? null : keyOfGet(request);
    if (gets !== null && key !== null) {
      const get = new CachedGet(gets, responder, callId, request, key, timeoutMs);
      get.start();
      return get;
    }
    const call = new RoutedUnaryCall(this.#core, this.#route, responder, callId, request.length);
    call.start(request, timeoutMs);
    return call;
  }

  flush(): void {}
}

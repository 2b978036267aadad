/** A single-key get, which is served from the read cache if possible and by a member otherwise. */
import {
  ChunkedMessage,
  type Metadata,
  type StatusCode,
  TraceMetadata,
  type UnaryResponder,
  type UnaryServerCall,
} from '@conclave/base';
import { CREDENTIAL_NAMES } from '../calls/metadata.js';
import type { CallRoute } from '../calls/retrying-call.js';
import { RoutedUnaryCall } from '../calls/unary-call.js';
import type { RouterContext } from '../context.js';
import { type ClientCredentials, clientCredentials } from './permissions.js';
import type { PendingGet } from './validation.js';

/** Forwarded metadata that does not affect the content of a response. */
const NEUTRAL_NAMES: ReadonlySet<string> = new Set([
  ...CREDENTIAL_NAMES,
  TraceMetadata.PARENT,
  'tracestate',
]);
/** A member may reject a `client-api-version` with other characters. */
const PRINTABLE_ASCII = /^[\x20-\x7e]*$/;

/** Reports whether gets with this forwarded metadata may use the cache. */
export function isCacheable(metadata: Metadata): boolean {
  for (const [name, value] of metadata) {
    const isVersion = name === 'client-api-version' && PRINTABLE_ASCII.test(value);
    if (!isVersion && !NEUTRAL_NAMES.has(name)) return false;
  }
  return true;
}

/** What the cacheable gets with the same request headers share. */
export class GetRoute {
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

export class CachedGet implements UnaryServerCall, PendingGet, UnaryResponder {
  readonly callId: number;
  isFinished = false;
  readonly #shared: GetRoute;
  readonly #responder: UnaryResponder;
  readonly #request: Uint8Array;
  readonly #key: Uint8Array;
  readonly #timeoutMs: number | null;
  /** The call to a member, after a miss. */
  #forwarded: RoutedUnaryCall | null = null;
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
    this.#forwarded = new RoutedUnaryCall(context, route, this, this.callId, this.#request.length);
    this.#forwarded.start(this.#request, this.#timeoutMs, elapsedMs);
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

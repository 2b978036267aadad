/**
 * Runs the writes of the Lock and Election services in the gateway, as KV calls and a watch. Each of
 * those survives the loss of a member, and no member removes a waiter's key.
 */
import {
  AS_ROOT,
  type ByteString,
  type StatusCode,
  Status,
  type UnaryHandler,
  type UnaryResponder,
  type UnaryServerCall,
  concatBytes,
  type Timer,
} from '@conclave/base';
import {
  DecodeError,
  DeleteRangeRequest,
  ElectionService,
  EtcdError,
  KvService,
  LeaseService,
  LockService,
  type MethodDescriptor,
  QueueEntry,
  type QueueKeys,
  type RangeRequest,
  type RangeResponse,
  type Recipe,
  type RecipeCall,
  type RecipeStep,
  Recipes,
  ResponseHeader,
  type TxnRequest,
  type TxnResponse,
  UnlockResponse,
  copyOf,
} from '@conclave/wire';
import { NEUTRAL_NAMES, selectMetadata } from '../calls/metadata.js';
import type { CallRoute } from '../calls/retrying-call.js';
import type { CallRejection, RouterContext } from '../context.js';
import { type CallOrigin, callInternally } from './internal-call.js';
import type { RoutedQueues } from './routed-queues.js';

const RECIPES: ReadonlyMap<string, Recipe> = new Map([
  [LockService.lock.path, Recipes.lock],
  [LockService.unlock.path, Recipes.unlock],
  [ElectionService.campaign.path, Recipes.campaign],
  [ElectionService.proclaim.path, Recipes.proclaim],
  [ElectionService.resign.path, Recipes.resign],
]);

/** Returns null if the method is not a recipe. */
export function recipeHandler(
  context: RouterContext,
  queues: RoutedQueues,
  { method, metadata, address, trace, requiresLeader = false }: CallRoute,
): UnaryHandler | null {
  const recipe = RECIPES.get(method);
  if (recipe === undefined) return null;
  // The extensions of KV, such as key patterns, do not apply to these services.
  const kept = selectMetadata(metadata, [...NEUTRAL_NAMES, 'client-api-version']);
  const origin = { metadata: kept, address, trace, requiresLeader };
  return {
    handle: (responder, callId, request, timeoutMs) => {
      const call = new RoutedRecipeCall(context, queues, origin, responder, callId, request.length);
      call.start(recipe, copyOf(request), timeoutMs);
      return call;
    },
    flush() {},
  };
}

class RoutedRecipeCall implements RecipeCall, UnaryServerCall, Timer {
  readonly callId: number;
  readonly requestBytes: number;
  readonly queueKeys: QueueKeys;
  isFinished = false;
  /** This object is the timer for the client's deadline. */
  timerBucket = -1;
  readonly #context: RouterContext;
  readonly #queues: RoutedQueues;
  #origin: CallOrigin;
  readonly #responder: UnaryResponder;
  /** The header of the latest response from a member. */
  #header = ResponseHeader.create();
  #entry: QueueEntry | null = null;
  /** The latest operation, unless it must complete even if the client cancels. */
  #operation: { cancel(): void } | null = null;
  #stopWaiting: (() => void) | null = null;

  constructor(
    context: RouterContext,
    queues: RoutedQueues,
    origin: CallOrigin,
    responder: UnaryResponder,
    callId: number,
    requestBytes: number,
  ) {
    this.#context = context;
    this.#queues = queues;
    this.queueKeys = queues.keys;
    this.#origin = origin;
    this.#responder = responder;
    this.callId = callId;
    this.requestBytes = requestBytes;
  }

  start(recipe: Recipe, request: Uint8Array, timeoutMs: number | null): void {
    const rejection = this.#context.admit(this.#origin.requiresLeader === true);
    if (rejection !== null) {
      this.isFinished = true;
      return this.#responder.onError(this, rejection.code, rejection.text);
    }
    if (timeoutMs !== null) this.#context.timers.set(this, this.#context.now() + timeoutMs);
    try {
      recipe(this, request);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#end(Status.INTERNAL, `grpc: error unmarshalling request: ${error.message}`);
    }
  }

  grant(TTL: number, next: (lease: bigint) => void): void {
    this.#call(LeaseService.leaseGrant, { ID: 0n, TTL }, ({ ID }) => next(ID));
  }

  txn(request: TxnRequest, next: RecipeStep<TxnResponse>): void {
    this.#call(KvService.txn, request, next);
  }

  enqueue(key: Uint8Array, request: TxnRequest, next: RecipeStep<TxnResponse>): void {
    this.#entry ??= new QueueEntry(this.queueKeys, key, (removal, done) =>
      this.#remove(removal, { ...this.#origin, trace: undefined, requiresLeader: false }, done),
    );
    const written = this.#entry.beginWrite();
    const done = (response: TxnResponse): void => {
      written(response.succeeded ? (response.header?.revision ?? 0) : 0);
      this.#continue(response, next);
    };
    const failed = (failure: CallRejection): void => {
      written(0);
      this.#failed(failure);
    };
    const overdue = (): void => this.#end(Status.UNAVAILABLE, EtcdError.TIMEOUT);
    this.#operation = null;
    callInternally(this.#context, this.#origin, KvService.txn, request, done, failed, overdue);
  }

  deleteKey(key: Uint8Array, next: (revision: number) => void): void {
    const request = DeleteRangeRequest.create({ key });
    this.#call(KvService.deleteRange, request, (_response, revision) => next(revision));
  }

  range(request: RangeRequest, next: RecipeStep<RangeResponse>): void {
    this.#call(KvService.range, request, next);
  }

  waitDeletes(prefix: ByteString, own: number, next: () => void): void {
    const stop = this.#queues.wait(this.#origin, prefix, own, (failure) => {
      if (failure !== null) return this.#failed(failure);
      // The watch has enforced the user's permission until now, but the token may have expired.
      this.#origin = { ...this.#origin, metadata: AS_ROOT };
      next();
    });
    if (this.isFinished) stop();
    else this.#stopWaiting = stop;
  }

  reply(revision: number, body: Uint8Array): void {
    if (!this.#close()) return;
    // Every response has its header in the same field, and this one has no other.
    const header = UnlockResponse.encode({ header: { ...this.#header, revision } });
    this.#responder.onResponse(this, concatBytes([header, body]));
  }

  fail(text: string): void {
    this.#end(Status.UNKNOWN, text);
  }

  cancel(): void {
    if (!this.#close()) return;
    this.#operation?.cancel();
    this.#entry?.abandon();
  }

  timerFired(): void {
    this.cancel();
    this.#responder.onError(this, Status.DEADLINE_EXCEEDED, 'context deadline exceeded');
  }

  /** Continues as root if the caller's token has expired, or its permission was revoked. */
  #remove(request: TxnRequest, origin: CallOrigin, done: () => void): void {
    const context = this.#context;
    callInternally(context, origin, KvService.txn, request, done, (failure) => {
      if (isTransient(failure)) {
        const again = { timerBucket: -1, timerFired: () => this.#remove(request, origin, done) };
        context.timers.set(again, context.now() + context.options.retryDelayMaxMs);
      } else if (origin.metadata === AS_ROOT) done();
      else this.#remove(request, { ...origin, metadata: AS_ROOT }, done);
    });
  }

  #call<Request, Response extends { header: ResponseHeader | null }>(
    method: MethodDescriptor<Request, Response>,
    request: Request,
    next: RecipeStep<Response>,
  ): void {
    const done = (response: Response): void => this.#continue(response, next);
    const failed = (failure: CallRejection): void => this.#failed(failure);
    this.#operation = callInternally(this.#context, this.#origin, method, request, done, failed);
  }

  #continue<Response extends { header: ResponseHeader | null }>(
    response: Response,
    next: RecipeStep<Response>,
  ): void {
    if (this.isFinished) return;
    this.#header = response.header ?? this.#header;
    next(response, this.#header.revision);
  }

  /** As on a member, an error of etcd's becomes UNKNOWN. Overload and unavailability retain their status. */
  #failed(failure: CallRejection): void {
    this.#end(isTransient(failure) ? failure.code : Status.UNKNOWN, failure.text);
  }

  #end(code: StatusCode, text: string): void {
    if (!this.#close()) return;
    this.#entry?.abandon();
    this.#responder.onError(this, code, text);
  }

  /** Returns false if the call had already finished. */
  #close(): boolean {
    if (this.isFinished) return false;
    this.isFinished = true;
    this.#context.timers.clear(this);
    this.#stopWaiting?.();
    this.#context.closed();
    return true;
  }
}

function isTransient({ code, text }: CallRejection): boolean {
  // A member of 0.7.0 appends advice.
  const isOverload = code === Status.RESOURCE_EXHAUSTED && !text.startsWith(EtcdError.NO_SPACE);
  return isOverload || code === Status.UNAVAILABLE;
}

/**
 * Runs the writes of the Lock and Election services in the gateway, as KV calls and a watch. Each of
 * those survives the loss of a member, and no member removes a waiter's key.
 *
 * If the client cancels, the gateway removes the key. That write can be delayed by a failure, while the
 * client repeats its call with the same lease on another gateway and acquires the lock. So a call that
 * finds its key claims it by writing it again, and the removal requires that the key is unchanged.
 */
import {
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
  CompareTarget,
  DecodeError,
  DeleteRangeRequest,
  ElectionService,
  EtcdError,
  KvService,
  LeaseService,
  LockService,
  type MethodDescriptor,
  PutRequest,
  type RangeRequest,
  type RangeResponse,
  type Recipe,
  type RecipeCall,
  type RecipeStep,
  Recipes,
  type RequestOp,
  ResponseHeader,
  TxnRequest,
  type TxnResponse,
  UnlockResponse,
  copyOf,
  createdAt,
  deleteOp,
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
  isFinished = false;
  /** This object is the timer for the client's deadline. */
  timerBucket = -1;
  readonly #context: RouterContext;
  readonly #queues: RoutedQueues;
  readonly #origin: CallOrigin;
  readonly #responder: UnaryResponder;
  /** The header of the latest response from a member. */
  #header = ResponseHeader.create();
  /** The caller's key in the queue, and the revision at which this call last wrote it. */
  #entry: { readonly key: Uint8Array; revision: number } | null = null;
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
    this.#call(KvService.txn, request, (response, revision) => {
      // After `enqueue`, a recipe writes only its own key.
      if (this.#entry !== null && response.succeeded) this.#entry.revision = revision;
      next(response, revision);
    });
  }

  enqueue(key: Uint8Array, request: TxnRequest, next: RecipeStep<TxnResponse>): void {
    const requestPut = PutRequest.create({ key, ignoreValue: true, ignoreLease: true });
    const claim: RequestOp = { request: { $case: 'requestPut', requestPut } };
    const written = (response: TxnResponse, revision: number): void => {
      this.#entry = { key, revision };
      next(response, revision);
    };
    const late = ({ succeeded, header }: TxnResponse): void => {
      // If the key existed, a later call of the same client may have created it.
      if (succeeded) this.#leaveQueue(key, header?.revision ?? 0);
    };
    this.#call(KvService.txn, { ...request, failure: [...request.failure, claim] }, written, late);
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
      if (failure === null) next();
      else this.#failed(failure);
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
    if (this.#entry !== null) this.#leaveQueue(this.#entry.key, this.#entry.revision);
  }

  timerFired(): void {
    this.cancel();
    this.#responder.onError(this, Status.DEADLINE_EXCEEDED, 'context deadline exceeded');
  }

  #leaveQueue(key: Uint8Array, modRevision: number): void {
    const targetUnion = { $case: 'modRevision', modRevision } as const;
    const compare = [{ ...createdAt(key, 0), target: CompareTarget.MOD, targetUnion }];
    const request = TxnRequest.create({ compare, success: [deleteOp(key)] });
    const origin = { ...this.#origin, trace: undefined, requiresLeader: false };
    const ignore = (): void => {};
    callInternally(this.#context, origin, KvService.txn, request, ignore, ignore);
  }

  /** With `late`, the operation continues if the client cancels, and `late` receives its response. */
  #call<Request, Response extends { header: ResponseHeader | null }>(
    method: MethodDescriptor<Request, Response>,
    request: Request,
    next: RecipeStep<Response>,
    late?: (response: Response) => void,
  ): void {
    const done = (response: Response): void => {
      if (this.isFinished) return late?.(response);
      this.#header = response.header ?? this.#header;
      next(response, this.#header.revision);
    };
    const failed = (failure: CallRejection): void => this.#failed(failure);
    const operation = callInternally(this.#context, this.#origin, method, request, done, failed);
    this.#operation = late === undefined ? operation : null;
  }

  /** As on a member, an error of etcd's becomes UNKNOWN. Overload and unavailability retain their status. */
  #failed({ code, text }: CallRejection): void {
    const isOverload = code === Status.RESOURCE_EXHAUSTED && text !== EtcdError.NO_SPACE;
    this.#end(isOverload || code === Status.UNAVAILABLE ? code : Status.UNKNOWN, text);
  }

  #end(code: StatusCode, text: string): void {
    if (this.#close()) this.#responder.onError(this, code, text);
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

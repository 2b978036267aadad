/**
 * Charges every call that a client can hold open to the `ClientBudget`: all streaming methods of the table of
 * RPCs, and the unary methods that wait for other clients. Other unary calls pass through unchanged.
 */
import {
  CLIENT_MEMORY_FULL,
  type CallHandler,
  type CallObserver,
  CallerMetadata,
  type ChunkedMessage,
  type RequestHeaders,
  SHARED_WATCHES,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  type UnaryHandler,
  type UnaryResponder,
  type UnaryServerCall,
  collectUnary,
  observeCall,
  rejectCall,
  hostOf,
  EVICTED_STREAM,
} from '@conclave/base';
import { ElectionService, LockService, METHOD_ROWS_BY_PATH } from '@conclave/wire';
import type { Charge, ClientBudget, Evictable } from '@conclave/memory';

const WAITING_METHODS: readonly string[] = [LockService.lock.path, ElectionService.campaign.path];

/** The measured heap for a gateway's waiter whose lock has no other waiters, so that it has its own watch. */
const WAITER_BYTES = 10 * 1024;
/** An observer has a watch stream of its own inside the member. */
const OBSERVER_BYTES = 3 * 1024;
/** The measured heap for the request and response objects of an HTTP call. */
const HTTP_CALL_BYTES = 5 * 1024;
/** A call on a gateway's link has its own queues, and its own copy of the method and the metadata. */
const LINK_CALL_BYTES = 500;
/** An entry of a Map, and the headers of two strings. */
const METADATA_FIELD_BYTES = 64;
/** A handler retains its request, the decoded fields, and a key or a range that it derives from them. */
const REQUEST_COPIES = 4;

const TOO_MANY_STREAMS = 'conclave: the connection has too many open streams; close unused ones';

/** `streamsMax` limits the streams of one method on one connection. */
export function withClientBudget(
  handler: CallHandler,
  budget: ClientBudget,
  streamsMax = Infinity,
): CallHandler {
  const unary = (headers: RequestHeaders): UnaryHandler | null => {
    const inner = handler.unary?.(headers) ?? null;
    if (inner === null || !WAITING_METHODS.includes(headers.method)) return inner;
    return waiterHandler(inner, budget, headers);
  };
  return {
    unary,
    open(call) {
      const { headers } = call;
      const row = METHOD_ROWS_BY_PATH.get(headers.method);
      if (row === undefined || row.rule.shape === 'unary') {
        const waiter = WAITING_METHODS.includes(headers.method) ? unary(headers) : null;
        return waiter === null ? handler.open(call) : collectUnary(waiter, call);
      }
      const owner = ownerOf(headers);
      const isConnection = owner !== hostOf(owner);
      // No client retries this status at once, as it would UNAVAILABLE.
      if (isConnection && budget.openCalls(owner, row.path) >= streamsMax)
        return rejectCall(call, Status.RESOURCE_EXHAUSTED, TOO_MANY_STREAMS);
      if (!budget.admits(owner, row.path))
        return rejectCall(call, Status.RESOURCE_EXHAUSTED, CLIENT_MEMORY_FULL);
      return new BudgetedStream(budget, call, row.path, !row.clientStreaming).open(handler);
    },
  };
}

/**
 * A call counts for its client's connection, also behind a gateway. An HTTP call counts for its host, because
 * each may have a connection of its own.
 */
function ownerOf({ metadata, peer, http }: RequestHeaders): string {
  if (http !== undefined) return hostOf(peer.address);
  if (metadata.has(SHARED_WATCHES)) return `${peer.address} (shared watches)`;
  return metadata.get(CallerMetadata.ADDRESS) ?? peer.address;
}

function headerBytes({ metadata, http }: RequestHeaders): number {
  let bytes = http === undefined ? 0 : HTTP_CALL_BYTES;
  if (metadata.has(CallerMetadata.ADDRESS)) bytes += LINK_CALL_BYTES;
  for (const [name, value] of metadata) bytes += METADATA_FIELD_BYTES + name.length + value.length;
  return bytes;
}

class BudgetedStream implements CallObserver, Evictable {
  readonly headers: RequestHeaders;
  readonly #call: ServerCall;
  readonly #charge: Charge;
  #awaitsRequest: boolean;
  #events: ServerCallEvents | null = null;

  constructor(budget: ClientBudget, call: ServerCall, method: string, hasOneRequest: boolean) {
    this.#call = call;
    this.#awaitsRequest = hasOneRequest;
    this.#charge = budget.charge(ownerOf(call.headers), method, this);
    const observerBytes = method === ElectionService.observe.path ? OBSERVER_BYTES : 0;
    this.#charge.grow(budget.streamBytes + observerBytes + headerBytes(call.headers), 0);
    this.headers = { watchMemory: this.#charge, ...call.headers };
  }

  open(handler: CallHandler): ServerCallEvents {
    return (this.#events = observeCall(handler, this, this.#call));
  }

  started(): null {
    return null;
  }

  received(message: Uint8Array): void {
    if (this.#awaitsRequest) this.#charge.grow(REQUEST_COPIES * message.length, 0);
    this.#awaitsRequest = false;
  }

  ended(): void {
    this.#charge.release();
  }

  evict(): void {
    this.#events?.cancelled();
    this.#call.end(Status.UNAVAILABLE, EVICTED_STREAM);
  }
}

function waiterHandler(
  inner: UnaryHandler,
  budget: ClientBudget,
  headers: RequestHeaders,
): UnaryHandler {
  return {
    handle(responder, callId, message, timeoutMs, writeSequence) {
      const isAdmitted = budget.admits(ownerOf(headers), headers.method);
      const waiter = new BudgetedWaiter(budget, headers, responder, callId, message.length);
      if (isAdmitted)
        waiter.inner = inner.handle(waiter, callId, message, timeoutMs, writeSequence);
      else waiter.onError(waiter, Status.RESOURCE_EXHAUSTED, CLIENT_MEMORY_FULL);
      return waiter;
    },
    flush: () => inner.flush(),
  };
}

/** Acts as the call towards the transport, and as the responder towards the handler. */
class BudgetedWaiter implements UnaryServerCall, UnaryResponder, Evictable {
  readonly callId: number;
  readonly requestBytes: number;
  isFinished = false;
  inner: UnaryServerCall | null = null;
  readonly #responder: UnaryResponder;
  readonly #charge: Charge;

  constructor(
    budget: ClientBudget,
    headers: RequestHeaders,
    responder: UnaryResponder,
    callId: number,
    requestBytes: number,
  ) {
    this.callId = callId;
    this.requestBytes = requestBytes;
    this.#responder = responder;
    this.#charge = budget.charge(ownerOf(headers), headers.method, this);
    this.#charge.grow(WAITER_BYTES + headerBytes(headers) + REQUEST_COPIES * requestBytes, 0);
  }

  onResponse(_call: UnaryServerCall, message: Uint8Array | ChunkedMessage): void {
    if (this.#finish()) this.#responder.onResponse(this, message);
  }

  onError(_call: UnaryServerCall, code: StatusCode, text: string): void {
    if (this.#finish()) this.#responder.onError(this, code, text);
  }

  onHighPriority(): void {
    this.#responder.onHighPriority?.();
  }

  onShareExceeded(): void {
    this.#responder.onShareExceeded?.();
  }

  cancel(isExpired?: boolean): void {
    if (this.#finish()) this.inner?.cancel(isExpired);
  }

  evict(): void {
    this.cancel();
    this.#responder.onError(this, Status.UNAVAILABLE, EVICTED_STREAM);
  }

  /** Returns false if the call had already finished. */
  #finish(): boolean {
    if (this.isFinished) return false;
    this.isFinished = true;
    this.#charge.release();
    return true;
  }
}

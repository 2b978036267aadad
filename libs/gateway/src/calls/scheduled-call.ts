/** A client's read, write or login, which waits at the gateway if too many are in progress (ADR 17). */
import {
  type ChunkedMessage,
  type SharedRead,
  Status,
  type StatusCode,
  StreamedMessage,
  URGENT,
  type UnaryResponder,
  type UnaryServerCall,
} from '@conclave/base';
import {
  type RequestRunner,
  RequestScheduler,
  type RequestType,
  type ScheduledRequest,
  type Ticket,
  requestTypeOf,
} from '@conclave/overload';
import { EtcdError, type Priority, overloadStatus } from '@conclave/wire';
import type { RouterContext } from '../context.js';
import type { RouterOptions, RouterPorts } from '../options.js';
import type { ListSharing, SharingList } from './list-sharing.js';
import type { CallRoute } from './retrying-call.js';
import { RoutedUnaryCall } from './unary-call.js';

/** Reads are small, so the limit on their number usually applies first. */
const QUEUED_READ_BYTES_MAX = 32 * 1024 * 1024;

export function createSchedulers(
  { responseBytesMax }: RouterOptions,
  { probe, scheduler, clock }: RouterPorts,
): RouterContext['schedulers'] {
  const create = (type: RequestType, queuedBytesMax = QUEUED_READ_BYTES_MAX): RequestScheduler =>
    new RequestScheduler({ type, server: 'gateway', queuedBytesMax }, { probe, scheduler, clock });
  const write = create('write', Math.max(QUEUED_READ_BYTES_MAX, 2 * responseBytesMax));
  return { get: create('get'), list: create('list'), login: create('login'), write };
}

export function scheduledType({ method, metadata }: CallRoute): RequestType | null {
  return requestTypeOf(method, metadata.has(URGENT));
}

/** How long a call may take, including its wait. A write without a deadline may have a slow link. */
function queueTimeoutMs(
  options: RouterOptions,
  type: RequestType,
  timeoutMs: number | null,
): number {
  const { requestTimeoutMs, requestTimeoutMaxMs } = options;
  return Math.min(
    timeoutMs ?? (type === 'write' ? Infinity : requestTimeoutMs),
    requestTimeoutMaxMs,
  );
}

/** It wraps its `RoutedUnaryCall`, because a subclass would slow every access to that class's private fields. */
export class ScheduledCall
  implements ScheduledRequest, SharingList, UnaryServerCall, UnaryResponder
{
  static readonly #runner: RequestRunner<ScheduledCall> = {
    start: (call, nowMs) =>
      call.#sharing === null ? call.forward(nowMs) : call.#sharing.start(call, nowMs),
    reject: (call) =>
      call.routed.finish(overloadStatus(call.route.method), EtcdError.TOO_MANY_REQUESTS),
    exceedsShare: (call) => call.#responder.onShareExceeded?.(),
    expire: (call) => call.routed.finish(Status.UNAVAILABLE, EtcdError.TIMEOUT),
  };

  readonly clientAddress: string;
  startMs = 0;
  ticket: Ticket | null = null;
  sharedRead: SharedRead<SharingList> | null = null;
  timeoutMs: number | null = null;
  readonly route: CallRoute;
  readonly request: Uint8Array;
  readonly routed: RoutedUnaryCall;
  /** Null unless it is a list. */
  readonly #sharing: ListSharing | null;
  readonly #scheduler: RequestScheduler;
  readonly #type: RequestType;
  readonly #context: RouterContext;
  readonly #responder: UnaryResponder;

  constructor(
    context: RouterContext,
    route: CallRoute,
    responder: UnaryResponder,
    callId: number,
    request: Uint8Array,
    type: RequestType,
    sharing: ListSharing | null = null,
  ) {
    this.routed = new RoutedUnaryCall(context, route, this, callId, request.length);
    this.#context = context;
    this.#responder = responder;
    this.clientAddress = route.address;
    this.route = route;
    this.request = request;
    this.#type = type;
    this.#sharing = type === 'list' ? sharing : null;
    this.#scheduler = context.schedulers[type];
    // A member needs the address to queue fairly, but it is a large part of a get. Writes always have it.
    this.routed.sendsAddress = type === 'get' ? this.#scheduler.isSlow : type !== 'write';
  }

  get callId(): number {
    return this.routed.callId;
  }

  get requestBytes(): number {
    return this.request.length;
  }

  get isFinished(): boolean {
    return this.routed.isFinished;
  }

  /** `waitedMs` is the part of the client's timeout that has already elapsed. */
  submit(timeoutMs: number | null, waitedMs: number, priority?: Priority): void {
    if (scheduledType(this.route) === null)
      return this.routed.start(this.request, timeoutMs, waitedMs);
    const nowMs = this.#context.now();
    this.startMs = nowMs - waitedMs;
    this.timeoutMs = timeoutMs;
    const limitMs = queueTimeoutMs(this.#context.options, this.#type, timeoutMs);
    this.#scheduler.submit(this, ScheduledCall.#runner, limitMs, nowMs, priority);
  }

  forward(nowMs: number): void {
    const waitedMs = this.timeoutMs === null && this.#type === 'write' ? 0 : nowMs - this.startMs;
    if (!this.isFinished) this.routed.start(this.request, this.timeoutMs, waitedMs);
  }

  enforceDeadline(): void {
    if (this.timeoutMs !== null)
      this.#context.timers.set(this.routed, this.startMs + this.timeoutMs);
  }

  onResponse(_call: UnaryServerCall, response: Uint8Array | ChunkedMessage): void {
    this.#sharing?.leave(this);
    if (response instanceof StreamedMessage) this.#scheduler.streaming(this, response);
    else this.#scheduler.finished(this, response.length, this.#context.now());
    this.#responder.onResponse(this, response);
  }

  onError(_call: UnaryServerCall, code: StatusCode, text: string): void {
    this.#sharing?.leave(this);
    if (code === Status.DEADLINE_EXCEEDED) this.#scheduler.abandoned(this);
    else this.#scheduler.finished(this, 0, this.#context.now());
    this.#responder.onError(this, code, text);
  }

  cancel(): void {
    this.#sharing?.leave(this);
    this.#scheduler.abandoned(this);
    this.routed.cancel();
  }
}

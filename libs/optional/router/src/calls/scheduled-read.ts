/**
 * A client's Range, which waits at the gateway if too many are in progress (ADR 17).
 *
 * Writes do not wait here, because only members know their priorities.
 */
import {
  type ChunkedMessage,
  type RequestRunner,
  RequestScheduler,
  type ScheduledRequest,
  type SharedRead,
  Status,
  type StatusCode,
  StreamedMessage,
  type Ticket,
  URGENT,
  type UnaryResponder,
} from '@conclave/base';
import { EtcdError } from '@conclave/wire';
import type { RouterContext } from '../context.js';
import type { RouterPorts } from '../options.js';
import type { ListSharing, SharingList } from './list-sharing.js';
import { hasRangeEnd } from './methods.js';
import type { CallRoute } from './retrying-call.js';
import { RoutedUnaryCall } from './unary-call.js';

/** Above that of a member, whose latency it includes. */
const TARGET_MS = 500;
const QUEUED_BYTES_MAX = 32 * 1024 * 1024;

export function readScheduler(
  type: 'get' | 'list',
  { probe, scheduler, clock }: RouterPorts,
  isAvailable: () => boolean,
): RequestScheduler {
  const options = { type, targetMs: TARGET_MS, queuedBytesMax: QUEUED_BYTES_MAX };
  return new RequestScheduler(options, { probe, scheduler, clock, isAvailable });
}

export class ScheduledRead extends RoutedUnaryCall implements ScheduledRequest, SharingList {
  static readonly #runner: RequestRunner<ScheduledRead> = {
    start: (read, nowMs) =>
      read.#sharing === null ? read.forward(nowMs) : read.#sharing.start(read, nowMs),
    reject: (read) => read.finish(Status.RESOURCE_EXHAUSTED, EtcdError.TOO_MANY_REQUESTS),
    expire: (read) => read.finish(Status.UNAVAILABLE, EtcdError.TIMEOUT),
  };

  readonly clientAddress: string;
  startMs = 0;
  ticket: Ticket | null = null;
  sharedRead: SharedRead<SharingList> | null = null;
  timeoutMs: number | null = null;
  readonly route: CallRoute;
  readonly request: Uint8Array;
  /** Null for a get. */
  readonly #sharing: ListSharing | null;
  readonly #scheduler: RequestScheduler;
  readonly #isUrgent: boolean;
  #isStreaming = false;

  constructor(
    context: RouterContext,
    route: CallRoute,
    responder: UnaryResponder,
    callId: number,
    request: Uint8Array,
    sharing: ListSharing | null = null,
  ) {
    super(context, route, responder, callId, request.length);
    const isList = hasRangeEnd(request);
    this.clientAddress = route.address;
    this.route = route;
    this.request = request;
    this.#sharing = isList ? sharing : null;
    this.#scheduler = isList ? context.lists : context.gets;
    this.#isUrgent = route.metadata.has(URGENT);
    // A member needs the address to queue fairly, but it is a large part of a get.
    this.sendsAddress = isList || this.#scheduler.isSlow;
  }

  /** `waitedMs` is the part of the client's timeout that has already elapsed. */
  submit(timeoutMs: number | null, waitedMs = 0): void {
    if (this.#isUrgent) return this.start(this.request, timeoutMs, waitedMs);
    const nowMs = this.context.now();
    this.startMs = nowMs - waitedMs;
    this.timeoutMs = timeoutMs;
    this.#scheduler.submit(this, ScheduledRead.#runner, this.timeoutFor(timeoutMs), nowMs);
  }

  forward(nowMs: number): void {
    if (!this.isFinished) this.start(this.request, this.timeoutMs, nowMs - this.startMs);
  }

  enforceDeadline(): void {
    if (this.timeoutMs !== null) this.context.timers.set(this, this.startMs + this.timeoutMs);
  }

  override succeed(response: Uint8Array | ChunkedMessage): void {
    if (response instanceof StreamedMessage) this.#startStreaming(response);
    super.succeed(response);
  }

  override relayStarted(message: StreamedMessage): void {
    this.#startStreaming(message);
    super.relayStarted(message);
  }

  #startStreaming(message: StreamedMessage): void {
    this.#isStreaming = true;
    this.#sharing?.leave(this);
    this.#scheduler.streaming(this, message);
  }

  override cancel(): void {
    this.#sharing?.leave(this);
    this.#scheduler.abandoned(this, this.context.now());
    super.cancel();
  }

  protected override end(code: StatusCode, text: string): void {
    const nowMs = this.context.now();
    this.#sharing?.leave(this);
    if (UNSERVED.has(code)) this.#scheduler.abandoned(this, nowMs);
    else if (!this.#isStreaming)
      this.#scheduler.finished(this, code === Status.OK, this.responseBytes, nowMs);
    super.end(code, text);
  }
}

/** The statuses of a read that has run out of time, here or on a member. */
const UNSERVED: ReadonlySet<StatusCode> = new Set([
  Status.CANCELLED,
  Status.DEADLINE_EXCEEDED,
  Status.UNAVAILABLE,
]);

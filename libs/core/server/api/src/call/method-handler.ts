/** Admits the unary calls that share one set of request headers, and runs their method. */
import { Status, type UnaryHandler, type UnaryResponder, type WriteSequence } from '@conclave/base';
import type { RequestRunner } from '@conclave/overload';
import {
  DecodeError,
  ElectionService,
  KvService,
  LockService,
  copyOf,
  writePriority,
} from '@conclave/wire';
import { awaitAdmission, mayBegin } from './admission.js';
import type { CallScope } from './call-scope.js';
import type { ApiContext, UnaryMethod } from '../context.js';
import { rejectQueued } from './call-schedulers.js';
import { UnaryCall } from './unary-call.js';

const NO_TIME = -1;

export class MethodHandler implements UnaryHandler, RequestRunner<UnaryCall> {
  readonly #api: ApiContext;
  readonly #scope: CallScope;
  readonly #method: UnaryMethod;
  /** Requests outside the KV service may be retained for long, and must not pin a read buffer. */
  readonly #copiesRequest: boolean;
  /** A call may wait for longer than the TTL of its token. */
  readonly #isLongLived: boolean;
  /** A read is scheduled later, when it has been confirmed. */
  readonly #isScheduled: boolean;
  /** Consecutive linearizable reads in a batch share one reading of the clock. */
  #sharedStartMs = NO_TIME;

  constructor(api: ApiContext, scope: CallScope, method: UnaryMethod) {
    const { service, path } = scope.row;
    this.#api = api;
    this.#scope = scope;
    this.#method = method;
    this.#copiesRequest = service !== KvService.put.service;
    this.#isLongLived = path === LockService.lock.path || path === ElectionService.campaign.path;
    this.#isScheduled = scope.requestType === 'write' || scope.requestType === 'login';
  }

  handle(
    responder: UnaryResponder,
    callId: number,
    message: Uint8Array,
    timeoutMs: number | null,
    writeSequence: WriteSequence | null,
  ): UnaryCall {
    const api = this.#api;
    const scope = this.#scope;
    const startMs = this.#sharedStartMs === NO_TIME ? api.replica.nowMs : this.#sharedStartMs;
    const request = this.#copiesRequest ? copyOf(message) : message;
    const call = new UnaryCall(
      api,
      scope,
      responder,
      callId,
      request,
      timeoutMs,
      writeSequence,
      startMs,
    );
    const reason = scope.unavailableReason(api.replica, timeoutMs);
    if (reason !== null) call.fail(reason);
    else if (mayBegin(api, scope)) {
      api.writes.isCollecting = true;
      this.#run(call);
      api.writes.isCollecting = false;
    } else this.#runWhenAdmitted(call);
    this.#sharedStartMs = call.awaited === 'read index' && !this.#isScheduled ? startMs : NO_TIME;
    return call;
  }

  flush(): void {
    this.#sharedStartMs = NO_TIME;
    this.#api.writes.flush();
  }

  #runWhenAdmitted(call: UnaryCall): void {
    call.hold(() =>
      awaitAdmission(this.#api, this.#scope, (failure) => {
        if (failure !== null) return call.end(failure.code, failure.message);
        call.startMs = this.#api.replica.nowMs;
        this.#run(call);
      }),
    );
  }

  #run(call: UnaryCall): void {
    // Finding the priority of a transaction already decodes it.
    if (!this.#api.writeMemory.admit(call)) return;
    const release = this.#isLongLived ? this.#api.holdToken(this.#scope.headers) : null;
    if (release !== null) call.onFinished(release);
    call.isStarted = true;
    if (!this.#isScheduled) return this.start(call);
    const { replica, schedulers, options } = this.#api;
    if (this.#scope.requestType === 'login')
      return schedulers.submit(call, this, 'login', call.startMs);
    const priority = writePriority(
      replica.machine.quotas.priorities,
      this.#scope.row.path,
      call.request,
      options.maxTxnOps,
    );
    if (priority === 'high') call.reportHighPriority();
    schedulers.submit(call, this, 'write', call.startMs, priority);
  }

  reject(call: UnaryCall): void {
    rejectQueued(call);
  }

  exceedsShare(call: UnaryCall): void {
    call.reportShareExceeded();
  }

  expire(call: UnaryCall): void {
    call.fail('timeout');
  }

  start(call: UnaryCall): void {
    // Before it sends a large write, the SDK tests its ID with an empty request.
    const isProbe = call.request.length === 0 && this.#scope.sessionStartMs > 0;
    if (isProbe && call.row.rule.repeat === 'session' && !this.#api.writeIds.check(call)) return;
    try {
      this.#method(this.#api, call, call.request);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      call.end(Status.INTERNAL, `grpc: error unmarshalling request: ${error.message}`);
    }
  }
}

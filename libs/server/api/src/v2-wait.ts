/**
 * A v2 watch (`wait=true`): sends the current index immediately, and then one event, or all events
 * if `stream` is set.
 *
 * Nothing is queued for a slow client. Missed events are read from the history, and the stream ends
 * if they are no longer there.
 */
import { type ServerCall, type ServerCallEvents, Status, type StatusCode } from '@conclave/base';
import { type V2Event, V2Fault, V2FaultCode, type WaitQuery, v2RequestFault } from '@conclave/v2';
import { DecodeError, V2Request } from '@conclave/wire';
import type { ApiContext } from './context.js';
import { type ApiErrorCode, failureOf } from './error-table.js';
import { v2Answer, v2Failure, whenV2 } from './v2.js';

const WAITS_MAX = 131_072;

export class V2WaitCall implements ServerCallEvents {
  readonly #api: ApiContext;
  readonly #call: ServerCall;
  #request: V2Request | null = null;
  /** The query for the next event, or null before the watch has started. */
  #query: WaitQuery | null = null;
  #isFull = false;
  #isOver = false;
  #cancel: (() => void) | null = null;

  constructor(api: ApiContext, call: ServerCall) {
    this.#api = api;
    this.#call = call;
  }

  message(bytes: Uint8Array): void {
    if (this.#isOver || this.#request !== null) return;
    let request: V2Request;
    try {
      request = V2Request.decode(bytes);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      return this.#end(Status.INTERNAL, `grpc: error unmarshalling request: ${error.message}`);
    }
    this.#request = request;
    const stop = whenV2(this.#api, (isThere) => {
      if (this.#isOver) return;
      if (isThere) this.#begin(request);
      else this.#fail('unknown-request');
    });
    // If the watch started synchronously, it has already set its own cancel function.
    this.#cancel ??= stop;
  }

  halfClosed(): void {
    if (this.#request === null) this.#end(Status.INTERNAL, 'unexpected EOF');
  }

  drained(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    this.#next();
  }

  cancelled(): void {
    this.#isOver = true;
    this.#cancel?.();
  }

  lost(): void {
    this.#fail('no-leader');
  }

  #begin(request: V2Request): void {
    const { v2 } = this.#api.replica.machine;
    if (v2.waits.size >= WAITS_MAX) return this.#fail('too-many-requests');
    const fault = v2RequestFault(request);
    const query = v2.queryOf(request);
    const first = fault ?? v2.history.find(query);
    if (first instanceof V2Fault) return this.#refuse(first);
    this.#query = { ...query, isResumed: true };
    this.#send(v2Answer(this.#api, { etcdIndex: v2.index }));
    if (first !== null) this.#tell(first);
    this.#next();
  }

  /** Sends the events that are in the history, and then waits for the next one. */
  #next(): void {
    const { v2 } = this.#api.replica.machine;
    while (!this.#isOver && !this.#isFull) {
      const query = this.#query as WaitQuery;
      const event = v2.history.find(query);
      if (event instanceof V2Fault) {
        return this.#refuse(new V2Fault(V2FaultCode.WATCHER_CLEARED, event.cause));
      }
      if (event === null) {
        this.#cancel = v2.waits.park(query, (told) => {
          if (told !== null) this.#tell(told);
          this.#next();
        });
        return;
      }
      this.#tell(event);
    }
  }

  #tell(event: V2Event): void {
    const { index, json } = event;
    // A caller that has lost its permission must not see later events.
    const { access } = this.#api;
    const refusal = access.isOn ? access.methodRefusal('admin', this.#call.headers) : null;
    if (refusal !== null) return this.#fail(refusal);
    this.#query = { ...(this.#query as WaitQuery), since: index + 1 };
    this.#send(v2Answer(this.#api, { etcdIndex: index, event: json }));
    if (this.#request?.stream !== true) this.#end(Status.OK, '');
  }

  #send(answer: Uint8Array): void {
    if (!this.#call.send(answer)) this.#isFull = true;
  }

  #refuse(fault: V2Fault): void {
    this.#send(v2Failure(this.#api, fault));
    this.#end(Status.OK, '');
  }

  #fail(code: ApiErrorCode): void {
    const failure = failureOf(code);
    this.#end(failure.code, failure.message);
  }

  #end(code: StatusCode, message: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#cancel?.();
    this.#call.end(code, message);
  }
}

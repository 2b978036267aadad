/**
 * A v2 watch (`wait=true`): sends the current index immediately, and then one event, or all events
 * if `stream` is set.
 *
 * Nothing is queued for a slow client. Missed events are read from the history, and the stream ends
 * if they are no longer there.
 */
import { Status } from '@conclave/base';
import {
  type V2Event,
  V2StoreError,
  V2StoreErrorCode,
  type WaitQuery,
  validateV2Request,
} from '@conclave/v2';
import { V2Request } from '@conclave/wire';
import { v2Response, v2Failure, whenV2 } from './v2.js';
import { ServerStreamingCall } from '../call/streaming-call.js';

const WAITS_MAX = 131_072;

export class V2WaitCall extends ServerStreamingCall<V2Request> {
  protected readonly codec = V2Request;
  #request: V2Request | null = null;
  /** The query for the next event, or null before the watch has started. */
  #query: WaitQuery | null = null;
  #isFull = false;
  #cancel: (() => void) | null = null;

  protected start(request: V2Request): void {
    this.#request = request;
    const stop = whenV2(this.api, (isSupported) => {
      if (this.isEnded) return;
      if (isSupported) this.#begin(request);
      else this.fail('unknown-request');
    });
    // If the watch started synchronously, it has already set its own cancel function.
    this.#cancel ??= stop;
  }

  drained(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    this.#next();
  }

  protected release(): void {
    this.#cancel?.();
  }

  #begin(request: V2Request): void {
    const { v2 } = this.api.replica.machine;
    if (v2.waits.size >= WAITS_MAX) return this.fail('too-many-requests');
    const error = validateV2Request(request);
    const query = v2.queryOf(request);
    const first = error ?? v2.history.find(query);
    if (first instanceof V2StoreError) return this.#endWithError(first);
    this.#query = { ...query, isResumed: true };
    this.#send(v2Response(this.api, { etcdIndex: v2.index }));
    if (first !== null) this.#sendEvent(first);
    this.#next();
  }

  /** Sends the events that are in the history, and then waits for the next one. */
  #next(): void {
    const { v2 } = this.api.replica.machine;
    while (!this.isEnded && !this.#isFull) {
      const query = this.#query as WaitQuery;
      const event = v2.history.find(query);
      if (event instanceof V2StoreError) {
        return this.#endWithError(new V2StoreError(V2StoreErrorCode.WATCHER_CLEARED, event.cause));
      }
      if (event === null) {
        this.#cancel = v2.waits.park(query, (parkedEvent) => {
          if (parkedEvent !== null) this.#sendEvent(parkedEvent);
          this.#next();
        });
        return;
      }
      this.#sendEvent(event);
    }
  }

  #sendEvent(event: V2Event): void {
    const { index, json } = event;
    // A caller that has lost its permission must not see later events.
    const { access } = this.api;
    const denial = access.isEnforced ? access.checkMethod('admin', this.call.headers) : null;
    if (denial !== null) return this.fail(denial);
    this.#query = { ...(this.#query as WaitQuery), since: index + 1 };
    this.#send(v2Response(this.api, { etcdIndex: index, event: json }));
    if (this.#request?.stream !== true) this.end(Status.OK, '');
  }

  #send(response: Uint8Array): void {
    if (!this.call.send(response)) this.#isFull = true;
  }

  #endWithError(error: V2StoreError): void {
    this.#send(v2Failure(this.api, error));
    this.end(Status.OK, '');
  }
}

/**
 * Serves one `wait=true` request through the `conclave.V2/Wait` stream. The headers are sent once
 * the store has registered the wait, so that the client learns its start index. One event follows,
 * or every event if `stream` is set.
 *
 * If a gateway loses its member, the wait resumes after the last index sent to the client, so no
 * event is missed.
 */
import type { ServerResponse } from 'node:http';
import { type CallHandler, Status, type StatusCode } from '@conclave/base';
import { LocalCall, type LocalCaller } from '@conclave/sockets';
import { EtcdError, V2Request, V2Response, V2Service } from '@conclave/wire';

import { HttpOutput } from '@conclave/http-api';
import { JSON_TYPE, type KeyError, toKeyError, setIndexes } from './key-error.js';
import type { V2Limits } from './v2-limits.js';

const RETRY_MS = 100;
const LINE_END = Buffer.from('\n');

export class KeyWait {
  readonly #response: ServerResponse;
  readonly #handler: CallHandler;
  readonly #request: V2Request;
  readonly #caller: LocalCaller;
  readonly #limits: V2Limits;
  readonly #reject: (error: KeyError) => void;
  readonly #output: HttpOutput;
  /** The latest attempt to wait on a member. */
  #attempt: LocalCall | null = null;
  #isDrainWanted = false;
  #retry: NodeJS.Timeout | null = null;
  /** The last index that was sent to the client. */
  #index = 0;
  /** When the current series of failed attempts began, or 0. */
  #failingSinceMs = 0;
  #isEnded = false;

  constructor(
    response: ServerResponse,
    handler: CallHandler,
    request: V2Request,
    caller: LocalCaller,
    limits: V2Limits,
    reject: (error: KeyError) => void,
  ) {
    this.#response = response;
    this.#handler = handler;
    this.#request = request;
    this.#caller = caller;
    this.#limits = limits;
    this.#reject = reject;
    this.#output = new HttpOutput(response, limits.stalledMs, () => this.#onFlushed());
  }

  start(): void {
    const resumed = this.#index > 0;
    const since = resumed ? this.#index + 1 : this.#request.since;
    const headers = { method: V2Service.wait.path, timeoutMs: null, ...this.#caller };
    this.#isDrainWanted = false;
    this.#attempt = new LocalCall(headers, {
      send: (message) => this.#onResponse(V2Response.decode(message)),
      end: (code, message) => this.#onEnd(code, message),
    });
    this.#attempt.start(this.#handler, V2Request.encode({ ...this.#request, since, resumed }));
    this.#attempt.events?.halfClosed();
  }

  /** Called when the client disconnects or the response is complete. */
  onClose(): void {
    this.#finish();
    this.#output.clear();
  }

  /** Ends the response at shutdown. The client is expected to retry. */
  end(): void {
    if (!this.#isEnded) this.#endWith(toKeyError(Status.UNAVAILABLE, EtcdError.STOPPED));
  }

  /** If the headers have been sent, the client receives the error when it retries. */
  #endWith(error: KeyError): void {
    this.#finish();
    if (this.#response.headersSent) this.#output.end();
    else this.#reject(error);
  }

  #finish(): void {
    this.#isEnded = true;
    if (this.#retry !== null) clearTimeout(this.#retry);
    this.#attempt?.cancel();
  }

  /** Returns false to apply backpressure. */
  #onResponse(result: V2Response): boolean {
    this.#failingSinceMs = 0;
    if (result.error !== null) {
      this.#endWith(result.error);
      return true;
    }
    if (result.event.length === 0) this.#registered(result);
    else {
      this.#index = result.etcdIndex;
      this.#output.pushMessage(Buffer.concat([result.event, LINE_END]));
    }
    this.#isDrainWanted = this.#output.bytes >= this.#limits.waitCreditBytes;
    return !this.#isDrainWanted;
  }

  #registered(result: V2Response): void {
    if (this.#response.headersSent) return;
    this.#index = Math.max(result.etcdIndex, this.#request.since - 1);
    this.#response.statusCode = 200;
    this.#response.setHeader('Content-Type', JSON_TYPE);
    setIndexes(this.#response, result);
    this.#response.flushHeaders();
  }

  #onEnd(code: StatusCode, message: string): void {
    const now = performance.now();
    if (this.#failingSinceMs === 0) this.#failingSinceMs = now;
    const mayRetry = now - this.#failingSinceMs < this.#limits.waitRetryMs;
    if (code === Status.UNAVAILABLE && this.#response.headersSent && mayRetry) {
      this.#retry = setTimeout(() => this.start(), RETRY_MS);
    } else this.#endWith(toKeyError(code, message));
  }

  #onFlushed(): void {
    if (!this.#isDrainWanted || this.#output.bytes > this.#limits.waitCreditBytes / 2) return;
    this.#isDrainWanted = false;
    this.#attempt?.events?.drained();
  }
}

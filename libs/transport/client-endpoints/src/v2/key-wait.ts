/**
 * Serves one `wait=true` request through the `conclave.V2/Wait` stream. The headers are sent once
 * the store has registered the wait, so that the client learns its start index. One event follows,
 * or every event if `stream` is set.
 *
 * If a gateway loses its member, the wait resumes after the last index sent to the client, so no
 * event is missed.
 */
import type { ServerResponse } from 'node:http';
import {
  type CallHandler,
  type RequestHeaders,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
} from '@conclave/base';
import type { Asker } from '@conclave/sockets';
import { EtcdError, V2Request, V2Response, V2Service } from '@conclave/wire';

import { HttpOutput } from '../http-output.js';
import { JSON_TYPE, type KeyError, keyErrorOf, setIndexes } from './key-error.js';
import type { V2Limits } from './v2-limits.js';

const RETRY_MS = 100;
const LINE_END = Buffer.from('\n');

export class KeyWait {
  readonly #response: ServerResponse;
  readonly #handler: CallHandler;
  readonly #request: V2Request;
  readonly #asker: Asker;
  readonly #limits: V2Limits;
  readonly #refuse: (error: KeyError) => void;
  readonly #output: HttpOutput;
  /** Events from earlier attempts are ignored. */
  #try: WaitTry | null = null;
  #retry: NodeJS.Timeout | null = null;
  /** The last index that was sent to the client. */
  #index = 0;
  /** When the current series of failed attempts began, or 0. */
  #alone = 0;
  #isOver = false;

  constructor(
    response: ServerResponse,
    handler: CallHandler,
    request: V2Request,
    asker: Asker,
    limits: V2Limits,
    refuse: (error: KeyError) => void,
  ) {
    this.#response = response;
    this.#handler = handler;
    this.#request = request;
    this.#asker = asker;
    this.#limits = limits;
    this.#refuse = refuse;
    this.#output = new HttpOutput(response, limits.stalledMs, () => this.#taken());
  }

  start(): void {
    const resumed = this.#index > 0;
    const since = resumed ? this.#index + 1 : this.#request.since;
    const next = new WaitTry(this, this.#asker);
    this.#try = next;
    next.start(this.#handler, V2Request.encode({ ...this.#request, since, resumed }));
  }

  /** Called when the client disconnects or the response is complete. */
  gone(): void {
    this.#over();
    this.#output.clear();
  }

  /** Ends the response at shutdown. The client is expected to retry. */
  end(): void {
    if (this.#isOver) return;
    this.#over();
    if (this.#response.headersSent) this.#output.end();
    else this.#refuse(keyErrorOf(Status.UNAVAILABLE, EtcdError.STOPPED));
  }

  #over(): void {
    this.#isOver = true;
    if (this.#retry !== null) clearTimeout(this.#retry);
    const last = this.#try;
    this.#try = null;
    last?.cancel();
  }

  /** Returns false to apply backpressure. */
  answered(from: WaitTry, answer: V2Response): boolean {
    if (from !== this.#try) return true;
    this.#alone = 0;
    if (answer.error !== null) {
      this.#over();
      // If the headers have been sent, the client receives the error when it retries.
      if (this.#response.headersSent) this.#output.end();
      else this.#refuse(answer.error);
      return true;
    }
    if (answer.event.length === 0) this.#registered(answer);
    else {
      this.#index = answer.etcdIndex;
      this.#output.push(Buffer.concat([answer.event, LINE_END]));
    }
    return this.#output.bytes < this.#limits.waitCreditBytes;
  }

  #registered(answer: V2Response): void {
    if (this.#response.headersSent) return;
    this.#index = Math.max(answer.etcdIndex, this.#request.since - 1);
    this.#response.statusCode = 200;
    this.#response.setHeader('Content-Type', JSON_TYPE);
    setIndexes(this.#response, answer);
    this.#response.flushHeaders();
  }

  ended(from: WaitTry, code: StatusCode, message: string): void {
    if (from !== this.#try) return;
    this.#try = null;
    const now = performance.now();
    if (this.#alone === 0) this.#alone = now;
    const isPatient = now - this.#alone < this.#limits.waitPatienceMs;
    if (code === Status.UNAVAILABLE && this.#response.headersSent && isPatient) {
      this.#retry = setTimeout(() => this.start(), RETRY_MS);
      return;
    }
    this.#over();
    if (this.#response.headersSent) this.#output.end();
    else this.#refuse(keyErrorOf(code, message));
  }

  #taken(): void {
    if (this.#output.bytes <= this.#limits.waitCreditBytes / 2) this.#try?.drained();
  }
}

/** One attempt to wait on one member. */
class WaitTry implements ServerCall {
  readonly headers: RequestHeaders;
  readonly #wait: KeyWait;
  #events: ServerCallEvents | null = null;
  #isDrainWanted = false;
  #isOver = false;

  constructor(wait: KeyWait, asker: Asker) {
    this.#wait = wait;
    this.headers = { method: V2Service.wait.path, timeoutMs: null, ...asker };
  }

  start(handler: CallHandler, request: Uint8Array): void {
    const events = handler.open(this);
    if (this.#isOver) return;
    this.#events = events;
    events.message(request);
    // The call may have ended inside `message`.
    this.#events?.halfClosed();
  }

  send(message: Uint8Array): boolean {
    if (this.#isOver) return true;
    const isTaken = this.#wait.answered(this, V2Response.decode(message));
    this.#isDrainWanted = !isTaken;
    return isTaken;
  }

  end(code: StatusCode, message: string): void {
    if (this.#isOver) return;
    this.#close();
    this.#wait.ended(this, code, message);
  }

  drained(): void {
    if (!this.#isDrainWanted) return;
    this.#isDrainWanted = false;
    this.#events?.drained();
  }

  cancel(): void {
    const events = this.#events;
    this.#close();
    events?.cancelled();
  }

  #close(): void {
    this.#isOver = true;
    this.#events = null;
  }

  pauseInput(): void {}

  resumeInput(): void {}
}

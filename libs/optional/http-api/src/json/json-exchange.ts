/**
 * Adapts one HTTP request or WebSocket of the JSON gateway to a `ServerCall`.
 *
 * - `reading`: no message has arrived yet. An error is returned without opening a call.
 * - `open`: the handler is running.
 * - `ended`: the response is final, and further input is ignored.
 *
 * A unary response is one JSON body, which is converted at the client's speed if it is large. A
 * stream has one line and one HTTP chunk per message, and its headers are sent with the first. As in
 * gRPC, `send` returns false above `callCreditBytes`.
 */
import type { Readable } from 'node:stream';
import {
  type CallHandler,
  type RequestHeaders,
  SMALL_REQUEST_BYTES,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  type StreamedMessage,
  timerMs,
  type RequestMemory,
  type RequestTicket,
  type TicketHolder,
} from '@conclave/base';
import type { MethodDescriptor } from '@conclave/wire';
import { announceChunk } from '../body-reader.js';
import { HttpOutput, type ResponseSink } from '../http-output.js';
import { type LoginResult, isTokenRejection } from '../password-logins.js';
import { JsonBody } from './json-body.js';
import { type JsonGatewayLimits, errorBody, errorLine, httpStatusOf } from './json-protocol.js';
import type { MessagePlan } from './message-plan.js';
import { StreamedJson, writeMessage } from './message-writer.js';

export interface JsonMethod {
  readonly descriptor: MethodDescriptor<object, object>;
  readonly route: string;
  readonly request: MessagePlan;
  readonly response: MessagePlan;
  readonly handler: CallHandler;
}

/** The part of the gateway that an exchange uses. */
export interface JsonExchangeHost {
  readonly limits: JsonGatewayLimits;
  readonly memory: RequestMemory;
  /** Whether a call of this method may stay open although its client has stopped reading. */
  mayPause(method: string): boolean;
  closed(exchange: JsonExchange): void;
}

/** As in gRPC, a shorter timeout has already expired. */
const DEADLINE_MS_MIN = 0.001;
const JSON_TYPE = 'application/json';
/** A larger body is sent in chunks, so that a stalled client is detected. */
const SINGLE_WRITE_BYTES_MAX = 64 * 1024;

export class JsonExchange implements ServerCall, TicketHolder {
  headers: RequestHeaders;
  readonly #method: JsonMethod;
  readonly #request: Readable;
  readonly #response: ResponseSink;
  readonly #host: JsonExchangeHost;
  readonly #body: JsonBody;
  readonly #output: HttpOutput;
  readonly #ticket: RequestTicket;
  #state: 'reading' | 'open' | 'over' = 'reading';
  #events: ServerCallEvents | null = null;
  /** The size of the request's only message, if it is known. */
  #length: number | null = null;
  #awaitsMemory = false;
  #awaitsLogin = false;
  #hasPassword = false;
  #isPaused = false;
  #isHalfClosed = false;
  #isDrainWanted = false;
  #unaryResponse: Uint8Array | null = null;
  #streamed: { readonly message: StreamedMessage; readonly json: StreamedJson } | null = null;
  #deadline: NodeJS.Timeout | null = null;
  /** Fires if a request message is not complete within `bodyMs`. */
  #bodyTimer: NodeJS.Timeout | null = null;

  constructor(
    headers: RequestHeaders,
    method: JsonMethod,
    request: Readable,
    response: ResponseSink,
    host: JsonExchangeHost,
  ) {
    this.headers = headers;
    this.#method = method;
    this.#request = request;
    this.#response = response;
    this.#host = host;
    this.#body = new JsonBody(host.limits.bodyBytesMax);
    this.#ticket = host.memory.account().ticket(headers.method, this);
    this.#output = new HttpOutput(
      response,
      host.limits.stalledMs,
      () => this.#onFlushed(),
      () => host.mayPause(headers.method),
    );
  }

  get queuedBytes(): number {
    return this.#output.bytes;
  }

  /** The body takes its memory at once, because its start has arrived, but is parsed only after `login`. */
  start(login: Promise<LoginResult> | null, length: number | null): void {
    // A longer body is refused when the limit has been read.
    this.#length = length === null ? null : Math.min(length, this.#host.limits.bodyBytesMax);
    const { timeoutMs } = this.headers;
    this.#response.once('close', () => this.#onClose());
    if (timeoutMs !== null && timeoutMs < DEADLINE_MS_MIN) {
      this.#timerFired();
      return;
    }
    if (timeoutMs !== null) {
      this.#deadline = setTimeout(() => this.#timerFired(), timerMs(timeoutMs));
    }
    this.#awaitsLogin = login !== null;
    void login?.then((result) => this.#onLogin(result));
    this.#startReading();
  }

  #onLogin(login: LoginResult): void {
    if (this.#state === 'over') return;
    if (!login.ok) return this.#reject(login.code, login.message);
    const metadata = new Map(this.headers.metadata).set('authorization', login.token);
    this.headers = { ...this.headers, metadata };
    this.#hasPassword = true;
    this.#awaitsLogin = false;
    this.#continue();
  }

  #startReading(): void {
    this.#startBodyTimer();
    this.#request.on('data', announceChunk).on('data', this.#onData);
    this.#request.on('end', this.#onEnd);
    this.#admit();
  }

  /** Returns false if the buffered text must wait for memory, or has been refused. */
  #admit(): boolean {
    this.#awaitsMemory = !this.#ticket.admits(this.#body.heldBytes, this.#length);
    if (this.#awaitsMemory && this.#state !== 'over') this.#request.pause();
    return !this.#awaitsMemory;
  }

  admitted(): void {
    this.#awaitsMemory = false;
    this.#continue();
  }

  // Client side

  readonly #onData = (chunk: Buffer): void => {
    if (this.#state === 'over') return;
    this.#body.push(chunk);
    this.#read();
  };

  readonly #onEnd = (): void => {
    if (this.#state === 'over') return;
    this.#body.end();
    this.#read();
  };

  /** Delivers messages to the handler until it pauses or none is left. */
  #read(): void {
    const { descriptor, request } = this.#method;
    while (this.#state !== 'over' && !this.#isPaused && !this.#isHalfClosed && this.#admit()) {
      if (this.#awaitsLogin) {
        // The ticket now covers a large body, even if its length is unknown.
        if (this.#body.heldBytes > SMALL_REQUEST_BYTES) this.#request.pause();
        return;
      }
      const result = this.#body.next(request);
      switch (result.type) {
        case 'more':
          return this.#startBodyTimer();
        case 'message':
          this.#onMessage(result.message);
          if (!descriptor.clientStreaming) this.#halfClose();
          break;
        case 'end':
          if (this.#state === 'reading') this.#onEmptyBody();
          else this.#halfClose();
          return;
        case 'invalid':
          return this.#onInvalidJson(result.text);
        case 'too-large':
          return this.abort(
            Status.RESOURCE_EXHAUSTED,
            `the JSON message exceeds the limit of ${this.#host.limits.bodyBytesMax} bytes`,
          );
      }
    }
  }

  /** An empty body is an empty message, or no message for a client stream. */
  #onEmptyBody(): void {
    const { descriptor, request } = this.#method;
    if (descriptor.clientStreaming) this.#open();
    else this.#onMessage(request.create());
    this.#halfClose();
  }

  #onMessage(message: object): void {
    this.#stopBodyTimer();
    const bytes = this.#method.descriptor.request.encode(message);
    this.#ticket.delivered(bytes.length);
    const { messageBytesMax } = this.#host.limits;
    if (bytes.length > messageBytesMax) {
      const sizes = `${bytes.length} vs. ${messageBytesMax}`;
      const text = `grpc: received message larger than max (${sizes})`;
      this.abort(Status.RESOURCE_EXHAUSTED, text);
      return;
    }
    if (this.#state === 'reading') this.#open();
    this.#events?.message(bytes);
  }

  #open(): void {
    this.#state = 'open';
    const events = this.#method.handler.open(this);
    if (this.#isOpen()) this.#events = events;
  }

  /** A method, because any call into the handler may change the state. */
  #isOpen(): boolean {
    return this.#state === 'open';
  }

  #halfClose(): void {
    if (this.#isHalfClosed) return;
    this.#isHalfClosed = true;
    this.#stopBodyTimer();
    this.#discardBody();
    if (this.#isOpen()) this.#events?.halfClosed();
  }

  /** On an open stream, a malformed message only half-closes the call. */
  #onInvalidJson(text: string): void {
    if (this.#state === 'open') this.#halfClose();
    else {
      const { clientStreaming } = this.#method.descriptor;
      this.#reject(clientStreaming ? Status.UNKNOWN : Status.INVALID_ARGUMENT, text);
    }
  }

  /** The timeout runs from the start of the body, or from the first byte of a later message. */
  #startBodyTimer(): void {
    if (this.#bodyTimer !== null || (this.#state === 'open' && !this.#body.hasPartialMessage))
      return;
    const { bodyMs } = this.#host.limits;
    this.#bodyTimer = setTimeout(() => {
      if (this.#state === 'open') this.#halfClose();
      else
        this.#reject(
          Status.CANCELLED,
          `timed out after ${bodyMs} ms while reading the request body`,
        );
    }, timerMs(bodyMs));
  }

  #stopBodyTimer(): void {
    if (this.#bodyTimer !== null) clearTimeout(this.#bodyTimer);
    this.#bodyTimer = null;
  }

  /** Releases the buffered body and discards the rest. */
  #discardBody(): void {
    this.#body.clear();
    this.#request.off('data', this.#onData);
    this.#request.off('end', this.#onEnd);
    this.#request.resume();
  }

  #timerFired(): void {
    this.abort(Status.DEADLINE_EXCEEDED, 'context deadline exceeded');
  }

  /** The connection was closed, or the response is complete. */
  #onClose(): void {
    const events = this.#events;
    const wasOpen = this.#isOpen();
    this.#finish();
    this.#ticket.release();
    this.#output.clear();
    this.#streamed?.message.cancel();
    this.#streamed = null;
    this.#host.closed(this);
    if (wasOpen) events?.cancelled();
  }

  /** Ends the call with an error and cancels the handler. */
  abort(code: StatusCode, message: string): void {
    if (this.#state === 'reading') this.#reject(code, message);
    else this.#abortOpenCall(code, message);
  }

  #abortOpenCall(code: StatusCode, message: string): void {
    const events = this.#events;
    const isExpired = code === Status.DEADLINE_EXCEEDED;
    this.#end(code, message, isExpired);
    events?.cancelled(isExpired);
  }

  /** Rejects a request for which no call was opened. */
  #reject(code: StatusCode, message: string): void {
    this.#finish();
    this.#sendError(code, message);
  }

  #finish(): void {
    if (this.#state === 'over') return;
    this.#state = 'over';
    this.#events = null;
    this.#stopBodyTimer();
    if (this.#deadline !== null) clearTimeout(this.#deadline);
    this.#discardBody();
  }

  // Handler side

  send(message: Uint8Array): boolean {
    if (!this.#isOpen()) return true;
    if (!this.#method.descriptor.serverStreaming) {
      this.#unaryResponse ??= message;
      return true;
    }
    const { callCreditBytes, callQueueBytesMax } = this.#host.limits;
    if (this.#output.bytes >= callQueueBytesMax) {
      this.#abortOpenCall(Status.RESOURCE_EXHAUSTED, 'grpc: the client reads too slowly');
      return true;
    }
    this.#setHeaders(200);
    this.#output.pushMessage(`{"result":${this.#json(message)}}\n`);
    if (this.#output.bytes < callCreditBytes) return true;
    this.#isDrainWanted = true;
    return false;
  }

  end(code: StatusCode, message: string): void {
    // Users have changed since the password was accepted. A repetition logs in again.
    const isOutdated = this.#hasPassword && isTokenRejection(message);
    this.#end(isOutdated ? Status.UNAVAILABLE : code, message, false);
  }

  endWithStreamed(message: StreamedMessage): void {
    if (!this.#isOpen()) return message.cancel();
    this.#finish();
    const { descriptor, response } = this.#method;
    this.#streamed = { message, json: new StreamedJson(message, response, descriptor.response) };
    this.#setHeaders(200);
    // The status has been sent, so only an incomplete body can report a failure.
    message.open({ readable: () => this.#writeStreamed(), failed: () => this.#response.destroy() });
    this.#writeStreamed();
  }

  #writeStreamed(): void {
    const json = this.#streamed?.json;
    if (json === undefined || this.#output.bytes > SINGLE_WRITE_BYTES_MAX) return;
    this.#output.push(json.next(SINGLE_WRITE_BYTES_MAX));
    if (!json.isDone) return;
    this.#streamed = null;
    this.#output.end();
  }

  pauseInput(): void {
    if (this.#state === 'over') return;
    this.#isPaused = true;
    this.#request.pause();
  }

  resumeInput(): void {
    if (this.#state === 'over' || !this.#isPaused) return;
    this.#isPaused = false;
    this.#continue();
  }

  #continue(): void {
    if (this.#isPaused || this.#awaitsMemory) return;
    this.#request.resume();
    this.#read();
  }

  #onFlushed(): void {
    // Deferred, so that a fast client does not keep the event loop in write callbacks.
    if (this.#streamed !== null) setImmediate(() => this.#writeStreamed());
    if (!this.#isDrainWanted || !this.#isOpen()) return;
    if (this.#output.bytes > this.#host.limits.callCreditBytes / 2) return;
    this.#isDrainWanted = false;
    this.#events?.drained();
  }

  // Response

  #json(message: Uint8Array): string {
    const { descriptor, response } = this.#method;
    return writeMessage(response, descriptor.response.decode(message));
  }

  /**
   * If `isOwn` is set and nothing has been sent, a stream gets a unary error body instead of an
   * error line.
   */
  #end(code: StatusCode, message: string, isOwn: boolean): void {
    if (!this.#isOpen()) return;
    this.#finish();
    if (!this.#method.descriptor.serverStreaming) {
      if (code !== Status.OK) this.#sendError(code, message);
      else this.#sendUnaryResponse();
      return;
    }
    if (!this.#response.headersSent && code !== Status.OK && isOwn) {
      this.#sendError(code, message);
      return;
    }
    this.#setHeaders(httpStatusOf(code));
    if (code !== Status.OK) this.#output.pushMessage(errorLine(code, message));
    this.#output.end();
  }

  #setHeaders(status: number): void {
    const response = this.#response;
    if (response.headersSent) return;
    response.statusCode = status;
    response.setHeader('Content-Type', JSON_TYPE);
    if (status === 200) response.setHeader('Grpc-Metadata-Content-Type', 'application/grpc');
  }

  #sendUnaryResponse(): void {
    if (this.#unaryResponse === null) {
      this.#sendError(Status.INTERNAL, 'the call ended without a response');
      return;
    }
    const body = this.#json(this.#unaryResponse);
    this.#setHeaders(200);
    this.#sendBody(body);
  }

  #sendError(code: StatusCode, message: string): void {
    const response = this.#response;
    response.statusCode = httpStatusOf(code);
    response.setHeader('Content-Type', JSON_TYPE);
    this.#sendBody(errorBody(code, message));
  }

  #sendBody(body: string): void {
    const response = this.#response;
    response.setHeader('Content-Length', Buffer.byteLength(body));
    if (body.length <= SINGLE_WRITE_BYTES_MAX) response.end(body);
    else {
      this.#output.push(body);
      this.#output.end();
    }
  }
}

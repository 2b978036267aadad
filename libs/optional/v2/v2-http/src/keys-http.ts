/**
 * Serves `/v2/keys`. Each request becomes a `conclave.V2` call, whose response is returned as
 * etcd's JSON with the `X-Etcd-*` headers.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  type CallHandler,
  Status,
  type StreamedMessage,
  concatBytes,
  type RequestMemory,
  UNCOUNTED_REQUESTS,
} from '@conclave/base';
import { type LocalCaller, callOnce } from '@conclave/sockets';
import { EtcdError, V2Request, V2Response, V2Service, FieldReader } from '@conclave/wire';

import { type Body, BodyReader, HttpOutput } from '@conclave/http-api';
import type { V2Authenticator } from './v2-authenticator.js';
import { readForm, readKeyRequest } from './key-request.js';
import {
  JSON_TYPE,
  type KeyError,
  KeyErrorCode,
  UNAUTHORIZED,
  toKeyError,
  sendKeyError,
  setIndexes,
} from './key-error.js';
import { KeyWait } from './key-wait.js';
import type { V2Limits } from './v2-limits.js';

export interface KeysPorts {
  /** Serves `conclave.V2`. */
  readonly handler: CallHandler;
  readonly authenticator: Pick<V2Authenticator, 'authenticate' | 'evict'>;
  /** Sends an error. Defaults to `sendKeyError`. */
  readonly sendError?: (response: ServerResponse, error: KeyError) => void;
  /** For the bodies that `handle` reads. */
  readonly requests?: RequestMemory;
}

const ROUTE = '/v2/keys';
const NO_BODY = Buffer.alloc(0);
const LINE_END = Buffer.from('\n');
/** Actions whose nodes `noValueOnSuccess` leaves out. */
const SHORT_ACTION = /^\{"action":"(set|compareAndSwap|create|update)"/;
const ACTION_BYTES_MAX = 40;
/** A larger body is sent in chunks, so that a stalled client is detected. */
const SINGLE_WRITE_BYTES_MAX = 64 * 1024;

/** The protobuf tag of `V2Response.event`. */
const EVENT_TAG = 0x22;

const { INVALID_FORM, RAFT_INTERNAL } = KeyErrorCode;
const TOO_MANY: KeyError = {
  code: RAFT_INTERNAL,
  cause: EtcdError.TOO_MANY_REQUESTS,
  index: 0,
};
const BODY_ERRORS: Readonly<Record<Exclude<Body, Buffer>, KeyError>> = {
  'too-large': { code: INVALID_FORM, cause: 'http: POST too large', index: 0 },
  'too-slow': { code: INVALID_FORM, cause: 'timed out reading the request body', index: 0 },
  'too-many': TOO_MANY,
};

export class KeysHttp {
  readonly #limits: V2Limits;
  readonly #ports: KeysPorts;
  readonly #sendError: (response: ServerResponse, error: KeyError) => void;
  readonly bodies: BodyReader;
  readonly #waits = new Set<KeyWait>();
  /** The number of waits by remote address and port. */
  readonly #waitsByAddress = new Map<string, number>();

  constructor(limits: V2Limits, ports: KeysPorts) {
    this.#limits = limits;
    this.#ports = ports;
    this.#sendError = ports.sendError ?? sendKeyError;
    this.bodies = new BodyReader(limits, ports.requests ?? UNCOUNTED_REQUESTS);
  }

  /** `path` is relative to `/v2/keys`. The caller has validated the method. */
  handle(request: IncomingMessage, response: ServerResponse, path: string): void {
    if (!hasForm(request)) {
      this.handleWithBody(request, response, path, NO_BODY);
      return;
    }
    this.bodies.read(response, (body) => {
      if (typeof body === 'string') this.#sendError(response, BODY_ERRORS[body]);
      else this.handleWithBody(request, response, path, body);
    });
  }

  /** Like `handle`, for a request whose body has already been read. */
  handleWithBody(
    request: IncomingMessage,
    response: ServerResponse,
    path: string,
    body: Buffer,
  ): void {
    const mark = request.url?.indexOf('?') ?? -1;
    const query = mark < 0 ? '' : (request.url as string).slice(mark + 1);
    // A body without a content type is not a form.
    const type = request.headers['content-type'] ?? 'application/octet-stream';
    const form = readForm(query, hasForm(request) ? type : null, body);
    const read = readKeyRequest(request.method ?? '', path, form, Date.now());
    if (!read.ok) {
      this.#sendError(response, read.error);
      return;
    }
    const v2Request = read.request;
    const attempt = (mayRetry: boolean): void => {
      this.#ports.authenticator.authenticate(request, ROUTE, (caller) => {
        if (response.destroyed) return;
        const failed = (error: KeyError): void => {
          // The cached token may have expired.
          const isStale = error === UNAUTHORIZED && this.#ports.authenticator.evict(request);
          if (isStale && mayRetry) attempt(false);
          else this.#sendError(response, error);
        };
        if (caller === null) this.#sendError(response, UNAUTHORIZED);
        else if (typeof caller === 'string') failed(toKeyError(Status.UNAVAILABLE, caller));
        else if (v2Request.wait && !v2Request.quorum)
          this.#wait(response, v2Request, caller, failed);
        else this.#do(response, v2Request, read.noValueOnSuccess, caller, failed);
      });
    };
    attempt(true);
  }

  #do(
    response: ServerResponse,
    v2Request: V2Request,
    isShort: boolean,
    caller: LocalCaller,
    failed: (error: KeyError) => void,
  ): void {
    const { requestTimeoutMs, readTimeoutMs, stalledMs } = this.#limits;
    const isRead = v2Request.method === 'GET' || v2Request.method === 'HEAD';
    const cancel = callOnce(
      this.#ports.handler,
      V2Service.do.path,
      V2Request.encode(v2Request),
      isRead ? readTimeoutMs : requestTimeoutMs,
      (code, message, bytes) => {
        if (response.destroyed) return;
        if (code !== Status.OK || bytes === null) failed(toKeyError(code, message));
        else {
          const result = V2Response.decode(bytes);
          if (result.error !== null) this.#sendError(response, result.error);
          else sendResult(response, result, isShort, stalledMs);
        }
      },
      caller,
      (message) => sendStreamed(response, message, stalledMs),
    );
    // A write with a TTL may be a renewal, and a holder whose renewals time out must keep its key.
    if (isRead || v2Request.expiration === 0n) response.once('close', cancel);
  }

  #wait(
    response: ServerResponse,
    v2Request: V2Request,
    caller: LocalCaller,
    failed: (error: KeyError) => void,
  ): void {
    const { waitsMax, waitsPerConnectionMax } = this.#limits;
    const { address } = caller.peer;
    // All clients of a Unix socket have the same address.
    const before = address === 'unix' ? 0 : (this.#waitsByAddress.get(address) ?? 0);
    if (this.#waits.size >= waitsMax || before >= waitsPerConnectionMax) {
      this.#sendError(response, TOO_MANY);
      return;
    }
    const wait = new KeyWait(
      response,
      this.#ports.handler,
      v2Request,
      caller,
      this.#limits,
      failed,
    );
    this.#waits.add(wait);
    this.#waitsByAddress.set(address, before + 1);
    response.once('close', () => {
      wait.onClose();
      this.#waits.delete(wait);
      const left = (this.#waitsByAddress.get(address) ?? 1) - 1;
      if (left > 0) this.#waitsByAddress.set(address, left);
      else this.#waitsByAddress.delete(address);
    });
    wait.start();
  }

  /** Ends all waits, so that their clients retry on another server. */
  endWaits(): void {
    for (const wait of this.#waits) wait.end();
  }
}

function hasForm({ method }: IncomingMessage): boolean {
  return method === 'PUT' || method === 'POST';
}

function sendResult(
  response: ServerResponse,
  result: V2Response,
  isShort: boolean,
  stalledMs: number,
): void {
  setIndexes(response, result);
  response.statusCode = result.created ? 201 : 200;
  const event = isShort ? shortened(result.event) : result.event;
  response.setHeader('Content-Type', JSON_TYPE);
  response.setHeader('Content-Length', event.length + LINE_END.length);
  if (event.length <= SINGLE_WRITE_BYTES_MAX) {
    response.end(Buffer.concat([event, LINE_END]));
    return;
  }
  const output = new HttpOutput(response, stalledMs, () => undefined);
  response.once('close', () => output.clear());
  output.push(Buffer.from(event.buffer, event.byteOffset, event.length));
  output.push(LINE_END);
  output.end();
}

/** Sends a large listing at the client's speed. The event is the last field of the message. */
function sendStreamed(response: ServerResponse, message: StreamedMessage, stalledMs: number): void {
  if (response.destroyed) return message.cancel();
  const reader = new FieldReader(message);
  const indexes: Uint8Array[] = [];
  let isInEvent = false;
  const startEvent = (): boolean => {
    for (let field = reader.peek(); field !== null; field = reader.peek()) {
      const prefix = reader.take(field.prefixBytes) as Uint8Array;
      if (field.tag === EVENT_TAG) {
        setIndexes(response, V2Response.decode(concatBytes(indexes)));
        response.setHeader('Content-Type', JSON_TYPE);
        response.setHeader('Content-Length', field.bytes - prefix.length + LINE_END.length);
        return true;
      }
      indexes.push(prefix);
    }
    return false;
  };
  const write = (): void => {
    isInEvent ||= startEvent();
    if (!isInEvent || reader.isDone || output.bytes > SINGLE_WRITE_BYTES_MAX) return;
    const chunk = reader.take(Math.min(message.length - reader.offset, SINGLE_WRITE_BYTES_MAX));
    if (chunk === null) return;
    output.push(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length));
    if (!reader.isDone) return;
    output.push(LINE_END);
    output.end();
  };
  // Deferred, so that a fast client does not keep the event loop in write callbacks.
  const output = new HttpOutput(response, stalledMs, () => setImmediate(write));
  response.once('close', () => {
    output.clear();
    message.cancel();
  });
  // The status may have been sent, so only an incomplete body can report a failure.
  message.open({ readable: write, failed: () => response.destroy() });
  write();
}

function shortened(event: Uint8Array): Uint8Array {
  const prefix = Buffer.from(event.subarray(0, ACTION_BYTES_MAX)).toString('latin1');
  const action = SHORT_ACTION.exec(prefix)?.[1];
  return action === undefined ? event : Buffer.from(`{"action":"${action}"}`);
}

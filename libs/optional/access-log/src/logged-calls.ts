/** Follows the messages of a call, and records it as soon as it has a result. */
import {
  type CallInspector,
  type ChunkedMessage,
  Fifo,
  Status,
  type StatusCode,
} from '@conclave/base';
import {
  AuthenticateResponse,
  type Codec,
  DecodeError,
  EtcdError,
  WatchRequest,
  WatchResponse,
} from '@conclave/wire';
import { type CallResult, OK, resultOf, watchRejection } from './call-result.js';
import { type RequestSummary, smallMessage } from './request-summary.js';

/** Writes the lines of one call. */
export interface CallRecorder {
  newSummary(): RequestSummary;
  /** Identifies the caller before the request runs, because it may revoke the caller's token. */
  identify(): void;
  loggedIn(user: string, token: string): void;
  /** Writes a line if the configured prefixes select the request. */
  record(summary: RequestSummary, result: CallResult): void;
}

/**
 * Any call but a watch stream. It is recorded at its first response, because a stream may stay open for
 * days, and once more if it later ends with a denial.
 */
export class LoggedCall implements CallInspector {
  readonly #recorder: CallRecorder;
  readonly #summary: RequestSummary;
  #hasRequest = false;
  #hasResponse = false;

  constructor(recorder: CallRecorder) {
    this.#recorder = recorder;
    this.#summary = recorder.newSummary();
  }

  request(message: Uint8Array): void {
    if (this.#hasRequest) return;
    this.#hasRequest = true;
    this.#summary.readRequest(message);
    if (this.#summary.isLogged(false)) this.#recorder.identify();
  }

  response(message: Uint8Array | ChunkedMessage): void {
    if (this.#hasResponse) return;
    this.#hasResponse = true;
    const summary = this.#summary;
    summary.readResponse(message);
    if (summary.loginName !== null) {
      const login = tryDecode(AuthenticateResponse, smallMessage(message));
      if (login !== null) this.#recorder.loggedIn(summary.loginName, login.token);
    }
    this.#recorder.record(summary, OK);
  }

  ended(code: StatusCode, text: string): void {
    const result = resultOf(code, text);
    if (!this.#hasResponse || result.isDenied) this.#recorder.record(this.#summary, result);
  }
}

/** More than a member or a gateway accepts on one stream. */
const PENDING_WATCHES_MAX = 200_000;

/**
 * A watch stream. Each create request is recorded once: with its response, or else when the stream ends.
 * A response does not identify its request, but responses are in the order of the requests.
 */
export class LoggedWatchStream implements CallInspector {
  readonly #recorder: CallRecorder;
  /** The create requests without a response. Null stands for one that is not logged. */
  readonly #pending = new Fifo<RequestSummary | null>();
  /** The create request that the handler is processing, until it has a response or is pending. */
  #current: RequestSummary | null = null;
  /** The number of responses that belong to requests that were evicted from `#pending`. */
  #evicted = 0;

  constructor(recorder: CallRecorder) {
    this.#recorder = recorder;
  }

  request(message: Uint8Array): void {
    // A handler that resumes its input can receive a request while it processes the previous one.
    this.dispatched();
    const request = tryDecode(WatchRequest, message)?.requestUnion;
    if (request?.$case !== 'createRequest') return;
    this.#current = this.#recorder.newSummary();
    this.#current.addWatch(request.createRequest);
    if (this.#current.isLogged(false)) this.#recorder.identify();
  }

  dispatched(): void {
    const summary = this.#takeCurrent();
    if (summary === null) return;
    this.#pending.push(summary.isLogged(false) ? summary : null);
    if (this.#pending.length <= PENDING_WATCHES_MAX) return;
    this.#evicted++;
    this.#record(this.#pending.shift(), resultOf(Status.UNKNOWN, ''));
  }

  response(message: Uint8Array | ChunkedMessage): void {
    if (this.#current === null && this.#pending.length === 0) return;
    const response = tryDecode(WatchResponse, smallMessage(message));
    if (response?.created !== true) return;
    const result = response.canceled ? watchRejection(response.cancelReason) : OK;
    // A gateway rejects a watch beyond its limits at once, before it responds to earlier requests.
    const isEarly = this.#current !== null && response.cancelReason === EtcdError.TOO_MANY_REQUESTS;
    if (isEarly || this.#pending.length === 0) this.#record(this.#takeCurrent(), result);
    else if (this.#evicted > 0) this.#evicted--;
    else this.#record(this.#pending.shift(), result);
  }

  ended(code: StatusCode, text: string): void {
    const result = resultOf(code, text);
    this.dispatched();
    if (result.isDenied && this.#pending.length === 0) {
      this.#record(this.#recorder.newSummary(), result);
    }
    while (this.#pending.length > 0) this.#record(this.#pending.shift(), result);
  }

  #takeCurrent(): RequestSummary | null {
    const summary = this.#current;
    this.#current = null;
    return summary;
  }

  #record(summary: RequestSummary | null | undefined, result: CallResult): void {
    if (summary) this.#recorder.record(summary, result);
  }
}

function tryDecode<T>(codec: Codec<T>, bytes: Uint8Array | null): T | null {
  try {
    return bytes === null ? null : codec.decode(bytes);
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

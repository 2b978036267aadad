/**
 * One unary request and its retries.
 *
 * A failed attempt moves to the next endpoint if it was never sent, if the method is idempotent
 * according to the method table, or if it had a write ID. After a round over all endpoints, the request
 * backs off and starts another, until its deadline.
 *
 * A write whose ID the server rejects is sent again without it (`write-forms.ts`), and later writes wait
 * for that (`write-order.ts`).
 *
 * Invariants: the promise settles once, and a settled request leaves no timer, listener or call behind. Once
 * an attempt with a write ID may have been applied, every later one has the same ID.
 */
import {
  type ClientCall,
  type ClientCallEvents,
  EMPTY_BYTES,
  EMPTY_METADATA,
  type EndOrigin,
  type Metadata,
  Status,
  type StatusCode,
  WRITE_ID,
  timerMs,
  validWriteIdMs,
} from '@conclave/base';
import { EtcdError, KvService, type MethodDescriptor, retryOf } from '@conclave/wire';
import { ClientError, closedError, errorFromStatus, originalStatus } from '../client-error.js';
import { type Abortable, offAbort, onAbort } from './abort.js';
import { backoffMs } from './backoff.js';
import type { Channels } from './channels.js';
import type { ConnectionState } from './connection-state.js';
import { type Credentials, isTokenRejected } from './credentials.js';
import type { IdleDisconnect } from './idle-disconnect.js';
import type { Liveness, MonitoredRequest } from './liveness.js';
import { toMetadata } from './metadata.js';
import type { InternalRequestOptions, RequestOptions } from './request-options.js';
import type { MethodSupport } from './write-forms.js';
import { type WriteId, type WriteIds, withWriteId } from './write-ids.js';
import type { OrderedWrite, WriteOrder } from './write-order.js';

/** The minimum timeout of an attempt when the remaining time is divided among endpoints. */
const MIN_ATTEMPT_MS = 1_000;
/** After this many rejected sessions, a write is sent without an ID. */
const SESSIONS_MAX = 3;

/** The parts of a `Caller` that its requests use. */
export interface RequestOwner {
  readonly channels: Channels;
  readonly settings: { readonly timeoutMs: number; readonly maxAttemptsPerEndpoint: number };
  readonly credentials: Credentials;
  readonly state: ConnectionState;
  readonly liveness: Liveness;
  readonly writeIds: WriteIds | null;
  readonly idle: IdleDisconnect;
  readonly closers: Set<() => void>;
  readonly isClosed: boolean;
  lastFailure: ClientError | null;
  requests: number;
  lastWrite: number;
  metadataOf(extra: Metadata): Metadata;
}

/** An attempt that carries a write ID. */
interface IdAttempt {
  readonly id: WriteId;
  /** An empty request is sent instead of the write. */
  readonly isProbe: boolean;
  readonly support: MethodSupport;
  /** Null if the write may overtake others, or the attempt has ended. */
  order: WriteOrder | null;
}

export class UnaryRequest<Q, R>
  implements ClientCallEvents, Abortable, MonitoredRequest, OrderedWrite
{
  readonly position: number;
  readonly startMs = performance.now();
  waitedTicks = 0;
  readonly #caller: RequestOwner;
  readonly #method: MethodDescriptor<Q, R>;
  readonly #body: Uint8Array;
  readonly #signal: AbortSignal | undefined;
  readonly #timeoutMs: number;
  /** Relative to `performance.now()`. */
  readonly #deadline: number;
  readonly #metadata: Metadata;
  readonly #isAnonymous: boolean;
  /** True if the method is not idempotent. */
  readonly #isWrite: boolean;
  readonly #isRepeatable: boolean;
  /** Null if the request cannot have a write ID. */
  readonly #writeIds: WriteIds | null;
  readonly #isPinned: boolean;
  readonly #maxRounds: number;
  readonly #resolve: (response: R) => void;
  readonly #reject: (reason: unknown) => void;

  #call: ClientCall | null = null;
  #response: Uint8Array | null = null;
  #credentials: Metadata = EMPTY_METADATA;
  #writeId: WriteId | null = null;
  /** Null if the latest attempt is an ordinary call. */
  #idAttempt: IdAttempt | null = null;
  #delayedBy: WriteOrder | null = null;
  #rejectedSessions = 0;
  /** The error of the last attempt with `#writeId` that may have been applied. */
  #openError: ClientError | null = null;
  /** The error that caused the latest retry. */
  #lastError: ClientError | null = null;
  #isSettled = false;
  #isMonitored = false;
  /** Set while the attempt at an unresponsive endpoint is being cancelled. */
  #stallError: ClientError | null = null;
  #hasNewToken = false;
  /** True if an attempt at a write may have been received but got no response. */
  #outcomeUnknown = false;
  /** The last UNAVAILABLE message, which explains more than a later timeout does. */
  #unavailableReason = '';
  #timer: ReturnType<typeof setTimeout> | null = null;
  /**
   * Set once the request waits for a login, a backoff or another write, since closing the channels
   * would not end it then.
   */
  #onClientClose: (() => void) | null = null;
  #urls: readonly string[];
  /** The index at which this round began. `#tried` counts the endpoints tried in it. */
  #startIndex: number;
  #tried = 0;
  #rounds = 0;

  constructor(
    caller: RequestOwner,
    method: MethodDescriptor<Q, R>,
    message: Q,
    options: RequestOptions,
    internalOptions: InternalRequestOptions,
    resolve: (response: R) => void,
    reject: (reason: unknown) => void,
  ) {
    this.position = caller.requests++;
    this.#caller = caller;
    this.#method = method;
    this.#body = method.request.encode(message);
    this.#signal = options.signal;
    this.#timeoutMs = options.timeoutMs ?? caller.settings.timeoutMs;
    if (Number.isNaN(this.#timeoutMs)) {
      throw new ClientError('invalid-argument', 'timeoutMs must be a number, got NaN');
    }
    this.#deadline = this.startMs + this.#timeoutMs;
    this.#metadata = caller.metadataOf(toMetadata(options.metadata, internalOptions.space));
    this.#isAnonymous = internalOptions.isAnonymous ?? false;
    const retry = retryOf(method);
    this.#isWrite = retry !== 'always';
    if (this.#isWrite) caller.lastWrite = this.position;
    this.#isRepeatable = internalOptions.isRepeatable ?? !this.#isWrite;
    const needsId = retry === 'session' && !this.#isRepeatable && !this.#metadata.has(WRITE_ID);
    this.#writeIds = needsId ? caller.writeIds : null;
    this.#maxRounds =
      internalOptions.maxAttemptsPerEndpoint ?? caller.settings.maxAttemptsPerEndpoint;
    this.#resolve = resolve;
    this.#reject = reject;
    const { channels } = caller;
    this.#isPinned = options.endpoint !== undefined;
    this.#urls = options.endpoint === undefined ? channels.urls : [options.endpoint];
    this.#startIndex = this.#isPinned ? 0 : channels.first;
  }

  start(): void {
    this.#caller.idle.retain();
    const signal = this.#signal;
    if (signal !== undefined) {
      if (signal.aborted) return this.#fail(signal.reason);
      onAbort(signal, this);
    }
    this.#attempt();
  }

  // ---- ClientCallEvents

  message(bytes: Uint8Array): void {
    this.#response ??= bytes;
  }

  ended(received: StatusCode, message: string, origin: EndOrigin = 'handler'): void {
    this.#call = null;
    if (!this.#isSettled) this.#attemptEnded(originalStatus(received, message), message, origin);
    this.#closeAttempt();
  }

  drained(): void {}

  // ---- MonitoredRequest

  abandon(error: ClientError): void {
    this.#stallError = error;
    this.#call?.cancel();
  }

  // ---- OrderedWrite

  resume(): void {
    this.#delayedBy = null;
    if (this.#timer !== null) clearTimeout(this.#timer);
    // The endpoint may have failed the write for which this one has waited.
    if (this.#tried === 0) this.#nextRound();
    else this.#attempt();
  }

  // ---- attempts

  get url(): string {
    return this.#urls[(this.#startIndex + this.#tried) % this.#urls.length] as string;
  }

  #attempt(): void {
    if (this.#isSettled) return;
    if (this.#caller.isClosed) return this.#fail(closedError());
    const credentials = this.#isAnonymous ? EMPTY_METADATA : this.#caller.credentials.current;
    if (credentials === null) return this.#logIn();
    // A compaction can take long, and does not depend on the order of writes.
    const isOrdered = this.#isWrite && this.#method.path !== KvService.compact.path;
    const order = (isOrdered && this.#caller.writeIds?.at(this.url).order) || null;
    if (order?.delays(this) === true) return this.#awaitTurn(order);
    this.#credentials = credentials;
    this.#response = null;
    const attempt = (this.#idAttempt = this.#openIdAttempt(order));
    this.#isMonitored = this.#needsMonitor();
    if (this.#isMonitored) this.#caller.liveness.addRequest(this);
    let call: ClientCall;
    try {
      const channel = this.#caller.channels.get(this.url);
      const metadata = attempt?.id.session.addTo(this.#allMetadata()) ?? this.#allMetadata();
      call = channel.open(this.#method.path, metadata, this.#attemptTimeoutMs(), this);
    } catch (error) {
      // The settings are invalid, for example a malformed TLS key, so a retry would not help.
      return this.#fail(error);
    }
    this.#call = call;
    call.send(attempt === null ? this.#body : messageOf(attempt, this.#body));
    call.halfClose();
  }

  /** Reports whether the attempt can move to another server, but has no timeout that would move it. */
  #needsMonitor(): boolean {
    const hasId = this.#idAttempt !== null;
    if (this.#isPinned || !(hasId || this.#isRepeatable)) return false;
    if (this.#caller.channels.canLeave(this.url)) return true;
    if (!hasId) return this.#timeoutMs === Infinity && this.#urls.length > 1;
    // The last endpoint gets the remaining time.
    return this.#rounds === 0 && this.#tried + 1 < this.#urls.length;
  }

  #awaitTurn(order: WriteOrder): void {
    this.#delayedBy = order;
    this.#failAtDeadline(() => {
      const text = 'the write was not sent, because an earlier write has no response yet';
      const details = { endpoint: this.url, origin: 'unsent' } as const;
      const unsent = errorFromStatus(Status.DEADLINE_EXCEEDED, text, details);
      return this.#timeoutError(this.#lastError ?? unsent);
    });
  }

  /** Returns null if the next attempt must be an ordinary call. */
  #openIdAttempt(order: WriteOrder | null): IdAttempt | null {
    const writeIds = this.#writeIds;
    if (writeIds === null) return null;
    const support = writeIds.at(this.url).supportOf(this.#method.path);
    const isPlain = support.form === 'plain' || this.#rejectedSessions >= SESSIONS_MAX;
    if (isPlain && this.#openError === null) return null;
    const isProbe = support.needsProbe(this.#body.length);
    order?.attemptStarted();
    if (isProbe || !support.isTried) order?.hold(false);
    support.isTried = true;
    return { id: (this.#writeId ??= writeIds.take()), isProbe, support, order };
  }

  #supportAt(url: string): MethodSupport | undefined {
    return this.#writeIds?.at(url).supportOf(this.#method.path);
  }

  #closeAttempt(): void {
    if (this.#isMonitored) this.#caller.liveness.removeRequest(this);
    const attempt = this.#idAttempt;
    if (attempt === null) return;
    attempt.order?.attemptEnded();
    attempt.order = null;
  }

  #releaseWriteId(): void {
    this.#writeId?.session.release(this.#writeId.sequence);
    this.#writeId = null;
  }

  #attemptEnded(status: StatusCode, message: string, origin: EndOrigin): void {
    const stall = this.#stallError;
    this.#stallError = null;
    if (stall !== null && status !== Status.OK) {
      return this.#attemptFailed(Status.UNAVAILABLE, stall.message, 'lost');
    }
    if (!this.#isPinned) this.#updateState(status, message, origin);
    if (this.#tokenRejected(status, message)) return;
    const attempt = this.#idAttempt;
    if (attempt !== null && this.#formTested(attempt, status, message, origin)) return;
    if (attempt === null) this.#supportAt(this.url)?.plainWriteEnded(message);
    if (status === Status.OK) this.#succeed();
    else this.#attemptFailed(status, message, origin);
  }

  /** Logs in again, once, if the token was rejected. Returns false for any other status. */
  #tokenRejected(status: StatusCode, message: string): boolean {
    const { credentials } = this.#caller;
    const usesToken = credentials.hasUser && !this.#isAnonymous;
    if (!usesToken || this.#hasNewToken || !isTokenRejected(status, message)) return false;
    this.#hasNewToken = true;
    credentials.invalidate(this.#credentials);
    queueMicrotask(() => this.#attempt());
    return true;
  }

  /** Continues after a status that is about the ID or its form. Returns false if it is about the write. */
  #formTested(attempt: IdAttempt, status: StatusCode, message: string, origin: EndOrigin): boolean {
    const { isProbe, support } = attempt;
    const validMs = validWriteIdMs(status, message);
    if (validMs !== null) {
      this.#writeIds?.expire(attempt.id, validMs);
      this.#rejectedSessions++;
    } else if (!support.reject(status, message)) {
      const isResponse = origin === 'handler' && !isUnreachable(status);
      if (isProbe ? isResponse : status === Status.OK) support.confirm();
      if (!isProbe || !isResponse) return false;
    }
    attempt.order?.hold(true);
    this.#sendInNewForm(support, validMs !== null);
    return true;
  }

  #sendInNewForm(support: MethodSupport, isExpired: boolean): void {
    const error = this.#openError;
    if (error === null) this.#releaseWriteId();
    else if (isExpired) return this.#fail(error);
    else if (support.form === 'plain') {
      const mayHaveSupport = (url: string): boolean => this.#supportAt(url)?.form !== 'plain';
      return this.#urls.some(mayHaveSupport) ? this.#repeat(error) : this.#fail(error);
    }
    queueMicrotask(() => this.#attempt());
  }

  #failAtDeadline(reason: () => ClientError): void {
    this.#failOnClientClose();
    if (this.#timeoutMs === Infinity) return;
    const remainingMs = Math.max(0, this.#deadline - performance.now());
    this.#timer = setTimeout(() => this.#fail(reason()), timerMs(remainingMs));
  }

  /** The login is shared and may outlast this request, so the request needs its own timer. */
  #logIn(): void {
    this.#failAtDeadline(() => this.#loginTimeoutError());
    this.#caller.credentials.ensureLoggedIn().then(
      () => {
        if (this.#timer !== null) clearTimeout(this.#timer);
        this.#attempt();
      },
      (error) => this.#fail(error),
    );
  }

  #loginTimeoutError(): ClientError {
    const cause = this.#caller.lastFailure ?? undefined;
    const reason = cause === undefined ? '' : `: ${cause.message}`;
    const text = `could not authenticate within ${Math.round(this.#timeoutMs)} ms${reason}`;
    return errorFromStatus(Status.DEADLINE_EXCEEDED, text, { origin: 'unsent', cause });
  }

  #allMetadata(): Metadata {
    if (this.#metadata.size === 0) return this.#credentials;
    if (this.#credentials.size === 0) return this.#metadata;
    return new Map([...this.#metadata, ...this.#credentials]);
  }

  /** Divides the remaining time, so that one unresponsive endpoint leaves time for the others. */
  #attemptTimeoutMs(): number | null {
    if (this.#timeoutMs === Infinity) return null;
    const remainingMs = Math.max(1, this.#deadline - performance.now());
    const others = this.#urls.length - this.#tried - 1;
    if (others === 0 || !this.#isRepeatable) return remainingMs;
    return Math.min(remainingMs, Math.max(MIN_ATTEMPT_MS, remainingMs / (others + 1)));
  }

  #updateState(status: StatusCode, message: string, origin: EndOrigin): void {
    const { state, liveness, isClosed } = this.#caller;
    const endpoint = this.url;
    if (isClosed) return;
    if (status === Status.DEADLINE_EXCEEDED) liveness.suspect(endpoint);
    else if (status === Status.UNAVAILABLE) {
      state.failed(endpoint, errorFromStatus(status, message, { endpoint, origin }));
    } else if (status === Status.OK || origin === 'handler') {
      state.responded(endpoint);
      liveness.received(endpoint);
    }
  }

  #succeed(): void {
    this.#caller.lastFailure = null;
    if (this.#urls.length > 1) this.#caller.channels.prefer(this.url);
    if (this.#response === null) {
      return this.#fail(this.#invalidResponseError('has no message'));
    }
    let response: R;
    try {
      response = this.#method.response.decode(this.#response);
    } catch (cause) {
      return this.#fail(this.#invalidResponseError('cannot be decoded', cause));
    }
    this.#finish();
    this.#resolve(response);
  }

  #invalidResponseError(reason: string, cause?: unknown): ClientError {
    const text = `the response to ${this.#method.path} ${reason}`;
    return errorFromStatus(Status.INTERNAL, text, { cause, outcomeUnknown: this.#isWrite });
  }

  #attemptFailed(status: StatusCode, message: string, origin: EndOrigin): void {
    const isDown = isUnreachable(status);
    const isUnsent = origin === 'unsent' || this.#idAttempt?.isProbe === true;
    const isOpen = !isUnsent && (origin === 'lost' || isDown);
    const hasId = this.#idAttempt !== null;
    const needsVoter = message === EtcdError.NOT_FOR_LEARNER && this.#urls.length > 1;
    const mayRepeat = isUnsent || needsVoter || (isDown && (this.#isRepeatable || hasId));
    if (isOpen) this.#outcomeUnknown = this.#isWrite;
    const error = errorFromStatus(status, message, {
      endpoint: this.url,
      outcomeUnknown: this.#outcomeUnknown,
      origin,
    });
    if (isDown) this.#caller.channels.avoid(this.url);
    if (status === Status.UNAVAILABLE) this.#unavailableReason = message;
    if (isDown || origin === 'handler') this.#caller.lastFailure = isDown ? error : null;
    if (isOpen && hasId) this.#openError = error;
    if (mayRepeat) this.#repeat(error);
    else if (message === EtcdError.TOO_MANY_REQUESTS) this.#backOff(error);
    else this.#fail(error);
  }

  /**
   * Waits before any further attempt, because the other endpoints are probably overloaded too. A late
   * attempt would time out, and replace the rejection with an unknown outcome. A write is not repeated
   * after a later one, which it could overwrite.
   */
  #backOff(rejection: ClientError): void {
    const ms = backoffMs(++this.#rounds);
    const isLate = performance.now() + ms - this.startMs > this.#timeoutMs / 2;
    if (isLate || this.#rounds >= this.#maxRounds) return this.#fail(rejection);
    this.#lastError = rejection;
    this.#after(ms, () => {
      if (this.#isWrite && this.#caller.lastWrite > this.position) this.#fail(rejection);
      else this.#nextRound();
    });
  }

  #repeat(error: ClientError): void {
    this.#lastError = error;
    this.#tried++;
    if (this.#tried < this.#urls.length) queueMicrotask(() => this.#tryNextEndpoint(error));
    else this.#waitForRound(error);
  }

  #tryNextEndpoint(error: ClientError): void {
    if (this.#deadline > performance.now()) this.#attempt();
    else this.#fail(this.#timeoutError(error));
  }

  #waitForRound(error: ClientError): void {
    this.#rounds++;
    if (this.#rounds >= this.#maxRounds) return this.#fail(error);
    const ms = backoffMs(this.#rounds);
    if (performance.now() + ms >= this.#deadline) return this.#fail(this.#timeoutError(error));
    this.#after(ms, () => this.#nextRound());
  }

  #after(ms: number, task: () => void): void {
    this.#failOnClientClose();
    this.#timer = setTimeout(task, timerMs(ms));
  }

  #failOnClientClose(): void {
    this.#onClientClose ??= () => this.#fail(closedError());
    this.#caller.closers.add(this.#onClientClose);
  }

  /** Reads the endpoints again, because they may have been replaced. */
  #nextRound(): void {
    this.#tried = 0;
    if (!this.#isPinned) ({ urls: this.#urls, first: this.#startIndex } = this.#caller.channels);
    this.#attempt();
  }

  #timeoutError(last: ClientError): ClientError {
    const urls = this.#urls;
    const target = urls.length === 1 ? urls[0] : `any of ${urls.length} endpoints`;
    const ms = Math.round(this.#timeoutMs);
    const reason = (last.code === 'timeout' && this.#unavailableReason) || last.message;
    return new ClientError(last.code, `no response from ${target} within ${ms} ms: ${reason}`, {
      status: last.status,
      endpoint: last.endpoint,
      origin: last.origin,
      outcomeUnknown: last.outcomeUnknown,
      cause: last,
    });
  }

  // ---- completion

  aborted(reason: unknown): void {
    const call = this.#call;
    this.#fail(reason);
    call?.cancel();
  }

  #fail(reason: unknown): void {
    if (this.#isSettled) return;
    this.#finish();
    this.#reject(reason);
  }

  #finish(): void {
    this.#isSettled = true;
    this.#caller.idle.release();
    this.#closeAttempt();
    this.#delayedBy?.remove(this);
    this.#releaseWriteId();
    if (this.#timer !== null) clearTimeout(this.#timer);
    if (this.#onClientClose !== null) this.#caller.closers.delete(this.#onClientClose);
    if (this.#signal !== undefined) offAbort(this.#signal, this);
  }
}

function isUnreachable(status: StatusCode): boolean {
  return status === Status.UNAVAILABLE || status === Status.DEADLINE_EXCEEDED;
}

function messageOf({ id, isProbe, support }: IdAttempt, body: Uint8Array): Uint8Array {
  return withWriteId(isProbe ? EMPTY_BYTES : body, id, support.guard);
}

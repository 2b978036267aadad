/**
 * The request layer that every other part of the client uses: endpoints, credentials and shutdown.
 * `UnaryRequest` has the retry policy.
 */
import {
  type ClientCall,
  type ClientCallEvents,
  EMPTY_METADATA,
  type EndOrigin,
  type Metadata,
  Status,
  type StatusCode,
  timerMs,
} from '@conclave/base';
import { type MethodDescriptor, isIdempotent } from '@conclave/wire';
import { ClientError, closedError, errorFromStatus } from '../client-error.js';
import { type Abortable, offAbort, onAbort } from './abort.js';
import type { Channels } from './channels.js';
import { ConnectionState, type Logger } from './connection-state.js';
import { Credentials, isTokenRejected } from './credentials.js';
import { IdleDisconnect } from './idle-disconnect.js';
import { Liveness } from './liveness.js';
import { toMetadata } from './metadata.js';
import type { InternalRequestOptions, RequestOptions } from './request-options.js';

export interface CallerSettings {
  readonly timeoutMs: number;
  readonly maxAttemptsPerEndpoint: number;
  readonly metadata: (() => Metadata) | null;
  readonly logger?: Logger | undefined;
  /** Obtains a token. Null for an anonymous client. */
  readonly logIn: ((caller: Caller) => Promise<string>) | null;
}

const NO_OPTIONS: RequestOptions & InternalRequestOptions = Object.freeze({});

export class Caller {
  readonly channels: Channels;
  readonly settings: CallerSettings;
  readonly credentials: Credentials;
  readonly state: ConnectionState;
  readonly liveness: Liveness;
  readonly idle = new IdleDisconnect(() => this.channels.reset());
  /** Called when the client is closed. */
  readonly closers = new Set<() => void>();
  /** Why the latest attempt to reach the cluster failed; null once a server responds. */
  lastFailure: ClientError | null = null;
  #isClosed = false;

  constructor(channels: Channels, settings: CallerSettings) {
    this.channels = channels;
    this.settings = settings;
    this.state = new ConnectionState(settings.logger);
    this.liveness = new Liveness(channels, this.state, settings.timeoutMs);
    const { logIn } = settings;
    this.credentials = new Credentials(logIn === null ? null : () => logIn(this));
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Makes a unary call. Rejects with a `ClientError` or with the signal's reason. */
  call<Q, R>(
    method: MethodDescriptor<Q, R>,
    message: Q,
    options: RequestOptions = NO_OPTIONS,
    internalOptions: InternalRequestOptions = NO_OPTIONS,
  ): Promise<R> {
    return new Promise((resolve, reject) => {
      new UnaryRequest(this, method, message, options, internalOptions, resolve, reject).start();
    });
  }

  /**
   * Merges the trace context, the application's metadata and `extra`. Credentials are added later.
   */
  metadataOf(extra = EMPTY_METADATA): Metadata {
    const trace = traceContext();
    const configured = this.settings.metadata?.() ?? null;
    if (trace === null && configured === null && extra.size === 0) return extra;
    return new Map([...Object.entries(trace ?? {}), ...(configured ?? []), ...extra]);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.state.close();
    this.liveness.close();
    for (const close of this.closers) close();
    this.channels.close();
  }
}

// One unary request and its retries.
//
// A failed attempt moves to the next endpoint if it was never sent, or if the method is idempotent
// according to the method table. After a round over all endpoints, the request backs off and starts
// another, until its deadline.
//
// Invariant: the promise settles once, and a settled request leaves no timer, listener or call behind.

const BACKOFF_MS_MIN = 50;
const BACKOFF_MS_MAX = 1_000;
/** The minimum timeout of an attempt when the remaining time is divided among endpoints. */
const MIN_ATTEMPT_MS = 1_000;

/** The delay after `round` failed rounds (from 1): exponential, with 50% jitter. */
export function backoffMs(round: number): number {
  const ms = Math.min(BACKOFF_MS_MAX, BACKOFF_MS_MIN * 2 ** Math.min(round - 1, 10));
  return ms * (0.5 + Math.random() / 2);
}

export class UnaryRequest<Q, R> implements ClientCallEvents, Abortable {
  readonly #caller: Caller;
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
  readonly #isPinned: boolean;
  readonly #maxRounds: number;
  readonly #resolve: (response: R) => void;
  readonly #reject: (reason: unknown) => void;

  #call: ClientCall | null = null;
  #response: Uint8Array | null = null;
  #credentials: Metadata = EMPTY_METADATA;
  #isSettled = false;
  #hasNewToken = false;
  /** True if an attempt at a write may have been received but got no response. */
  #outcomeUnknown = false;
  /** The last UNAVAILABLE message, which explains more than a later timeout does. */
  #unavailableReason = '';
  #timer: ReturnType<typeof setTimeout> | null = null;
  /**
   * Set once the request waits for a login or a backoff, since closing the channels would not end it
   * then.
   */
  #onClientClose: (() => void) | null = null;
  #urls: readonly string[];
  /** The index at which this round began. `#tried` counts the endpoints tried in it. */
  #startIndex: number;
  #tried = 0;
  #rounds = 0;

  constructor(
    caller: Caller,
    method: MethodDescriptor<Q, R>,
    message: Q,
    options: RequestOptions,
    internalOptions: InternalRequestOptions,
    resolve: (response: R) => void,
    reject: (reason: unknown) => void,
  ) {
    this.#caller = caller;
    this.#method = method;
    this.#body = method.request.encode(message);
    this.#signal = options.signal;
    this.#timeoutMs = options.timeoutMs ?? caller.settings.timeoutMs;
    if (Number.isNaN(this.#timeoutMs)) {
      throw new ClientError('invalid-argument', 'timeoutMs must be a number, got NaN');
    }
    this.#deadline = performance.now() + this.#timeoutMs;
    this.#metadata = caller.metadataOf(toMetadata(options.metadata, internalOptions.space));
    this.#isAnonymous = internalOptions.isAnonymous ?? false;
    this.#isWrite = !isIdempotent(method);
    this.#isRepeatable = internalOptions.isRepeatable ?? !this.#isWrite;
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

  ended(status: StatusCode, message: string, origin: EndOrigin = 'handler'): void {
    this.#call = null;
    if (this.#isSettled) return;
    if (!this.#isPinned) this.#updateState(status, message, origin);
    if (status === Status.OK) this.#succeed();
    else this.#attemptFailed(status, message, origin);
  }

  drained(): void {}

  // ---- attempts

  get #url(): string {
    return this.#urls[(this.#startIndex + this.#tried) % this.#urls.length] as string;
  }

  #attempt(): void {
    if (this.#isSettled) return;
    if (this.#caller.isClosed) return this.#fail(closedError());
    const credentials = this.#isAnonymous ? EMPTY_METADATA : this.#caller.credentials.current;
    if (credentials === null) return this.#logIn();
    this.#credentials = credentials;
    this.#response = null;
    let call: ClientCall;
    try {
      const channel = this.#caller.channels.get(this.#url);
      call = channel.open(this.#method.path, this.#allMetadata(), this.#attemptTimeoutMs(), this);
    } catch (error) {
      // The settings are invalid, for example a malformed TLS key, so a retry would not help.
      return this.#fail(error);
    }
    this.#call = call;
    call.send(this.#body);
    call.halfClose();
  }

  /** The login is shared and may outlast this request, so the request needs its own timer. */
  #logIn(): void {
    this.#failOnClientClose();
    if (this.#timeoutMs !== Infinity) {
      const remainingMs = Math.max(0, this.#deadline - performance.now());
      this.#timer = setTimeout(() => this.#fail(this.#loginTimeoutError()), timerMs(remainingMs));
    }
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
    const endpoint = this.#url;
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
    if (this.#urls.length > 1) this.#caller.channels.prefer(this.#url);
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
    const { credentials, channels } = this.#caller;
    const usesToken = credentials.hasUser && !this.#isAnonymous;
    if (usesToken && !this.#hasNewToken && isTokenRejected(status, message)) {
      this.#hasNewToken = true;
      credentials.invalidate(this.#credentials);
      queueMicrotask(() => this.#attempt());
      return;
    }
    const isUnreachable = status === Status.UNAVAILABLE || status === Status.DEADLINE_EXCEEDED;
    const mayRepeat = origin === 'unsent' || (isUnreachable && this.#isRepeatable);
    if (origin === 'lost' || (isUnreachable && origin !== 'unsent'))
      this.#outcomeUnknown = this.#isWrite;
    const error = errorFromStatus(status, message, {
      endpoint: this.#url,
      outcomeUnknown: this.#outcomeUnknown,
      origin,
    });
    if (isUnreachable) channels.avoid(this.#url);
    if (status === Status.UNAVAILABLE) this.#unavailableReason = message;
    if (isUnreachable || origin === 'handler')
      this.#caller.lastFailure = isUnreachable ? error : null;
    if (!mayRepeat) return this.#fail(error);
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
    this.#failOnClientClose();
    this.#timer = setTimeout(() => this.#nextRound(), timerMs(ms));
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
    if (this.#timer !== null) clearTimeout(this.#timer);
    if (this.#onClientClose !== null) this.#caller.closers.delete(this.#onClientClose);
    if (this.#signal !== undefined) offAbort(this.#signal, this);
  }
}

/**
 * Propagates the application's OpenTelemetry trace context. The OpenTelemetry API registers itself
 * under a global symbol, so the client needs no dependency on it.
 */
interface OpenTelemetryGlobal {
  readonly context?: { active(): unknown };
  readonly propagation?: {
    inject(context: unknown, carrier: Record<string, string>, setter: typeof SETTER): void;
  };
}

const API = Symbol.for('opentelemetry.js.api.1');
const SETTER = Object.freeze({
  set(carrier: Record<string, string>, name: string, value: string): void {
    carrier[name.toLowerCase()] = value;
  },
});

/** Returns `traceparent` and related headers, or null if no trace is active. */
export function traceContext(): Readonly<Record<string, string>> | null {
  const api = (globalThis as { [API]?: OpenTelemetryGlobal })[API];
  if (api?.context === undefined || api.propagation === undefined) return null;
  const carrier: Record<string, string> = {};
  api.propagation.inject(api.context.active(), carrier, SETTER);
  return Object.keys(carrier).length === 0 ? null : carrier;
}

/**
 * One request with one answer, over as many tries as it takes and may have.
 *
 * Invariant: the promise is settled once; of a request that was given up nothing stays.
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
import { isRepeatable, type MethodDescriptor } from '@conclave/wire';
import { ClientError, errorOfStatus } from '../client-error.js';
import { type Abortable, offAbort, onAbort } from './abort.js';
import { type AskTraits, type Caller, closedError, type RequestOptions } from './caller.js';
import { isTokenRefused } from './credentials.js';

const BACKOFF_MS_MIN = 50;
const BACKOFF_MS_MAX = 1_000;
/** A try that others follow is given this at least. */
const TRY_MS_MIN = 1_000;

/** Milliseconds to wait after `round` rounds without an answer (from 1): doubled each time, half by chance. */
export function backoffMs(round: number): number {
  const ms = Math.min(BACKOFF_MS_MAX, BACKOFF_MS_MIN * 2 ** Math.min(round - 1, 10));
  return ms * (0.5 + Math.random() / 2);
}

export class SingleRequest<Q, R> implements ClientCallEvents, Abortable {
  readonly #caller: Caller;
  readonly #method: MethodDescriptor<Q, R>;
  readonly #body: Uint8Array;
  readonly #signal: AbortSignal | undefined;
  readonly #timeoutMs: number;
  /** By `performance.now()`. */
  readonly #deadline: number;
  readonly #metadata: Metadata;
  readonly #isAnonymous: boolean;
  /** Done twice it is not done once. */
  readonly #isWrite: boolean;
  readonly #isRepeatable: boolean;
  readonly #isForOne: boolean;
  readonly #resolve: (answer: R) => void;
  readonly #reject: (reason: unknown) => void;

  #call: ClientCall | null = null;
  #answer: Uint8Array | null = null;
  #credentials: Metadata = EMPTY_METADATA;
  #isOver = false;
  #hasNewToken = false;
  /** Of a write: a try may have been received, and was not answered. */
  #outcomeUnknown = false;
  /** Why an endpoint could not be asked, or went away: it tells more than that the time is over. */
  #trouble = '';
  #timer: ReturnType<typeof setTimeout> | null = null;
  /** Once it has waited: for a login, or for the next round. No channel would end it then. */
  #closing: (() => void) | null = null;
  /** Whom it may ask. */
  #urls: readonly string[];
  /** Where this round began, and how many endpoints it has tried. */
  #start: number;
  #tried = 0;
  #rounds = 0;

  constructor(
    caller: Caller,
    method: MethodDescriptor<Q, R>,
    message: Q,
    options: RequestOptions,
    traits: AskTraits,
    resolve: (answer: R) => void,
    reject: (reason: unknown) => void,
  ) {
    this.#caller = caller;
    this.#method = method;
    this.#body = method.request.encode(message);
    this.#signal = options.signal;
    this.#timeoutMs = options.timeoutMs ?? caller.settings.timeoutMs;
    if (Number.isNaN(this.#timeoutMs)) {
      throw new ClientError('invalid-argument', 'timeoutMs: NaN is no number of milliseconds');
    }
    this.#deadline = performance.now() + this.#timeoutMs;
    this.#metadata = caller.metadataOf(options.metadata);
    this.#isAnonymous = traits.isAnonymous ?? false;
    this.#isWrite = !isRepeatable(method);
    this.#isRepeatable = traits.isRepeatable ?? !this.#isWrite;
    this.#resolve = resolve;
    this.#reject = reject;
    const { channels } = caller;
    this.#isForOne = options.endpoint !== undefined;
    this.#urls = options.endpoint === undefined ? channels.urls : [options.endpoint];
    this.#start = this.#isForOne ? 0 : channels.first;
  }

  begin(): void {
    const signal = this.#signal;
    if (signal !== undefined) {
      if (signal.aborted) return this.#fail(signal.reason);
      onAbort(signal, this);
    }
    this.#try();
  }

  // ---- what the channel tells

  message(bytes: Uint8Array): void {
    this.#answer ??= bytes;
  }

  ended(status: StatusCode, message: string, origin: EndOrigin = 'handler'): void {
    this.#call = null;
    if (this.#isOver) return;
    if (status === Status.OK) this.#succeed();
    else this.#judge(status, message, origin);
  }

  drained(): void {}

  // ---- tries

  get #url(): string {
    return this.#urls[(this.#start + this.#tried) % this.#urls.length] as string;
  }

  #try(): void {
    if (this.#isOver) return;
    if (this.#caller.isClosed) return this.#fail(closedError());
    const credentials = this.#isAnonymous ? EMPTY_METADATA : this.#caller.credentials.current;
    if (credentials === null) return this.#logIn();
    this.#credentials = credentials;
    this.#answer = null;
    let call: ClientCall;
    try {
      const channel = this.#caller.channels.to(this.#url);
      call = channel.open(this.#method.path, this.#allMetadata(), this.#tryMs(), this);
    } catch (error) {
      // Settings of the program's that no connection can be made with.
      return this.#fail(error);
    }
    this.#call = call;
    call.send(this.#body);
    call.halfClose();
  }

  /** Others may wait for the same login, and longer than this request may. */
  #logIn(): void {
    this.#endWithClient();
    if (this.#timeoutMs !== Infinity) {
      const left = Math.max(0, this.#deadline - performance.now());
      this.#timer = setTimeout(() => this.#fail(this.#loginTimeout()), timerMs(left));
    }
    this.#caller.credentials.renewed().then(
      () => {
        if (this.#timer !== null) clearTimeout(this.#timer);
        this.#try();
      },
      (error) => this.#fail(error),
    );
  }

  #loginTimeout(): ClientError {
    const cause = this.#caller.lastFailure ?? undefined;
    const reason = cause === undefined ? '' : `: ${cause.message}`;
    const text = `could not authenticate within ${Math.round(this.#timeoutMs)} ms${reason}`;
    return errorOfStatus(Status.DEADLINE_EXCEEDED, text, { origin: 'unsent', cause });
  }

  #allMetadata(): Metadata {
    if (this.#metadata.size === 0) return this.#credentials;
    if (this.#credentials.size === 0) return this.#metadata;
    return new Map([...this.#metadata, ...this.#credentials]);
  }

  /** One silent endpoint must not take the time of the others, if they may be asked after it. */
  #tryMs(): number | null {
    if (this.#timeoutMs === Infinity) return null;
    const left = Math.max(1, this.#deadline - performance.now());
    const others = this.#urls.length - this.#tried - 1;
    if (others === 0 || !this.#isRepeatable) return left;
    return Math.min(left, Math.max(TRY_MS_MIN, left / (others + 1)));
  }

  #succeed(): void {
    this.#caller.lastFailure = null;
    if (this.#urls.length > 1) this.#caller.channels.prefer(this.#url);
    if (this.#answer === null) {
      return this.#fail(this.#unreadable('has no message'));
    }
    let answer: R;
    try {
      answer = this.#method.response.decode(this.#answer);
    } catch (cause) {
      return this.#fail(this.#unreadable('cannot be read', cause));
    }
    this.#finish();
    this.#resolve(answer);
  }

  #unreadable(why: string, cause?: unknown): ClientError {
    const text = `the answer of ${this.#method.path} ${why}`;
    return errorOfStatus(Status.INTERNAL, text, { cause, outcomeUnknown: this.#isWrite });
  }

  #judge(status: StatusCode, message: string, origin: EndOrigin): void {
    const { credentials, channels } = this.#caller;
    const isOurs = credentials.hasUser && !this.#isAnonymous;
    if (isOurs && !this.#hasNewToken && isTokenRefused(status, message)) {
      this.#hasNewToken = true;
      credentials.forget(this.#credentials);
      queueMicrotask(() => this.#try());
      return;
    }
    const isMissing = status === Status.UNAVAILABLE || status === Status.DEADLINE_EXCEEDED;
    const mayRepeat = origin === 'unsent' || (isMissing && this.#isRepeatable);
    if (origin === 'lost' || (isMissing && origin !== 'unsent'))
      this.#outcomeUnknown = this.#isWrite;
    const error = errorOfStatus(status, message, {
      endpoint: this.#url,
      outcomeUnknown: this.#outcomeUnknown,
      origin,
    });
    if (isMissing) channels.avoid(this.#url);
    if (status === Status.UNAVAILABLE) this.#trouble = message;
    if (isMissing || origin === 'handler') this.#caller.lastFailure = isMissing ? error : null;
    if (!mayRepeat) return this.#fail(error);
    this.#tried++;
    if (this.#tried < this.#urls.length) queueMicrotask(() => this.#goOn(error));
    else this.#waitForRound(error);
  }

  #goOn(error: ClientError): void {
    if (this.#deadline > performance.now()) this.#try();
    else this.#fail(this.#timeout(error));
  }

  #waitForRound(error: ClientError): void {
    this.#rounds++;
    if (this.#rounds >= this.#caller.settings.maxAttemptsPerEndpoint) return this.#fail(error);
    const ms = backoffMs(this.#rounds);
    if (performance.now() + ms >= this.#deadline) return this.#fail(this.#timeout(error));
    this.#endWithClient();
    this.#timer = setTimeout(() => this.#nextRound(), timerMs(ms));
  }

  #endWithClient(): void {
    this.#closing ??= () => this.#fail(closedError());
    this.#caller.closers.add(this.#closing);
  }

  /** The endpoints may be others by now. */
  #nextRound(): void {
    this.#tried = 0;
    if (!this.#isForOne) ({ urls: this.#urls, first: this.#start } = this.#caller.channels);
    this.#try();
  }

  /** Says whom it asked last and what that one said. */
  #timeout(last: ClientError): ClientError {
    const urls = this.#urls;
    const who = urls.length === 1 ? urls[0] : `any of ${urls.length} endpoints`;
    const ms = Math.round(this.#timeoutMs);
    const why = (last.code === 'timeout' && this.#trouble) || last.message;
    return new ClientError(last.code, `no answer from ${who} within ${ms} ms: ${why}`, {
      status: last.status,
      endpoint: last.endpoint,
      origin: last.origin,
      outcomeUnknown: last.outcomeUnknown,
      cause: last,
    });
  }

  // ---- the end

  aborted(reason: unknown): void {
    const call = this.#call;
    this.#fail(reason);
    call?.cancel();
  }

  #fail(reason: unknown): void {
    if (this.#isOver) return;
    this.#finish();
    this.#reject(reason);
  }

  #finish(): void {
    this.#isOver = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    if (this.#closing !== null) this.#caller.closers.delete(this.#closing);
    if (this.#signal !== undefined) offAbort(this.#signal, this);
  }
}

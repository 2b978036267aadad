/**
 * Assigns a client's watches to streams. By default they share one, which keeps many watches cheap.
 *
 * Flow control applies to a whole stream. So a watch whose buffer is full leaves the shared stream, and
 * resumes on a dedicated one when its consumer has caught up. Other watches are never delayed.
 *
 * After a stream fails, its watches resume at the next endpoint, with backoff, after the last revision
 * that each has delivered.
 */
import { Status, type StatusCode, timerMs } from '@conclave/base';
import { EtcdError, type WatchResponse } from '@conclave/wire';
import { backoffMs } from '../calls/backoff.js';
import type { Caller } from '../calls/caller.js';
import { isTokenRejected } from '../calls/credentials.js';
import { ClientError, closedError, errorFromStatus } from '../client-error.js';
import { WatchStream, type WatchStreamEvents } from './watch-stream.js';
import type { Watcher } from './watcher.js';

/** The format of etcd's `cancel_reason`. */
const CANCEL_REASON = /^(?:rpc error: code = (\w+) desc = )?(.*)$/s;
/** A part of `CLIENT_MEMORY_FULL`. The whole text would enlarge the browser bundle. */
const NO_MEMORY = 'has no memory';
const STATUS_BY_NAME: Readonly<Record<string, StatusCode>> = {
  PermissionDenied: Status.PERMISSION_DENIED,
  Unauthenticated: Status.UNAUTHENTICATED,
  InvalidArgument: Status.INVALID_ARGUMENT,
  OutOfRange: Status.OUT_OF_RANGE,
  ResourceExhausted: Status.RESOURCE_EXHAUSTED,
};
/** Statuses that every endpoint would return, so they are not retried. */
const NON_RETRYABLE: readonly StatusCode[] = [
  Status.UNIMPLEMENTED,
  Status.PERMISSION_DENIED,
  Status.INVALID_ARGUMENT,
  Status.FAILED_PRECONDITION,
];
/** A stream that lasted this long resets the backoff. */
const STABLE_STREAM_MS = 1_000;

export class WatchHub implements WatchStreamEvents {
  readonly #caller: Caller;
  /** All watchers that have not ended. */
  readonly #watchers = new Set<Watcher>();
  #shared: WatchStream | null = null;
  readonly #streams = new Map<Watcher, WatchStream>();
  readonly #waiting = new Set<Watcher>();
  #timer: ReturnType<typeof setTimeout> | null = null;
  /** Consecutive stream failures, for the backoff. */
  #failures = 0;

  constructor(caller: Caller) {
    this.#caller = caller;
    caller.closers.add(() => this.#close());
  }

  get lastFailure(): ClientError | null {
    return this.#caller.lastFailure;
  }

  /** Starts or resumes a watcher on a stream. */
  assign(watcher: Watcher): void {
    // `#resume` assigns it once its consumer has caught up.
    if (watcher.isFull) return;
    if (this.#caller.isClosed) return watcher.buffer.fail(closedError());
    this.#watchers.add(watcher);
    let stream = watcher.hasOwnStream ? null : this.#shared;
    const isNew = stream === null;
    stream ??= new WatchStream(this.#caller, this, watcher.metadata);
    if (!watcher.hasOwnStream) this.#shared = stream;
    this.#streams.set(watcher, stream);
    stream.add(watcher);
    if (isNew) stream.open();
  }

  remove(watcher: Watcher): void {
    this.#watchers.delete(watcher);
    this.#waiting.delete(watcher);
    this.#leave(watcher);
  }

  requestProgress(watcher: Watcher): void {
    this.#streams.get(watcher)?.requestProgress(watcher);
  }

  /** Pauses a watcher that has buffered more than `maxBytes`, and resumes it at half of that. */
  limitBuffer(watcher: Watcher, bytes: number, maxBytes: number): void {
    if (bytes > maxBytes) this.#pause(watcher);
    else if (bytes <= maxBytes / 2) this.#resume(watcher);
  }

  #pause(watcher: Watcher): void {
    if (watcher.isFull) return;
    watcher.isFull = true;
    if (watcher.hasOwnStream) this.#streams.get(watcher)?.pause();
    else this.#leave(watcher);
  }

  #resume(watcher: Watcher): void {
    if (!watcher.isFull) return;
    watcher.isFull = false;
    const stream = this.#streams.get(watcher);
    if (stream !== undefined) return stream.resume();
    if (this.#waiting.has(watcher)) return;
    watcher.hasOwnStream = true;
    this.assign(watcher);
  }

  #close(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    for (const watcher of this.#watchers) watcher.buffer.stop(null);
  }

  #leave(watcher: Watcher): void {
    const stream = this.#streams.get(watcher);
    if (stream === undefined) return;
    this.#streams.delete(watcher);
    stream.remove(watcher);
    if (!stream.isEmpty) return;
    if (this.#shared === stream) this.#shared = null;
    stream.close();
  }

  // ---- WatchStreamEvents

  rejected(stream: WatchStream, watcher: Watcher, response: WatchResponse): void {
    this.#streams.delete(watcher);
    const [, name = '', text = ''] = CANCEL_REASON.exec(response.cancelReason) ?? [];
    const isFull = text.includes(NO_MEMORY);
    const status = isFull
      ? Status.RESOURCE_EXHAUSTED
      : (STATUS_BY_NAME[name] ?? Status.INVALID_ARGUMENT);
    const { endpoint } = stream;
    const { compactRevision } = response;
    if (this.#invalidateStaleToken(stream, watcher, status, text)) this.assign(watcher);
    else if (watcher.canceled(response)) this.remove(watcher);
    else if (compactRevision > 0) {
      const message = `the watch's revision has been compacted; the oldest available revision is ${compactRevision}`;
      watcher.buffer.fail(new ClientError('compacted', message, { compactRevision, endpoint }));
    } else if (text === '') {
      // A cancellation without a reason is not caused by the request, so retry.
      const error = new ClientError('unavailable', 'the server canceled the watch', { endpoint });
      this.#retryLater([watcher], error);
    } else if (isFull && watcher.hasStarted) {
      // The application has only resumed a watch, so it waits as in an outage.
      this.#retryLater([watcher], errorFromStatus(status, text, { endpoint }));
    } else watcher.buffer.fail(errorFromStatus(status, text, { endpoint }));
    if (stream.isEmpty) this.#drop(stream);
  }

  lost(
    stream: WatchStream,
    status: StatusCode,
    message: string,
    watchers: readonly Watcher[],
  ): void {
    this.#drop(stream);
    if (stream.uptimeMs > STABLE_STREAM_MS) this.#failures = 0;
    const failure = errorFromStatus(status, message, { endpoint: stream.endpoint });
    // Another endpoint may be a voter.
    if (message === EtcdError.NOT_FOR_LEARNER && this.#caller.channels.urls.length > 1) {
      status = Status.UNAVAILABLE;
    }
    const resumable: Watcher[] = [];
    for (const watcher of watchers) {
      this.#streams.delete(watcher);
      const isFinal = NON_RETRYABLE.includes(status) || isTokenRejected(status, message);
      const resumes = isFinal
        ? this.#invalidateStaleToken(stream, watcher, status, message)
        : watcher.shouldResume(status);
      if (resumes) resumable.push(watcher);
      else watcher.buffer.fail(failure);
    }
    if (resumable.length > 0) this.#caller.lastFailure = failure;
    if (status === Status.UNAVAILABLE) this.#caller.state.failed(stream.endpoint, failure);
    this.#retryLater(resumable, failure);
  }

  loginFailed(stream: WatchStream, error: unknown, watchers: readonly Watcher[]): void {
    const isRejected = error instanceof ClientError && error.code === 'unauthenticated';
    if (isRejected) return this.openFailed(stream, error, watchers);
    this.#drop(stream);
    for (const watcher of watchers) this.#streams.delete(watcher);
    if (error instanceof ClientError) this.#caller.lastFailure = error;
    const failure =
      error instanceof ClientError
        ? error
        : new ClientError('unknown', `cannot log in: ${String(error)}`, { cause: error });
    this.#retryLater(watchers, failure);
  }

  openFailed(stream: WatchStream, error: unknown, watchers: readonly Watcher[]): void {
    this.#drop(stream);
    for (const watcher of watchers) this.#streams.delete(watcher);
    for (const watcher of watchers) watcher.buffer.fail(error);
  }

  /**
   * Returns true if the token may have expired and a new one has not been tried yet. etcd 3.4 reports
   * an expired token as `permission denied`. The stream with the old token gets no new watchers.
   */
  #invalidateStaleToken(
    stream: WatchStream,
    watcher: Watcher,
    status: StatusCode,
    text: string,
  ): boolean {
    const { credentials } = this.#caller;
    const isSuspect = status === Status.PERMISSION_DENIED || isTokenRejected(status, text);
    if (!credentials.hasUser || !isSuspect || watcher.hasNewToken) return false;
    watcher.hasNewToken = true;
    credentials.invalidate(stream.credentials);
    if (this.#shared === stream) this.#shared = null;
    return true;
  }

  #drop(stream: WatchStream): void {
    if (this.#shared === stream) this.#shared = null;
    stream.close();
  }

  /** Resumes all waiting watchers together after the backoff. */
  #retryLater(watchers: readonly Watcher[], failure: ClientError): void {
    if (watchers.length === 0 || this.#caller.isClosed) return;
    for (const watcher of watchers) {
      this.#waiting.add(watcher);
      watcher.staleness?.set(failure);
    }
    if (this.#timer !== null) return;
    this.#failures++;
    this.#timer = setTimeout(
      () => {
        this.#timer = null;
        const waiting = [...this.#waiting];
        this.#waiting.clear();
        for (const watcher of waiting) this.assign(watcher);
      },
      timerMs(backoffMs(this.#failures)),
    );
  }
}

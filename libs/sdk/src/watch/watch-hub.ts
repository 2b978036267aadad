/**
 * All watches of a client. They share one stream, so that a thousand cost a server little more than one.
 *
 * A stream cannot be stopped for one of its readers alone. So a watch whose reader leaves too much lying
 * leaves the shared stream, and goes on, when there is room again, on a stream of its own: that one is
 * stopped by flow control whenever its reader is slow. The others never wait.
 *
 * A stream that was lost is opened again at the next endpoint, after a while that grows; each watch goes on
 * behind the last revision it gave.
 */
import { Status, type StatusCode, timerMs } from '@conclave/base';
import type { WatchResponse } from '@conclave/wire';
import { type Caller, closedError } from '../calls/caller.js';
import { isTokenRefused } from '../calls/credentials.js';
import { backoffMs } from '../calls/single-request.js';
import { ClientError, errorOfStatus } from '../client-error.js';
import { WatchStream, type WatchStreamEvents } from './watch-stream.js';
import type { Watcher } from './watcher.js';

/** How etcd tells a refusal within a stream. */
const REFUSAL = /^(?:rpc error: code = (\w+) desc = )?(.*)$/s;
const REFUSED_STATUS: Readonly<Record<string, StatusCode>> = {
  PermissionDenied: Status.PERMISSION_DENIED,
  Unauthenticated: Status.UNAUTHENTICATED,
  InvalidArgument: Status.INVALID_ARGUMENT,
  OutOfRange: Status.OUT_OF_RANGE,
  ResourceExhausted: Status.RESOURCE_EXHAUSTED,
};
/** No other endpoint would say anything else. */
const FINAL: readonly StatusCode[] = [
  Status.UNIMPLEMENTED,
  Status.PERMISSION_DENIED,
  Status.INVALID_ARGUMENT,
  Status.FAILED_PRECONDITION,
];
/** A stream that worked for so long was lost by chance, and the next one is tried soon. */
const STEADY_MS = 1_000;

export class WatchHub implements WatchStreamEvents {
  readonly #caller: Caller;
  /** Those that have not ended. */
  readonly #watchers = new Set<Watcher>();
  #shared: WatchStream | null = null;
  /** Of each watcher that is on one. */
  readonly #streams = new Map<Watcher, WatchStream>();
  readonly #waiting = new Set<Watcher>();
  #timer: ReturnType<typeof setTimeout> | null = null;
  /** Streams lost since one has worked for a while. */
  #failures = 0;

  constructor(caller: Caller) {
    this.#caller = caller;
    caller.closers.add(() => this.#close());
  }

  get lastFailure(): ClientError | null {
    return this.#caller.lastFailure;
  }

  /** Begins it, or goes on with it. */
  place(watcher: Watcher): void {
    // It waits for its reader, see `resume`.
    if (watcher.isFull) return;
    if (this.#caller.isClosed) return watcher.delivery.fail(closedError());
    this.#watchers.add(watcher);
    let stream = watcher.isAlone ? null : this.#shared;
    const isNew = stream === null;
    stream ??= new WatchStream(this.#caller, this, watcher.metadata);
    if (!watcher.isAlone) this.#shared = stream;
    this.#streams.set(watcher, stream);
    stream.add(watcher);
    if (isNew) stream.open();
  }

  remove(watcher: Watcher): void {
    this.#watchers.delete(watcher);
    this.#waiting.delete(watcher);
    this.#leave(watcher);
  }

  /** Its reader leaves too much lying. */
  pause(watcher: Watcher): void {
    if (watcher.isFull) return;
    watcher.isFull = true;
    if (watcher.isAlone) this.#streams.get(watcher)?.pause();
    else this.#leave(watcher);
  }

  /** There is room again. */
  resume(watcher: Watcher): void {
    if (!watcher.isFull) return;
    watcher.isFull = false;
    const stream = this.#streams.get(watcher);
    if (stream !== undefined) return stream.resume();
    if (this.#waiting.has(watcher)) return;
    watcher.isAlone = true;
    this.place(watcher);
  }

  #close(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    for (const watcher of this.#watchers) watcher.delivery.stop(null);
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

  // ---- what streams tell

  refused(stream: WatchStream, watcher: Watcher, response: WatchResponse): void {
    this.#streams.delete(watcher);
    const [, name = '', text = ''] = REFUSAL.exec(response.cancelReason) ?? [];
    const status = REFUSED_STATUS[name] ?? Status.INVALID_ARGUMENT;
    const { endpoint } = stream;
    if (response.compactRevision > 0) {
      const { compactRevision } = response;
      const message = `the revision asked for is no longer kept; the oldest is ${compactRevision}`;
      watcher.delivery.fail(new ClientError('compacted', message, { compactRevision, endpoint }));
    } else if (text === '') {
      // Without a reason it is the server that does not want to go on.
      this.#again([watcher]);
    } else if (!this.#hasOldToken(stream, watcher, status, text)) {
      watcher.delivery.fail(errorOfStatus(status, text, { endpoint }));
    } else this.place(watcher);
    if (stream.isEmpty) this.#drop(stream);
  }

  lost(stream: WatchStream, status: StatusCode, message: string, left: readonly Watcher[]): void {
    this.#drop(stream);
    if (stream.uptimeMs > STEADY_MS) this.#failures = 0;
    const fault = errorOfStatus(status, message, { endpoint: stream.endpoint });
    const again: Watcher[] = [];
    for (const watcher of left) {
      this.#streams.delete(watcher);
      const isFinal = FINAL.includes(status) || isTokenRefused(status, message);
      if (!isFinal || this.#hasOldToken(stream, watcher, status, message)) again.push(watcher);
      else watcher.delivery.fail(fault);
    }
    if (again.length > 0) this.#caller.lastFailure = fault;
    this.#again(again);
  }

  loginFailed(stream: WatchStream, error: unknown, left: readonly Watcher[]): void {
    const isRefused = error instanceof ClientError && error.code === 'unauthenticated';
    if (isRefused) return this.openFailed(stream, error, left);
    this.#drop(stream);
    for (const watcher of left) this.#streams.delete(watcher);
    if (error instanceof ClientError) this.#caller.lastFailure = error;
    this.#again(left);
  }

  openFailed(stream: WatchStream, error: unknown, left: readonly Watcher[]): void {
    this.#drop(stream);
    for (const watcher of left) this.#streams.delete(watcher);
    for (const watcher of left) watcher.delivery.fail(error);
  }

  /**
   * True: it may be our token that is refused, not us, and a new one has yet to be tried. (etcd 3.4 says
   * `permission denied` in both cases.) The stream that has the old one gets no more watchers.
   */
  #hasOldToken(stream: WatchStream, watcher: Watcher, status: StatusCode, text: string): boolean {
    const { credentials } = this.#caller;
    const isSuspect = status === Status.PERMISSION_DENIED || isTokenRefused(status, text);
    if (!credentials.hasUser || !isSuspect || watcher.hasNewToken) return false;
    watcher.hasNewToken = true;
    credentials.forget(stream.credentials);
    if (this.#shared === stream) this.#shared = null;
    return true;
  }

  #drop(stream: WatchStream): void {
    if (this.#shared === stream) this.#shared = null;
    stream.close();
  }

  /** All that wait are placed together. */
  #again(watchers: readonly Watcher[]): void {
    if (watchers.length === 0 || this.#caller.isClosed) return;
    for (const watcher of watchers) this.#waiting.add(watcher);
    if (this.#timer !== null) return;
    this.#failures++;
    this.#timer = setTimeout(
      () => {
        this.#timer = null;
        const waiting = [...this.#waiting];
        this.#waiting.clear();
        for (const watcher of waiting) this.place(watcher);
      },
      timerMs(backoffMs(this.#failures)),
    );
  }
}

import { timerMs } from '@conclave/base';
import { type Abortable, offAbort, onAbort } from '../calls/abort.js';
import { type RequestMetadata, toMetadata } from '../calls/metadata.js';
import { type Scope, disposedError } from '../calls/scope.js';
import { ClientError } from '../client-error.js';
import { dispose } from '../disposal.js';
import type { Key, KeyRange, KeySpace } from '../key-space.js';
import { warnAboutUnknownOptions, warnOnce } from '../usage-warnings.js';
import {
  WatchBuffer,
  type WatchBufferEvents,
  type WatchBatch,
  type WatchEvent,
} from './watch-buffer.js';
import { EventWatcher } from './event-watcher.js';
import { STALENESS_OPTIONS, Staleness, type StalenessOptions } from './staleness.js';
import type { WatchHub } from './watch-hub.js';

/** Options for `client.watch()`. */
export interface WatchOptions extends StalenessOptions {
  /**
   * The first revision to deliver. To continue from a `list()`, pass its `revision` + 1. Default: the
   * next change.
   */
  readonly revision?: number | undefined;
  /** Includes the previous entry in each event. */
  readonly previous?: boolean;
  /** Delivers only events of this type. */
  readonly only?: 'put' | 'delete';
  /** Makes `batches()` also yield the server's periodic progress notifications, as empty batches. */
  readonly progress?: boolean;
  /** Ends the watch. The loop throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Timeout for establishing the watch, in milliseconds. Default: the client's `timeoutMs`. Once
   * established, the watch reconnects indefinitely.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How many bytes of events to buffer for a slow consumer before applying backpressure. Default: 1
   * MiB.
   */
  readonly bufferBytes?: number;
  /** Metadata (headers) to send. A watch with metadata uses its own stream. */
  readonly metadata?: RequestMetadata | undefined;
  /** @internal Replaces `onStale` and `onResume`. */
  readonly staleness?: Staleness;
  /** @internal See `WatcherSettings`. */
  readonly endsOnRecovery?: boolean;
}

export const BUFFER_BYTES = 1024 * 1024;
const WATCH_OPTIONS = [
  'revision',
  'previous',
  'only',
  'progress',
  'signal',
  'timeoutMs',
  'bufferBytes',
  'metadata',
  ...STALENESS_OPTIONS,
];

/** A stream of changes, read with `for await`. Leaving the loop closes the watch. */
export class Watch implements AsyncIterable<WatchEvent>, WatchBufferEvents, Abortable {
  /** Resolves when a server has established the watch, with the first revision that it covers. */
  readonly started: Promise<number>;
  readonly #hub: WatchHub;
  readonly #scope: Scope;
  readonly #close = (): void => this.close();
  readonly #watcher: EventWatcher;
  readonly #buffer = new WatchBuffer(this);
  readonly #signal: AbortSignal | undefined;
  readonly #bufferBytes: number;
  readonly #timer: ReturnType<typeof setTimeout> | null;
  #rejectStarted: (reason: unknown) => void = noop;

  /** @internal */
  constructor(
    hub: WatchHub,
    space: KeySpace,
    scope: Scope,
    range: Key | KeyRange,
    options: WatchOptions,
    timeoutMs: number,
  ) {
    if (options.staleness === undefined)
      warnAboutUnknownOptions(space.logger, 'watch()', options, WATCH_OPTIONS);
    const { revision = 0, signal, bufferBytes = BUFFER_BYTES } = options;
    if (options.revision !== undefined && !(Number.isSafeInteger(revision) && revision > 0)) {
      throw new ClientError(
        'invalid-argument',
        `watch(): revision must be a positive integer, got ${options.revision}`,
      );
    }
    const settings = {
      range: space.toStoredRange(range),
      previous: options.previous ?? false,
      only: options.only ?? null,
      progress: options.progress ?? false,
      endsOnRecovery: options.endsOnRecovery ?? false,
      metadata: toMetadata(options.metadata, space),
    };
    if (![null, 'put', 'delete'].includes(settings.only)) {
      warnOnce(
        space.logger,
        `watch() treats only: "${settings.only}" as "delete"; use "put" or "delete"`,
      );
    }
    // Servers reject an empty key in other requests, but would watch the key `\0` here.
    if (settings.range.key.length === 0 && settings.range.end.length === 0) {
      throw new ClientError(
        'invalid-argument',
        "watch(): the key is empty; use prefix('') to watch all keys",
      );
    }
    this.#hub = hub;
    this.#scope = scope;
    this.#signal = signal;
    this.#bufferBytes = bufferBytes;
    let resolveStarted: (first: number) => void = noop;
    this.started = new Promise((resolve, reject) => {
      resolveStarted = resolve;
      this.#rejectStarted = reject;
    });
    // The loop reports the same error, so awaiting `started` is optional.
    this.started.catch(noop);
    this.#watcher = new EventWatcher(settings, space, revision, this.#buffer, resolveStarted);
    this.#watcher.staleness = options.staleness ?? new Staleness(options);
    this.#timer =
      timeoutMs === Infinity
        ? null
        : setTimeout(() => this.#timeOut(timeoutMs), timerMs(timeoutMs));
    if (signal?.aborted === true) this.aborted(signal.reason);
    else if (scope.isClosed) this.aborted(disposedError());
    else {
      scope.add(this.#close);
      if (signal !== undefined) onAbort(signal, this);
      hub.assign(this.#watcher);
    }
  }

  // AsyncIterableIterator accepts a return type only from TypeScript 5.6.
  [Symbol.asyncIterator](): AsyncIterator<WatchEvent, undefined> & AsyncIterable<WatchEvent> {
    return this.#iterate(() => this.#buffer.event());
  }

  /** Iterates by revision instead of by event, so that the changes of a transaction arrive together. */
  batches(): AsyncIterator<WatchBatch, undefined> & AsyncIterable<WatchBatch> {
    return this.#iterate(() => this.#buffer.batch());
  }

  /** Ends the watch. A loop over it finishes without an error. */
  close(): void {
    this.#buffer.stop(null);
  }

  [dispose](): void {
    this.close();
  }

  /** @internal */
  bufferChanged(): void {
    this.#hub.limitBuffer(this.#watcher, this.#buffer.bytes, this.#bufferBytes);
  }

  /** @internal */
  ended(reason: unknown): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    if (this.#signal !== undefined) offAbort(this.#signal, this);
    this.#scope.delete(this.#close);
    this.#hub.remove(this.#watcher);
    this.#rejectStarted(
      reason ?? new ClientError('closed', 'the watch was closed before it was established'),
    );
  }

  /** @internal */
  aborted(reason: unknown): void {
    this.#buffer.stop({ reason });
  }

  #iterate<T>(
    next: () => Promise<IteratorResult<T, undefined>>,
  ): AsyncIterableIterator<T, undefined> {
    return {
      next,
      return: () => {
        this.close();
        return Promise.resolve({ done: true, value: undefined });
      },
      [Symbol.asyncIterator]() {
        return this;
      },
    };
  }

  #timeOut(timeoutMs: number): void {
    if (this.#watcher.hasStarted) return;
    const { lastFailure } = this.#hub;
    const detail = lastFailure === null ? '' : `: ${lastFailure.message}`;
    const message = `could not establish the watch within ${timeoutMs} ms${detail}`;
    const reason = new ClientError('unavailable', message, { cause: lastFailure });
    this.#buffer.stop({ reason });
  }
}

function noop(): void {}

/** A watch as a program has it: read by `for await`, and ended with the loop. */
import { EMPTY_METADATA, type Metadata, timerMs } from '@conclave/base';
import { type Abortable, offAbort, onAbort } from '../calls/abort.js';
import { ClientError } from '../client-error.js';
import { dispose } from '../disposal.js';
import type { Key, KeyRange, KeySpace } from '../key-space.js';
import { warnAboutUnknownOptions, warnOnce } from '../option-names.js';
import { Delivery, type DeliveryEvents, type WatchBatch, type WatchEvent } from './delivery.js';
import type { WatchHub } from './watch-hub.js';
import { Watcher } from './watcher.js';

export interface WatchOptions {
  /** The first revision wanted: behind a `get` or `list`, its revision + 1. Default: from now on. */
  readonly revision?: number | undefined;
  /** Events have what was there before. */
  readonly previous?: boolean;
  readonly only?: 'put' | 'delete';
  /** `batches` tells, now and then, of revisions until which nothing happened. */
  readonly progress?: boolean;
  /** Ends it; the loop throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Milliseconds until a server has taken it; default: the client's. Once it has begun it goes on until
   * it is closed, however long the cluster is away.
   */
  readonly timeoutMs?: number | undefined;
  /** Bytes held for a slow reader until the server is stopped. Default 1 MiB. */
  readonly bufferBytes?: number;
  /** Sent along, with lower-case names; such a watch has a stream of its own. */
  readonly metadata?: Metadata | undefined;
}

const BUFFER_BYTES = 1024 * 1024;
const WATCH_OPTIONS = [
  'revision',
  'previous',
  'only',
  'progress',
  'signal',
  'timeoutMs',
  'bufferBytes',
  'metadata',
];

export class Watch implements AsyncIterable<WatchEvent>, DeliveryEvents, Abortable {
  /** The first revision that it gives, once a server has taken it: every change from there on is told. */
  readonly started: Promise<number>;
  readonly #hub: WatchHub;
  readonly #watcher: Watcher;
  readonly #delivery = new Delivery(this);
  readonly #signal: AbortSignal | undefined;
  readonly #bufferBytes: number;
  readonly #timer: ReturnType<typeof setTimeout> | null;
  #refuse: (reason: unknown) => void = nothing;

  /** @internal */
  constructor(
    hub: WatchHub,
    space: KeySpace,
    range: Key | KeyRange,
    options: WatchOptions,
    timeoutMs: number,
  ) {
    warnAboutUnknownOptions('watch()', options, WATCH_OPTIONS);
    const { revision = 0, signal, bufferBytes = BUFFER_BYTES } = options;
    if (options.revision !== undefined && !(Number.isSafeInteger(revision) && revision > 0)) {
      throw new ClientError('invalid-argument', `watch: ${options.revision} is no revision`);
    }
    const settings = {
      range: space.rangeOf(range),
      previous: options.previous ?? false,
      only: options.only ?? null,
      progress: options.progress ?? false,
      metadata: options.metadata ?? EMPTY_METADATA,
    };
    if (![null, 'put', 'delete'].includes(settings.only)) {
      warnOnce(`watch() treats only: "${settings.only}" as "delete"; use "put" or "delete"`);
    }
    // Servers refuse it everywhere else, and take it for the key `\0` here.
    if (settings.range.key.length === 0 && settings.range.end.length === 0) {
      throw new ClientError('invalid-argument', "watch: the key is empty; prefix('') has all keys");
    }
    this.#hub = hub;
    this.#signal = signal;
    this.#bufferBytes = bufferBytes;
    let begin: (first: number) => void = nothing;
    this.started = new Promise((resolve, reject) => {
      begin = resolve;
      this.#refuse = reject;
    });
    // Whoever reads the events is told of a fault, too.
    this.started.catch(nothing);
    this.#watcher = new Watcher(settings, space, revision, this.#delivery, begin);
    this.#timer =
      timeoutMs === Infinity ? null : setTimeout(() => this.#late(timeoutMs), timerMs(timeoutMs));
    if (signal?.aborted === true) this.aborted(signal.reason);
    else {
      if (signal !== undefined) onAbort(signal, this);
      hub.place(this.#watcher);
    }
  }

  // Not AsyncIterableIterator: TypeScript lets that say what it returns from 5.6 on only.
  [Symbol.asyncIterator](): AsyncIterator<WatchEvent, undefined> & AsyncIterable<WatchEvent> {
    return this.#iterate(() => this.#delivery.event());
  }

  /** The same, one revision whole at a time. */
  batches(): AsyncIterator<WatchBatch, undefined> & AsyncIterable<WatchBatch> {
    return this.#iterate(() => this.#delivery.batch());
  }

  /** Ends it; a loop over it ends in good order. */
  close(): void {
    this.#delivery.stop(null);
  }

  [dispose](): void {
    this.close();
  }

  /** @internal */
  moved(): void {
    const { bytes } = this.#delivery;
    if (bytes > this.#bufferBytes) this.#hub.pause(this.#watcher);
    else if (bytes <= this.#bufferBytes / 2) this.#hub.resume(this.#watcher);
  }

  /** @internal */
  ended(reason: unknown): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    if (this.#signal !== undefined) offAbort(this.#signal, this);
    this.#hub.remove(this.#watcher);
    this.#refuse(reason ?? new ClientError('closed', 'the watch was closed before it began'));
  }

  /** @internal */
  aborted(reason: unknown): void {
    this.#delivery.stop({ reason });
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

  #late(timeoutMs: number): void {
    if (this.#watcher.hasBegun) return;
    const { lastFailure } = this.#hub;
    const why = lastFailure === null ? '' : `: ${lastFailure.message}`;
    const message = `no server has taken the watch within ${timeoutMs} ms${why}`;
    const reason = new ClientError('unavailable', message, { cause: lastFailure });
    this.#delivery.stop({ reason });
  }
}

function nothing(): void {}

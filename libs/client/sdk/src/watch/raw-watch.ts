/** A watch that yields the server's responses unchanged, for tools that print or forward them. */
import { type Metadata, Status, type StatusCode } from '@conclave/base';
import type { Event, WatchCreateRequest, WatchResponse } from '@conclave/wire';
import { type Abortable, offAbort, onAbort } from '../calls/abort.js';
import { type RequestMetadata, toMetadata } from '../calls/metadata.js';
import { WatchBuffer, type WatchBufferEvents } from './watch-buffer.js';
import { eventBytes } from './event-watcher.js';
import type { WatchHub } from './watch-hub.js';
import { BUFFER_BYTES } from './watch.js';
import { Watcher } from './watcher.js';

/** The approximate memory of a response without events. */
const RESPONSE_BYTES = 200;

/** Options for `client.requestWatch()`. */
export interface RawWatchOptions {
  /** Ends the watch. The loop throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Metadata (headers) to send. */
  readonly metadata?: RequestMetadata | undefined;
}

/**
 * The responses of one watch, read with `for await`. Fragments are merged, and the `created` response
 * is omitted. If the server cancels the watch, the `canceled` response is the last one.
 */
export class RawWatch implements AsyncIterable<WatchResponse>, WatchBufferEvents, Abortable {
  readonly #hub: WatchHub;
  readonly #watcher: ResponseWatcher;
  readonly #buffer = new WatchBuffer<WatchResponse>(this);
  readonly #signal: AbortSignal | undefined;

  /** @internal */
  constructor(
    hub: WatchHub,
    request: WatchCreateRequest,
    { signal, metadata }: RawWatchOptions,
    maxAttempts: number,
  ) {
    this.#hub = hub;
    this.#signal = signal;
    this.#watcher = new ResponseWatcher(request, toMetadata(metadata), this.#buffer, maxAttempts);
    if (signal?.aborted === true) this.aborted(signal.reason);
    else {
      if (signal !== undefined) onAbort(signal, this);
      hub.assign(this.#watcher);
    }
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchResponse, void, undefined> {
    try {
      for (;;) {
        const { done, value } = await this.#buffer.batch();
        if (done === true) return;
        yield value;
      }
    } finally {
      this.close();
    }
  }

  /** Requests a progress notification. Does nothing while the watch is waiting to reconnect. */
  requestProgress(): void {
    this.#hub.requestProgress(this.#watcher);
  }

  /** Ends the watch. A loop over it finishes without an error. */
  close(): void {
    this.#buffer.stop(null);
  }

  /** @internal */
  bufferChanged(): void {
    this.#hub.limitBuffer(this.#watcher, this.#buffer.bytes, BUFFER_BYTES);
  }

  /** @internal */
  ended(): void {
    if (this.#signal !== undefined) offAbort(this.#signal, this);
    this.#hub.remove(this.#watcher);
  }

  /** @internal */
  aborted(reason: unknown): void {
    this.#buffer.stop({ reason });
  }
}

class ResponseWatcher extends Watcher {
  readonly buffer: WatchBuffer<WatchResponse>;
  readonly #request: WatchCreateRequest;
  /** How many more streams may fail before a server has accepted the watcher. */
  #attemptsLeft: number;
  #fragments: Event[][] = [];

  constructor(
    request: WatchCreateRequest,
    metadata: Metadata,
    buffer: WatchBuffer<WatchResponse>,
    maxAttempts: number,
  ) {
    super(metadata, request.startRevision);
    // The caller chooses the watch id, and a progress request applies to a whole stream.
    this.hasOwnStream = true;
    this.buffer = buffer;
    this.#request = request;
    this.#attemptsLeft = maxAttempts;
  }

  override canceled(response: WatchResponse): boolean {
    this.buffer.push(response, RESPONSE_BYTES);
    this.buffer.end();
    return true;
  }

  override shouldResume(status: StatusCode): boolean {
    if (status !== Status.UNAVAILABLE && status !== Status.OK) return false;
    return this.hasStarted || --this.#attemptsLeft > 0;
  }

  receive(response: WatchResponse): void {
    this.#fragments.push(response.events);
    if (response.fragment) return;
    const events = this.#fragments.flat();
    this.#fragments = [];
    // While a watch catches up, the header's revision is ahead of its events.
    const revision = events.at(-1)?.kv?.modRevision ?? response.header?.revision ?? 0;
    this.next = Math.max(this.next, revision + 1);
    this.buffer.push({ ...response, events }, RESPONSE_BYTES + eventBytes(events));
  }

  protected restart(): WatchCreateRequest {
    this.#fragments = [];
    return this.#request;
  }
}

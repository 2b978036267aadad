/**
 * Server-streaming calls as async generators, with backpressure. A call moves to the next endpoint only
 * if it was never sent, because an arbitrary stream cannot be resumed.
 */
import {
  type ClientCall,
  type ClientCallEvents,
  type EndOrigin,
  Fifo,
  Status,
  type StatusCode,
} from '@conclave/base';
import type { MethodDescriptor } from '@conclave/wire';
import { ClientError, closedError, errorFromStatus } from '../client-error.js';
import { type Abortable, offAbort, onAbort } from './abort.js';
import type { Caller } from './caller.js';
import { toMetadata } from './metadata.js';
import type { RequestOptions } from './request-options.js';

/** The number of buffered responses at which the stream is paused. */
const MAX_BUFFERED = 4;

export async function* streamResponses<Q, R>(
  caller: Caller,
  method: MethodDescriptor<Q, R>,
  message: Q,
  options: RequestOptions,
): AsyncGenerator<R, void, undefined> {
  const { channels } = caller;
  const body = method.request.encode(message);
  const extra = toMetadata(options.metadata);
  const urls = options.endpoint === undefined ? channels.urls : [options.endpoint];
  const start = options.endpoint === undefined ? channels.first : 0;
  for (let tried = 0; ; tried++) {
    if (caller.isClosed) throw closedError();
    const credentials = caller.credentials.current ?? (await caller.credentials.ensureLoggedIn());
    const metadata = new Map([...caller.metadataOf(extra), ...credentials]);
    const url = urls[(start + tried) % urls.length] as string;
    const responses = new ResponseBuffer(url, options.signal);
    caller.idle.retain();
    try {
      responses.start((events) => {
        const { timeoutMs = Infinity } = options;
        const ms = timeoutMs === Infinity ? null : timeoutMs;
        return channels.get(url).open(method.path, metadata, ms, events);
      }, body);
      for (let bytes = await responses.next(); bytes !== null; bytes = await responses.next()) {
        yield method.response.decode(bytes);
      }
      return;
    } catch (error) {
      if (!responses.isUnsent || tried + 1 >= urls.length) throw error;
    } finally {
      caller.idle.release();
      responses.close();
    }
  }
}

class ResponseBuffer implements ClientCallEvents, Abortable {
  readonly #url: string;
  readonly #signal: AbortSignal | undefined;
  readonly #buffered = new Fifo<Uint8Array>();
  #call: ClientCall | null = null;
  #wake: (() => void) | null = null;
  #end: { readonly failure: unknown } | null = null;
  /** True if the request never left the client. */
  isUnsent = false;

  constructor(url: string, signal: AbortSignal | undefined) {
    this.#url = url;
    this.#signal = signal;
  }

  start(open: (events: ClientCallEvents) => ClientCall, body: Uint8Array): void {
    const signal = this.#signal;
    if (signal !== undefined) {
      if (signal.aborted) throw signal.reason;
      onAbort(signal, this);
    }
    this.#call = open(this);
    this.#call.send(body);
    this.#call.halfClose();
  }

  /** Returns null at the end of the stream. Only one call may be pending at a time. */
  async next(): Promise<Uint8Array | null> {
    for (;;) {
      const bytes = this.#buffered.shift();
      if (bytes !== undefined) {
        if (this.#buffered.length === 0) this.#call?.resumeInput();
        return bytes;
      }
      if (this.#end !== null) {
        if (this.#end.failure !== null) return Promise.reject(this.#end.failure);
        return null;
      }
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  close(): void {
    if (this.#signal !== undefined) offAbort(this.#signal, this);
    if (this.#end !== null) return;
    this.#end = { failure: null };
    this.#call?.cancel();
  }

  message(bytes: Uint8Array): void {
    this.#buffered.push(bytes);
    if (this.#buffered.length >= MAX_BUFFERED) this.#call?.pauseInput();
    this.#wake?.();
  }

  ended(status: StatusCode, message: string, origin: EndOrigin = 'handler'): void {
    this.isUnsent = origin === 'unsent';
    const isFailure = status !== Status.OK;
    this.#end ??= {
      failure: isFailure ? errorFromStatus(status, message, { endpoint: this.#url, origin }) : null,
    };
    this.#wake?.();
  }

  drained(): void {}

  aborted(reason: unknown): void {
    this.#end = { failure: reason ?? new ClientError('cancelled', 'the request was cancelled') };
    this.#call?.cancel();
    this.#wake?.();
  }
}

/**
 * Watch/Watch: one client stream over the watch room, which knows the whole protocol. Here:
 * decoding, credit, and how a stream ends. The client closing its side does not end it.
 */
import { type ServerCall, type ServerCallEvents, Status, sendFramed } from '@conclave/base';
import type { WatchStream } from '@conclave/watch';
import { DecodeError, WatchRequest } from '@conclave/wire';
import type { ApiContext } from './context.js';
import { failureOf } from './error-table.js';
import { globOf } from './key-glob.js';

export class WatchCall implements ServerCallEvents {
  readonly #call: ServerCall;
  readonly #stream: WatchStream;
  #headerMs = 0;
  #ended = false;
  #paused = false;

  constructor(api: ApiContext, call: ServerCall) {
    this.#call = call;
    const glob = globOf(call.headers.metadata);
    this.#stream = api.replica.watches.open(
      {
        send: (response, events) => this.#ended || this.#send(api, response, events),
        sendMany: (framed, count) => this.#ended || this.#sendMany(api, framed, count),
      },
      // A response is put together from its header on.
      (revision) => {
        this.#headerMs = api.replica.nowMs;
        return api.header(revision);
      },
      api.access.watchRights(call.headers),
      typeof glob === 'string' ? null : glob,
    );
    if (typeof glob === 'string') this.#end(Status.INVALID_ARGUMENT, glob);
  }

  #send(api: ApiContext, response: Uint8Array, events: number): boolean {
    const { replica, durations } = api;
    const startMs = events === 0 ? replica.nowMs : this.#headerMs;
    const goesOn = this.#call.send(response);
    durations.watchSent(events, replica.nowMs - startMs);
    return goesOn;
  }

  /** To the meter it is one response with `count` events. */
  #sendMany(api: ApiContext, framed: Uint8Array, count: number): boolean {
    const goesOn = sendFramed(this.#call, framed, count);
    api.durations.watchSent(count, api.replica.nowMs - this.#headerMs);
    return goesOn;
  }

  message(bytes: Uint8Array): void {
    if (this.#ended) return;
    let request: WatchRequest;
    try {
      request = WatchRequest.decode(bytes);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      const text = `grpc: failed to unmarshal the received message: ${error.message}`;
      return this.#end(Status.INTERNAL, text);
    }
    this.#stream.request(request);
    // Answers pile up that the client does not read: no more requests until it does.
    if (!this.#stream.accepting && !this.#paused && !this.#ended) {
      this.#paused = true;
      this.#call.pauseInput();
    }
  }

  halfClosed(): void {
    // The server keeps sending until the call is cancelled.
  }

  cancelled(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#stream.close();
  }

  drained(): void {
    if (this.#ended) return;
    this.#stream.drained();
    if (this.#paused && this.#stream.accepting) {
      this.#paused = false;
      this.#call.resumeInput();
    }
  }

  /** No leader for too long, and the client asked to be told. */
  lost(): void {
    const failure = failureOf('no-leader');
    this.#end(failure.code, failure.message);
  }

  #end(code: Parameters<ServerCall['end']>[0], message: string): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#stream.close();
    this.#call.end(code, message);
  }
}

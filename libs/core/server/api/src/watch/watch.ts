/**
 * Watch/Watch: connects one client stream to the `watch` package, which implements the protocol.
 * This file handles decoding, flow control and termination.
 */
import {
  CallerMetadata,
  RESUMABLE_WATCH,
  type ChunkedMessage,
  type ServerCall,
  Status,
  sendChunked,
  sendFramed,
} from '@conclave/base';
import type { WatchStream } from '@conclave/watch';
import { WatchRequest } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { globOf } from '../kv/key-glob.js';
import { StreamingCall } from '../call/streaming-call.js';

export class WatchCall extends StreamingCall {
  readonly #stream: WatchStream;
  #headerMs = 0;
  #paused = false;

  constructor(api: ApiContext, call: ServerCall) {
    super(api, call);
    const glob = globOf(call.headers.metadata);
    this.#stream = api.replica.watches.open(
      {
        send: (response, events) => this.isEnded || this.#send(api, response, events),
        acceptsStreamed: call.acceptsStreamed === true,
        isResumable: call.headers.metadata.has(RESUMABLE_WATCH),
        memory: call.headers.watchMemory,
        hasSpace: () => this.#resumeInput(),
        canceledByGap: (start) => this.#logGap(api, start),
        fail: (code, text) => this.end(code, text),
        sendMany: (framed, count) => this.isEnded || this.#sendMany(api, framed, count),
      },
      // The header is encoded first, so this marks the start of building a response.
      (revision) => {
        this.#headerMs = api.replica.nowMs;
        return api.header(revision);
      },
      api.access.watchPermissions(call.headers),
      typeof glob === 'string' ? null : glob,
    );
    if (typeof glob === 'string') this.end(Status.INVALID_ARGUMENT, glob);
  }

  #logGap(api: ApiContext, start: number): void {
    const { headers } = this.call;
    const caller = api.access.callerOf(headers);
    const remote = headers.metadata.get(CallerMetadata.ADDRESS) ?? headers.peer.address;
    api.gapLog.record(
      typeof caller === 'string' ? '' : caller.username,
      remote,
      start,
      api.replica.nowMs,
    );
  }

  #send(api: ApiContext, response: ChunkedMessage, events: number): boolean {
    const { replica, durations } = api;
    const startMs = events === 0 ? replica.nowMs : this.#headerMs;
    const isWritable = sendChunked(this.call, response);
    durations.watchSent(events, replica.nowMs - startMs);
    return isWritable;
  }

  /** Measured as one response with `count` events. */
  #sendMany(api: ApiContext, framed: Uint8Array, count: number): boolean {
    const isWritable = sendFramed(this.call, framed, count);
    api.durations.watchSent(count, api.replica.nowMs - this.#headerMs);
    return isWritable;
  }

  message(bytes: Uint8Array): void {
    const request = this.decode(WatchRequest, bytes);
    if (request === null) return;
    this.#stream.request(request);
    // Apply backpressure while the client is not reading its responses.
    if (!this.#stream.accepting && !this.#paused && !this.isEnded) {
      this.#paused = true;
      this.call.pauseInput();
    }
  }

  halfClosed(): void {
    // The server keeps sending until the call is cancelled.
  }

  protected release(): void {
    this.#stream.close();
  }

  drained(): void {
    if (!this.isEnded) this.#stream.drained();
  }

  #resumeInput(): void {
    if (!this.#paused || this.isEnded) return;
    this.#paused = false;
    this.call.resumeInput();
  }
}

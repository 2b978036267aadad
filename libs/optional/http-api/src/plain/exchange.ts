/** The response to one request: a single body, or a stream of events. */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { HttpOutput } from '../http-output.js';
import { type ApiError, ERROR_STATUS, isTemporary } from './api-error.js';
import { Cancellation } from './cancellation.js';
import type { PlainLimits } from './plain-limits.js';

export interface ExchangeHost {
  readonly limits: PlainLimits;
  /** Calls `exchange.flush` soon. */
  scheduleFlush(exchange: Exchange): void;
  readonly isStopping: boolean;
  /** Returns the ID of a new exchange. */
  opened(): number;
  /** Calls `exchange.tick` and `exchange.stop` from now on. */
  track(exchange: Exchange): void;
  closed(exchange: Exchange): void;
}

/** The callbacks of a request that is waiting for changes or for its client. */
export interface ExchangeListener {
  /** The client has disconnected, or the server is stopping. */
  stop(): void;
  /** The stream has credit again. */
  drained(): void;
  /** The stream has sent nothing for a heartbeat interval. */
  idle?(): void;
}

export const JSON_TYPE = 'application/json';
/** A larger body is sent in chunks, so that a stalled client is detected. */
const SINGLE_WRITE_BYTES_MAX = 64 * 1024;

export class Exchange {
  readonly id: number;
  /** Canceled when the client disconnects. */
  readonly cancellation = new Cancellation();
  /** If set, a temporary failure is an `error` event even before the stream has begun. */
  streamsOutages = false;
  readonly #response: ServerResponse;
  readonly #host: ExchangeHost;
  #listener: ExchangeListener | null = null;
  #output: HttpOutput | null = null;
  /** The events that wait for `flush`. Their buffers may be shared with other streams. */
  #pending: Buffer[] = [];
  #pendingBytes = 0;
  #isDrainWanted = false;
  #quietTicks = 0;
  #backlogTicks = 0;

  constructor(response: ServerResponse, host: ExchangeHost) {
    this.#response = response;
    this.#host = host;
    this.id = host.opened();
    response.on('close', () => {
      this.cancellation.cancel();
      this.#output?.clear();
      this.#pending = [];
      host.closed(this);
      this.stop();
    });
  }

  /** True once the client has disconnected or the server is stopping. */
  get isStopped(): boolean {
    return this.cancellation.isCanceled || this.#host.isStopping;
  }

  listen(listener: ExchangeListener | null): void {
    this.#listener = listener;
    this.#track();
  }

  stop(): void {
    this.#listener?.stop();
  }

  disconnect(): void {
    this.#response.destroy();
  }

  /** Takes ownership of `headers`. */
  respond(status: number, headers: OutgoingHttpHeaders, body?: Uint8Array | string): void {
    const response = this.#response;
    const bytes = typeof body === 'string' ? Buffer.from(body) : body;
    if (bytes !== undefined) headers['Content-Length'] = bytes.length;
    this.#writeHead(status, headers);
    if (bytes === undefined || response.req.method === 'HEAD') response.end();
    else if (bytes.length <= SINGLE_WRITE_BYTES_MAX) response.end(bytes);
    else {
      const output = this.#openOutput();
      output.push(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
      output.end();
    }
  }

  /** Responds with the error, or ends the stream with it. */
  fail(error: ApiError, headers: OutgoingHttpHeaders = {}): void {
    if (this.#response.headersSent || (this.streamsOutages && isTemporary(error))) {
      this.send(Buffer.from(`event: error\ndata: ${error.json}\n\n`));
      this.flush();
      this.#output?.end();
      return;
    }
    const status = ERROR_STATUS[error.code];
    headers['Content-Type'] = JSON_TYPE;
    // A Basic challenge would make browsers store the password, and send it for other websites.
    if (status === 401) headers['WWW-Authenticate'] = 'Bearer realm="conclave"';
    this.respond(status, headers, `${error.json}\n`);
  }

  /** Queues server-sent events. If it returns false, the caller must wait for `listener.drained`. */
  send(events: Buffer): boolean {
    if (this.#response.destroyed) return true;
    if (this.#output === null) {
      this.#writeHead(200, {
        'Content-Type': 'text/event-stream; charset=utf-8',
        'X-Accel-Buffering': 'no',
      });
      this.#openOutput();
    }
    if (this.#pending.push(events) === 1) this.#host.scheduleFlush(this);
    this.#pendingBytes += events.length;
    this.#quietTicks = 0;
    this.#isDrainWanted ||= this.#backlogBytes >= this.#host.limits.creditBytes;
    return !this.#isDrainWanted;
  }

  /** Starts to write the queued events, and returns their size. */
  flush(): number {
    const bytes = this.#pendingBytes;
    this.#pendingBytes = 0;
    for (const events of this.#pending.splice(0)) this.#output?.push(events);
    return bytes;
  }

  /** Returns the backlog if the client has not caught up since the previous tick, and otherwise 0. */
  tick(): number {
    const bytes = this.#output?.bytes ?? 0;
    if (bytes > 0) return this.#backlogTicks++ > 0 ? bytes : 0;
    if (++this.#quietTicks >= this.#host.limits.heartbeatTicks) this.#listener?.idle?.();
    return 0;
  }

  get #backlogBytes(): number {
    return this.#pendingBytes + (this.#output?.bytes ?? 0);
  }

  #writeHead(status: number, headers: OutgoingHttpHeaders): void {
    headers['Cache-Control'] = 'no-store';
    headers['X-Content-Type-Options'] = 'nosniff';
    headers['Cross-Origin-Resource-Policy'] = 'same-origin';
    this.#response.writeHead(status, headers);
  }

  #track(): void {
    if (!this.cancellation.isCanceled) this.#host.track(this);
  }

  #openOutput(): HttpOutput {
    this.#track();
    const { stalledMs } = this.#host.limits;
    return (this.#output = new HttpOutput(this.#response, stalledMs, () => this.#onFlushed()));
  }

  #onFlushed(): void {
    if (this.#output?.bytes === 0) this.#backlogTicks = 0;
    if (!this.#isDrainWanted || this.#backlogBytes > this.#host.limits.creditBytes / 2) return;
    this.#isDrainWanted = false;
    this.#listener?.drained();
  }
}

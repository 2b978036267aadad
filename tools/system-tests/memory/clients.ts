/** The clients of the load, and the classification of their results. No request is retried. */
import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { type ClientHttp2Session, type IncomingHttpHeaders, connect } from 'node:http2';
import { text } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { type Metadata, STATUS_NAMES } from '@conclave/base';
import { GrpcCallError, GrpcChannel } from '@conclave/grpc-client';
import { Client, ClientError } from '@conclave/sdk';
import { type MethodDescriptor, WatchCreateRequest, WatchService } from '@conclave/wire';
import { messageOf } from '../../command.js';

const DEADLINE_MS = 20_000;
/** A slow reader waits this long before it reads. */
export const SLOW_READER_MS = 3_000;
/** Small enough that a response to a slow reader stays in the server. */
const SLOW_WINDOW_BYTES = 16 * 1024;
const WINDOW_BYTES = 2 ** 20;

const TIMEOUT = new RegExp(
  '^(DeadlineExceeded|SDK timeout|HTTP 408)|request timed out|context deadline exceeded|' +
    // The gateway has repeated a v2 write after a timeout, and a session stores no response above 16 KiB.
    '"errorCode":300.*its response is no longer cached',
);
/** A lost connection is not a refusal, because the client cannot tell whether a write was applied. */
const REFUSAL = new RegExp(
  '^(ResourceExhausted|SDK resource-exhausted|HTTP 429)|etcdserver: too many requests|' +
    'too many large responses|too many password checks|too little memory to delete|' +
    'no memory for more watches|ended the stream to free memory|' +
    // A server closes a new connection in an overload, or if this process is late. Nothing has been sent.
    '^SDK unavailable: dial |' +
    // The events of v2 writes must fit into memory.
    '"errorCode":300.*request is too large|POST too large',
);

function describe(error: unknown): string {
  if (error instanceof GrpcCallError) return `${STATUS_NAMES[error.code]}: ${error.message}`;
  if (error instanceof ClientError) return `SDK ${error.code}: ${error.message}`;
  return messageOf(error);
}

export class Results {
  readonly counts = { ok: 0, refused: 0, 'timed out': 0, failed: 0 };
  /** The distinct errors that are neither a refusal nor a timeout. */
  readonly failures = new Set<string>();

  /** Counts the result of a request, and returns whether it succeeded. */
  async count(response: Promise<unknown>): Promise<boolean> {
    try {
      await response;
      this.counts.ok++;
      return true;
    } catch (error) {
      const reason = describe(error);
      if (TIMEOUT.test(reason)) this.counts['timed out']++;
      else if (REFUSAL.test(reason)) this.counts.refused++;
      else {
        this.counts.failed++;
        this.failures.add(reason.slice(0, 200));
      }
      return false;
    }
  }
}

/** Runs an HTTP exchange, which must end when the signal aborts. */
async function withDeadline(
  deadlineMs: number,
  exchange: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const signal = AbortSignal.timeout(deadlineMs);
  await exchange(signal).catch((error: unknown) => {
    throw signal.aborted ? new Error('DeadlineExceeded') : error;
  });
}

const ignore = (): void => undefined;

const encode = <Q>({ request }: MethodDescriptor<Q, unknown>, fields: Partial<Q>): Uint8Array =>
  request.encode(request.create(fields));

/** One client. Each of its transports has its own connection, which opens on first use. */
export class LoadClient {
  readonly grpc: GrpcChannel;
  readonly #agent = new Agent({ keepAlive: true });
  #sdk: Client | undefined;
  #session: ClientHttp2Session | undefined;

  constructor(
    readonly url: string,
    readonly deadlineMs = DEADLINE_MS,
  ) {
    this.grpc = new GrpcChannel(url, { connectTimeoutMs: deadlineMs });
  }

  async call<Q, R>(
    method: MethodDescriptor<Q, R>,
    fields: Partial<Q>,
    metadata: Metadata = new Map(),
  ): Promise<R> {
    const options = { metadata, timeoutMs: this.deadlineMs };
    const response = await this.grpc.unary(method.path, encode(method, fields), options);
    return method.response.decode(response);
  }

  websocket<Q, R>(method: MethodDescriptor<Q, R>, fields: Partial<Q>): Promise<R> {
    this.#sdk ??= new Client({
      endpoints: this.url.replace('http', 'ws'),
      timeoutMs: this.deadlineMs,
      dialTimeoutMs: this.deadlineMs,
      maxAttemptsPerEndpoint: 1,
    });
    return this.#sdk.request(method, fields);
  }

  /** Sends an HTTP/1.1 request, and discards the body of a successful response. */
  http(
    method: string,
    path: string,
    body: Uint8Array | string = '',
    given: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    const isForm = path.startsWith('/v2/');
    const headers = isForm ? { 'content-type': 'application/x-www-form-urlencoded' } : given;
    return withDeadline(this.deadlineMs, async (signal) => {
      const sent = request(this.url + path, { method, headers, signal, agent: this.#agent });
      // A refusal can arrive before the body has been sent, and the rest of it can then fail.
      sent.on('socket', (socket) => socket.off('error', ignore).on('error', ignore));
      sent.on('error', ignore).end(body);
      const [response] = (await once(sent, 'response')) as [IncomingMessage];
      const { statusCode = 0 } = response;
      if (statusCode >= 300) throw new Error(`HTTP ${statusCode}: ${await text(response)}`);
      await finished(response.resume());
    });
  }

  /** Calls a gRPC method and discards the response. All downloads of a client must have one speed. */
  download<Q>(
    method: MethodDescriptor<Q, unknown>,
    fields: Partial<Q>,
    speed: 'fast' | 'slow',
  ): Promise<void> {
    const settings = { initialWindowSize: speed === 'slow' ? SLOW_WINDOW_BYTES : WINDOW_BYTES };
    const session = (this.#session ??= connect(this.url, { settings }).on('error', ignore));
    const frame = Buffer.concat([Buffer.alloc(5), encode(method, fields)]);
    frame.writeUInt32BE(frame.length - 5, 1);
    const headers = { ':method': 'POST', ':path': method.path, 'content-type': 'application/grpc' };
    // A gateway gives a call without a deadline only 7 seconds to begin its response.
    const timeout = this.deadlineMs > DEADLINE_MS && { 'grpc-timeout': `${this.deadlineMs}m` };
    return withDeadline(this.deadlineMs, async (signal) => {
      const stream = session.request({ ...headers, ...timeout, te: 'trailers' }, { signal });
      let last: IncomingHttpHeaders = {};
      for (const event of ['response', 'trailers']) stream.on(event, (found) => (last = found));
      const read = pause(speed === 'slow' ? SLOW_READER_MS : 0).then(() => stream.resume());
      await Promise.all([finished(stream.end(frame)), read]);
      if (last['grpc-status'] === '0') return;
      const status = STATUS_NAMES[Number(last['grpc-status'])] ?? 'no status';
      throw new Error(`${status}: ${decodeURIComponent(String(last['grpc-message']))}`);
    });
  }

  /**
   * Creates watchers on a new stream, which stays open. It waits for `delayMs` before it reads, and
   * resolves once they exist and have received this many events in total.
   */
  async watch(
    watchers: readonly Partial<WatchCreateRequest>[],
    { events = 0, delayMs = 0, metadata = new Map() as Metadata } = {},
  ): Promise<void> {
    const { path, response } = WatchService.watch;
    const timeout = events > 0 ? { timeoutMs: this.deadlineMs } : {};
    const stream = this.grpc.stream(path, { metadata, ...timeout });
    for (const fields of watchers) {
      const createRequest = WatchCreateRequest.create(fields);
      const requestUnion = { $case: 'createRequest' as const, createRequest };
      await stream.send(encode(WatchService.watch, { requestUnion }));
    }
    await pause(delayMs);
    for (let missing = watchers.length + events; missing > 0;) {
      const { value } = await stream.next();
      if (value === undefined) throw new Error('the watch stream ended');
      const received = response.decode(value);
      if (received.canceled) throw new Error(`a watch was canceled: ${received.cancelReason}`);
      missing -= Number(received.created) + received.events.length;
    }
  }

  close(): void {
    this.grpc.close();
    this.#agent.destroy();
    this.#session?.destroy();
    void this.#sdk?.close();
  }
}

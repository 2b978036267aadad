/**
 * A call with one request and a stream of responses. It is retried until the client has received a
 * response. After that, only a RangeStream can continue on another member.
 */
import {
  type EndOrigin,
  ChunkedMessage,
  RESUMABLE,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  sendChunked,
} from '@conclave/base';
import { KvService } from '@conclave/wire';
import type { RouterContext } from '../context.js';
import type { Attempt } from './attempt.js';
import { RangeStreamCursor } from './range-stream-cursor.js';
import { type CallRoute, RetryingCall } from './retrying-call.js';

export class RoutedServerStream extends RetryingCall implements ServerCallEvents {
  readonly #client: ServerCall;
  #isStarted = false;
  /** Set for a RangeStream. */
  #cursor: RangeStreamCursor | null = null;
  /** The attempt that was paused because the client is out of flow-control credit. */
  #paused: Attempt | null = null;

  constructor(context: RouterContext, route: CallRoute, client: ServerCall) {
    const isRange = route.method === KvService.rangeStream.path;
    const metadata = isRange ? new Map(route.metadata).set(RESUMABLE, '') : route.metadata;
    super(context, { ...route, metadata });
    this.#client = client;
  }

  message(request: Uint8Array): void {
    if (this.#isStarted || this.isFinished) return;
    this.#isStarted = true;
    const { method, timeoutMs } = this.#client.headers;
    if (method === KvService.rangeStream.path) this.#cursor = new RangeStreamCursor(request);
    this.start(request, timeoutMs);
  }

  halfClosed(): void {
    if (!this.#isStarted)
      this.finish(Status.INTERNAL, 'the request stream ended without a message');
  }

  cancelled(): void {
    this.cancel();
  }

  drained(): void {
    const attempt = this.#paused;
    this.#paused = null;
    if (attempt?.owner === this) attempt.resumeInput();
  }

  override attemptEnded(attempt: Attempt, code: StatusCode, text: string, origin: EndOrigin): void {
    // Once the client has the last message, a lost link is not an error.
    if (this.#cursor?.isComplete === true) super.attemptEnded(attempt, Status.OK, '', 'handler');
    else super.attemptEnded(attempt, code, text, origin);
  }

  protected override get canResume(): boolean {
    return this.#cursor?.canResume === true;
  }

  protected override nextRequest(original: Uint8Array): Uint8Array {
    return this.#cursor?.nextRequest() ?? original;
  }

  protected deliver(attempt: Attempt, response: Uint8Array | ChunkedMessage): void {
    let message = response;
    if (this.#cursor !== null) {
      message = this.#cursor.advance(message instanceof ChunkedMessage ? message.join() : message);
      this.context.floor.record(attempt.entry, this.#cursor.revision);
    }
    // The timeout applies only while the call waits for a first response or for another member.
    if (!this.hasResponded) this.context.timers.clear(this);
    const client = this.#client;
    const hasCredit =
      message instanceof ChunkedMessage ? sendChunked(client, message) : client.send(message);
    if (hasCredit || attempt.owner !== this) return;
    this.#paused = attempt;
    attempt.pauseInput();
  }

  protected end(code: StatusCode, text: string): void {
    this.#client.end(code, text);
  }
}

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
import {
  KvService,
  RangeRequest,
  type RangeResponse,
  RangeStreamResponse,
  FieldScanner,
} from '@conclave/wire';
import type { RouterContext } from '../context.js';
import type { Attempt } from './attempt.js';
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

/** Field numbers in RangeStreamResponse, RangeResponse and KeyValue. */
const RANGE_RESPONSE = 1;
const READ_REVISION = 20_001;
const HEADER = 1;
const KVS = 2;
const KEY = 1;

/**
 * Tracks the position of a client in a RangeStream. Another member can then continue after the last
 * key, at the revision that the first message reported.
 */
class RangeStreamCursor {
  readonly #request: Uint8Array;
  #revision = 0;
  #lastKey: Uint8Array | null = null;
  #rows = 0;
  /** The rows that earlier members sent, which the current member does not count. */
  #rowsBefore = 0;
  #isComplete = false;

  constructor(request: Uint8Array) {
    this.#request = request;
  }

  /** The revision of the read, or 0 if it is unknown. */
  get revision(): number {
    return this.#revision;
  }

  get canResume(): boolean {
    return this.#revision > 0 && this.#lastKey !== null;
  }

  /** True once the client has received the last message. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** Returns the request for the next member. */
  nextRequest(): Uint8Array {
    if (!this.canResume) return this.#request;
    this.#rowsBefore = this.#rows;
    const request = RangeRequest.decode(this.#request);
    const last = this.#lastKey as Uint8Array;
    request.key = new Uint8Array(last.length + 1);
    request.key.set(last);
    request.revision = this.#revision;
    if (request.limit > 0) request.limit -= this.#rows;
    return RangeRequest.encode(request);
  }

  /** Records a message from the member, and returns the message for the client. */
  advance(bytes: Uint8Array): Uint8Array {
    const message = new FieldScanner(bytes);
    let forwarded = bytes;
    while (message.next()) {
      if (message.field === RANGE_RESPONSE) this.#read(bytes, message.lo, message.hi);
      else if (message.field === READ_REVISION) {
        this.#revision = message.value;
        forwarded = bytes.subarray(0, message.tagAt);
      }
    }
    return this.#isComplete && this.#rowsBefore > 0 ? this.#withTotalCount(forwarded) : forwarded;
  }

  #read(bytes: Uint8Array, lo: number, hi: number): void {
    const response = new FieldScanner(bytes, lo, hi);
    while (response.next()) {
      if (response.field === HEADER) this.#isComplete = true;
      if (response.field !== KVS) continue;
      this.#rows++;
      const kv = new FieldScanner(bytes, response.lo, response.hi);
      if (kv.next() && kv.field === KEY) this.#lastKey = bytes.subarray(kv.lo, kv.hi);
    }
  }

  /** Adds the rows from earlier members to the count in the last message. */
  #withTotalCount(bytes: Uint8Array): Uint8Array {
    const message = RangeStreamResponse.decode(bytes);
    const response = message.rangeResponse as RangeResponse;
    const rangeResponse = { ...response, count: response.count + this.#rowsBefore };
    return RangeStreamResponse.encode({ ...message, rangeResponse });
  }
}

/** A unary call that the router sends to members until one of them responds. */
import {
  ChunkedMessage,
  type EndOrigin,
  type FragmentFlow,
  Status,
  type StatusCode,
  type StreamedMessage,
  type UnaryResponder,
  type UnaryServerCall,
} from '@conclave/base';
import { RESPONSE_MEMORY_EXHAUSTED } from '@conclave/memory';
import { KvService } from '@conclave/wire';
import type { RouterContext } from '../context.js';
import { responseRevision } from '../protobuf/scanner.js';
import type { Attempt } from './attempt.js';
import { atRevision } from './methods.js';
import { type RelayOwner, ResponseRelay } from './response-relay.js';
import { type CallRoute, RetryingCall } from './retrying-call.js';

export class RoutedUnaryCall extends RetryingCall implements UnaryServerCall, RelayOwner {
  readonly callId: number;
  readonly requestBytes: number;
  readonly #responder: UnaryResponder;
  readonly #method: string;
  #response: Uint8Array | ChunkedMessage | null = null;
  /** Set once a streamed response has begun to arrive. */
  #relay: ResponseRelay | null = null;
  /** The revision in the header of that response. */
  #revision = 0;
  /** The stream whose first fragment is being passed to `deliver`. */
  #stream: { readonly length: number; readonly flow: FragmentFlow } | null = null;

  constructor(
    context: RouterContext,
    route: CallRoute,
    responder: UnaryResponder,
    callId: number,
    requestBytes: number,
  ) {
    super(context, route);
    this.#responder = responder;
    this.#method = route.method;
    this.callId = callId;
    this.requestBytes = requestBytes;
  }

  streamStarted(
    attempt: Attempt,
    length: number,
    flow: FragmentFlow,
  ): (fragment: Uint8Array) => void {
    let isFirst = true;
    return (fragment) => {
      if (attempt.owner !== this) return;
      this.extendTimeout();
      if (!isFirst) return this.#relay?.receive(fragment);
      isFirst = false;
      this.#stream = { length, flow };
      this.responded(attempt, fragment);
      // `deliver` did not run if the member is lagging. Its response must not continue.
      if (this.#stream !== null) attempt.cancel();
      this.#stream = null;
      this.hasResponded = this.#relay?.isStarted === true;
    };
  }

  protected deliver(_attempt: Attempt, response: Uint8Array | ChunkedMessage): void {
    const stream = this.#stream;
    this.#stream = null;
    if (this.#relay?.isStarted === true) {
      // The member may send the repeated response as one message.
      const bytes = response instanceof ChunkedMessage ? response.join() : response;
      this.context.timers.clear(this);
      return this.#relay.receiveFrom(stream?.flow ?? null, bytes, stream?.length ?? bytes.length);
    }
    if (stream !== null)
      return this.#startRelay(response as Uint8Array, stream.length, stream.flow);
    this.succeed(response);
  }

  succeed(response: Uint8Array | ChunkedMessage): void {
    this.#response = response;
    this.finish(Status.OK, '');
  }

  #startRelay(first: Uint8Array, length: number, flow: FragmentFlow): void {
    const relay = new ResponseRelay(this.context.responses, this, first, length);
    this.#relay = relay;
    this.#revision = responseRevision(this.#method, first);
    relay.receiveFrom(flow, first, length);
    relay.start();
  }

  relayStarted(message: StreamedMessage): void {
    this.hasResponded = true;
    // From now on, the timeout applies only while the call waits for another member.
    this.context.timers.clear(this);
    this.#responder.onResponse(this, message);
  }

  relayCompleted(): void {
    this.finish(Status.OK, '');
  }

  relayFailed(code: StatusCode, text: string): void {
    this.finish(code, text);
  }

  protected override get canResume(): boolean {
    return this.#revision > 0;
  }

  protected override nextRequest(original: Uint8Array): Uint8Array {
    this.#dropUnstartedRelay();
    const isResumed = this.#relay !== null && this.#method === KvService.range.path;
    return isResumed ? atRevision(original, this.#revision) : original;
  }

  override attemptEnded(attempt: Attempt, code: StatusCode, text: string, origin: EndOrigin): void {
    // A complete response that is waiting for memory needs no member.
    if (this.#relay?.isComplete === true) return;
    this.#dropUnstartedRelay();
    // The member evicted this call because the client is not reading, so a retry would stall too.
    if (this.#relay !== null && text === RESPONSE_MEMORY_EXHAUSTED) this.finish(code, text);
    else super.attemptEnded(attempt, code, text, origin);
  }

  /** The client has received nothing, so the next attempt starts over. */
  #dropUnstartedRelay(): void {
    if (this.#relay === null || this.#relay.isStarted) return;
    this.#relay.abort(Status.CANCELLED, '');
    this.#relay = null;
  }

  override cancel(): void {
    this.#relay?.abort(Status.CANCELLED, '');
    super.cancel();
  }

  protected end(code: StatusCode, text: string): void {
    const relay = this.#relay;
    relay?.abort(code, text);
    if (relay?.isStarted === true) return;
    if (this.#response === null) this.#responder.onError(this, code, text);
    else this.#responder.onResponse(this, this.#response);
  }
}

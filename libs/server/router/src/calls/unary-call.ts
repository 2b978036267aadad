/** A unary call that the router sends to members until one of them responds. */
import {
  type ChunkedMessage,
  Status,
  type StatusCode,
  type UnaryResponder,
  type UnaryServerCall,
} from '@conclave/base';
import type { RouterContext } from '../context.js';
import type { Attempt } from './attempt.js';
import { type CallRoute, RetryingCall } from './retrying-call.js';

export class RoutedUnaryCall extends RetryingCall implements UnaryServerCall {
  readonly callId: number;
  readonly requestBytes: number;
  readonly #responder: UnaryResponder;
  #response: Uint8Array | ChunkedMessage | null = null;

  constructor(
    context: RouterContext,
    route: CallRoute,
    responder: UnaryResponder,
    callId: number,
    requestBytes: number,
  ) {
    super(context, route);
    this.#responder = responder;
    this.callId = callId;
    this.requestBytes = requestBytes;
  }

  protected deliver(_attempt: Attempt, response: Uint8Array | ChunkedMessage): void {
    this.#response = response;
    this.finish(Status.OK, '');
  }

  protected end(code: StatusCode, text: string): void {
    if (this.#response === null) this.#responder.onError(this, code, text);
    else this.#responder.onResponse(this, this.#response);
  }
}

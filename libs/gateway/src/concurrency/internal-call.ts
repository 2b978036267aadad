/** A unary call that the router makes by itself, on behalf of a client. */
import {
  ChunkedMessage,
  type StatusCode,
  StreamedMessage,
  URGENT,
  type UnaryResponder,
} from '@conclave/base';
import { KvService, type MethodDescriptor, type MethodRule } from '@conclave/wire';
import { methodRule } from '../calls/methods.js';
import type { CallRoute } from '../calls/retrying-call.js';
import { RoutedUnaryCall } from '../calls/unary-call.js';
import type { CallRejection, RouterContext } from '../context.js';

/** The client on whose behalf calls are made. */
export type CallOrigin = Pick<CallRoute, 'metadata' | 'address' | 'trace' | 'requiresLeader'>;

/**
 * Uses the retries and the default timeout of a client's call. Returns null if it is rejected. For
 * `onOverdue`, see `RetryingCall`.
 */
export function callInternally<Request, Response>(
  context: RouterContext,
  origin: CallOrigin,
  method: MethodDescriptor<Request, Response>,
  request: Request,
  done: (response: Response) => void,
  failed: (failure: CallRejection) => void,
  onOverdue: (() => void) | null = null,
): { cancel(): void } | null {
  const rejection = context.admit(origin.requiresLeader === true);
  if (rejection !== null) {
    failed(rejection);
    return null;
  }
  const decode = (bytes: Uint8Array): void => done(method.response.decode(bytes));
  const fail = (code: StatusCode, text: string): void => failed({ code, text });
  const responder: UnaryResponder = {
    onResponse: (_call, message) => {
      if (message instanceof StreamedMessage) message.collect(decode, fail);
      else decode(message instanceof ChunkedMessage ? message.join() : message);
    },
    onError: (_call, code, text) => fail(code, text),
  };
  const route = { ...origin, method: method.path, rule: methodRule(method.path) as MethodRule };
  // One rejected read would fail all the waiters of a lock.
  if (method.path === KvService.range.path)
    route.metadata = new Map(origin.metadata).set(URGENT, 'true');
  const bytes = method.request.encode(request);
  const call = new RoutedUnaryCall(context, route, responder, 0, bytes.length);
  call.onOverdue = onOverdue;
  call.start(bytes, null);
  return call;
}

/** The Quota service. */
import type { UnaryCall } from '../call/unary-call.js';
import type { ApiContext } from '../context.js';

export function quotaUnsupported(_api: ApiContext, call: UnaryCall): void {
  call.fail('unknown-request');
}

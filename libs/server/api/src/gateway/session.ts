/** Opens and closes, through the log, the sessions that make retried writes idempotent. */
import { EMPTY_BYTES } from '@conclave/base';
import { RequestField, SessionClose, SessionOpen } from '@conclave/wire';
import { type ApiContext, bareProposal } from '../context.js';
import type { UnaryCall } from '../call/unary-call.js';

export function sessionOpen(api: ApiContext, call: UnaryCall): void {
  const { session } = call.scope;
  if (session === null || session === 0n) return call.fail('bad-session');
  propose(api, call, RequestField.SESSION_OPEN, SessionOpen.encode({ session }));
}

export function sessionClose(api: ApiContext, call: UnaryCall): void {
  const { session } = call.scope;
  if (session === null || session === 0n) return call.fail('bad-session');
  propose(api, call, RequestField.SESSION_CLOSE, SessionClose.encode({ session }));
}

function propose(api: ApiContext, call: UnaryCall, field: number, body: Uint8Array): void {
  call.hold(() =>
    api.replica.propose(bareProposal(field, body), api.requestTimeoutMs, (result) => {
      api.settle(call, result, () => call.reply(EMPTY_BYTES));
    }),
  );
}

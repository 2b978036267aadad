/** Opens and closes, through the log, the sessions that make retried writes idempotent. */
import { EMPTY_BYTES } from '@conclave/base';
import { type Codec, RequestField, SessionClose, SessionOpen } from '@conclave/wire';
import { type UnaryMethod, bareProposal } from '../context.js';

export const sessionOpen = change(RequestField.SESSION_OPEN, SessionOpen);
export const sessionClose = change(RequestField.SESSION_CLOSE, SessionClose);

function change(field: number, codec: Codec<{ session: bigint }>): UnaryMethod {
  return (api, call) => {
    const { session } = call.scope;
    if (session === null || session === 0n) return call.fail('bad-session');
    const body = codec.encode({ session });
    call.hold(() =>
      api.replica.propose(bareProposal(field, body), api.requestTimeoutMs, (result) => {
        api.settle(call, result, () => call.reply(EMPTY_BYTES));
      }),
    );
  };
}

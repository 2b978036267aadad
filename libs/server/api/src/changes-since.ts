/** What changed behind a revision, for gateways: they keep answers, and one such call vouches for many. */
import { EMPTY_BYTES } from '@conclave/base';
import { ChangesSinceRequest, ChangesSinceResponse } from '@conclave/wire';
import type { ApiContext } from './context.js';
import type { UnaryCall } from './unary.js';

export function changesSince(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { revision } = ChangesSinceRequest.decode(body);
  api.linearizable(call, () => {
    const { importPhase, store } = api.replica.machine;
    // A further import may begin in place of this one, and come to the same revision with other keys.
    const isOpen = !api.access.isOn && importPhase === 'none';
    const keys = isOpen ? store.changedSince(revision) : null;
    const told = { isOpen, isComplete: keys !== null, keys: keys ?? EMPTY_BYTES };
    api.reply(call, ChangesSinceResponse.encode({ header: null, ...told }));
  });
}

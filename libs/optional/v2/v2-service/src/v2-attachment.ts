import { implement } from '@conclave/api';
import type { MemberAttachment } from '@conclave/member';
import { type LeaderTask, type ReplicaView, memberProposal } from '@conclave/replica';
import { RequestField, V2Request, V2Service } from '@conclave/wire';
import { V2WaitCall, doV2, nowNs, v2Stats } from './methods.js';
import { v2StoreOf } from './v2-keys.js';
import { V2Times } from './v2-times.js';

/** The V2 service and the expiry of its keys. The member's state machine must have `V2Keys`. */
export function v2Attachment(replica: ReplicaView): MemberAttachment {
  const times = new V2Times(replica);
  const methods = implement(V2Service, {
    do: (api, call, body) => doV2(api, call, body, times),
    wait: { stream: V2WaitCall },
    stats: (api, call, body) => v2Stats(api, call, body, times),
  });
  return { methods, leaderTask: expiry(replica) };
}

/** Proposes etcd's SYNC, but only when a key is due, so that an idle cluster writes nothing. */
function expiry(replica: ReplicaView): LeaderTask {
  const store = v2StoreOf(replica.machine);
  let isInFlight = false;
  return function expire(propose) {
    if (isInFlight) return;
    const time = nowNs(replica);
    if (store.tree.due(time) === null) return;
    isInFlight = true;
    const body = V2Request.encode(V2Request.create({ method: 'SYNC', time }));
    propose(memberProposal(RequestField.V2, body), (result) => {
      isInFlight = false;
      // One entry expires a limited number of keys, so more may be due.
      if (result.ok && result.result.ok) expire(propose);
    });
  };
}

/** Maintenance.MoveLeader where nobody knows who leads: etcd answers it at the leader alone. */
import { MaintenanceService } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { moveLeader } from '../maintenance.js';
import type { UnaryCall } from '../unary.js';
import { atMember } from './ask-member.js';

export function moveLeaderFromAnywhere(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { leaderId } = api.replica;
  if (leaderId === 0n) return call.fail('no-leader');
  // By etcd's name for it, which a leader of an older release knows, too.
  const { path: method } = MaintenanceService.moveLeader;
  atMember(api, call, leaderId, body, () => moveLeader(api, call, body), { method });
}

/** MoveLeader for clients that do not know the leader. etcd's method works only on the leader. */
import { MaintenanceService } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { moveLeader } from '../maintenance/maintenance.js';
import type { UnaryCall } from '../call/unary-call.js';
import { serveAtMember } from '../forwarding/to-member.js';

export function moveLeaderFromAnywhere(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { leaderId } = api.replica;
  if (leaderId === 0n) return call.fail('no-leader');
  // Uses etcd's method, which leaders of older releases also implement.
  const { path: method } = MaintenanceService.moveLeader;
  serveAtMember(api, call, leaderId, body, () => moveLeader(api, call, body), { method });
}

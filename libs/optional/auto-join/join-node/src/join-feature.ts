import type { Socket } from 'node:net';
import { attachAutoJoin } from '@conclave/admission';
import {
  type AssembledNode,
  type NodeAttachment,
  acceptsOwnProof,
  joinHttp,
  joinTransport,
} from '@conclave/node';
import type { JoinRequest } from '@conclave/recovery';

export function attachJoining(node: AssembledNode): NodeAttachment {
  const { config, member, opened } = node;
  if (config.autoJoin === null) return {};
  const autoJoin = attachAutoJoin(member, {
    ...config.autoJoin,
    token: config.joinToken,
    transport: joinTransport(node.peerTls, node.addresses),
    store: opened.home.joinFile,
  });
  const handle = autoJoin.handle.bind(autoJoin);
  return {
    collectMetrics() {
      const isBlocked = node.proof.isRequired() && !acceptsOwnProof(config, node.peerTls);
      node.telemetry.gauge('conclave_server_auto_join_blocked', Number(isBlocked));
    },
    peerRoutes: (next) =>
      joinHttp(config, node.addresses, handle, next, (...request) => checkProof(node, ...request)),
  };
}

/** An initial member that starts late needs the status, which has the decision to bootstrap. */
function checkProof(
  { proof, opened }: AssembledNode,
  socket: Socket,
  { type }: JoinRequest,
): string | null {
  if (!proof.isRequired() || proof.isGivenBy(socket)) return null;
  // Running members send this, so it is no sign of a refused join.
  if (type === 'announce') return 'it requires a server certificate';
  const { members } = opened.machine;
  const isForming =
    members.length === 0 || members.some((one) => one.incarnation === 0n && !one.isLearner);
  return type === 'status' && isForming ? null : proof.refuse('a member that joins automatically');
}

/** Connects the publisher of the discovery token to the member. */
import { type Probe, hexId } from '@conclave/base';
import { type ClusterMembership, MembershipPublisher } from '@conclave/discovery';
import type { Replica } from '@conclave/replica';
import { clusterId } from '@conclave/storage';
import type { Bootstrap } from '../config/bootstrap-config.js';
import { tokenClient, usesToken } from './token-client.js';

const READ_TIMEOUT_MS = 5_000;

/** Returns null if the member has no discovery token. */
export function startDiscoveryPublisher(
  bootstrap: Bootstrap,
  replica: Replica,
  probe: Probe,
): MembershipPublisher | null {
  if (!usesToken(bootstrap)) return null;
  return new MembershipPublisher({
    clock: replica.clock,
    probe,
    connect: () => tokenClient(bootstrap),
    leadership: () =>
      replica.isLeader ? { term: replica.term, members: replica.machine.members } : null,
    readMembership: () =>
      new Promise((resolve) => {
        replica.linearizableRead(READ_TIMEOUT_MS, (failure) => {
          resolve(failure === null ? membershipOf(replica) : null);
        });
      }),
    clusterIdOf: (ids) => hexId(clusterId(ids.map((id) => BigInt(`0x${id}`)))),
  });
}

function membershipOf(replica: Replica): ClusterMembership {
  const members = replica.machine.members.map((member) => ({
    id: hexId(member.id),
    name: member.name,
    peerURLs: member.peerURLs,
    clientURLs: member.clientURLs,
    isLearner: member.isLearner,
    incarnation: hexId(member.incarnation),
  }));
  return { clusterId: hexId(replica.clusterId), members };
}

/** What a running member does for discovery. */
import { type Probe, hexId } from '@conclave/base';
import type { AssembledNode, NodeAttachment } from '@conclave/node';
import type { Replica } from '@conclave/replica';
import { clusterId } from '@conclave/storage';
import { MembershipPublisher, combinedStatus } from '../client/membership-publisher.js';
import type { ClusterMembership } from '../published-cluster.js';
import { type TokenBootstrap, servicesOf, tokenClient, usesToken } from './token-access.js';

const READ_TIMEOUT_MS = 5_000;

/** If the member has a discovery token, the leader publishes the membership to it. */
export function attachDiscovery({
  config,
  member: { replica },
  telemetry,
}: AssembledNode): NodeAttachment {
  const { bootstrap } = config;
  let publishers: readonly MembershipPublisher[] = [];
  return {
    serving() {
      if (!usesToken(bootstrap)) return;
      publishers = servicesOf(bootstrap).map((one) => startPublisher(one, replica, telemetry));
      replica.onLeaderChange(() => publishers.forEach((one) => one.leaderChanged()));
    },
    collectMetrics() {
      const idle = { static: 'unused', srv: 'dns', v2: 'follower', v3: 'follower' } as const;
      const status = combinedStatus(publishers.map((one) => one.status)) ?? {
        state: idle[bootstrap.type],
      };
      const { cause = '', sinceMs = 0 } = status.state === 'failing' ? status : {};
      telemetry.clear('conclave_server_discovery_state');
      telemetry.gauge('conclave_server_discovery_state', 1, { cause, state: status.state });
      telemetry.gauge(
        'conclave_server_discovery_failing_since_seconds',
        Math.floor(sinceMs / 1_000),
      );
    },
    beginShutdown() {
      for (const publisher of publishers) publisher.close();
    },
  };
}

function startPublisher(
  bootstrap: TokenBootstrap,
  replica: Replica,
  probe: Probe,
): MembershipPublisher {
  return new MembershipPublisher({
    clock: replica.clock,
    probe,
    connect: () => tokenClient(bootstrap),
    leadership: () =>
      replica.isLeader
        ? {
            term: replica.term,
            origin: replica.machine.timeline.origin,
            members: replica.machine.members,
          }
        : null,
    leaderlessMembership: () => {
      // A member that has never run in its cluster, or has been removed, does not speak for it.
      const self = replica.machine.members.find(({ id }) => id === replica.memberId);
      const hasRun = self !== undefined && self.clientURLs.length > 0;
      return hasRun && replica.leaderId === 0n ? membershipOf(replica) : null;
    },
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
  const origin = replica.machine.timeline.origin.toString(16);
  return { clusterId: hexId(replica.clusterId), origin, members };
}

import type { ClusterFacts, Finding } from './facts.js';

const CONFLICT = 'conclave_server_discovery_token_conflict';

export function checkDiscovery({ members }: ClusterFacts): readonly Finding[] {
  if (!members.some(({ metrics }) => metrics?.value(CONFLICT))) return [];
  return [
    {
      level: 'warning',
      code: 'token-conflict',
      what: "another cluster has published to this cluster's discovery token",
      why: 'new members and gateways find the other cluster, which may have different data',
      cure: 'show its members: curl DISCOVERY_SERVICE/v1/clusters/TOKEN; once it is stopped, delete the key _config/cluster of the token',
    },
  ];
}

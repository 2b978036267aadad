import { discoveryState, discoveryText, hasTokenConflict } from './discovery-state.js';
import { type ClusterFacts, type Finding } from './facts.js';
import { plural } from './wording.js';

/** A restart of the discovery service is not a problem. */
const FAILING_MS = 60_000;
const IMPACT =
  'clients are not affected, but new members and gateways may not find the cluster, and the token may expire';

export function checkDiscovery(facts: ClusterFacts): readonly Finding[] {
  return [...checkConflict(facts), ...checkPublication(facts)];
}

function checkPublication({ members, nowMs }: ClusterFacts): readonly Finding[] {
  const found = discoveryState(members);
  const agoText = (ms: number): string =>
    `${plural(Math.round((nowMs - ms) / 60_000), 'minute')} ago`;
  const common = { what: `discovery: ${discoveryText(found, agoText)}`, why: IMPACT };
  if (found.state === 'unpublished') {
    const cure = `restart ${found.leader} with the discovery flags of the other members, or remove the flags from all members`;
    return [{ level: 'note', code: 'discovery-unpublished', ...common, cure }];
  }
  if (found.state !== 'failing' || found.cause === 'conflict') return [];
  if (nowMs - (found.sinceMs ?? 0) < FAILING_MS) return [];
  const cure = `read the error and the advice after "failed to publish the membership" in the log of ${found.leader}; if the service is no longer used, remove the discovery flags from all members`;
  return [{ level: 'warning', code: 'discovery-failing', ...common, cure }];
}

function checkConflict({ members }: ClusterFacts): readonly Finding[] {
  if (!members.some(hasTokenConflict)) return [];
  return [
    {
      level: 'warning',
      code: 'token-conflict',
      what: "another cluster has published to this cluster's discovery token",
      why: 'new members and gateways find the other cluster, which may have different data',
      cure: 'show its members: curl DISCOVERY_SERVICE/v1/clusters/TOKEN; once it is stopped, delete the key _config/cluster of the token: curl -X DELETE DISCOVERY_URL/_config/cluster',
    },
  ];
}

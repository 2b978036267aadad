/** Checks whether servers are rejecting requests that they cannot serve in time. */
import { BUSIEST_CLIENT_METRIC, escapeText } from '@conclave/base';
import { type ClusterFacts, type Finding, gatewayDisplayName, serversOf } from './facts.js';
import type { MetricsText } from './metrics-text.js';
import { listOf } from './wording.js';

/** Below this share of the requests, stopping the busiest client would not end the overload. */
const DOMINANT_SHARE = 0.25;

interface BusiestClient {
  readonly server: string;
  /** A member has reported this for one of its gateways. */
  readonly isRelayed: boolean;
  readonly client: string;
  readonly type: string;
  readonly share: number;
}

/** Whether a server, or a gateway that is connected to it, is overloaded. */
export function reportsOverload(metrics: MetricsText | null): boolean {
  return isRejecting(metrics) || (metrics?.all(BUSIEST_CLIENT_METRIC).length ?? 0) > 0;
}

function isRejecting(metrics: MetricsText | null): boolean {
  return metrics?.all('conclave_overloaded').some(({ value }) => value === 1) === true;
}

/** Sorted by descending share. */
function busiestClients(facts: ClusterFacts): BusiestClient[] {
  const all = serversOf(facts).flatMap(({ name, metrics }) =>
    (metrics?.all(BUSIEST_CLIENT_METRIC) ?? []).map(({ labels, value: share }) => {
      const { gateway = '', client = '', type = '' } = labels;
      const server = gateway === '' ? name : gatewayDisplayName(gateway);
      return { server, isRelayed: gateway !== '', client, type, share };
    }),
  );
  return all.sort((a, b) => b.share - a.share);
}

export function checkOverload(facts: ClusterFacts): readonly Finding[] {
  const clients = busiestClients(facts);
  const relayed = clients.filter(({ isRelayed }) => isRelayed).map(({ server }) => server);
  // Members know a gateway by its name, so it would be listed again under its URL.
  const direct = serversOf(relayed.length > 0 ? { ...facts, gateways: [] } : facts)
    .filter(({ metrics }) => isRejecting(metrics))
    .map(({ name }) => name);
  const names = [...new Set([...direct, ...relayed])];
  if (names.length === 0) return [];
  const [busiest] = clients;
  const client = escapeText(busiest?.client ?? '');
  const cause = busiest
    ? `; the busiest client is ${client}, with ${Math.round(100 * busiest.share)}% of the ${escapeText(busiest.type)}s`
    : '';
  return [
    {
      level: 'warning',
      code: 'overloaded',
      what: `${listOf(names)} ${names.length === 1 ? 'is' : 'are'} overloaded${cause}`,
      why: 'requests of the busiest clients time out or fail with "too many requests", and others are slower',
      cure:
        (busiest?.share ?? 0) >= DOMINANT_SHARE
          ? `stop the client at ${client}, or reduce its load; otherwise, add CPU`
          : 'reduce the load of all clients, or add CPU',
    },
  ];
}

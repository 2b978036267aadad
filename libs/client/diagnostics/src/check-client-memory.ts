/** Checks the memory of members and gateways for watches, streams and connections. */
import { MEMORY_WARNING_RATIO } from '@conclave/memory';
import { type ClusterFacts, type Finding, gatewayDisplayName, serversOf } from './facts.js';
import { type ServerMemory, memoryText, memoryUsage, serverMemory } from './memory-usage.js';

/** Returns one finding for each server, the fullest first. */
export function checkClientMemory(facts: ClusterFacts): readonly Finding[] {
  const relayed = facts.members
    .flatMap(({ metrics }) => metrics?.all('conclave_gateway_memory_usage_ratio') ?? [])
    .map((sample) => serverMemory(gatewayDisplayName(sample.labels['gateway'] ?? ''), sample))
    .filter(isLow);
  // Members know a gateway by its name, so it would be listed again under its URL.
  const direct = serversOf(relayed.length > 0 ? { ...facts, gateways: [] } : facts)
    .flatMap(({ name, metrics }) => memoryUsage(name, metrics, 'clients'))
    .filter(isLow);
  return [...direct, ...relayed]
    .toSorted((a, b) => b.ratio - a.ratio)
    .filter(({ server }, i, all) => all.findIndex((one) => one.server === server) === i)
    .map(findingOf);
}

function isLow({ ratio }: ServerMemory): boolean {
  return ratio >= MEMORY_WARNING_RATIO;
}

function findingOf(usage: ServerMemory): Finding {
  const { ratio, kind, owner } = usage;
  const holder = owner === '' ? '' : `; the client at ${owner} has the most`;
  const client = owner === '' ? 'a client' : `the client at ${owner}`;
  return {
    level: 'warning',
    code: 'client-memory',
    what: `${memoryText(usage, 'clients')}${holder}`,
    why: `${ratio < 1 ? 'at 100%, ' : ''}new ${kind} of the client that has the most are refused`,
    cure: `if ${client} leaks ${kind}, restart it, and make it close the unused ones; otherwise, raise the memory limit of the server's container, or spread the clients over more gateways`,
  };
}

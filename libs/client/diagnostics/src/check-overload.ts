/** Checks whether servers are rejecting requests that they cannot serve in time. */
import { type ClusterFacts, type Finding, serversOf } from './facts.js';
import { listOf } from './wording.js';

export function checkOverload(facts: ClusterFacts): readonly Finding[] {
  const names = serversOf(facts)
    .filter(({ metrics }) => metrics?.all('conclave_overloaded').some(({ value }) => value === 1))
    .map(({ name }) => name);
  if (names.length === 0) return [];
  return [
    {
      level: 'warning',
      code: 'overloaded',
      what: `${listOf(names)} ${names.length === 1 ? 'is' : 'are'} overloaded`,
      why: 'requests of the busiest clients fail with "too many requests", and others are slower',
      cure: `find the busiest client in the server's log line "server is overloaded", and reduce its load; otherwise, add CPU`,
    },
  ];
}

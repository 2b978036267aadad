import { type NamedUrls, parseRegistration } from '../names.js';
import { parsePublishedCluster } from '../published-cluster.js';
import type { TokenState } from './join.js';

export interface TokenMembers {
  readonly members: readonly NamedUrls[];
  /** Null unless the members are those that a leader published. */
  readonly clusterId: bigint | null;
}

/** Returns the members that the leader last published, or else the initial members so far. */
export function tokenMembers({ size, members, publication }: TokenState): TokenMembers {
  const published = parsePublishedCluster(publication);
  if (published !== null) {
    return { members: published.members, clusterId: BigInt(`0x${published.clusterId}`) };
  }
  const registered = members.slice(0, size).flatMap(({ value }) => parseRegistration(value) ?? []);
  return { members: registered, clusterId: null };
}

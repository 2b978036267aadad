/**
 * Publishes a cluster's membership to its token.
 *
 *     read the token -> read the membership linearizably -> compare-and-swap
 *
 * The order fences a deposed leader. A membership that is read after the token is at least as recent
 * as any that the token held, and the swap fails if the token has changed since. Terms and indexes
 * cannot serve this purpose, because a restore resets them and may keep the cluster ID.
 *
 * A token is bound to the origin of the cluster that has published to it. Another cluster takes it over
 * only at the same peer URLs, as after a restore, because the two cannot both have a quorum there. The
 * publication lists the clusters and data directories that were replaced, and those never publish again.
 */
import { isCopyOf, ownerRecord } from '@conclave/base';
import {
  type ClusterMembership,
  type PublishedCluster,
  encodePublishedCluster,
  isHexId,
  parsePublishedCluster,
} from '../published-cluster.js';
import type { TokenClient, TokenState } from './join.js';

const FORMER_CLUSTERS_MAX = 16;
const FORMER_INCARNATIONS_MAX = 32;

export interface PublishPorts {
  /** Reads the membership linearizably. Resolves to null without a quorum. */
  readMembership(): Promise<ClusterMembership | null>;
  /** Returns the ID of the cluster that members with these IDs bootstrap. */
  clusterIdOf(memberIds: readonly string[]): string;
  wallMs(): number;
}

/**
 * - `retry`: there is no quorum, or another leader wrote first.
 * - `superseded`: a newer cluster uses the token.
 * - `foreign`: another cluster uses the token, and may be running.
 * - `unreadable`: the token holds a publication that this version cannot parse.
 */
export type PublishOutcome =
  | 'published'
  | 'unchanged'
  | 'retry'
  | 'superseded'
  | 'foreign'
  | 'unreadable';

/** `state` is the token as just read. With `renew`, it also writes an unchanged membership. */
export async function publishMembership(
  client: TokenClient,
  state: TokenState,
  renew: boolean,
  ports: PublishPorts,
): Promise<PublishOutcome> {
  const previous = parsePublishedCluster(state.publication);
  if (previous === null && state.publication !== null) return 'unreadable';
  const current = await ports.readMembership();
  if (current === null) return 'retry';
  if (previous !== null && isSuperseded(current, previous)) return 'superseded';
  if (previous !== null && !mayReplace(current, previous)) return 'foreign';
  if (previous !== null && !renew && isSame(current, previous)) return 'unchanged';
  return write(client, state, current, ports);
}

/**
 * For a member without a leader, whose membership may be outdated. It only marks a token as used, so
 * that no second cluster bootstraps from it while this one has no quorum.
 */
export async function claimToken(
  client: TokenClient,
  local: ClusterMembership,
  ports: PublishPorts,
): Promise<PublishOutcome> {
  const state = await client.read();
  return state.publication === null ? write(client, state, local, ports) : 'unchanged';
}

async function write(
  client: TokenClient,
  state: TokenState,
  current: ClusterMembership,
  ports: PublishPorts,
): Promise<PublishOutcome> {
  const previous = parsePublishedCluster(state.publication);
  const value = encodePublishedCluster({
    ...current,
    publishedMs: Math.floor(ports.wallMs()),
    ...formerIds(current, previous ?? initialPublication(state, ports)),
  });
  const isWritten = await client.publish(value, state.publication?.modifiedIndex ?? 0);
  return isWritten ? 'published' : 'retry';
}

/** `--force-new-cluster` keeps the cluster ID, so only the incarnations identify the old cluster. */
function isSuperseded(current: ClusterMembership, published: PublishedCluster): boolean {
  return (
    published.formerClusterIds.includes(current.clusterId) ||
    current.members.some(({ incarnation }) => published.formerIncarnations.includes(incarnation))
  );
}

function mayReplace(current: ClusterMembership, published: ClusterMembership): boolean {
  // A copy has the origin of its original. So has a cluster that has replaced all of its members.
  const hasKnownMember = current.members.some(({ id }) =>
    published.members.some((m) => m.id === id),
  );
  if (hasKnownMember && isCopyOf(current.members, ownerRecord(published.members))) return false;
  const isOwn =
    published.origin === '0'
      ? current.clusterId === published.clusterId
      : current.origin === published.origin;
  return isOwn || (hasVotersOf(current, published) && hasVotersOf(published, current));
}

/** Whether every voter of `other` has the peer URL of one of the cluster's members. */
function hasVotersOf({ members }: ClusterMembership, other: ClusterMembership): boolean {
  const urls = members.flatMap(({ peerURLs }) => peerURLs);
  return other.members.every((m) => m.isLearner || m.peerURLs.some((url) => urls.includes(url)));
}

function isSame(a: ClusterMembership, b: ClusterMembership): boolean {
  return (
    a.clusterId === b.clusterId &&
    a.origin === b.origin &&
    JSON.stringify(a.members) === JSON.stringify(b.members)
  );
}

type FormerIds = Pick<PublishedCluster, 'formerClusterIds' | 'formerIncarnations'>;

function formerIds(
  current: ClusterMembership,
  previous: (ClusterMembership & FormerIds) | null,
): FormerIds {
  if (previous === null) return { formerClusterIds: [], formerIncarnations: [] };
  const replaced = previous.clusterId === current.clusterId ? [] : [previous.clusterId];
  const present = new Set(['0', ...current.members.map(({ incarnation }) => incarnation)]);
  const left = previous.members
    .map(({ incarnation }) => incarnation)
    .filter((i) => !present.has(i));
  return {
    formerClusterIds: [...previous.formerClusterIds, ...replaced].slice(-FORMER_CLUSTERS_MAX),
    formerIncarnations: [...previous.formerIncarnations, ...left].slice(-FORMER_INCARNATIONS_MAX),
  };
}

/** Represents the cluster that bootstrapped from the token, in case that cluster never published. */
function initialPublication(
  { size, members }: TokenState,
  ports: PublishPorts,
): (ClusterMembership & FormerIds) | null {
  const ids = members.slice(0, size).map(({ id }) => id);
  if (ids.length < size || !ids.every(isHexId)) return null;
  const clusterId = ports.clusterIdOf(ids);
  return { clusterId, origin: '0', members: [], formerClusterIds: [], formerIncarnations: [] };
}

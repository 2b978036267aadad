/**
 * Chooses the cluster that a gateway serves. Addresses are reused, so an endpoint may lead to an unrelated
 * cluster, and the first response is no evidence. The `choose` functions return the responders of the
 * chosen cluster, or null if the gateway must wait.
 */
import type { MembersFrame } from '@conclave/wire';
import { isSameCluster } from '../model/timelines.js';

/** A member that has responded at `url`, and that the gateway does not use yet. */
export interface Responder {
  readonly url: string;
  readonly clusterId: bigint;
  readonly report: MembersFrame;
  /** The member of the served cluster that this URL belongs to, or 0n. */
  readonly ownerId: bigint;
  /** The URL already led to another cluster while the served one had a leader. */
  readonly isReused: boolean;
}

export interface ChoiceFacts {
  readonly responders: readonly Responder[];
  /** The URLs of `--endpoints`. */
  readonly seeds: readonly string[];
  /** The cluster that has published to the discovery token, if any. */
  readonly publishedId: bigint | null | 'unread';
}

type Cluster = readonly Responder[];

/** The time for a running member or discovery service to respond. */
const RESPONSE_MS = 1_000;

/**
 * `urls` are the seeds and those from discovery. `waitedMs` counts from the first response.
 *
 * Time never settles the choice: a silent endpoint may be a retired member of the responding cluster, or a
 * member of the intended one during an outage of any length.
 */
export function chooseFirstCluster(
  facts: ChoiceFacts,
  urls: readonly string[],
  waitedMs: number,
): Cluster | null {
  const { responders, publishedId } = facts;
  const hasWaited = waitedMs >= RESPONSE_MS;
  if (publishedId === 'unread' && !hasWaited) return null;
  const isPublished = typeof publishedId === 'bigint';
  const clusters = isPublished ? publishedClusters(facts) : clustersOf(responders);
  const majority = onlyOne(clusters.filter((one) => coversMost(urlsOf(one), urls)));
  if (majority !== null) return majority;
  const sole = onlyOne(clusters);
  if (sole === null || isPublished) return sole;
  if (!coversMost(knownUrlsOf(sole), urls)) return null;
  // Without a leader, the list may be that of a cluster that a restore has replaced.
  return hasWaited || sole.some(({ report }) => report.leaderId !== 0n) ? sole : null;
}

/** Chooses the cluster that has replaced the served one, which is unreachable. */
export function chooseSuccessor(
  facts: ChoiceFacts,
  served: { readonly members: MembersFrame['members']; readonly recoveryStamp: number },
): Cluster | null {
  const { responders, seeds } = facts;
  const voters = served.members.filter(({ learner }) => !learner);
  const isSuccessor = (cluster: Cluster): boolean => {
    const atSeeds = cluster.filter(({ url }) => seeds.includes(url));
    if (atSeeds.length === 0) return false;
    const displaced = voters.filter(({ id }) => cluster.some(({ ownerId }) => ownerId === id));
    if (2 * displaced.length > voters.length) return true;
    if (cluster.some(({ isReused }) => isReused)) return false;
    // A restored cluster may be smaller. At a retired address, it may be a copy for tests.
    if (cluster.some(({ report }) => (report.recoveryStamp ?? 0) > served.recoveryStamp))
      return displaced.length > 0 || coversMost(urlsOf(atSeeds), seeds);
    return coversMost(urlsOf(atSeeds.filter(({ ownerId }) => ownerId !== 0n)), seeds);
  };
  return onlyOne(publishedClusters(facts)) ?? onlyOne(clustersOf(responders).filter(isSuccessor));
}

function publishedClusters({ responders, publishedId }: ChoiceFacts): Cluster[] {
  return clustersOf(responders.filter(({ clusterId }) => clusterId === publishedId));
}

/** Clusters that were bootstrapped with the same flags have the same ID, but different origins. */
function clustersOf(responders: readonly Responder[]): Cluster[] {
  const idOf = ({ clusterId, report }: Responder): { clusterId: bigint; origin: number } => ({
    clusterId,
    origin: report.timeline?.origin ?? 0,
  });
  const clusters: [Responder, ...Responder[]][] = [];
  // A member reports the origin 0 until it has applied its first entries, so it must not start a group.
  for (const one of responders.toSorted((a, b) => idOf(b).origin - idOf(a).origin)) {
    const own = clusters.find(([first]) => isSameCluster(idOf(first), idOf(one)) !== 'no');
    if (own === undefined) clusters.push([one]);
    else own.push(one);
  }
  return clusters;
}

/** While TLS is being enabled, an address is listed with both schemes. It counts once. */
function coversMost(urls: readonly string[], all: readonly string[]): boolean {
  const addressOf = (url: string): string => url.replace(/^https?:/, '');
  const [covered, addresses] = [new Set(urls.map(addressOf)), new Set(all.map(addressOf))];
  return 2 * [...addresses].filter((address) => covered.has(address)).length > addresses.size;
}

function urlsOf(cluster: Cluster): string[] {
  return cluster.map(({ url }) => url);
}

/** Includes the members that have not responded. */
function knownUrlsOf(cluster: Cluster): string[] {
  return cluster.flatMap(({ url, report }) => [url, ...report.members.flatMap((m) => m.linkUrls)]);
}

function onlyOne(clusters: readonly Cluster[]): Cluster | null {
  return clusters.length === 1 ? (clusters[0] ?? null) : null;
}

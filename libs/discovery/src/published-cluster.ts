/**
 * The membership that a cluster's leader publishes to its token, as JSON in `_config/cluster`.
 * etcd's discovery clients never list that key, so they see only the registrations. IDs are in hex.
 */
export const PUBLICATION_VERSION = 1;

export interface PublishedMember {
  readonly id: string;
  /** Empty if the member was added but has never started. */
  readonly name: string;
  readonly peerURLs: readonly string[];
  /** Empty if the member has never started. */
  readonly clientURLs: readonly string[];
  readonly isLearner: boolean;
  /** The random ID of the member's data directory, or '0' if the member has never started. */
  readonly incarnation: string;
}

export interface ClusterMembership {
  readonly clusterId: string;
  /**
   * The random ID of the cluster's timeline. It is '0' if the log has no epochs, or if a stored
   * publication omits it.
   */
  readonly origin: string;
  readonly members: readonly PublishedMember[];
}

export interface PublishedCluster extends ClusterMembership {
  /** The leader's wall clock. It is informational, and never orders publications. */
  readonly publishedMs: number;
  /** The clusters that used this token earlier, most recent last. */
  readonly formerClusterIds: readonly string[];
  /** The incarnations that were published earlier and have since left, most recent last. */
  readonly formerIncarnations: readonly string[];
}

/** The stored value of `_config/cluster`. */
export interface Publication {
  readonly value: string;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
}

export function encodePublishedCluster(cluster: PublishedCluster): string {
  return JSON.stringify({ version: PUBLICATION_VERSION, ...cluster });
}

/** Returns null if there is no publication, or if it is invalid or has an unknown version. */
export function parsePublishedCluster(publication: Publication | null): PublishedCluster | null {
  if (publication === null) return null;
  let parsed: unknown;
  try {
    parsed = JSON.parse(publication.value);
  } catch {
    return null;
  }
  const { version, origin = '0', ...fields } = fieldsOf(parsed);
  const { clusterId, members, publishedMs, formerClusterIds, formerIncarnations } = fields;
  const isValid =
    version === PUBLICATION_VERSION &&
    isHexId(clusterId) &&
    isHexId(origin) &&
    isListOf(members, isMember) &&
    isTime(publishedMs) &&
    isListOf(formerClusterIds, isHexId) &&
    isListOf(formerIncarnations, isHexId);
  return isValid
    ? { clusterId, origin, members, publishedMs, formerClusterIds, formerIncarnations }
    : null;
}

export function isHexId(value: unknown): value is string {
  return typeof value === 'string' && /^[0-9a-f]{1,16}$/.test(value);
}

function isMember(value: unknown): value is PublishedMember {
  const { id, name, peerURLs, clientURLs, isLearner, incarnation } = fieldsOf(value);
  return (
    isHexId(id) &&
    isText(name) &&
    isListOf(peerURLs, isText) &&
    isListOf(clientURLs, isText) &&
    typeof isLearner === 'boolean' &&
    isHexId(incarnation)
  );
}

function isText(value: unknown): value is string {
  return typeof value === 'string';
}

/** The bound keeps sums of times within the range of `Date`. */
function isTime(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value < 2 ** 48;
}

function isListOf<T>(value: unknown, isItem: (item: unknown) => item is T): value is T[] {
  return Array.isArray(value) && value.every(isItem);
}

export function fieldsOf(value: unknown): Record<string, unknown> {
  return (typeof value === 'object' && value !== null ? value : {}) as Record<string, unknown>;
}

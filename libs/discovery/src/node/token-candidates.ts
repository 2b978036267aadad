/**
 * Converts the state of a token to the members that start-up uses.
 *
 * Invariant: the IDs depend only on the token's name and contents, so all members compute the same ones,
 * however they spell its URL. etcd derives every ID from its own spelling. With a single spelling, the
 * registered IDs are exactly those.
 */
import { hexId } from '@conclave/base';
import { isLoopbackUrl } from '@conclave/node';
import type { ConfiguredMember, ConfiguredMembers } from '@conclave/recovery';
import { clusterId, memberId } from '@conclave/storage';
import { type Registration, type TokenState, findConflicts } from '../client/join.js';
import { type NamedUrls, parseRegistration } from '../names.js';
import { type PublishedCluster, parsePublishedCluster } from '../published-cluster.js';

export interface TokenAccess {
  /** The same for every spelling of the URL. */
  readonly name: string;
  /** Returns the shell command that deletes a registration. */
  readonly deleteCommand: (id: string) => string;
}

/** Returns the members that the leader last published, or else the initial members so far. */
export function tokenCandidates(
  state: TokenState,
  self: NamedUrls,
  token: TokenAccess,
): ConfiguredMembers {
  const members = registeredMembers(state.members.slice(0, state.size), token);
  const published = parsePublishedCluster(state.publication);
  if (published !== null) {
    const restored = restoredMembers(published, members, token);
    const publishedId = BigInt(`0x${published.clusterId}`);
    return { members: restored, isComplete: true, source: 'token', publishedId };
  }
  // If the publication is unreadable, the registrations may be outdated.
  if (state.publication !== null) return { members, isComplete: false, source: 'token' };
  const incomplete = conflictIn(state, token) ?? vacanciesIn(state, members);
  const obstacle = incomplete ?? exclusionOf(self, members);
  return { members, isComplete: incomplete === null, source: 'token', obstacle };
}

type Registered = Required<ConfiguredMember>;
type Obstacle = NonNullable<ConfiguredMembers['obstacle']>;

export function registeredMembers(
  registrations: readonly Registration[],
  token: TokenAccess,
): Registered[] {
  return registrations.flatMap(({ id: key, value }) => {
    const parsed = parseRegistration(value);
    if (parsed === null) return [];
    const peerURLs = parsed.peerURLs.map((url) => url.replace(/\/$/, '')).sort();
    // A registration that was written by hand may have any key.
    const isId = /^[1-9a-f][0-9a-f]{0,15}$/.test(key);
    const id = isId ? BigInt(`0x${key}`) : memberId(peerURLs, token.name);
    return { id, name: parsed.name, peerURLs, deleteCommand: token.deleteCommand(key) };
  });
}

/** Assigns the IDs for a restore. A member at the peer URLs of an initial member gets that one's ID. */
function restoredMembers(
  published: PublishedCluster,
  initial: readonly Registered[],
  token: TokenAccess,
): ConfiguredMember[] {
  const withIds = (idOf: (urls: readonly string[]) => bigint) =>
    published.members.map(({ name, peerURLs }) => ({ id: idOf(peerURLs), name, peerURLs }));
  const members = withIds(
    (urls) => initial.find((m) => hasUrls(m, urls))?.id ?? memberId(urls, token.name),
  );
  // A cluster with the ID of one that was replaced could never publish to the token.
  const isFormer = published.formerClusterIds.includes(hexId(clusterId(members.map((m) => m.id))));
  return isFormer ? withIds((urls) => memberId(urls, published.clusterId)) : members;
}

function hasUrls({ peerURLs }: NamedUrls, urls: readonly string[]): boolean {
  return peerURLs.toSorted().join() === urls.toSorted().join();
}

function conflictIn(state: TokenState, token: TokenAccess): Obstacle | null {
  const [conflict] = findConflicts(state);
  if (conflict === undefined) return null;
  const { error, among } = conflict;
  const choices = among.map(({ id, value }) => `${value} with \`${token.deleteCommand(id)}\``);
  return {
    reason: `${error.message} (${among.map(({ value }) => value).join(' and ')})`,
    advice: `stop the machine whose registration is wrong, delete ${choices.join(' or ')}, and start the missing members`,
  };
}

function vacanciesIn({ size }: TokenState, members: readonly Registered[]): Obstacle | null {
  if (members.length >= size) return null;
  const missing = size - members.length;
  const start = `start ${missing} more ${missing === 1 ? 'member' : 'members'} with this token, or restart all members with a token of a smaller size`;
  const count = `${members.length} of ${size} members have registered`;
  if (members.length === 0) return { reason: count, advice: start };
  // Machines that all advertise the default URL count as one member.
  const local = members.filter(({ peerURLs }) => peerURLs.every(isLoopbackUrl));
  const ifRemote =
    local.length === 0
      ? ''
      : `. Other machines cannot reach a loopback URL: if the members are on several, stop them, ${deletions(local)}, and set --initial-advertise-peer-urls on each`;
  return {
    reason: `${count} (${listOf(members)})`,
    advice: `${start}. If a registered machine is permanently lost, first ${deletions(members)}${ifRemote}`,
  };
}

/** A member must not bootstrap as the one that has its name at another address, or the reverse. */
function exclusionOf(self: NamedUrls, members: readonly Registered[]): Obstacle | null {
  if (members.some((m) => m.name === self.name && hasUrls(m, self.peerURLs))) return null;
  const similar = members.filter((m) => m.name === self.name || hasUrls(m, self.peerURLs));
  const ifReplaced = `; if it replaces a machine that is permanently lost, ${deletions(similar)}`;
  return {
    reason: `the token is full (${listOf(members)})`,
    advice: `this member joins once the cluster has formed${similar.length > 0 ? ifReplaced : ''}`,
  };
}

function listOf(members: readonly NamedUrls[]): string {
  return members.map(({ name, peerURLs }) => `"${name}" at ${peerURLs.join()}`).join(', ');
}

function deletions(members: readonly Registered[]): string {
  const each = members.map(({ name, deleteCommand }) => `"${name}" with \`${deleteCommand}\``);
  return `delete the registration of ${each.join(' or of ')}`;
}

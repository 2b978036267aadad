/** When a member without usable data may request its admission to an existing cluster. */
import { hexId } from '@conclave/base';
import type { MemberRecord } from '@conclave/statemachine';
import type { KnownPeer } from '../peers/known-peers.js';
import type { ContactReply } from './bootstrap-rule.js';
import { type MemberStatus, describeReply } from './messages.js';

type Applicant = Pick<KnownPeer, 'name' | 'peerURLs'>;

export function sharesUrl(a: readonly string[], b: readonly string[]): boolean {
  return a.some((url) => b.includes(url));
}

/**
 * Returns the member that `applicant` would replace, null if there is none, or the reason why it
 * cannot join. A member that has never started has no name, and is identified by its peer URLs.
 */
export function findPredecessor<T extends KnownPeer>(
  members: readonly T[],
  { name, peerURLs }: Applicant,
): T | null | string {
  const atUrls = members.filter((member) => sharesUrl(member.peerURLs, peerURLs));
  const other = atUrls.find((member) => member.name !== '' && member.name !== name);
  if (other !== undefined) {
    return `member ${hexId(other.id)} has the same peer URL but the name "${other.name}"; use that name, or remove the member`;
  }
  const matches = atUrls.length > 0 ? atUrls : members.filter((member) => member.name === name);
  if (matches.length <= 1) return matches[0] ?? null;
  const ids = matches.map((member) => hexId(member.id)).join(', ');
  return `members ${ids} all match the name "${name}" or its peer URLs; remove the dead one`;
}

/**
 * A learner that promotes itself is added with its name, and its incarnation is its ID. Any other was
 * added by an operator, or replaces one that was.
 */
export function isPermanentLearner({ id, name, isLearner, incarnation }: MemberRecord): boolean {
  return isLearner && (incarnation === 0n ? name === '' : incarnation !== id);
}

export function stillRunning({ id, peerURLs }: KnownPeer): string {
  return `member ${hexId(id)} at ${peerURLs.join()} has the same name and is running; stop it, or use another --name`;
}

export function statusesOf(replies: readonly ContactReply[]): MemberStatus[] {
  return replies.flatMap(({ reply }) => (reply.type === 'member' ? [reply] : []));
}

/** Returns the status of the leader, or the reason why there is none. */
export function findLeader(replies: readonly ContactReply[]): MemberStatus | string {
  const statuses = statusesOf(replies);
  const clusters = [...new Set(statuses.map(({ clusterId }) => hexId(clusterId)))];
  if (clusters.length > 1) {
    return `the peers belong to different clusters (${clusters.join(', ')}); stop the members of the wrong one`;
  }
  const leaders = statuses.filter(({ isLeader, members }) => isLeader && members.length > 0);
  const [leader] = leaders;
  // A deposed leader steps down soon. Otherwise, the cluster has forked.
  if (leaders.some(({ memberId }) => memberId !== leader?.memberId)) {
    return 'several members are leaders; if this persists, run `conclavectl doctor` with all endpoints';
  }
  if (leader !== undefined) return leader;
  const details = replies.flatMap(({ peerURLs, reply }) => {
    if (reply.type === 'member') return [];
    return `; ${peerURLs.join()}: ${reply.type === 'empty' ? 'it has no data' : describeReply(reply)}`;
  });
  const problem =
    clusters.length === 0
      ? 'no running member was found'
      : `cluster ${clusters.join()} exists, but has no reachable leader, and membership cannot change without a quorum`;
  return problem + details.join('');
}

/**
 * Returns the reason to wait, or null. The leader checks only its own connection to the
 * predecessor, so this also covers a predecessor that is partitioned from the leader alone.
 */
export function checkMembers(
  leader: MemberStatus,
  replies: readonly ContactReply[],
  applicant: Applicant,
): string | null {
  for (const { peerURLs, reply } of replies) {
    const isMember = leader.members.some((member) => sharesUrl(member.peerURLs, peerURLs));
    if (isMember && reply.type === 'unsupported') {
      return `every member must have --auto-join; ${peerURLs.join()}: ${describeReply(reply)}`;
    }
  }
  const predecessor = findPredecessor(leader.members, applicant);
  if (predecessor === null || typeof predecessor === 'string') return predecessor;
  const isRunning = statusesOf(replies).some(
    ({ memberId, members }) =>
      memberId === predecessor.id || members.some((m) => m.id === predecessor.id && m.isConnected),
  );
  return isRunning ? stillRunning(predecessor) : null;
}

type Urls = readonly string[];

/** Far more than a cluster has. */
const LEARNED_MAX = 32;

/** The peers that a member without data queries: the configured ones, and those that it learns. */
export class Contacts {
  readonly #own: Urls;
  #configured: readonly Urls[] = [];
  /** Members of a running cluster, oldest report first. */
  readonly #learned = new Map<string, { readonly urls: Urls; isUnrelated: boolean }>();

  constructor(ownPeerURLs: Urls) {
    this.#own = ownPeerURLs;
  }

  /** The URLs of each contact. This member is not a contact. */
  get all(): readonly Urls[] {
    return [...this.#configured, ...this.#unlisted].filter((urls) => !sharesUrl(urls, this.#own));
  }

  /** The members that the configuration omits. Their data could survive a wipe of all others. */
  get survivors(): readonly Urls[] {
    return this.#unlisted.filter((urls) => !this.#learned.get(urls.join())?.isUnrelated);
  }

  get #unlisted(): readonly Urls[] {
    const listed = [...this.#own, ...this.#configured.flat()];
    const learned = [...this.#learned.values()].map(({ urls }) => urls);
    return learned.filter((urls) => !sharesUrl(urls, listed));
  }

  /** Records whether a learned contact belongs to an unrelated cluster. It is still queried. */
  mark(urls: Urls, isUnrelated: boolean): void {
    const contact = this.#learned.get(urls.join());
    if (contact !== undefined) contact.isUnrelated = isUnrelated;
  }

  configure(members: readonly Urls[]): void {
    this.#configured = members;
  }

  learn(urls: Urls): void {
    if (urls.length === 0 || this.#learned.has(urls.join())) return;
    this.#learned.set(urls.join(), { urls, isUnrelated: false });
    const [oldest] = this.#learned.keys();
    if (this.#learned.size > LEARNED_MAX) this.#learned.delete(oldest as string);
  }
}

/**
 * Which running clusters a member's configuration names (ADR 20). A member joins no other cluster.
 *
 * Reaching a cluster proves nothing, because addresses are reused. Neither does the cluster token,
 * which many clusters leave at its default.
 */
import { hexId } from '@conclave/base';
import type { KnownPeer } from '../peers/known-peers.js';
import type { ContactReply } from './bootstrap-rule.js';
import { sharesUrl } from './join-rule.js';
import { type MemberStatus, wait } from './messages.js';

type ListedMember = Omit<KnownPeer, 'id'>;

export interface ConfiguredMembers {
  readonly members: readonly ListedMember[];
  /** False if `members` serves only to find a cluster, and must not become a new one. */
  readonly isComplete: boolean;
  /** Defaults to `flags`. SRV records have no member names. */
  readonly source?: 'flags' | 'dns' | 'token';
  /** The cluster that has published `members` to the discovery token, if any. */
  readonly publishedId?: bigint | null;
}

/** A configuration names several clusters only if it changes, as a token does after a restore. */
const NAMED_MAX = 16;

export class NamedClusters {
  readonly #self: ListedMember;
  #configured: ConfiguredMembers = { members: [], isComplete: false };
  /** A cluster stays named after the member through which it was recognized has failed. */
  readonly #ids = new Set<bigint>();

  constructor(self: ListedMember) {
    this.#self = self;
  }

  /** `derivedId` is the ID of the cluster that the configured members would bootstrap. */
  configure(configured: ConfiguredMembers, derivedId: bigint | null): void {
    this.#configured = configured;
    for (const id of [derivedId, configured.publishedId ?? null]) if (id !== null) this.#add(id);
  }

  /** Returns the replies, with a reason to wait in place of the status of any other cluster. */
  screen(replies: readonly ContactReply[]): ContactReply[] {
    for (const { peerURLs, reply } of replies) {
      if (reply.type === 'member' && this.#isListed(peerURLs, reply)) this.#add(reply.clusterId);
    }
    return replies.map((contact) => {
      const { peerURLs, reply } = contact;
      if (reply.type !== 'member' || this.#ids.has(reply.clusterId)) return contact;
      const cluster = `cluster ${hexId(reply.clusterId)}`;
      const reason = `it belongs to ${cluster}, which this member's configuration does not name`;
      return { peerURLs, reply: wait(reason) };
    });
  }

  /**
   * True if the cluster has only reached a reused address. One that has a member with a configured name
   * and URL may be the cluster of an outdated configuration, so it still blocks a bootstrap.
   */
  isUnrelated({ clusterId, members }: MemberStatus): boolean {
    if (this.#ids.has(clusterId) || members.length === 0) return false;
    const listed = [this.#self, ...this.#configured.members];
    const hasNames = this.#configured.source !== 'dns';
    return !members.some(({ name, peerURLs }) =>
      listed.some(
        (one) =>
          sharesUrl(one.peerURLs, peerURLs) && (!hasNames || name === '' || name === one.name),
      ),
    );
  }

  /** Whether the status comes from the member that the configuration lists at `urls`. */
  #isListed(urls: readonly string[], { memberId, members }: MemberStatus): boolean {
    const { source = 'flags', members: configured } = this.#configured;
    const listed = configured.find(({ peerURLs }) => sharesUrl(peerURLs, urls));
    // A token names its cluster by ID.
    if (listed === undefined || source === 'token') return false;
    if (source === 'flags') {
      return members.some(({ id, name }) => id === memberId && name === listed.name);
    }
    const records = configured.flatMap(({ peerURLs }) => peerURLs);
    return members.some(({ peerURLs }) => sharesUrl(peerURLs, records));
  }

  #add(id: bigint): void {
    this.#ids.delete(id);
    this.#ids.add(id);
    const [oldest] = this.#ids;
    if (this.#ids.size > NAMED_MAX) this.#ids.delete(oldest as bigint);
  }
}

/**
 * The peers that a member without data queries, and which of their clusters its configuration
 * names (ADR 20). Reaching a cluster proves nothing, because addresses are reused. Neither does the
 * cluster token, which many clusters leave at its default.
 */
import {
  type ConfiguredMembers,
  type ContactReply,
  type KnownPeer,
  type MemberStatus,
  sharesUrl,
} from '@conclave/recovery';

type Urls = readonly string[];

/** Far more than a cluster has. */
const LEARNED_MAX = 32;
/** A configuration names several clusters only if it changes, as a token does after a restore. */
const NAMED_MAX = 16;

export class Contacts {
  /** A cluster stays named after the member through which it was recognized has failed. */
  named: readonly bigint[] = [];
  readonly #self: Omit<KnownPeer, 'id'>;
  #configured: ConfiguredMembers = { members: [], isComplete: false };
  /** Members of a running cluster, oldest report first. */
  readonly #learned = new Map<string, { readonly urls: Urls; isUnrelated: boolean }>();

  constructor(self: Omit<KnownPeer, 'id'>) {
    this.#self = self;
  }

  /** The URLs of each contact. This member is not a contact. */
  get all(): readonly Urls[] {
    const all = [...this.#configured.members.map(({ peerURLs }) => peerURLs), ...this.#unlisted];
    return all.filter((urls) => !sharesUrl(urls, this.#self.peerURLs));
  }

  /** From the last successful discovery, so that an outage of the service does not lift the limit. */
  get votersMax(): number | undefined {
    return this.#configured.votersMax;
  }

  /** The members that the configuration omits. Their data could survive a wipe of all others. */
  get survivors(): readonly Urls[] {
    return this.#unlisted.filter((urls) => !this.#learned.get(urls.join())?.isUnrelated);
  }

  /** `derivedId` is the ID of the cluster that the configured members would bootstrap. */
  configure(configured: ConfiguredMembers, derivedId: bigint): void {
    this.#configured = configured;
    if (configured.isComplete) this.#name(derivedId);
    if (configured.publishedId != null) this.#name(configured.publishedId);
  }

  learn(urls: Urls): void {
    if (urls.length === 0 || this.#learned.has(urls.join())) return;
    this.#learned.set(urls.join(), { urls, isUnrelated: false });
    const [oldest] = this.#learned.keys();
    if (this.#learned.size > LEARNED_MAX) this.#learned.delete(oldest as string);
  }

  /** Records the clusters and members that a round of replies has shown. */
  update(replies: readonly ContactReply[]): void {
    const statuses = replies.flatMap(({ peerURLs, reply }) =>
      reply.type === 'member' ? { peerURLs, reply } : [],
    );
    for (const { peerURLs, reply } of statuses) {
      if (this.#isListed(peerURLs, reply)) this.#name(reply.clusterId);
    }
    for (const { peerURLs, reply } of statuses) {
      const isNamed = this.named.includes(reply.clusterId);
      const contact = this.#learned.get(peerURLs.join());
      if (contact !== undefined) contact.isUnrelated = !isNamed && this.#isUnrelated(reply);
      for (const member of isNamed ? reply.members : []) this.learn(member.peerURLs);
    }
  }

  get #unlisted(): readonly Urls[] {
    const listed = [this.#self, ...this.#configured.members].flatMap(({ peerURLs }) => peerURLs);
    const learned = [...this.#learned.values()].map(({ urls }) => urls);
    return learned.filter((urls) => !sharesUrl(urls, listed));
  }

  /**
   * True if the cluster has only reached a reused address. One that has a member with a configured name
   * and URL may be the cluster of an outdated configuration, so it still blocks a bootstrap.
   */
  #isUnrelated({ members }: MemberStatus): boolean {
    const listed = [this.#self, ...this.#configured.members];
    const hasNames = this.#configured.source !== 'dns';
    const isListed = ({ name, peerURLs }: KnownPeer): boolean =>
      listed.some(
        (one) =>
          sharesUrl(one.peerURLs, peerURLs) && (!hasNames || name === '' || name === one.name),
      );
    return members.length > 0 && !members.some(isListed);
  }

  /** Whether the status comes from the member that the configuration lists at `urls`. */
  #isListed(urls: Urls, { memberId, members }: MemberStatus): boolean {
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

  #name(id: bigint): void {
    this.named = [...this.named.filter((other) => other !== id), id].slice(-NAMED_MAX);
  }
}

/**
 * Maintains one link to every member. It starts from the seed URLs and learns the others from the
 * member lists that members report. If two URLs lead to the same member, the second is parked until
 * the link is lost.
 *
 * A member list is only as recent as the sender's applied index. A list that is older than one
 * already received is ignored, because it may contain removed members. In the same way, a member
 * that has missed the enabling of authentication is not used (ADR 29).
 *
 * Invariants: `linkUp` and `linkDown` alternate for a link. Link IDs are never reused. Each member
 * has at most one link whose reports reach the router.
 * All links of the router belong to one cluster. Until that is chosen, and while it is unreachable, links
 * to other clusters are held without being used (see `chooseFirstCluster`).
 */
import { type Channel, assert, hexId } from '@conclave/base';
import { ServedTimeline, chooseFirstCluster, chooseSuccessor } from '@conclave/recovery';
import type { MembersFrame, TimelineSummary } from '@conclave/wire';
import type { RouterOptions } from '../options.js';
import type { Router } from '../router.js';
import type { ConnectedMember, DialHandle, LinkOwner, LinkPoolPorts } from './link-ports.js';

type LinkRouter = Pick<Router, 'linkUp' | 'linkDown' | 'memberReport' | 'timelineChanged'>;

/** A URL that may lead to a member. */
interface PeerEndpoint {
  readonly url: string;
  readonly isSeed: boolean;
  /** False if the newest member list omits the URL. */
  isListed: boolean;
  /** The member of this cluster that was last linked through the URL, or 0n. */
  lastMemberId: bigint;
  /** Null while the URL is parked. */
  dial: DialHandle | null;
  /** The member that this URL is linked to, or for which it is parked. */
  memberId: bigint;
  /** The URL led to another cluster while this one had a leader. */
  isReused: boolean;
}

/** A link to a member of a cluster that may be chosen. */
interface HeldLink {
  readonly member: ConnectedMember;
  readonly sinceMs: number;
  channel: Channel | null;
  /** The last report, with the parts that are sent only when they change. */
  report: MembersFrame | null;
  /** Set once the cluster is chosen. */
  owner: LinkOwner | null;
}

const NO_AUTH_REPORT = { appliedIndex: 0, isAuthEnabled: false };
const EXCLUDED = { leaderId: 0n, term: 0, members: [], isExcluded: true };
const ENDPOINTS_MAX = 256;
/** Without any link for this long, the member list may be older than the DNS records. */
const LIST_TRUSTED_MS = 60_000;
/** After this time, a held link's member is notified that it is ignored. The gateway logs it sooner. */
const HELD_MS = 10_000;
const ENDPOINTS_ADVICE =
  'start the missing members, or restart the gateway with only the current members in --endpoints';
const DISCOVERY_ADVICE =
  'start the cluster that has published to the discovery token; if it was replaced, create the token again';

export class LinkPool {
  readonly #options: Pick<RouterOptions, 'orphanMs'>;
  readonly #ports: LinkPoolPorts;
  readonly #router: LinkRouter;
  readonly #timeline = new ServedTimeline();
  readonly #endpoints = new Map<string, PeerEndpoint>();
  /** The link ID of each member. A link to another timeline is not listed. */
  readonly #linked = new Map<bigint, number>();
  /** The links whose member has reported a nonzero applied index. */
  readonly #linksWithIndex = new Set<number>();
  /** The newest member list. */
  #list: MembersFrame['members'] = [];
  /** The applied term and index of the newest member list. */
  #listTerm = 0;
  #listIndex = 0;
  /** The state of authentication at the highest applied index that was reported with one. */
  #auth = NO_AUTH_REPORT;
  #clusterId = 0n;
  #publishedId: bigint | null | 'unread' = null;
  readonly #held = new Map<PeerEndpoint, HeldLink>();
  #loggedResponders = '';
  /** When the last link ended. Only meaningful while there are no links. */
  #linklessSinceMs = 0;
  #nextLinkId = 1;
  #closed = false;

  /** `seeds` are peer URLs of some of the members. They are never dropped. */
  constructor(
    options: Pick<RouterOptions, 'orphanMs'>,
    ports: LinkPoolPorts,
    seeds: readonly string[],
    router: LinkRouter,
  ) {
    this.#options = options;
    this.#ports = ports;
    this.#router = router;
    for (const url of seeds) this.#add(url, true);
  }

  get size(): number {
    return this.#linked.size;
  }

  /** The served timeline, as of the latest report. */
  get timeline(): TimelineSummary | null {
    return this.#timeline.summary;
  }

  /** As last reported by the most current member. */
  get isAuthEnabled(): boolean {
    return this.#auth.isAuthEnabled;
  }

  /** Delays the first choice of a cluster briefly, until `suggest` is called. */
  expectDiscovery(): void {
    this.#publishedId = 'unread';
  }

  /**
   * Adds URLs that may lead to members. They are dropped if the next member list omits them. If they
   * belong to another cluster and the current one is gone, that cluster replaces it.
   */
  suggest(urls: readonly string[], clusterId: bigint | null = null): void {
    // One of several services may have lost its data.
    if (clusterId !== null || this.#publishedId === 'unread') this.#publishedId = clusterId;
    for (const url of urls) this.#add(url, false);
    this.#choose();
  }

  #add(url: string, isSeed: boolean): void {
    const known = this.#endpoints.get(url);
    if (known !== undefined) known.isListed = true;
    if (this.#closed || known !== undefined || this.#endpoints.size >= ENDPOINTS_MAX) return;
    const state = { isListed: true, lastMemberId: 0n, dial: null, memberId: 0n, isReused: false };
    const endpoint: PeerEndpoint = { url, isSeed, ...state };
    this.#endpoints.set(url, endpoint);
    this.#dial(endpoint);
  }

  #dial(endpoint: PeerEndpoint): void {
    endpoint.memberId = 0n;
    endpoint.dial = this.#ports.dial(endpoint.url, {
      clusterId: () => (this.#isOrphaned() ? 0n : this.#clusterId),
      connected: (member) => {
        const isChoosing = this.#clusterId === 0n || this.#isOrphaned();
        if (isChoosing && member.clusterId !== this.#clusterId) return this.#hold(endpoint, member);
        const link = this.#connected(endpoint, member);
        if (typeof link !== 'string') this.#endHolding([]);
        return link;
      },
      refused: (code) => {
        const hasLeader = this.#timeline.hasLeader(this.#ports.clock.monotonicMs());
        if (code === 'other-cluster' && hasLeader) endpoint.isReused = true;
      },
    });
  }

  /** Reports whether no member has been reachable for so long that all streams have ended. */
  #isOrphaned(): boolean {
    const awayMs = this.#ports.clock.monotonicMs() - this.#linklessSinceMs;
    return this.#linked.size === 0 && awayMs >= this.#options.orphanMs;
  }

  #hold(endpoint: PeerEndpoint, member: ConnectedMember): LinkOwner {
    const { clock } = this.#ports;
    const sinceMs = clock.monotonicMs();
    const held: HeldLink = { member, sinceMs, channel: null, report: null, owner: null };
    this.#held.set(endpoint, held);
    return {
      up: (channel) => void (held.channel = channel),
      members: (frame) => {
        if (held.owner !== null) return held.owner.members(frame);
        const members = frame.members.length > 0 ? frame.members : (held.report?.members ?? []);
        held.report = {
          ...frame,
          members,
          priorities: frame.priorities ?? held.report?.priorities,
          revocations: frame.revocations ?? held.report?.revocations,
        };
        this.#choose();
        return held.owner !== null || clock.monotonicMs() - sinceMs < HELD_MS;
      },
      closed: (reason) => {
        if (this.#held.get(endpoint) === held) this.#held.delete(endpoint);
        held.owner?.closed(reason);
      },
    };
  }

  /** Runs at every report on a held link, so it needs no timer. */
  #choose(): void {
    if (this.#held.size === 0) return;
    const responders = [...this.#held].flatMap(([endpoint, { member, report }]) => {
      const { url, isReused } = endpoint;
      const ownerId = this.#ownerOf(endpoint);
      return report === null ? [] : { url, isReused, ownerId, clusterId: member.clusterId, report };
    });
    const seeds = [...this.#endpoints.values()].flatMap(({ url, isSeed }) => (isSeed ? url : []));
    const facts = { responders, seeds, publishedId: this.#publishedId };
    const sinceMs = Math.min(...[...this.#held.values()].map((held) => held.sinceMs));
    const waitedMs = this.#ports.clock.monotonicMs() - sinceMs;
    const served = { members: this.#list, recoveryStamp: this.#timeline.recoveryStamp };
    const chosen =
      this.#list.length === 0
        ? chooseFirstCluster(facts, [...this.#endpoints.keys()], waitedMs)
        : chooseSuccessor(facts, served);
    if (chosen?.[0] === undefined) {
      if (waitedMs >= HELD_MS / 2) this.#logResponders();
      return;
    }
    const urls = chosen.map(({ url }) => url);
    if (this.#clusterId !== 0n) this.#forgetCluster(urls);
    this.#clusterId = chosen[0].clusterId;
    this.#endHolding(urls);
  }

  /** Returns the listed member that the endpoint belongs to, or 0n. */
  #ownerOf({ url, lastMemberId }: PeerEndpoint): bigint {
    const owner = this.#list.find(
      ({ id, linkUrls }) => id === lastMemberId || linkUrls.includes(url),
    );
    return owner?.id ?? 0n;
  }

  #logResponders(): void {
    const states = [...this.#endpoints.values()].map((endpoint) => {
      const member = this.#held.get(endpoint)?.member;
      return `${endpoint.url}: ${member ? `cluster ${hexId(member.clusterId)}` : 'no response'}`;
    });
    const endpoints = states.join(', ');
    const id = this.#publishedId;
    if (`${endpoints} ${id}` === this.#loggedResponders) return;
    this.#loggedResponders = `${endpoints} ${id}`;
    const remedy =
      typeof id === 'bigint'
        ? { 'discovery-cluster-id': hexId(id), advice: DISCOVERY_ADVICE }
        : { advice: ENDPOINTS_ADVICE };
    const text = 'waiting, because an endpoint may belong to an unrelated cluster';
    this.#ports.probe.log('warn', text, { endpoints, ...remedy });
  }

  /**
   * Gives the held links of the served cluster to the router, and closes the others. Those at `firstUrls`
   * come first, so that their timeline is served.
   */
  #endHolding(firstUrls: readonly string[]): void {
    const rank = ({ url }: PeerEndpoint): number => (firstUrls.includes(url) ? 0 : 1);
    const all = [...this.#held].sort(([a], [b]) => rank(a) - rank(b));
    this.#loggedResponders = '';
    for (const [endpoint, held] of all) {
      // An earlier link's report may have dropped the endpoint.
      if (!this.#held.delete(endpoint)) continue;
      assert(held.channel !== null, 'a link is up as soon as it is connected');
      const owner = this.#connected(endpoint, held.member);
      if (typeof owner !== 'string') {
        held.owner = owner;
        owner.up(held.channel);
        if (held.report !== null) owner.members(held.report);
      } else if (endpoint.dial !== null) {
        endpoint.dial.close(owner);
        this.#dial(endpoint);
      }
    }
  }

  #forgetCluster(successorUrls: readonly string[]): void {
    this.#ports.probe.log('warn', 'leaving this cluster, because a different one has replaced it', {
      'cluster-id': hexId(this.#clusterId),
      url: successorUrls.join(),
    });
    this.#list = [];
    this.#forgetPositions();
    for (const each of this.#endpoints.values()) each.lastMemberId = 0n;
  }

  #connected(
    endpoint: PeerEndpoint,
    { clusterId, memberId, name, incarnation = 0n }: ConnectedMember,
  ): LinkOwner | string {
    const { probe } = this.#ports;
    const { url } = endpoint;
    if (clusterId !== this.#clusterId) {
      const error = `${url} belongs to cluster ${hexId(clusterId)}`;
      probe.log('warn', 'rejected a member of a different cluster', { error });
      return error;
    }
    if (this.#isMisdirected(url, memberId)) return `${url} leads to member ${hexId(memberId)}`;
    if (this.#linked.has(memberId)) {
      this.#park(endpoint, memberId);
      return 'already connected to this member';
    }
    endpoint.memberId = memberId;
    endpoint.lastMemberId = memberId;
    endpoint.isReused = false;
    probe.log('info', 'connected to member', { 'member-id': hexId(memberId), name, url });
    return this.#link(endpoint, memberId, incarnation);
  }

  #park(endpoint: PeerEndpoint, memberId: bigint): void {
    endpoint.dial?.close('parked');
    endpoint.dial = null;
    endpoint.memberId = memberId;
  }

  #link(endpoint: PeerEndpoint, memberId: bigint, incarnation: bigint): LinkOwner {
    const { probe, revoked } = this.#ports;
    const { url } = endpoint;
    const id = hexId(memberId);
    const linkId = this.#nextLinkId++;
    this.#linked.set(memberId, linkId);
    let wasServed = true;
    let wasExcluded = false;
    let isUnknownLogged = false;
    let isParked = false;
    let isCleared = false;
    let priorities: MembersFrame['priorities'];
    let revocations: MembersFrame['revocations'];
    return {
      up: (channel) => this.#router.linkUp({ linkId, memberId, channel }),
      members: (received) => {
        if (isParked) return true;
        priorities = received.priorities ?? priorities;
        revocations = received.revocations ?? revocations;
        const isServed = this.#isServed(linkId, endpoint, received, incarnation);
        if (isServed === 'unknown') {
          isUnknownLogged ||= this.#logUnknown(id, url, received);
          return true;
        }
        if (wasServed && !isServed) {
          this.#logIgnored(id, url);
          // A clone has the ID of the real member, which must be able to connect.
          this.#release(memberId, linkId);
        }
        // While a member is ignored, as just after a restore, it is linked at all of its URLs.
        isParked = wasServed && isServed && (this.#linked.get(memberId) ?? linkId) !== linkId;
        if (isParked) {
          this.#park(endpoint, memberId);
          return true;
        }
        wasServed = isServed;
        if (!isServed) return false;
        const unusedList = this.#timeline.takeUnusedList(linkId);
        const frame = received.members.length > 0 ? received : { ...received, members: unusedList };
        if (revocations !== undefined) revoked?.add(revocations);
        revocations = undefined;
        this.#linked.set(memberId, linkId);
        const isCurrent = this.#isCurrentList(linkId, frame);
        if (isCurrent) this.#applyList(frame);
        else this.#dropUnlisted();
        const members = isCurrent ? frame.members : [];
        const isExcluded = this.#lacksAuthentication(frame);
        // A member with a leader is about to catch up.
        if (isExcluded && !wasExcluded && frame.leaderId === 0n) {
          const text = 'ignoring a member until it has applied the enabling of authentication';
          probe.log('warn', text, { 'member-id': id, url });
        }
        wasExcluded = isExcluded && frame.leaderId === 0n;
        // A revoked client may have connected before this report, and its calls are waiting for a member.
        isCleared ||= revoked?.disconnect() ?? true;
        const report = { ...frame, members, priorities, isExcluded: isExcluded || !isCleared };
        this.#router.memberReport(linkId, report);
        return true;
      },
      closed: (error) => {
        this.#linksWithIndex.delete(linkId);
        this.#timeline.linkClosed(linkId);
        if (!isParked) endpoint.memberId = 0n;
        const level = this.#closed || isParked ? 'info' : 'warn';
        probe.log(level, 'lost connection to member', { 'member-id': id, url, error });
        this.#router.linkDown(linkId);
        this.#release(memberId, linkId);
      },
    };
  }

  #logIgnored(id: string, url: string): void {
    this.#ports.probe.log('error', 'ignoring a member on another timeline', {
      'member-id': id,
      url,
      advice:
        'if the gateway then logs that the cluster has continued, it needs no restart, but some clients do; otherwise ' +
        'run `conclavectl doctor`; to serve that timeline and lose the later writes, restart the gateway',
    });
  }

  /** Returns true if it has logged. It is silent while there is a leader, which ends the wait. */
  #logUnknown(id: string, url: string, { leaderId }: MembersFrame): boolean {
    const { clock, probe } = this.#ports;
    if (leaderId !== 0n || this.#timeline.hasLeader(clock.monotonicMs())) return false;
    probe.log('warn', 'ignoring a member until it has a leader, because its timeline is unknown', {
      'member-id': id,
      url,
      advice: 'start the other members, or run `conclavectl doctor`',
    });
    return true;
  }

  #isServed(
    linkId: number,
    endpoint: PeerEndpoint,
    frame: MembersFrame,
    incarnation: bigint,
  ): boolean | 'unknown' {
    const result = this.#timeline.check(
      linkId,
      frame,
      this.#ports.clock.monotonicMs(),
      incarnation,
      this.#list.length > 0 && this.#ownerOf(endpoint) === 0n,
    );
    if (result === 'unknown') return result;
    if (result !== 'changed') return result === 'same';
    this.#ports.probe.log('warn', 'the cluster has continued on another timeline', {
      'member-id': hexId(endpoint.memberId),
      advice: 'this is expected after a restore; otherwise run `conclavectl doctor`',
    });
    this.#forgetPositions();
    // The router would otherwise use the previous timeline until its last reports are too old.
    for (const id of this.#linked.values()) this.#router.memberReport(id, EXCLUDED);
    this.#router.timelineChanged();
    return true;
  }

  /** Log positions are comparable only within one timeline. */
  #forgetPositions(): void {
    this.#listTerm = 0;
    this.#listIndex = 0;
    this.#auth = NO_AUTH_REPORT;
  }

  /** Records the frame's state of authentication, and reports whether its sender would not enforce it. */
  #lacksAuthentication({ appliedIndex, isAuthEnabled }: MembersFrame): boolean {
    if (isAuthEnabled === undefined) return false;
    if (appliedIndex >= this.#auth.appliedIndex) this.#auth = { appliedIndex, isAuthEnabled };
    return this.#auth.isAuthEnabled && !isAuthEnabled;
  }

  /**
   * Reports whether one member's URL has led to another member, as when a stale DNS record has an
   * address that was reused. If that URL were linked or parked, it would not be dialed again.
   */
  #isMisdirected(url: string, memberId: bigint): boolean {
    const awayMs = this.#ports.clock.monotonicMs() - this.#linklessSinceMs;
    if (this.#linked.size === 0 && awayMs > LIST_TRUSTED_MS) return false;
    const owner = this.#list.find(({ linkUrls }) => linkUrls.includes(url))?.id ?? memberId;
    return owner !== memberId && this.#list.some(({ id }) => id === memberId);
  }

  /** Frees the member's ID, and dials the endpoints that were parked because they have it too. */
  #release(memberId: bigint, linkId: number): void {
    if (this.#linked.get(memberId) !== linkId) return;
    this.#linked.delete(memberId);
    this.#linklessSinceMs = this.#ports.clock.monotonicMs();
    for (const endpoint of this.#endpoints.values()) {
      if (endpoint.dial === null && endpoint.memberId === memberId) this.#dial(endpoint);
    }
  }

  /**
   * Reports whether the frame has a member list that is at least as recent as the newest one. An
   * empty list means no change. A list without an applied index is accepted only while no linked
   * member has reported one.
   */
  #isCurrentList(linkId: number, { appliedTerm, appliedIndex, members }: MembersFrame): boolean {
    if (appliedIndex > 0) this.#linksWithIndex.add(linkId);
    if (members.length === 0) return false;
    if (appliedIndex === 0) return this.#linksWithIndex.size === 0;
    if (appliedTerm < this.#listTerm) return false;
    if (appliedTerm === this.#listTerm && appliedIndex < this.#listIndex) return false;
    this.#listTerm = appliedTerm;
    this.#listIndex = appliedIndex;
    return true;
  }

  #applyList({ members }: MembersFrame): void {
    this.#list = members;
    const listed = new Set(members.flatMap((member) => member.linkUrls));
    for (const [url, endpoint] of this.#endpoints) endpoint.isListed = listed.has(url);
    this.#dropUnlisted();
    for (const url of listed) this.#add(url, false);
  }

  /**
   * A member whose URL was updated listens on the previous one until its flags are changed, so that
   * URL is retained until the member is reached at another one.
   */
  #dropUnlisted(): void {
    for (const endpoint of this.#endpoints.values()) {
      const { isSeed, isListed, dial, memberId, lastMemberId } = endpoint;
      if (isSeed || isListed || this.#timeline.awaits(endpoint.url)) continue;
      const hasMoved = dial === null || (memberId === 0n && this.#linked.has(lastMemberId));
      if (hasMoved || !this.#list.some(({ id }) => id === lastMemberId)) this.#forget(endpoint);
    }
  }

  #forget(endpoint: PeerEndpoint): void {
    this.#endpoints.delete(endpoint.url);
    this.#held.delete(endpoint);
    endpoint.dial?.close('the URL no longer belongs to a member');
  }

  close(reason: string): void {
    this.#closed = true;
    for (const endpoint of this.#endpoints.values()) endpoint.dial?.close(reason);
    this.#endpoints.clear();
    this.#held.clear();
  }
}

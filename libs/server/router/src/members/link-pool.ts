/**
 * A gateway's links: one to every member, found from a few URLs given at the start and from what the
 * members themselves tell. Two URLs that lead to the same member make one link; the other URL is
 * parked until that link is lost.
 *
 * Each member tells who there is as far as it has applied the log. A list older than the one before, of
 * whatever member, changes nothing: a member that lags would send us to members of the past.
 *
 * How a URL is dialled, and dialled again, is the port's business (`Dial`).
 *
 * Invariants: `linkUp` and `linkDown` of a link alternate, link ids are never reused, at most one link per
 * member; all links are of one cluster, the first one met, until it is replaced.
 */
import { type Channel, type Clock, type Probe, hexId } from '@conclave/base';
import type { HelloAnswer, MembersFrame, RefusalCode } from '@conclave/wire';
import type { RouterOptions } from '../options.js';
import type { Router } from '../router.js';

/** Dials `url` at once, and again after each failure and each end of a link, until it is closed. */
export type Dial = (url: string, owner: DialOwner) => Dialling;

export interface Dialling {
  /** Ends the link, if there is one. Nothing is told to the owner before this returns. */
  close(reason: string): void;
}

/** Told of nothing before `Dial` has returned. */
export interface DialOwner {
  /** The only one to be linked to, asked for at each attempt; 0n: any. */
  clusterId(): bigint;
  /** A member answers there: who takes the link, or a text why it is not wanted. */
  met(member: MetMember): LinkOwner | string;
  /** The other side does not want us; it is asked again. */
  refused(code: RefusalCode): void;
}

export type MetMember = Pick<HelloAnswer, 'clusterId' | 'memberId' | 'name'>;

export interface LinkOwner {
  /** Comes first, and once. */
  up(channel: Channel): void;
  members(frame: MembersFrame): void;
  /** Comes last, and before the calls of the channel end. */
  closed(reason: string): void;
}

export interface LinkPoolPorts {
  readonly clock: Clock;
  readonly probe: Probe;
  readonly dial: Dial;
}

/** A URL that may lead to a member. */
interface Place {
  readonly url: string;
  readonly isSeed: boolean;
  /** False: its member moved; the link that stands is the last one there. */
  isTold: boolean;
  /** It has led to a member of our cluster. */
  wasLinked: boolean;
  /** Null: parked. */
  dialling: Dialling | null;
  /** The member its link leads to, while it stands; or that it is parked for. */
  memberId: bigint;
}

const PLACES_MAX = 256;

export class LinkPool {
  readonly #options: Pick<RouterOptions, 'orphanMs'>;
  readonly #ports: LinkPoolPorts;
  readonly #router: Pick<Router, 'linkUp' | 'linkDown' | 'memberReport'>;
  readonly #places = new Map<string, Place>();
  readonly #linked = new Set<bigint>();
  /** Links over which was told of when a list is: all but those of older builds. */
  readonly #dated = new Set<number>();
  /** Of when the newest list is. Invariant: never falls. */
  #toldTerm = 0;
  #toldIndex = 0;
  #clusterId = 0n;
  /** When the last link ended; means something while there is none. */
  #linklessSinceMs = 0;
  #nextLinkId = 1;
  #closed = false;

  /** `seeds`: peer URLs of some members; they are kept for ever. `router`: who is told of the links. */
  constructor(
    options: Pick<RouterOptions, 'orphanMs'>,
    ports: LinkPoolPorts,
    seeds: readonly string[],
    router: Pick<Router, 'linkUp' | 'linkDown' | 'memberReport'>,
  ) {
    this.#options = options;
    this.#ports = ports;
    this.#router = router;
    for (const url of seeds) this.#add(url, true);
  }

  get size(): number {
    return this.#linked.size;
  }

  /** Further URLs that may lead to members; forgotten once members tell that they do not. */
  suggest(urls: readonly string[]): void {
    for (const url of urls) this.#add(url, false);
  }

  #add(url: string, isSeed: boolean): void {
    const known = this.#places.get(url);
    if (known !== undefined) known.isTold = true;
    if (this.#closed || known !== undefined || this.#places.size >= PLACES_MAX) return;
    const state = { isTold: true, wasLinked: false, dialling: null, memberId: 0n };
    const place: Place = { url, isSeed, ...state };
    this.#places.set(url, place);
    this.#dial(place);
  }

  #dial(place: Place): void {
    place.memberId = 0n;
    place.dialling = this.#ports.dial(place.url, {
      clusterId: () => this.#clusterId,
      met: (member) => this.#met(place, member),
      refused: (code) => {
        if (code === 'other-cluster') this.#isReplaced(place);
      },
    });
  }

  /**
   * The operator's own URL led to our cluster and leads to another one, and nobody of ours has been
   * there for so long that all streams have ended: it was restored from a backup under a new id. A
   * learned URL proves nothing: addresses are used again.
   */
  #isReplaced(place: Place): void {
    const awayMs = this.#ports.clock.monotonicMs() - this.#linklessSinceMs;
    if (!place.isSeed || !place.wasLinked || this.#linked.size > 0) return;
    if (awayMs < this.#options.orphanMs) return;
    this.#ports.probe.log('warn', 'the endpoint now belongs to a different cluster', {
      'cluster-id': hexId(this.#clusterId),
      url: place.url,
    });
    this.#clusterId = 0n;
    this.#toldTerm = 0;
    this.#toldIndex = 0;
    for (const each of this.#places.values()) each.wasLinked = false;
  }

  #met(place: Place, { clusterId, memberId, name }: MetMember): LinkOwner | string {
    const { probe } = this.#ports;
    const { url } = place;
    if (this.#clusterId === 0n) this.#clusterId = clusterId;
    if (clusterId !== this.#clusterId) {
      const error = `${url} belongs to cluster ${hexId(clusterId)}`;
      probe.log('warn', 'rejected a member of a different cluster', { error });
      return error;
    }
    if (this.#linked.has(memberId)) {
      place.dialling?.close('parked');
      place.dialling = null;
      place.memberId = memberId;
      return 'already connected to this member';
    }
    this.#linked.add(memberId);
    place.memberId = memberId;
    place.wasLinked = true;
    const linkId = this.#nextLinkId++;
    const id = hexId(memberId);
    probe.log('info', 'connected to member', { 'member-id': id, name, url });
    return {
      up: (channel) => this.#router.linkUp({ linkId, memberId, channel }),
      members: (frame) => {
        const isNews = this.#isNews(linkId, frame);
        if (isNews) this.#learn(frame);
        this.#router.memberReport(linkId, isNews ? frame : { ...frame, members: [] });
      },
      closed: (error) => {
        this.#linked.delete(memberId);
        this.#linklessSinceMs = this.#ports.clock.monotonicMs();
        this.#dated.delete(linkId);
        place.memberId = 0n;
        const level = this.#closed ? 'info' : 'warn';
        probe.log(level, 'lost connection to member', { 'member-id': id, url, error });
        this.#router.linkDown(linkId);
        if (!place.isTold) this.#forget(place);
        this.#unpark(memberId);
      },
    };
  }

  #unpark(memberId: bigint): void {
    for (const place of this.#places.values()) {
      if (place.dialling === null && place.memberId === memberId) this.#dial(place);
    }
  }

  /**
   * There is a list, not older than the newest one: an empty one says that nothing changed. One of an older
   * build, which does not say of when it is, counts while nobody linked says: in a rolling upgrade those
   * that do are believed.
   */
  #isNews(linkId: number, { appliedTerm, appliedIndex, members }: MembersFrame): boolean {
    if (appliedIndex > 0) this.#dated.add(linkId);
    if (members.length === 0) return false;
    if (appliedIndex === 0) return this.#dated.size === 0;
    if (appliedTerm < this.#toldTerm) return false;
    if (appliedTerm === this.#toldTerm && appliedIndex < this.#toldIndex) return false;
    this.#toldTerm = appliedTerm;
    this.#toldIndex = appliedIndex;
    return true;
  }

  #learn({ members }: MembersFrame): void {
    const told = new Set(members.flatMap((member) => member.linkUrls));
    for (const [url, place] of this.#places) {
      if (place.isSeed || told.has(url)) continue;
      // One that has been told to move goes on where it is until it is started again.
      const moves = members.some(({ id }) => id === place.memberId);
      if (moves && place.dialling !== null) place.isTold = false;
      else this.#forget(place);
    }
    for (const url of told) this.#add(url, false);
  }

  #forget(place: Place): void {
    this.#places.delete(place.url);
    place.dialling?.close('the URL no longer belongs to a member');
  }

  close(reason: string): void {
    this.#closed = true;
    for (const place of this.#places.values()) place.dialling?.close(reason);
    this.#places.clear();
  }
}

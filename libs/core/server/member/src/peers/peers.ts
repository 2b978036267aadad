/**
 * The replica's `PeerTransport`. It decides which members are peers, at which URLs they are dialed,
 * which handshakes are accepted, and how to react when a peer rejects this member. `PeerNetwork`
 * provides the connections.
 */
import {
  type CallHandler,
  type Channel,
  type Clock,
  type Probe,
  hexId,
  quorumOf,
  totalDelayMs,
} from '@conclave/base';
import type { KnownPeer, RemoteCluster } from '@conclave/recovery';
import { type PeerTransport, REPLACE_ADVICE, type Replica } from '@conclave/replica';
import type {
  IncomingEvents,
  IncomingStream,
  OutgoingEvents,
  OutgoingStream,
} from '@conclave/snapshot';
import { type MemberRecord, timelineSummaryOf } from '@conclave/statemachine';
import type {
  Hello,
  HelloResponse,
  TimelineStamp,
  LinkIdentity,
  MembersFrame,
  RaftMessage,
  RefusalCode,
  RefusalReason,
} from '@conclave/wire';
import {
  type KnownMember,
  recentlyActive,
  validateHelloResponse,
  validateHello,
} from './handshake.js';
import type { Incarnations } from './peer-table.js';
import { KnownPeers } from './known-peers.js';
import { RejectedPeers } from './rejected-peers.js';

/** The minimum interval between requests for a peer's member list. */
const FETCH_INTERVAL_MS = 1_000;
/** Several heartbeat intervals. */
const ACTIVE_MS = 1_000;
/** A refused process connects again within this time. */
const OLDER_RELEASE_MS = 3_000;

/** The connections between members. */
export interface PeerNetwork {
  /** Keeps a member connected. Called again when its URLs change. */
  setPeer(id: bigint, name: string, urls: readonly string[]): void;
  removePeer(id: bigint): void;
  /** `messages` is valid only during the call. Messages may be lost, but are never altered. */
  send(to: bigint, messages: readonly RaftMessage[]): void;
  /** See `PeerTransport.roundTripMs`. */
  roundTripMs(id: bigint): number;
  /** The channel for calls to a member. */
  channel(id: bigint): Channel | null;
  openSnapshot(to: bigint, urls: readonly string[], events: OutgoingEvents): OutgoingStream;
  /** Notifies the linked processes that the result of `members` has changed. */
  changed(): void;
}

/** The callbacks from the network to the member. */
export interface PeerNetworkEvents {
  /** Handles calls from gateways and other members. */
  readonly handler: CallHandler;
  identity(): LinkIdentity;
  /** A member's Raft slot, or 0 if it is unknown, in which case its frames are dropped. */
  slotOf(id: bigint): number;
  validateHelloResponse(response: HelloResponse, id: bigint): string | null;
  /** Validates a handshake. Passes null to accept it, once the peer's incarnation is durable. */
  admit(
    hello: Hello,
    path: string,
    done: (reason: RefusalReason | null) => void,
    lacksProof?: boolean,
  ): void;
  /** The leader and the member list, for gateways. */
  members(): MembersFrame;
  /** A message from this peer is arriving slowly. */
  receiving(from: bigint): void;
  messages(from: bigint, messages: readonly RaftMessage[]): void;
  unreachable(to: bigint): void;
  connected(to: bigint, isUp: boolean): void;
  /** The connection on which this peer sends has closed, and none has replaced it. */
  closed(from: bigint): void;
  refused(to: bigint, code: RefusalCode, text: string, timeline?: TimelineStamp): void;
  /** A handshake, even a refused one, has shown whether this member runs an older release. */
  releaseSeen(id: bigint, isOlder: boolean): void;
  /** This member was refused, because its release is not supported. `text` has the steps. */
  unsupportedSeen(id: bigint, text: string): void;
  /** This member has opened a connection on behalf of a peer that cannot reach it. */
  dialedInReverse(): void;
  acceptSnapshot(from: bigint, stream: IncomingStream): IncomingEvents;
}

/** The ports for reaching peers, which the host of a member provides. */
export interface PeerHostPorts {
  /** The members from the flags, which supply the names that the log does not have yet. */
  readonly configuredMembers: readonly Omit<KnownPeer, 'id'>[];
  /**
   * Peer URLs from the flags, which are queried when an unknown member of this cluster connects.
   */
  readonly seeds: readonly string[];
  /** Called once, from the constructor. It must not call `side` synchronously. */
  network(side: PeerNetworkEvents): PeerNetwork;
  /** Requests the member list from these URLs, in order. `failure` is set if none responds. */
  fetchMembers(
    urls: readonly string[],
    done: (failure: string | null, cluster: RemoteCluster | null) => void,
  ): void;
}

export interface PeersPorts extends PeerHostPorts {
  readonly clock: Clock;
  readonly probe: Probe;
  readonly incarnations: Incarnations;
  readonly identity: LinkIdentity;
  urlsToDial(registered: readonly string[]): readonly string[];
  /** Null until the replica has been constructed. */
  replica(): Replica | null;
  /** See `Readiness`. */
  isReady(): boolean;
  readonly handler: CallHandler;
  readonly acceptSnapshot: PeerNetworkEvents['acceptSnapshot'];
  /** Called when this member has been removed. It should keep running for `delayMs`. */
  removed(delayMs: number): void;
  /** Called if the cluster rejects this member's incarnation or feature number. */
  fatal(message: string): void;
}

export class Peers implements PeerTransport, PeerNetworkEvents {
  readonly handler: CallHandler;
  readonly acceptSnapshot: PeerNetworkEvents['acceptSnapshot'];
  readonly rejected: RejectedPeers;
  readonly #ports: PeersPorts;
  readonly #identity: LinkIdentity;
  readonly #network: PeerNetwork;
  readonly #known: KnownPeers;
  /** The URLs that each member advertised in its handshake. */
  readonly #advertisedUrls = new Map<bigint, readonly string[]>();
  /** The members that were passed to `setPeer`. */
  readonly #linked = new Set<bigint>();
  #fetchedMs = Number.NEGATIVE_INFINITY;
  #fetching = false;
  #fetches = 0;
  #closed = false;
  #wasRefused = false;
  /** When the last Raft message of each member arrived. */
  readonly #heardMs = new Map<bigint, number>();
  readonly #connectedSinceMs = new Map<bigint, number>();
  /** The time of each peer's last handshake, if that showed an older release. */
  readonly #olderReleaseMs = new Map<bigint, number>();
  /** When each member was last refused for its release. */
  readonly #unsupportedMs = new Map<bigint, number>();

  constructor(ports: PeersPorts, known: readonly KnownPeer[]) {
    this.#ports = ports;
    this.rejected = new RejectedPeers(ports.clock);
    this.#identity = {
      ...ports.identity,
      stampFor: (to) => ports.replica()?.timeline.stampFor(to),
    };
    this.handler = ports.handler;
    this.acceptSnapshot = ports.acceptSnapshot;
    this.#network = ports.network(this);
    this.#known = new KnownPeers(
      ports.identity.memberId,
      (id) => ports.replica()?.machine.isRemoved(id) ?? false,
    );
    this.#known.addReported(known);
    this.#link();
  }

  identity(): LinkIdentity {
    return this.#identity;
  }

  send(to: bigint, messages: readonly RaftMessage[]): void {
    this.#network.send(to, messages);
  }

  connectedSinceMs(id: bigint): number | null {
    if (this.#ports.replica()?.timeline.isForked(id) === true) return null;
    return this.#connectedSinceMs.get(id) ?? null;
  }

  receivedMs(id: bigint): number {
    return this.#heardMs.get(id) ?? Number.NEGATIVE_INFINITY;
  }

  runsOlderRelease(id: bigint): boolean {
    const seenMs = this.#olderReleaseMs.get(id);
    if (seenMs === undefined) return false;
    const silentMs = this.#ports.clock.monotonicMs() - Math.max(seenMs, this.receivedMs(id));
    return this.#connectedSinceMs.has(id) || silentMs < OLDER_RELEASE_MS;
  }

  releaseSeen(id: bigint, isOlder: boolean): void {
    if (isOlder && this.#linked.has(id))
      this.#olderReleaseMs.set(id, this.#ports.clock.monotonicMs());
    else this.#olderReleaseMs.delete(id);
  }

  /** A starting member that has no quorum without such peers was upgraded by mistake. */
  unsupportedSeen(id: bigint, text: string): void {
    const replica = this.#ports.replica();
    if (replica === null || replica.published || !this.#linked.has(id)) return;
    const nowMs = this.#ports.clock.monotonicMs();
    this.#unsupportedMs.set(id, nowMs);
    const voters = replica.machine.members.filter(({ isLearner }) => !isLearner);
    const refused = voters.filter(
      (one) => nowMs - (this.#unsupportedMs.get(one.id) ?? -Infinity) < OLDER_RELEASE_MS,
    );
    if (refused.length > 0 && voters.length - refused.length < quorumOf(voters.length))
      this.#ports.fatal(text);
  }

  roundTripMs(id: bigint): number {
    return this.#network.roundTripMs(id);
  }

  membersChanged(members: readonly MemberRecord[]): void {
    this.#known.setFromLog(members);
    this.#link();
    this.#network.changed();
  }

  channel(id: bigint): Channel | null {
    return this.#network.channel(id);
  }

  /** Opens a stream for sending a snapshot to a member. */
  openSnapshot(to: bigint, events: OutgoingEvents): OutgoingStream {
    return this.#network.openSnapshot(to, this.#urlsOf(to), events);
  }

  /** Call this when the leader or term changes. */
  changed(): void {
    this.#network.changed();
  }

  /** Stops requesting member lists. */
  close(): void {
    this.#closed = true;
  }

  admit(
    hello: Hello,
    path: string,
    done: (reason: RefusalReason | null) => void,
    lacksProof = false,
  ): void {
    const { identity, incarnations } = this.#ports;
    const feature = this.#ports.replica()?.machine.feature ?? 0;
    const reason = validateHello(hello, identity, path, (id) => this.#lookup(id), feature);
    // A stranger would otherwise list itself as a member.
    if (reason?.code === 'unknown-member') this.#fetchMembers(lacksProof ? [] : hello.peerURLs);
    if (hello.role === 'member') this.rejected.record(hello, reason?.code ?? null);
    if (reason !== null) return done(this.#withTimeline(reason, hello));
    if (hello.role !== 'member') return done(null);
    const active = this.#activeUrls(hello.from);
    if (active !== undefined && active.join() !== hello.peerURLs.join()) {
      return done({ code: 'bad-hello', text: recentlyActive(hello.from, active) });
    }
    this.#recordAdvertisedUrls(hello.from, hello.peerURLs);
    incarnations.learn(hello.from, hello.incarnation, () => done(null));
  }

  /**
   * Returns the URLs of the process that is active under this ID, so that a copy cannot displace it.
   * A closed connection does not end this protection, because the process may be reconnecting.
   */
  #activeUrls(id: bigint): readonly string[] | undefined {
    const silentMs = this.#ports.clock.monotonicMs() - this.receivedMs(id);
    return silentMs < ACTIVE_MS ? this.#advertisedUrls.get(id) : undefined;
  }

  /** Lets the dialer distinguish a fork from a reason to exit. */
  #withTimeline(reason: RefusalReason, hello: Hello): RefusalReason {
    const timeline = this.#ports.replica()?.timeline;
    if (timeline === undefined || hello.timeline === undefined) return reason;
    if (!endsMember(reason.code) && !this.#dialsReplacement(reason, hello)) return reason;
    const isForked = timeline.explainsRejection(hello.from, hello.timeline, null);
    const text = isForked ? `the timeline of member ${hexId(hello.from)} has forked` : reason.text;
    return { code: reason.code, text, timeline: { ...timeline.stampFor(hello.from), isForked } };
  }

  /** Two sides that have removed each other connect only if one adds a member at the other's URL. */
  #dialsReplacement({ code }: RefusalReason, { from, to }: Hello): boolean {
    const isRemoved = this.#lookup(from).state === 'removed';
    return code === 'other-member' && isRemoved && this.#lookup(to).state === 'unknown';
  }

  validateHelloResponse(response: HelloResponse, id: bigint): string | null {
    return validateHelloResponse(response, id, this.#ports.identity, this.#lookup(id));
  }

  receiving(from: bigint): void {
    this.#heardMs.set(from, this.#ports.clock.monotonicMs());
    this.#ports.replica()?.peerSending(from);
  }

  messages(from: bigint, messages: readonly RaftMessage[]): void {
    this.#heardMs.set(from, this.#ports.clock.monotonicMs());
    this.#ports.replica()?.receive(from, messages);
  }

  unreachable(to: bigint): void {
    this.#ports.replica()?.peerState(to, false);
  }

  connected(to: bigint, isUp: boolean): void {
    if (isUp) this.#connectedSinceMs.set(to, this.#ports.clock.monotonicMs());
    else this.#connectedSinceMs.delete(to);
    this.#ports.replica()?.peerState(to, isUp);
  }

  closed(from: bigint): void {
    this.#ports.replica()?.peerClosed(from);
  }

  refused(to: bigint, code: RefusalCode, text: string, stamp?: TimelineStamp): void {
    if (code === 'feature-too-low') {
      return this.#ports.fatal(`a peer rejected this member: ${text}`);
    }
    if (code === 'other-cluster') return this.#warnOtherCluster(to, text);
    const replica = this.#ports.replica();
    // A member that has run may have left this URL, so the other process is no evidence about it.
    const isNew = replica?.machine.members.some(({ id, name }) => id === to && name === '');
    if (code === 'other-member' && isNew) replica?.timeline.explainsRejection(to, stamp, null);
    if (!endsMember(code)) return;
    if (replica?.timeline.explainsRejection(to, stamp, code) === true) return;
    if (code === 'removed' && replica !== null && ![0n, to].includes(replica.leaderId)) {
      return this.#verifyRemoval(replica, to, stamp);
    }
    // Every peer repeats the rejection on every attempt, so only the first is handled.
    if (this.#wasRefused) return;
    this.#wasRefused = true;
    const fields = { 'remote-peer-id': hexId(to), code, error: text };
    this.#ports.probe.log('warn', 'peer rejected this member', fields);
    // Exit immediately. Other removed members would still accept this one, and could form a cluster
    // with it.
    if (code === 'removed') this.#ports.removed(0);
    else this.#ports.fatal(`${text}: ${REPLACE_ADVICE}`);
  }

  /** A member that was added while this one was down cannot connect to make itself known. */
  dialedInReverse(): void {
    this.#fetchMembers([]);
  }

  slotOf(id: bigint): number {
    const replica = this.#ports.replica();
    if (!replica) return 0;
    if (id !== replica.memberId && !this.#known.get(id)) return 0;
    return replica.slots.slotOf(id);
  }

  members(): MembersFrame {
    const replica = this.#ports.replica();
    const isReady = replica !== null && this.#ports.isReady();
    // While a member replays its log, its member list is historical. Until it has published itself,
    // it sends an empty list, which gateways ignore.
    const known = replica?.published === true ? replica.machine.members : [];
    const members = known.map((m) => ({
      id: m.id,
      name: m.name,
      linkUrls: m.peerURLs,
      learner: m.isLearner,
    }));
    const canServe =
      isReady && replica.hasUsableLeader && !replica.machine.isRemoved(replica.memberId);
    return {
      type: 'members',
      term: replica?.term ?? 0,
      // Gateways move reads and watches away from a member that reports no leader.
      leaderId: canServe ? replica.leaderId : 0n,
      appliedTerm: replica?.machine.appliedTerm ?? 0,
      appliedIndex: replica?.machine.appliedIndex ?? 0,
      members,
      commitDelayMs: replica === null ? 0 : totalDelayMs(replica.commitDelay),
      timeline: replica === null ? undefined : timelineSummaryOf(replica.machine),
      recoveryStamp: replica?.machine.recoveryStamp ?? undefined,
      isAuthEnabled: replica?.machine.auth.isEnforced,
      priorities: replica?.machine.quotas.priorities,
    };
  }

  /**
   * A peer that was forced into a new cluster must not stop a working quorum. In one timeline, a read
   * that starts after the rejection sees the removal. If the read fails, this member loses its leader
   * or applies the removal, and the peer repeats its rejection.
   */
  #verifyRemoval(replica: Replica, peer: bigint, stamp: TimelineStamp | undefined): void {
    replica.linearizableRead(replica.electionMs, (error) => {
      if (error !== null || replica.machine.isRemoved(replica.memberId)) return;
      replica.timeline.removalDisproved(peer, stamp);
    });
  }

  #urlsOf(id: bigint): readonly string[] {
    return [
      ...new Set([
        ...this.#ports.urlsToDial(this.#known.get(id)?.peerURLs ?? []),
        ...(this.#advertisedUrls.get(id) ?? []),
      ]),
    ];
  }

  /**
   * Also dials the URLs that a member advertises. If it moved while this member was down, the local
   * log has only its old URLs, and the entry with the new ones cannot arrive until this member can
   * respond.
   */
  #recordAdvertisedUrls(id: bigint, urls: readonly string[]): void {
    if (!this.#known.get(id) || urls.join() === this.#advertisedUrls.get(id)?.join()) return;
    this.#advertisedUrls.set(id, urls);
    this.#link();
  }

  /** Connects to exactly the known peers. */
  #link(): void {
    for (const id of this.#linked) {
      if (this.#known.get(id)) continue;
      this.#linked.delete(id);
      this.#advertisedUrls.delete(id);
      this.#heardMs.delete(id);
      this.#olderReleaseMs.delete(id);
      this.#unsupportedMs.delete(id);
      this.#network.removePeer(id);
      this.#connectedSinceMs.delete(id);
    }
    for (const member of this.#known.all) {
      this.#linked.add(member.id);
      this.#network.setPeer(
        member.id,
        member.name || this.#configuredName(member),
        this.#urlsOf(member.id),
      );
    }
  }

  /**
   * Fetches the member list after an unknown member of this cluster has connected, which may have
   * been added while this one was down. Known peers are queried, and so is the unknown member in
   * case they are all gone. That member will dial again.
   */
  #fetchMembers(unknownUrls: readonly string[]): void {
    const nowMs = this.#ports.clock.monotonicMs();
    if (this.#fetching || this.#closed || nowMs - this.#fetchedMs < FETCH_INTERVAL_MS) return;
    this.#fetchedMs = nowMs;
    const known = this.#known.all.flatMap((m) => m.peerURLs);
    const urls = [...known, ...this.#ports.seeds, ...unknownUrls];
    if (urls.length === 0) return;
    this.#fetching = true;
    // The first peer to respond may also be behind, so start with a different one each time. After a
    // fork, none of them may know the member, so every second request starts with that member.
    const starts = urls.flatMap((_, i) => (unknownUrls.length > 0 ? [i, -unknownUrls.length] : i));
    const from = starts[this.#fetches++ % starts.length];
    this.#ports.fetchMembers([...urls.slice(from), ...urls.slice(0, from)], (failure, remote) => {
      this.#fetching = false;
      if (remote !== null) return this.#addReported(remote);
      this.#ports.probe.log('warn', 'failed to fetch the member list from peers', {
        error: failure,
      });
    });
  }

  #addReported({ clusterId, members }: RemoteCluster): void {
    if (this.#closed || clusterId !== this.#ports.identity.clusterId) return;
    if (!this.#known.addReported(members)) return;
    const ids = this.#known.all.map((m) => hexId(m.id)).join();
    this.#ports.probe.log('info', 'peers reported members that are not yet in the local log', {
      ids,
    });
    this.#link();
  }

  #configuredName({ peerURLs }: KnownPeer): string {
    const configuredMembers = this.#ports.configuredMembers;
    return (
      configuredMembers.find((m) => m.peerURLs.some((url) => peerURLs.includes(url)))?.name ?? ''
    );
  }

  /**
   * Usually this member was meant to join a cluster, but was started with --initial-cluster-state
   * new. If it has ever had a leader, it has data, and the peer is more likely to be wrong.
   */
  #warnOtherCluster(to: bigint, text: string): void {
    if (this.#wasRefused || (this.#ports.replica()?.timeline.committed.term ?? 0) > 1) return;
    this.#wasRefused = true;
    this.#ports.probe.log(
      'warn',
      'this member was bootstrapped into a different cluster than its peers',
      {
        'remote-peer-id': hexId(to),
        error: text,
        advice:
          'to join their cluster, run `conclavectl recover rejoin --accept other-cluster`, and restart this member',
      },
    );
  }

  #lookup(id: bigint): KnownMember {
    const machine = this.#ports.replica()?.machine;
    if (machine?.isRemoved(id)) return { state: 'removed', incarnation: null };
    if (!this.#known.get(id)) return { state: 'unknown', incarnation: null };
    const record =
      machine?.members.find((m) => m.id === id) ?? machine?.leaving.find((m) => m.id === id);
    const replicated = record?.incarnation ?? 0n;
    const incarnation = replicated === 0n ? this.#ports.incarnations.of(id) : replicated;
    return { state: 'member', incarnation };
  }
}

function endsMember(code: RefusalCode): code is 'removed' | 'other-incarnation' {
  return code === 'removed' || code === 'other-incarnation';
}

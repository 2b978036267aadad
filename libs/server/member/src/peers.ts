/**
 * Who this member deals with, and who may deal with it. The network carries; here it is decided who is a
 * peer, where it is reached, whose hello is welcome, and what a refusal of ours means. The `PeerTransport`
 * of the replica.
 */
import { type CallHandler, type Channel, type Clock, type Probe, hexId } from '@conclave/base';
import { type PeerTransport, REPLACE_ADVICE, type Replica } from '@conclave/replica';
import type {
  IncomingEvents,
  IncomingStream,
  OutgoingEvents,
  OutgoingStream,
} from '@conclave/snapshot';
import type { MemberRecord } from '@conclave/statemachine';
import type {
  Hello,
  HelloAnswer,
  LinkIdentity,
  MembersFrame,
  RaftMessage,
  RefusalCode,
  RefusalReason,
} from '@conclave/wire';
import { type KnownMember, judgeAnswer, judgeHello } from './handshake.js';
import type { Incarnations } from './incarnations.js';
import { type KnownPeer, KnownPeers } from './known-peers.js';

/** Others are asked who is in the cluster once in so long at most. */
const ASK_MS = 1_000;

/** What is between members: connections that come and go. */
export interface PeerNetwork {
  /** Keeps a member connected; again when its URLs changed. */
  setPeer(id: bigint, name: string, urls: readonly string[]): void;
  removePeer(id: bigint): void;
  /** Borrowed for the call. Messages may be lost, never altered. */
  send(to: bigint, messages: readonly RaftMessage[]): void;
  /** Calls to a member. */
  channel(id: bigint): Channel | null;
  openSnapshot(to: bigint, urls: readonly string[], events: OutgoingEvents): OutgoingStream;
  /** What `members` answers has changed: those linked are told. */
  changed(): void;
}

/** What the network asks of a member, and tells it. */
export interface PeerSide {
  /** Calls of gateways and other members. */
  readonly handler: CallHandler;
  identity(): LinkIdentity;
  /** The raft slot of a member; 0 when it has none (any more): its frames are dropped. */
  slotOf(id: bigint): number;
  judgeAnswer(answer: HelloAnswer, id: bigint): string | null;
  /** Is this hello welcome? `done` with null to accept; not before what must be kept of it is durable. */
  admit(hello: Hello, path: string, done: (reason: RefusalReason | null) => void): void;
  /** For gateways: who leads, and who there is. */
  members(): MembersFrame;
  messages(from: bigint, messages: readonly RaftMessage[]): void;
  unreachable(to: bigint): void;
  connected(to: bigint, isUp: boolean): void;
  refused(to: bigint, code: RefusalCode, text: string): void;
  acceptSnapshot(from: bigint, stream: IncomingStream): IncomingEvents;
}

/** Who is in a cluster, as one of its members says. */
export interface RemoteCluster {
  readonly clusterId: bigint;
  readonly members: readonly KnownPeer[];
}

export interface PeersPorts {
  readonly clock: Clock;
  readonly probe: Probe;
  readonly incarnations: Incarnations;
  /** Members by name as flags tell them: for one whose name the log does not say yet. */
  readonly told: readonly Omit<KnownPeer, 'id'>[];
  /** Peer URLs by the flags: asked when a stranger of our cluster turns up. */
  readonly seeds: readonly string[];
  readonly identity: LinkIdentity;
  /** Null until the replica stands. */
  replica(): Replica | null;
  readonly handler: CallHandler;
  readonly acceptSnapshot: PeerSide['acceptSnapshot'];
  /** Called once, from the constructor; `side` is to be called only later. */
  network(side: PeerSide): PeerNetwork;
  /** Asks those at these URLs, in this order, who is in the cluster; `failure`: why nobody tells. */
  askMembers(
    urls: readonly string[],
    done: (failure: string | null, cluster: RemoteCluster | null) => void,
  ): void;
  /** The cluster has removed us; others shall still hear of us for `lastWordsMs`. */
  removed(lastWordsMs: number): void;
  /** The cluster does not take us for whom we are, or uses what this build does not support. */
  fatal(message: string): void;
}

export class Peers implements PeerTransport, PeerSide {
  readonly handler: CallHandler;
  readonly acceptSnapshot: PeerSide['acceptSnapshot'];
  readonly #ports: PeersPorts;
  readonly #network: PeerNetwork;
  readonly #book: KnownPeers;
  /** By member id: where it says that it is reached. */
  readonly #ownWord = new Map<bigint, readonly string[]>();
  /** Those with links. */
  readonly #linked = new Set<bigint>();
  #askedMs = Number.NEGATIVE_INFINITY;
  #asking = false;
  #asks = 0;
  #closed = false;
  #wasRefused = false;
  readonly #connectedSinceMs = new Map<bigint, number>();

  constructor(ports: PeersPorts, known: readonly KnownPeer[]) {
    this.#ports = ports;
    this.handler = ports.handler;
    this.acceptSnapshot = ports.acceptSnapshot;
    this.#network = ports.network(this);
    this.#book = new KnownPeers(
      ports.identity.memberId,
      (id) => ports.replica()?.machine.isRemoved(id) ?? false,
    );
    this.#book.othersSay(known);
    this.#link();
  }

  identity(): LinkIdentity {
    return this.#ports.identity;
  }

  send(to: bigint, messages: readonly RaftMessage[]): void {
    this.#network.send(to, messages);
  }

  connectedSinceMs(id: bigint): number | null {
    return this.#connectedSinceMs.get(id) ?? null;
  }

  membersChanged(members: readonly MemberRecord[]): void {
    this.#book.logSays(members);
    this.#link();
    this.#network.changed();
  }

  channel(id: bigint): Channel | null {
    return this.#network.channel(id);
  }

  /** A stream on which our state is offered to a member. */
  openSnapshot(to: bigint, events: OutgoingEvents): OutgoingStream {
    return this.#network.openSnapshot(to, this.#urlsOf(to), events);
  }

  /** Leader or term changed. */
  changed(): void {
    this.#network.changed();
  }

  /** Nobody is asked any more. */
  close(): void {
    this.#closed = true;
  }

  admit(hello: Hello, path: string, done: (reason: RefusalReason | null) => void): void {
    const { identity, incarnations } = this.#ports;
    const feature = this.#ports.replica()?.machine.feature ?? 0;
    const reason = judgeHello(hello, identity, path, (id) => this.#lookup(id), feature);
    if (reason?.code === 'unknown-member') this.#askWhoIsThere(hello.peerURLs);
    if (reason !== null || hello.role !== 'member') return done(reason);
    this.#saysWhereItIs(hello.from, hello.peerURLs);
    incarnations.learn(hello.from, hello.incarnation, () => done(null));
  }

  judgeAnswer(answer: HelloAnswer, id: bigint): string | null {
    return judgeAnswer(answer, id, this.#ports.identity, this.#lookup(id));
  }

  messages(from: bigint, messages: readonly RaftMessage[]): void {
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

  refused(to: bigint, code: RefusalCode, text: string): void {
    if (code === 'feature-too-low') {
      return this.#ports.fatal(`a peer rejected this member: ${text}`);
    }
    if (code === 'other-cluster') return this.#toldOtherCluster(to, text);
    // All peers say so, and again with each attempt; the first one is enough.
    if (this.#wasRefused || (code !== 'removed' && code !== 'other-incarnation')) return;
    this.#wasRefused = true;
    const fields = { 'remote-peer-id': hexId(to), code, error: text };
    this.#ports.probe.log('warn', 'peer rejected this member', fields);
    // At once: those who were removed as well would still take us, and together be a cluster of their own.
    if (code === 'removed') this.#ports.removed(0);
    else this.#ports.fatal(`${text}: ${REPLACE_ADVICE}`);
  }

  slotOf(id: bigint): number {
    const replica = this.#ports.replica();
    if (!replica) return 0;
    if (id !== replica.memberId && !this.#book.get(id)) return 0;
    return replica.slots.slotOf(id);
  }

  members(): MembersFrame {
    const replica = this.#ports.replica();
    // One that replays its log passes through all that ever was: until it has published itself, it does
    // not say who there is (an empty list says nothing).
    const known = replica?.published === true ? replica.machine.members : [];
    const members = known.map((m) => ({
      id: m.id,
      name: m.name,
      linkUrls: m.peerURLs,
      learner: m.isLearner,
    }));
    return {
      type: 'members',
      term: replica?.term ?? 0,
      // Gateways move reads and watches away from a member that reports no leader.
      leaderId: replica?.hasUsableLeader === true ? replica.leaderId : 0n,
      appliedTerm: replica?.machine.appliedTerm ?? 0,
      appliedIndex: replica?.machine.appliedIndex ?? 0,
      members,
    };
  }

  #urlsOf(id: bigint): readonly string[] {
    return [
      ...new Set([...(this.#book.get(id)?.peerURLs ?? []), ...(this.#ownWord.get(id) ?? [])]),
    ];
  }

  /**
   * A member that moved while we were away reaches us and we do not reach it: our log still names its old
   * URLs, and to get the entry with the new ones it needs our answers. So its own word counts as well.
   */
  #saysWhereItIs(id: bigint, urls: readonly string[]): void {
    if (!this.#book.get(id) || urls.join() === this.#ownWord.get(id)?.join()) return;
    this.#ownWord.set(id, urls);
    this.#link();
  }

  /** Links to all who are known, and to nobody else. */
  #link(): void {
    for (const id of this.#linked) {
      if (this.#book.get(id)) continue;
      this.#linked.delete(id);
      this.#ownWord.delete(id);
      this.#network.removePeer(id);
      this.#connectedSinceMs.delete(id);
    }
    for (const member of this.#book.all) {
      this.#linked.add(member.id);
      this.#network.setPeer(
        member.id,
        member.name || this.#toldName(member),
        this.#urlsOf(member.id),
      );
    }
  }

  /**
   * Somebody of our cluster is a stranger here: a member that was added while we were away. Those we know
   * can tell, or, when all of those are gone, the stranger itself; it dials again.
   */
  #askWhoIsThere(stranger: readonly string[]): void {
    const nowMs = this.#ports.clock.monotonicMs();
    if (this.#asking || this.#closed || nowMs - this.#askedMs < ASK_MS) return;
    this.#askedMs = nowMs;
    const known = this.#book.all.flatMap((m) => m.peerURLs);
    const urls = [...known, ...this.#ports.seeds, ...stranger];
    if (urls.length === 0) return;
    this.#asking = true;
    // The first to answer may be behind as well: begin with another one each time.
    const from = this.#asks++ % urls.length;
    this.#ports.askMembers([...urls.slice(from), ...urls.slice(0, from)], (failure, remote) => {
      this.#asking = false;
      if (remote !== null) return this.#told(remote);
      this.#ports.probe.log('warn', 'failed to fetch the member list from peers', {
        error: failure,
      });
    });
  }

  #told({ clusterId, members }: RemoteCluster): void {
    if (this.#closed || clusterId !== this.#ports.identity.clusterId) return;
    if (!this.#book.othersSay(members)) return;
    const ids = this.#book.all.map((m) => hexId(m.id)).join();
    this.#ports.probe.log('info', 'peers reported members that are not yet in the local log', {
      ids,
    });
    this.#link();
  }

  #toldName({ peerURLs }: KnownPeer): string {
    const { told } = this.#ports;
    return told.find((m) => m.peerURLs.some((url) => peerURLs.includes(url)))?.name ?? '';
  }

  /** Most often a member that was to join, and was started as if it founded a cluster. */
  #toldOtherCluster(to: bigint, text: string): void {
    if (this.#wasRefused || this.#ports.replica()?.published === true) return;
    this.#wasRefused = true;
    this.#ports.probe.log(
      'warn',
      'this member was bootstrapped into a different cluster than its peers',
      {
        'remote-peer-id': hexId(to),
        error: text,
        advice:
          'to join their cluster, run `conclavectl member add`, then start this member with an empty data directory and ' +
          '--initial-cluster-state existing',
      },
    );
  }

  #lookup(id: bigint): KnownMember {
    const machine = this.#ports.replica()?.machine;
    if (machine?.isRemoved(id)) return { state: 'removed', incarnation: null };
    if (!this.#book.get(id)) return { state: 'unknown', incarnation: null };
    const record =
      machine?.members.find((m) => m.id === id) ?? machine?.leaving.find((m) => m.id === id);
    const replicated = record?.incarnation ?? 0n;
    const incarnation = replicated === 0n ? this.#ports.incarnations.of(id) : replicated;
    return { state: 'member', incarnation };
  }
}

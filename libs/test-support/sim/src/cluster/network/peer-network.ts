/**
 * The simulated peer transport, which replaces `peer-links`. Members dial by URL and validate
 * hellos with the production rules. Raft frames are datagrams in the production encoding; snapshots
 * and calls use connections.
 */
import type { CallHandler, Channel } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import type { MemberPorts, PeerNetwork, PeerNetworkEvents } from '@conclave/member';
import type { OutgoingEvents, OutgoingStream } from '@conclave/snapshot';
import type { StateMachine } from '@conclave/statemachine';
import {
  type HelloResponse,
  MessageType,
  type RaftMessage,
  type RefusalReason,
  decodeRaftFrame,
  encodeRaftFrames,
  linkTypeOf,
  memberHello,
} from '@conclave/wire';
import { CallLink, type LinkContext } from './call-link.js';
import type { Host } from '../processes/host.js';
import { SnapshotStream } from './snapshot-stream.js';
import type { Trace } from '../trace.js';

/** A member as the peer network sees it. The nullable parts exist only while it runs. */
export interface PeerMember {
  readonly id: bigint;
  readonly host: Host;
  readonly handler: CallHandler;
  readonly log: DurableLog | null;
  readonly machine: StateMachine | null;
  readonly network: SimPeerNetwork | null;
  /** Called when the leader, term or member list changes. */
  reported(): void;
}

export interface PeerContext extends LinkContext {
  readonly trace: Trace;
  /** Called when a member acknowledges that its log is durable up to `index`. */
  acknowledged(member: PeerMember, index: number): void;
  /** Returns the member that advertises this peer URL, even if it is down. */
  at(url: string): PeerMember | undefined;
}

/** A peer process with which a hello exchange has succeeded. */
interface Session {
  readonly member: PeerMember;
  readonly generation: number;
}

interface Peer {
  urls: readonly string[];
  /** The session for outgoing frames. */
  session: Session | null;
  /** When the pending hello was sent. It is not repeated within `HELLO_MS`. */
  helloSentMs: number;
  calls: CallLink | null;
  /** The arrival time of the last frame. Unless it is reordered, the next frame arrives later. */
  lastArrivalMs: number;
}

/** The timeout for a hello response. */
const HELLO_MS = 1_000;

export class SimPeerNetwork implements PeerNetwork {
  readonly #context: PeerContext;
  readonly #self: PeerMember;
  readonly #side: PeerNetworkEvents;
  readonly #peers = new Map<bigint, Peer>();
  /** By member ID, the sessions whose frames are accepted. */
  readonly #incoming = new Map<bigint, Session>();

  constructor(context: PeerContext, self: PeerMember, side: PeerNetworkEvents) {
    this.#context = context;
    this.#self = self;
    this.#side = side;
  }

  /** The member's handlers for gateways and peers. */
  get side(): PeerNetworkEvents {
    return this.#side;
  }

  /** Whether one of these members is at a known peer URL. A member that moved may not be. */
  findsOneOf(ids: readonly bigint[]): boolean {
    const urls = [...this.#peers.values()].flatMap((peer) => peer.urls);
    return urls.some((url) => ids.includes(this.#context.at(url)?.id ?? 0n));
  }

  setPeer(id: bigint, _name: string, urls: readonly string[]): void {
    const known = this.#peers.get(id);
    if (known !== undefined) {
      known.urls = urls;
      return;
    }
    const nothing = { session: null, calls: null, lastArrivalMs: 0 };
    this.#peers.set(id, { urls, helloSentMs: Number.NEGATIVE_INFINITY, ...nothing });
    this.#self.host.scheduler.yieldTo(() => this.sweep());
  }

  removePeer(id: bigint): void {
    this.#peers.get(id)?.calls?.close('the member was removed');
    this.#peers.delete(id);
    this.#incoming.delete(id);
  }

  roundTripMs(id: bigint): number {
    return this.#peers.has(id) ? 2 * this.#context.links.network.shape.minMs : 0;
  }

  changed(): void {
    this.#self.reported();
  }

  /** Detects lost sessions and dials peers that are not connected. */
  sweep(): void {
    for (const [id, peer] of this.#peers) {
      const { session } = peer;
      if (session !== null && !this.#isAlive(session)) {
        peer.session = null;
        this.#side.connected(id, false);
      }
      if (peer.session === null) this.#dial(id, peer);
    }
  }

  /** Closes the connection on which this member sends to `id`. The next sweep dials again. */
  reset(id: bigint): void {
    const peer = this.#peers.get(id);
    if (peer?.session == null) return;
    this.#notifyClosed(peer.session);
    peer.session = null;
    this.#side.connected(id, false);
  }

  /** Call this before the process dies. Its operating system closes all connections. */
  exit(): void {
    for (const { session } of this.#peers.values())
      if (session !== null) this.#notifyClosed(session);
  }

  #notifyClosed({ member }: Session): void {
    const { network } = this.#context.links;
    const { host, id } = this.#self;
    const target = member.network;
    const incoming = target === null ? undefined : target.#incoming.get(id);
    if (target === null || incoming?.member !== this.#self) return;
    network.send(host, member.host, network.latencyMs(), false, () => {
      if (target.#incoming.get(id) !== incoming) return;
      target.#incoming.delete(id);
      target.#side.closed(id);
    });
  }

  /** Whether the peer's process is alive, is reachable and still accepts this member's frames. */
  #isAlive({ member, generation }: Session): boolean {
    if (member.host.generation !== generation || !this.#isOpen(member)) return false;
    return member.network?.acceptsFramesFrom(this.#self) === true;
  }

  /** A clone has the ID of its original, so the machine is compared too. */
  acceptsFramesFrom(member: PeerMember, generation = member.host.generation): boolean {
    const session = this.#incoming.get(member.id);
    return session?.member === member && session.generation === generation;
  }

  #dial(id: bigint, peer: Peer): void {
    const { nowMs } = this.#context.links.time;
    if (nowMs - peer.helloSentMs < HELLO_MS) return;
    const target = this.#firstReachable(peer.urls);
    if (target === null) return;
    peer.helloSentMs = nowMs;
    this.#exchangeHellos(id, target, '/raft', (reason) => {
      if (this.#peers.get(id) !== peer) return;
      peer.helloSentMs = Number.NEGATIVE_INFINITY;
      if (reason !== null) return this.#side.refused(id, reason.code, reason.text, reason.timeline);
      peer.session = { member: target, generation: target.host.generation };
      this.#side.connected(id, true);
    });
  }

  /** Returns the first reachable member at these URLs. */
  #firstReachable(urls: readonly string[]): PeerMember | null {
    for (const url of urls) {
      const target = this.#context.at(url);
      if (target?.network == null || target === this.#self || target.host.isPaused) continue;
      if (this.#isOpen(target)) return target;
    }
    return null;
  }

  #isOpen(target: PeerMember): boolean {
    const { network } = this.#context.links;
    const { host } = this.#self;
    return !network.isBlocked(host, target.host) && !network.isBlocked(target.host, host);
  }

  /** Exchanges hellos. `done` is not called if a message is lost or the wrong member responds. */
  #exchangeHellos(
    id: bigint,
    target: PeerMember,
    path: string,
    done: (reason: RefusalReason | null) => void,
  ): void {
    const { network } = this.#context.links;
    const { host } = this.#self;
    const { generation } = host;
    const hello = memberHello(this.#side.identity(), id);
    network.send(host, target.host, network.latencyMs(), false, () => {
      const other = target.network;
      if (other === null) return;
      other.#side.admit(hello, path, (reason) => {
        // The connection ends with the process that opened it.
        if (host.generation !== generation) return;
        const { peerURLs: _, ...identity } = other.#side.identity();
        const answer: HelloResponse = { type: 'hello-answer', ...identity };
        const session = { member: this.#self, generation };
        if (reason === null && path === '/raft') other.#incoming.set(hello.from, session);
        network.send(target.host, host, network.latencyMs(), false, () => {
          if (reason !== null) done(reason);
          else if (this.#side.validateHelloResponse(answer, id) === null) done(null);
        });
      });
    });
  }

  send(to: bigint, all: readonly RaftMessage[]): void {
    const { trace, links } = this.#context;
    const { clusterId } = this.#side.identity();
    const { network, time } = links;
    const { mutedType } = network;
    const messages = mutedType < 0 ? all : all.filter((m) => linkTypeOf(m.type) !== mutedType);
    const peer = this.#peers.get(to);
    if (messages.length === 0 || peer === undefined) return;
    const { host, id: from } = this.#self;
    for (const m of messages) {
      const isAcknowledgement = m.type === MessageType.APPEND_RESPONSE && !m.reject;
      if (isAcknowledgement) this.#context.acknowledged(this.#self, m.index);
    }
    const { session } = peer;
    if (session === null) return host.scheduler.yieldTo(() => this.#side.unreachable(to));
    const generation = host.generation;
    for (const frame of encodeRaftFrames({ clusterId, from, to }, messages)) {
      trace.mix(frame.length);
      let atMs = time.nowMs + network.latencyMs() + network.extraDelayMs(host, session.member.host);
      if (!network.reorders) {
        atMs = Math.max(atMs, peer.lastArrivalMs);
        peer.lastArrivalMs = atMs;
      }
      if (trace.isOn) {
        for (const m of messages) trace.line(host.name, `${describe(m)} to m${to}`);
      }
      // A real connection never duplicates a frame. Raft tolerates duplicates, except that a
      // proposal would be applied twice.
      const mayRepeat = messages.every((m) => m.type !== MessageType.PROPOSE);
      network.send(host, session.member.host, atMs - time.nowMs, mayRepeat, () =>
        session.member.network?.receive(this.#self, generation, frame),
      );
    }
  }

  /** Receives a frame, if the hello of that member and `generation` was accepted. */
  receive(sender: PeerMember, generation: number, frame: Uint8Array): void {
    const from = sender.id;
    const slot = this.#side.slotOf(from);
    if (slot === 0 || !this.acceptsFramesFrom(sender, generation)) return;
    const messages = decodeRaftFrame(frame, slot, this.#side.slotOf(this.#self.id));
    this.#side.messages(from, messages);
  }

  channel(id: bigint): Channel | null {
    const peer = this.#peers.get(id);
    const target = peer?.session?.member;
    if (peer === undefined || target === undefined) return null;
    peer.calls ??= new CallLink(this.#context, this.#self.host, target.host, target.handler, {
      members() {},
      closed: () => void (peer.calls = null),
    });
    return peer.calls.opener;
  }

  /** Fetches the member list from the first reachable member, even if that list is stale. */
  fetchMembers: MemberPorts['fetchMembers'] = (urls, done) => {
    const { network } = this.#context.links;
    const target = this.#firstReachable(urls);
    this.#self.host.after(2 * network.latencyMs(), () => {
      const members = target?.machine?.members;
      const side = target?.network?.side;
      if (members === undefined || side === undefined) done('no member responded', null);
      else done(null, { clusterId: side.identity().clusterId, members });
    });
  };

  openSnapshot(to: bigint, urls: readonly string[], events: OutgoingEvents): OutgoingStream {
    const stream = new SnapshotStream(this.#context.links, this.#self.host, events);
    const target = this.#firstReachable(urls);
    if (target === null) stream.close('not connected');
    else {
      this.#exchangeHellos(to, target, '/raft/snapshot', (reason) => {
        if (reason === null) stream.connect(target, this.#self.id);
        else stream.close(reason.text);
      });
      this.#self.host.after(HELLO_MS, () => stream.giveUpUnlessConnected());
    }
    return stream;
  }
}

/** Formats a Raft message for the transcript. */
function describe(m: RaftMessage): string {
  const entries = m.entries.length > 0 ? ` ${m.entries.length} entries` : '';
  const snapshot = m.snapshot === null ? '' : ` snapshot ${m.snapshot.index}`;
  const reject = m.reject ? ` reject hint ${m.rejectHint}` : '';
  const details = m.watermark ?? m.report;
  if (details !== undefined) return `type ${m.type} term ${m.term} ${JSON.stringify(details)}`;
  return `type ${m.type} term ${m.term} log ${m.logTerm}/${m.index} commit ${m.commit}${entries}${snapshot}${reject}`;
}

/**
 * Transports Raft messages, over one outgoing and one incoming connection per peer.
 *
 * Sending never blocks or throws. Messages that cannot be sent are dropped and the peer is reported
 * unreachable, because Raft retransmits. Messages that are queued together are batched.
 *
 * A new connection from a peer replaces the old one, whose late frames are dropped, so a reconnect
 * never reorders frames. A frame is delivered only if its cluster, sender and recipient match the
 * handshake.
 */
import type { Socket } from 'node:net';
import type { Tunnel, UpgradeHook } from '@conclave/sockets';
import { assert, hexId, seriesOf, quorumOf } from '@conclave/base';
import {
  DecodeError,
  type Hello,
  type HelloResponse,
  type TimelineStamp,
  type LinkIdentity,
  type RaftMessage,
  type RefusalCode,
  decodeRaftFrame,
  decodeRaftFrameHeader,
  memberHello,
} from '@conclave/wire';
import { Dialer, type DialerTarget, type LinkPorts } from './dialer.js';
import type { FrameSocket, FrameSocketEvents } from './frame-socket.js';
import { isOlderVersion } from './link-version.js';
import type { LinkOptions } from './options.js';
import { RaftFrameAssembler, RaftSender } from './raft-sender.js';
import { ReverseDialer, ReverseRequests } from './reverse-connections.js';
import type { LinkPath } from './link-server.js';

export interface PeerLinksPorts extends LinkPorts {
  /** A host that leads to any member's peer port, such as a load balancer, or ''. */
  readonly fallbackHost?: string;
  identity(): LinkIdentity;
  /** Returns a member's Raft slot, or 0 if it has none, in which case its frames are dropped. */
  slotOf(memberId: bigint): number;
  /** Returns null if the response is from the expected member, and otherwise an error message. */
  validateHelloResponse(response: HelloResponse, memberId: bigint): string | null;
}

export interface PeerEvents {
  messages(from: bigint, messages: readonly RaftMessage[]): void;
  /** A message from this peer is arriving slowly, and delays those after it. Called periodically. */
  receiving(from: bigint): void;
  /** Messages to this peer were dropped. Called at most once per flush. */
  unreachable(to: bigint): void;
  /** The outgoing connection was established or lost. */
  connected(to: bigint, isUp: boolean): void;
  /** The incoming connection has closed, and none has replaced it. */
  closed(from: bigint): void;
  refused(to: bigint, code: RefusalCode, text: string, timeline?: TimelineStamp): void;
  /** A handshake has shown whether this peer runs an older release. */
  releaseSeen(id: bigint, isOlder: boolean): void;
}

/** The target for dialing another member. */
export function memberTarget(
  { payloadBytesMax }: LinkOptions,
  ports: PeerLinksPorts,
  to: bigint,
  path: LinkPath,
): DialerTarget {
  return {
    label: hexId(to),
    path,
    payloadBytesMax,
    hello: () => memberHello(ports.identity(), to),
  };
}

const ROUND_TRIP_SAMPLES = 4;

type PeerLabels = Readonly<Record<string, string>>;

interface Peer {
  readonly id: bigint;
  readonly dialer: Dialer;
  readonly to: PeerLabels;
  readonly pair: PeerLabels;
  urls: readonly string[];
  sender: RaftSender | null;
  /** The messages for the next flush. */
  waiting: RaftMessage[];
  /** Of the last pings, also on earlier connections. */
  roundTripsMs: readonly number[];
}

interface IncomingLink {
  readonly socket: FrameSocket;
  readonly from: bigint;
  readonly labels: PeerLabels;
  readonly assembler: RaftFrameAssembler;
  readonly tunnel: Tunnel;
  /** The peer URLs that the dialing process advertises. */
  readonly urls: readonly string[];
  /** The time of the last `messages` or `receiving` event. */
  reportedMs: number;
}

export class PeerLinks {
  /** Takes ownership of a reverse connection that this member has dialed, to serve requests on it. */
  onReverseConnection = (socket: Socket): void => void socket.destroy();
  readonly #options: LinkOptions;
  readonly #ports: PeerLinksPorts;
  readonly #events: PeerEvents;
  readonly #peers = new Map<bigint, Peer>();
  readonly #incoming = new Map<bigint, IncomingLink>();
  readonly #reverse = new ReverseRequests();
  /** The peers that have queued messages. */
  readonly #dirty = new Set<Peer>();
  #flushing = false;
  #closed = false;

  constructor(options: LinkOptions, ports: PeerLinksPorts, events: PeerEvents) {
    this.#options = options;
    this.#ports = ports;
    this.#events = events;
    // etcd counts the local member as a known peer.
    const self = hexId(ports.identity().memberId);
    ports.probe.gauge('etcd_network_known_peers', 1, { Local: self, Remote: self });
  }

  /** Adds a peer or updates its peer URLs, which are tried in rotation. */
  setPeer(id: bigint, name: string, urls: readonly string[]): void {
    assert(id !== this.#ports.identity().memberId, 'PeerLinks: a member cannot be its own peer');
    const known = this.#peers.get(id);
    if (known !== undefined) {
      known.urls = urls;
      this.#updateTunnel(id);
      return known.dialer.setUrls(urls);
    }
    if (this.#closed) return;
    const local = hexId(this.#ports.identity().memberId);
    const target = memberTarget(this.#options, this.#ports, id, '/raft');
    const label = name === '' ? target.label : `${name} (${target.label})`;
    const sharedHosts = (): string[] => this.#sharedHosts();
    const dialer = new Dialer(this.#options, this.#ports, { ...target, label, sharedHosts }, urls, {
      up: (socket, response, url) => this.#up(peer, socket, response, url),
      refused: (...reason) => this.#events.refused(id, ...reason),
      failed() {},
      unsupported: () => this.#events.releaseSeen(id, true),
    });
    const peer: Peer = {
      id,
      dialer,
      to: Object.freeze({ To: hexId(id) }),
      pair: Object.freeze({ Local: local, Remote: hexId(id) }),
      urls,
      sender: null,
      waiting: [],
      roundTripsMs: [],
    };
    this.#peers.set(id, peer);
    this.#updateTunnel(id);
    this.#ports.probe.gauge('etcd_network_known_peers', 1, peer.pair);
  }

  /**
   * The fallback host is dialed only until a majority is connected. Those members report the other
   * addresses, and attempts to reach a member that is down would only disturb them.
   */
  #sharedHosts(): string[] {
    const { fallbackHost } = this.#ports;
    const connected = [...this.#peers.values()].filter(({ sender }) => sender !== null).length;
    return fallbackHost && connected + 1 < quorumOf(this.#peers.size + 1) ? [fallbackHost] : [];
  }

  /** Closes both connections of a removed member. */
  removePeer(id: bigint): void {
    const peer = this.#peers.get(id);
    if (peer !== undefined) {
      this.#peers.delete(id);
      this.#dirty.delete(peer);
      peer.waiting = [];
      peer.dialer.close('the peer was removed');
      this.#ports.probe.gauge('etcd_network_known_peers', 0, peer.pair);
    }
    this.#incoming.get(id)?.socket.close('removed');
  }

  /** A process that runs on a copy of the member's data, under other URLs, must not replace it. */
  #updateTunnel(id: bigint): void {
    const link = this.#incoming.get(id);
    const urls = this.#peers.get(id)?.urls.filter((url) => link?.urls.includes(url)) ?? [];
    this.#ports.addresses?.setTunnel(id, urls, link?.tunnel ?? null);
  }

  /** Accepts the reverse connections that this member has requested. */
  readonly handleUpgrade: UpgradeHook = (...upgrade) => this.#reverse.handleUpgrade(...upgrade);

  isConnected(id: bigint): boolean {
    return this.#peers.get(id)?.sender != null;
  }

  /**
   * Returns the shortest round-trip time of the recent pings, or 0 if there was none. The minimum
   * reflects the distance, and not a stall of either process.
   */
  roundTripMs(id: bigint): number {
    const samples = this.#peers.get(id)?.roundTripsMs ?? [];
    return samples.length === 0 ? 0 : Math.min(...samples);
  }

  /** Queues messages for the next flush. Messages to an unknown peer are dropped. */
  send(to: bigint, messages: readonly RaftMessage[]): void {
    const peer = this.#peers.get(to);
    if (peer === undefined || messages.length === 0) return;
    for (const m of messages) peer.waiting.push(m);
    this.#dirty.add(peer);
    if (this.#flushing) return;
    this.#flushing = true;
    queueMicrotask(() => this.#flush());
  }

  #flush(): void {
    this.#flushing = false;
    const dirty = [...this.#dirty];
    this.#dirty.clear();
    for (const peer of dirty) this.#flushPeer(peer);
  }

  #flushPeer(peer: Peer): void {
    const messages = peer.waiting;
    peer.waiting = [];
    const dropped = peer.sender?.send(messages) ?? messages.length;
    if (dropped === 0) return;
    this.#ports.probe.count('etcd_network_peer_sent_failures_total', dropped, peer.to);
    this.#events.unreachable(peer.id);
  }

  #up(
    peer: Peer,
    socket: FrameSocket,
    response: HelloResponse,
    url: string,
  ): FrameSocketEvents | string {
    const mismatch = this.#ports.validateHelloResponse(response, peer.id);
    if (mismatch !== null) {
      this.#ports.probe.log('warn', 'found an unexpected member at the peer URL', {
        to: hexId(peer.id),
        error: mismatch,
      });
      return mismatch;
    }
    this.#events.releaseSeen(peer.id, isOlderVersion(socket.linkVersion));
    const { probe } = this.#ports;
    const { clusterId, memberId: from } = this.#ports.identity();
    const sender = new RaftSender(socket, { clusterId, from, to: peer.id }, this.#options);
    peer.sender = sender;
    socket.sentBytes = seriesOf(probe, 'etcd_network_peer_sent_bytes_total', peer.to);
    socket.onRoundTrip = (ms) => {
      peer.roundTripsMs = [...peer.roundTripsMs, ms].slice(-ROUND_TRIP_SAMPLES);
      probe.observe('etcd_network_peer_round_trip_time_seconds', ms / 1000, peer.to);
    };
    probe.gauge('etcd_network_active_peers', 1, peer.pair);
    const stream = {
      'stream-writer-type': 'stream Message',
      'local-member-id': peer.pair['Local'] as string,
      'remote-peer-id': hexId(peer.id),
    };
    probe.log('info', 'established TCP streaming connection with remote peer', stream);
    probe.log('info', 'peer became active', { 'peer-id': hexId(peer.id) });
    // Deferred, because the owner may send from the callback.
    queueMicrotask(() => peer.sender === sender && this.#events.connected(peer.id, true));
    const serve = (reversed: Socket): void => this.onReverseConnection(reversed);
    const reverse = new ReverseDialer(this.#options, this.#ports, url, serve);
    return {
      message: (bytes) => {
        if (!reverse.requested(bytes))
          socket.destroy('unexpected message on a send-only connection');
      },
      drained: () => sender.drained(),
      closed: (reason, end) => {
        peer.sender = null;
        reverse.close();
        probe.gauge('etcd_network_active_peers', 0, peer.pair);
        probe.count('etcd_network_disconnected_peers_total', 1, peer.pair);
        // An orderly shutdown of the peer does not warrant a warning.
        const level = end === 'orderly' ? 'info' : 'warn';
        const error = { error: reason };
        probe.log(level, 'lost TCP streaming connection with remote peer', { ...stream, ...error });
        const text = 'peer became inactive (message send to peer failed)';
        probe.log(level, text, { 'peer-id': hexId(peer.id), ...error });
        this.#events.connected(peer.id, false);
      },
    };
  }

  /** Takes ownership of an accepted `/raft` connection. */
  accepted(socket: FrameSocket, hello: Hello): FrameSocketEvents {
    const from = hello.from;
    const labels = Object.freeze({ From: hexId(from) });
    const assembler = new RaftFrameAssembler(this.#options.raftPayloadBytesMax);
    const tunnel = this.#reverse.tunnel(socket);
    const reportedMs = this.#ports.clock.monotonicMs();
    const link = { socket, from, labels, assembler, tunnel, urls: hello.peerURLs, reportedMs };
    socket.onProgress = (nowMs) => {
      if (nowMs - link.reportedMs < this.#options.progressMs) return;
      link.reportedMs = nowMs;
      this.#events.receiving(from);
    };
    const older = this.#incoming.get(from);
    this.#incoming.set(from, link);
    this.#updateTunnel(from);
    older?.socket.destroy('replaced by a newer connection from the same peer');
    // The peer is evidently running, so reconnect without waiting for the backoff.
    this.#peers.get(from)?.dialer.targetSeen();
    return {
      message: (bytes) => {
        if (this.#incoming.get(from) === link) this.#receive(link, bytes);
      },
      drained() {},
      closed: () => {
        const isCurrent = this.#incoming.get(from) === link;
        if (isCurrent) this.#incoming.delete(from);
        this.#updateTunnel(from);
        this.#reverse.linkClosed(socket);
        if (isCurrent && !this.#closed) this.#events.closed(from);
      },
    };
  }

  #receive(link: IncomingLink, bytes: Uint8Array): void {
    const { socket, from, labels, assembler } = link;
    const { probe } = this.#ports;
    const self = this.#ports.identity();
    probe.count('etcd_network_peer_received_bytes_total', bytes.length, labels);
    let messages: readonly RaftMessage[];
    try {
      const frame = assembler.push(bytes);
      const slot = this.#ports.slotOf(from);
      if (frame === null || slot === 0) return;
      const header = decodeRaftFrameHeader(frame);
      const mine = header.clusterId === self.clusterId && header.to === self.memberId;
      if (!mine || header.from !== from)
        throw new DecodeError('the frame has the wrong cluster, sender or recipient');
      messages = decodeRaftFrame(frame, slot, this.#ports.slotOf(self.memberId));
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      probe.count('etcd_network_peer_received_failures_total', 1, labels);
      probe.log('warn', 'closed peer connection after an invalid frame', {
        from: hexId(from),
        error: error.message,
      });
      socket.destroy(`invalid frame: ${error.message}`);
      return;
    }
    link.reportedMs = this.#ports.clock.monotonicMs();
    this.#events.messages(from, messages);
  }

  close(reason: string): void {
    this.#closed = true;
    for (const [id, { dialer }] of [...this.#peers]) {
      dialer.close(reason);
      this.#peers.delete(id);
    }
    for (const { socket } of [...this.#incoming.values()]) socket.close(reason);
  }
}

import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type {
  CallHandler,
  Channel,
  Clock,
  Probe,
  Random,
  Tracer,
  RequestAccount,
} from '@conclave/base';
import {
  DEFAULT_LINK_OPTIONS,
  type GatewayProof,
  LinkHost,
  LinkServer,
  MemberLinks,
  type MemberSettings,
  type PeerAddresses,
  PeerLinks,
  type SharedBeats,
  SnapshotLinks,
} from '@conclave/peer-links';
import type { Tls } from '@conclave/sockets';
import type { PeerNetwork, PeerNetworkEvents } from '@conclave/member';
import type { OutgoingEvents, OutgoingStream } from '@conclave/snapshot';
import { tracedHandler } from '@conclave/telemetry';
import type { GatewayLink, RaftMessage, Revocations } from '@conclave/wire';

export interface PeerNetworkPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly probe: Probe;
  readonly revocations: () => Revocations;
  readonly tracer: Tracer | null;
  /** For `https` peer URLs. */
  readonly tls: Tls | null;
  readonly addresses: PeerAddresses;
  readonly fallbackHost: string;
  readonly startBeat: SharedBeats['start'];
  readonly isIdle: () => boolean;
  readonly requestAccount: () => RequestAccount;
  /** Wraps the handler for the calls of gateways. */
  readonly observeCalls: (handler: CallHandler) => CallHandler;
  readonly needsClientAddresses: boolean;
  readonly settings: MemberSettings;
  readonly proof: GatewayProof;
  readonly runsUnsupportedRelease: (memberId: bigint) => Promise<boolean>;
}

/** All WebSocket links of a member: to other members and from gateways. */
export class LinkNetwork implements PeerNetwork {
  readonly #side: PeerNetworkEvents;
  readonly #links: PeerLinks;
  readonly #calls: MemberLinks;
  readonly #snapshots: SnapshotLinks;
  readonly #host: LinkHost;
  readonly #server: LinkServer;

  constructor({ tracer, observeCalls, ...ports }: PeerNetworkPorts, side: PeerNetworkEvents) {
    const handler = tracedHandler(side.handler, tracer, false);
    const shared = {
      ...ports,
      identity: () => side.identity(),
      slotOf: (id: bigint) => side.slotOf(id),
      validateHelloResponse: side.validateHelloResponse.bind(side),
    };
    const options = DEFAULT_LINK_OPTIONS;
    this.#side = side;
    this.#links = new PeerLinks(options, shared, side);
    this.#calls = new MemberLinks(options, shared);
    this.#snapshots = new SnapshotLinks(options, shared, side.acceptSnapshot);
    this.#host = new LinkHost(options, {
      ...ports,
      handler: observeCalls(handler),
      members: () => ({ ...side.members(), revocations: ports.revocations() }),
    });
    this.#server = new LinkServer(options, {
      ...ports,
      identity: () => side.identity(),
      admit: (...request) => side.admit(...request),
      releaseSeen: (id, isOlder) => side.releaseSeen(id, isOlder),
      unsupportedSeen: (id, text) => side.unsupportedSeen(id, text),
      accepted: (socket, hello, path, peer) => {
        if (path === '/raft') return this.#links.accepted(socket, hello);
        if (path === '/raft/snapshot') return this.#snapshots.accepted(socket, hello);
        return this.#host.accepted(socket, hello, peer);
      },
    });
  }

  handleUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): boolean {
    return (
      this.#links.handleUpgrade(request, socket, head) ||
      this.#server.handleUpgrade(request, socket, head)
    );
  }

  /** `serve` must treat a socket like one that the peer port has accepted. */
  serveReverseConnections(serve: (socket: Socket) => void): void {
    this.#links.onReverseConnection = (socket) => {
      serve(socket);
      this.#side.dialedInReverse();
    };
  }

  setPeer(id: bigint, name: string, urls: readonly string[]): void {
    this.#links.setPeer(id, name, urls);
    this.#calls.setMember(id, urls);
  }

  removePeer(id: bigint): void {
    this.#links.removePeer(id);
    this.#calls.removeMember(id);
  }

  send(to: bigint, messages: readonly RaftMessage[]): void {
    this.#links.send(to, messages);
  }

  roundTripMs(id: bigint): number {
    return this.#links.roundTripMs(id);
  }

  channel(id: bigint): Channel | null {
    return this.#calls.channel(id);
  }

  openSnapshot(to: bigint, urls: readonly string[], events: OutgoingEvents): OutgoingStream {
    return this.#snapshots.open(to, urls, events);
  }

  gateways(): GatewayLink[] {
    const unproven = new Set(this.#server.unprovenGateways);
    return this.#host
      .gateways()
      .map((link) => ({ ...link, unproven: unproven.has(`${link.name} at ${link.address}`) }));
  }

  gatewayCertificates(): ReturnType<LinkHost['gatewayCertificates']> {
    return this.#host.gatewayCertificates();
  }

  unprovenGateways(): string[] {
    return this.#server.unprovenGateways;
  }

  enforceProof(): void {
    this.#server.enforceProof();
  }

  changed(): void {
    this.#host.changed();
  }

  /** Lets the calls of gateways and other members finish, for at most `timeoutMs`. */
  drain(timeoutMs: number): Promise<void> {
    return new Promise((resolve) => this.#host.drain(timeoutMs, resolve));
  }

  close(reason: string): void {
    this.#snapshots.close(reason);
    this.#host.close(reason);
    this.#calls.close(reason);
    this.#links.close(reason);
    this.#server.close(reason);
  }
}

/**
 * The member's side of `/link`: serves the calls of gateways and other members.
 *
 * It reports the leader and membership on connect, on every change, and as a heartbeat, so that
 * callers detect a partitioned or stopped member by its silence.
 */
import {
  type CallHandler,
  type Probe,
  type ProbeSeries,
  hexId,
  peerAt,
  seriesOf,
  type RequestAccount,
} from '@conclave/base';
import { BusiestClientGauge } from '@conclave/overload';
import type { GatewayLink, Hello, MembersFrame } from '@conclave/wire';
import { type Beat, startBeat } from './beat.js';
import { MuxServer } from '@conclave/call-mux';
import type { LinkPorts } from './dialer.js';
import { whenDrained } from './drain.js';
import type { FrameSocket, FrameSocketEvents } from './frame-socket.js';
import { Notice, type NoticeFields, withNotice } from './gateway-notices.js';
import { LINK_CALLS_PORTS, type LinkOptions } from './options.js';

export interface LinkHostPorts extends LinkPorts {
  readonly handler: CallHandler;
  /** Returns the current state. `leaderId` is 0n if the member has lost contact with a quorum. */
  members(): MembersFrame;
  /** An idle member omits every second heartbeat. Callers detect its silence no later. */
  readonly isIdle?: () => boolean;
  /** Returns the memory for the requests of a new link. */
  readonly requestAccount?: () => RequestAccount;
}

export class LinkHost {
  readonly #options: LinkOptions;
  readonly #ports: LinkHostPorts;
  readonly #links = new Set<MuxServer>();
  readonly #gateways = new Map<
    MuxServer,
    Omit<GatewayLink, 'connectedMs' | 'unproven'> & { sinceMs: number }
  >();
  readonly #certificates = new WeakMap<MuxServer, NoticeFields>();
  /** The state that was last reported on each link. Its tables are sent again only if they change. */
  readonly #reported = new WeakMap<MuxServer, MembersFrame>();
  readonly #toGateways: ProbeSeries;
  /** Null while there are no links. */
  #beat: Beat | null = null;
  #hasOmittedBeat = false;
  #isDraining = false;

  constructor(options: LinkOptions, ports: LinkHostPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#toGateways = seriesOf(ports.probe, 'conclave_gateway_sent_bytes_total');
  }

  get links(): number {
    return this.#links.size;
  }

  /** Lists the connected gateways. */
  gateways(): Omit<GatewayLink, 'unproven'>[] {
    const nowMs = this.#ports.clock.monotonicMs();
    return [...this.#gateways.values()].map(({ sinceMs, ...gateway }) => {
      return { ...gateway, connectedMs: Math.floor(nowMs - sinceMs) };
    });
  }

  /** Lists the descriptions that the connected gateways have sent of their TLS files. */
  gatewayCertificates(): { gateway: string; notice: NonNullable<NoticeFields> }[] {
    return [...this.#gateways].flatMap(([link, { name, address }]) => {
      const notice = this.#certificates.get(link);
      return notice ? { gateway: `${name} at ${address}`, notice } : [];
    });
  }

  accepted(socket: FrameSocket, hello: Hello, peer: string): FrameSocketEvents {
    const name = hello.role === 'member' ? `member ${hexId(hello.from)}` : `gateway ${hello.name}`;
    if (hello.role === 'gateway') socket.sentBytes = this.#toGateways;
    const address = peer.replace(/:\d+$/, '');
    const busiest = new BusiestClientGauge(this.#ports.probe, `${hello.name} at ${address}`);
    let handler = withNotice(this.#ports.handler, Notice.IGNORE, (fields) => {
      const gateway = this.#gateways.get(link);
      if (gateway !== undefined) gateway.ignoresMember = fields !== null;
    });
    handler = withNotice(handler, Notice.OVERLOAD, (fields) => {
      if (fields === null) busiest.clear();
      else busiest.set(fields['type'] ?? '', fields['client'] ?? '', Number(fields['share']));
    });
    handler = withNotice(
      handler,
      Notice.MEMORY,
      memoryGauge(this.#ports.probe, `${hello.name} at ${address}`),
    );
    handler = withNotice(handler, Notice.CERTIFICATES, (fields) => {
      this.#certificates.set(link, fields);
    });
    const link: MuxServer = new MuxServer(
      socket,
      this.#options,
      handler,
      peerAt(`${name} ${peer}`),
      () => this.#onLinkClosed(link),
      { ...LINK_CALLS_PORTS, account: this.#ports.requestAccount?.() },
    );
    link.useLinkFrames();
    this.#links.add(link);
    const { clock } = this.#ports;
    if (hello.role === 'gateway') {
      const gateway = { instance: hello.incarnation, name: hello.name, address, ...socket.release };
      this.#gateways.set(link, { ...gateway, ignoresMember: false, sinceMs: clock.monotonicMs() });
    }
    this.#beat ??= startBeat(clock, this.#options.reportMs, () => this.#heartbeat());
    this.#report(link, this.#ports.members());
    return link;
  }

  /** Reports a change of the leader, term or membership on every link. */
  changed(): void {
    if (this.#links.size === 0) return;
    this.#broadcast(this.#ports.members());
  }

  #onLinkClosed(link: MuxServer): void {
    this.#links.delete(link);
    this.#gateways.delete(link);
    if (this.#links.size > 0) return;
    this.#beat?.stop();
    this.#beat = null;
  }

  #heartbeat(): void {
    this.#hasOmittedBeat = !this.#hasOmittedBeat && this.#ports.isIdle?.() === true;
    if (this.#hasOmittedBeat) return;
    // An empty list means that the membership is unchanged.
    this.#broadcast({ ...this.#ports.members(), members: [] });
  }

  #broadcast(frame: MembersFrame): void {
    for (const link of this.#links) this.#report(link, frame);
  }

  #report(link: MuxServer, latest: MembersFrame): void {
    const previous = this.#reported.get(link);
    this.#reported.set(link, latest);
    const ifNew = <K extends keyof MembersFrame>(field: K) =>
      previous?.[field] !== latest[field] ? latest[field] : undefined;
    const frame = {
      ...latest,
      priorities: ifNew('priorities'),
      revocations: ifNew('revocations'),
    };
    link.pushMembers(this.#isDraining ? { ...frame, leaderId: 0n } : frame);
  }

  /**
   * Reports from now on that this member has no leader, so that gateways send their
   * calls elsewhere. Calls `done` when the unary calls have finished, because a gateway cannot retry
   * all of them. It resumes streams on another member.
   */
  drain(timeoutMs: number, done: () => void): void {
    this.#isDraining = true;
    this.changed();
    for (const link of this.#links) link.ping();
    whenDrained(() => [...this.#links].every((link) => link.isSettled), timeoutMs, done);
  }

  close(reason: string): void {
    this.#beat?.stop();
    for (const link of [...this.#links]) link.close(reason);
  }
}

/** Returns a function that replaces the series of one gateway. */
function memoryGauge(probe: Probe, gateway: string): (fields: NoticeFields) => void {
  const name = 'conclave_gateway_memory_usage_ratio';
  let labels: Readonly<Record<string, string>> | null = null;
  return (fields) => {
    if (labels !== null) probe.remove?.(name, labels);
    labels = fields && { gateway, kind: fields['kind'] ?? '', owner: fields['owner'] ?? '' };
    if (labels !== null) probe.gauge(name, Number(fields?.['ratio']), labels);
  };
}

/**
 * Connects a gateway to a member in the simulated network, replacing `gatewayDial` and `LinkHost`
 * of `peer-links`. It redials one URL whenever the link closes, and forwards the member's status
 * reports.
 */
import type { MuxClientEvents } from '@conclave/call-mux';
import type { DialOwner, DialHandle, LinkOwner } from '@conclave/gateway';
import { CallLink, type LinkContext } from '../network/call-link.js';
import type { PeerMember } from '../network/peer-network.js';
import type { Host } from './host.js';

export interface DialContext extends LinkContext {
  /** Returns the member that advertises this peer URL. */
  at(url: string): PeerMember | undefined;
}

interface Link {
  readonly member: PeerMember;
  readonly calls: CallLink;
}

const DIAL_MS = 200;
const REPORT_MS = 250;

export class SimDial implements DialHandle {
  readonly url: string;
  readonly #context: DialContext;
  readonly #host: Host;
  readonly #owner: DialOwner;
  #link: Link | null = null;
  isClosed = false;

  constructor(context: DialContext, host: Host, url: string, owner: DialOwner) {
    this.url = url;
    this.#context = context;
    this.#host = host;
    this.#owner = owner;
    this.#dialIn(0);
  }

  close(reason: string): void {
    this.isClosed = true;
    // Deferred because the link may be on the stack.
    this.#host.scheduler.yieldTo(() => this.#link?.calls.close(reason));
  }

  /** Sends a member's changed status. Runs in the member's process. */
  report(member: PeerMember): void {
    if (this.#link?.member === member) this.#sendStatus(this.#link, true);
  }

  #dialIn(ms: number): void {
    this.#host.after(ms, () => {
      if (!this.isClosed && !this.#dial()) this.#dialIn(DIAL_MS);
    });
  }

  #dial(): boolean {
    const member = this.#context.at(this.url);
    if (member?.network == null || !this.#reaches(member)) return false;
    const { id: memberId, host, handler } = member;
    const { clusterId } = member.network.side.identity();
    const owner = this.#owner.connected({ clusterId, memberId, name: host.name });
    if (typeof owner === 'string') return false;
    const calls = new CallLink(this.#context, this.#host, host, handler, this.#eventsFor(owner));
    const link = { member, calls };
    this.#link = link;
    owner.up(calls.opener);
    host.deliver(host.generation, () => this.#sendStatus(link, true));
    this.#heartbeat(link, host.generation);
    return true;
  }

  #eventsFor(owner: LinkOwner): MuxClientEvents {
    return {
      members: (frame) => owner.members(frame),
      closed: (reason) => {
        this.#link = null;
        owner.closed(reason);
        this.#dialIn(DIAL_MS);
      },
    };
  }

  #reaches({ host }: PeerMember): boolean {
    const { network } = this.#context.links;
    if (!host.isUp || host.isPaused) return false;
    return !network.isBlocked(this.#host, host) && !network.isBlocked(host, this.#host);
  }

  #heartbeat(link: Link, generation: number): void {
    const { host } = link.member;
    if (!link.calls.connection.isOpen || host.generation !== generation) return;
    this.#context.links.time.after(REPORT_MS, () => this.#heartbeat(link, generation));
    // A paused member skips its heartbeats; they are not queued.
    if (!host.isPaused) host.deliver(generation, () => this.#sendStatus(link, false));
  }

  /** Heartbeats omit the member list, which is sent immediately when it changes. */
  #sendStatus({ member, calls }: Link, includesMembers: boolean): void {
    const frame = member.network?.side.members();
    if (frame === undefined) return;
    calls.answerer.pushMembers(includesMembers ? frame : { ...frame, members: [] });
  }
}

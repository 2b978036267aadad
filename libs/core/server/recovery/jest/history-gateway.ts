/** Connects a gateway's real `LinkPool` to the hosts of a generated history. */
import { type Channel, NO_PROBE } from '@conclave/base';
import { VirtualClock } from '@conclave/testkit';
import { LinkPool } from '../../../../gateway/src/members/link-pool.js';
import type { Dial, LinkOwner } from '../../../../gateway/src/members/link-ports.js';
import type { ClusterHistory, HostWithData } from './cluster-history.js';
import { frameOf } from './history-views.js';

/** The interval of a member's reports. */
export const TICK_MS = 250;

export class HistoryGateway {
  /** The hosts to which the router could send a write in the last tick. */
  served: HostWithData[] = [];
  /** The hosts that the gateway has notified in the last tick that it ignores them. */
  ignored: HostWithData[] = [];
  /** For how long each linked host with a leader has not been ignored, while no host was served. */
  unreportedMs = new Map<HostWithData, number>();
  #linked: HostWithData[] = [];
  /** How often the router has discarded its cache and ended its streams. */
  changes = 0;
  readonly #history: ClusterHistory;
  readonly #clock = new VirtualClock(0);
  readonly #polls = new Set<() => void>();
  readonly #hosts = new Map<Channel, HostWithData>();

  constructor(history: ClusterHistory, endpoints = history.initial) {
    this.#history = history;
    const links = new Map<number, HostWithData | undefined>();
    const ports = { clock: this.#clock, probe: NO_PROBE, dial: this.#dial };
    const seeds = endpoints.map(({ url }) => url);
    void new LinkPool({ orphanMs: 10_000 }, ports, seeds, {
      linkUp: ({ linkId, channel }) => void links.set(linkId, this.#hosts.get(channel)),
      linkDown: (linkId) => void links.delete(linkId),
      timelineChanged: () => void this.changes++,
      memberReport: (linkId, { leaderId }) => {
        const host = links.get(linkId);
        this.served = this.served.filter((one) => one !== host);
        if (leaderId !== 0n && host !== undefined) this.served.push(host);
      },
    });
  }

  tick(): void {
    this.served = [];
    this.ignored = [];
    this.#linked = [];
    this.#clock.run(TICK_MS);
    for (const poll of Array.from(this.#polls)) poll();
    const unreported = this.#linked.filter(
      (host) => this.served.length === 0 && host.leader !== null && !this.ignored.includes(host),
    );
    this.unreportedMs = new Map(
      unreported.map((host) => [host, (this.unreportedMs.get(host) ?? 0) + TICK_MS]),
    );
  }

  readonly #dial: Dial = (url, owner) => {
    let link: { owner: LinkOwner; process: number } | null = null;
    let isClosed = false;
    let reported = '';
    const poll = (): void => {
      const host = isClosed ? undefined : this.#history.running.find((one) => one.url === url);
      if (link !== null && link.process !== host?.process) {
        link.owner.closed('closed');
        link = null;
      }
      if (isClosed) this.#polls.delete(poll);
      if (host === undefined) return;
      if (link === null) {
        if (![0n, host.disk.clusterId].includes(owner.clusterId()))
          return owner.refused('other-cluster');
        const result = owner.connected({ ...host.disk, name: host.name });
        if (typeof result === 'string') return;
        link = { owner: result, process: host.process };
        reported = '';
        const channel = {} as Channel;
        this.#hosts.set(channel, host);
        result.up(channel);
      }
      this.#linked.push(host);
      // A heartbeat omits the member list.
      const frame = frameOf(host);
      const state = [host.process, frame.leaderId, ...frame.members.map(({ id }) => id)].join();
      if (!link.owner.members(state === reported ? { ...frame, members: [] } : frame))
        this.ignored.push(host);
      reported = state;
    };
    this.#polls.add(poll);
    return { close: () => void (isClosed = true) };
  };
}

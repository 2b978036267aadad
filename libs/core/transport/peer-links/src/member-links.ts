/**
 * A member's links to other members, for requests that it forwards to the leader (lease keepalives,
 * TTL queries and promotion). A link is opened on first use and then kept open.
 */
import type { Channel } from '@conclave/base';
import { MuxClient } from '@conclave/call-mux';
import { Dialer } from './dialer.js';
import { LINK_CALLS_PORTS, type LinkOptions } from './options.js';
import { type PeerLinksPorts, memberTarget } from './peer-links.js';

interface Entry {
  dialer: Dialer | null;
  channel: MuxClient | null;
  urls: readonly string[];
}

export class MemberLinks {
  readonly #options: LinkOptions;
  readonly #ports: PeerLinksPorts;
  readonly #entries = new Map<bigint, Entry>();

  constructor(options: LinkOptions, ports: PeerLinksPorts) {
    this.#options = options;
    this.#ports = ports;
  }

  /** Adds a member or updates its URLs. */
  setMember(id: bigint, urls: readonly string[]): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) {
      this.#entries.set(id, { dialer: null, channel: null, urls });
      return;
    }
    entry.urls = urls;
    entry.dialer?.setUrls(urls);
  }

  removeMember(id: bigint): void {
    const entry = this.#entries.get(id);
    this.#entries.delete(id);
    entry?.dialer?.close('the member was removed');
  }

  /** Returns the channel to a member, or null if it is not connected. The first call dials. */
  channel(id: bigint): Channel | null {
    const entry = this.#entries.get(id);
    if (entry === undefined) return null;
    entry.dialer ??= this.#dial(id, entry);
    return entry.channel;
  }

  #dial(to: bigint, entry: Entry): Dialer {
    const target = memberTarget(this.#options, this.#ports, to, '/link');
    return new Dialer(this.#options, this.#ports, target, entry.urls, {
      up: (socket, response) => {
        const error = this.#ports.validateHelloResponse(response, to);
        if (error !== null) return error;
        const owner = {
          members() {},
          closed: () => {
            entry.channel = null;
          },
        };
        entry.channel = new MuxClient(socket, this.#options, owner, LINK_CALLS_PORTS);
        entry.channel.useLinkFrames();
        return entry.channel;
      },
      refused() {},
      failed() {},
    });
  }

  close(reason: string): void {
    for (const entry of this.#entries.values()) entry.dialer?.close(reason);
    this.#entries.clear();
  }
}

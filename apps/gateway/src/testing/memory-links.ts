/** A production gateway, and links between members, on the virtual time of an in-memory cluster. */
import { type CallHandler, NO_PROBE, Random, peerAt } from '@conclave/base';
import { fixedMemory, UNLIMITED_MEMORY } from '@conclave/memory';
import { MuxClient, type MuxClientEvents, MuxServer } from '@conclave/call-mux';
import { type DialOwner, GatewayCore, gatewayOptions } from '@conclave/gateway';
import type { MembersFrame } from '@conclave/wire';
import {
  FakeEventLoop,
  TEST_CALLS,
  TestSocket,
} from '../../../../libs/core/protocol/call-mux/src/testing/pair.js';
import type { ApiCluster } from '../../../../libs/core/server/api/src/testing/api-cluster.js';
import type { MiniMember } from '../../../../libs/core/server/replica/src/testing/mini-cluster.js';

const OPTIONS = gatewayOptions(1_000);
const STEP_MS = 20;
const CALLS = { ...TEST_CALLS, callsMax: 100_000 };

interface GatewayLink {
  readonly server: MuxServer;
  readonly report: () => MembersFrame;
}

export class MemoryLinks {
  readonly gateway: GatewayCore;
  cacheHits = 0;
  /** If set, reports omit the state of authentication, so that only the member's own checks apply. */
  hidesAuthState = false;
  readonly #cluster: ApiCluster;
  readonly #loop = new FakeEventLoop();
  readonly #dials = new Map<string, DialOwner>();
  readonly #links = new Map<MiniMember, GatewayLink>();

  /** Two gateways of one cluster need different seeds, or they would share their sessions. */
  constructor(
    cluster: ApiCluster,
    urls: readonly string[],
    seed = 1,
    memoryCapacity = UNLIMITED_MEMORY,
  ) {
    this.#cluster = cluster;
    const channels = new Map<CallHandler, MuxClient>();
    cluster.network.channelTo = (handler) => {
      const channel =
        channels.get(handler) ?? this.#connect(handler, { members() {}, closed() {} })[0];
      channels.set(handler, channel);
      return channel;
    };
    const count = (name: string, amount = 1): void => {
      if (name === 'conclave_router_gets_kept_total') this.cacheHits += amount;
    };
    const ports = {
      clock: { monotonicMs: () => cluster.nowMs, wallMs: () => cluster.nowMs },
      scheduler: this.#loop.ports.scheduler,
      random: new Random(seed),
      probe: { ...NO_PROBE, count },
      dial: (url: string, owner: DialOwner) => {
        this.#dials.set(url, owner);
        return { close() {} };
      },
      ready() {},
      memoryHost: fixedMemory(memoryCapacity),
    };
    this.gateway = new GatewayCore(OPTIONS, ports, urls);
  }

  /** Lets the gateway's connection to this member succeed. */
  link(member: MiniMember): void {
    const side = this.#cluster.network.ends.get(member.id)?.side;
    const owner = side && this.#dials.get(member.peerUrl)?.connected(side.identity());
    if (side === undefined || typeof owner !== 'object') throw new Error('cannot link the member');
    const [client, server] = this.#connect(side.handler, owner);
    owner.up(client);
    const report = (): MembersFrame =>
      this.hidesAuthState ? { ...side.members(), isAuthEnabled: undefined } : side.members();
    this.#links.set(member, { server, report });
  }

  /** Lets the linked members stream large responses. */
  allowStreaming(): void {
    for (const { server } of this.#links.values()) server.useLinkFrames();
  }

  unlink(member: MiniMember): void {
    this.#links.get(member)?.server.close('the member is down');
    this.#links.delete(member);
    this.#loop.run();
  }

  /** Advances the time of the members and the gateway. */
  advance(ms: number): void {
    for (let leftMs = ms; leftMs > 0; leftMs -= STEP_MS) {
      for (const { server, report } of this.#links.values()) server.pushMembers(report());
      this.#loop.pass(STEP_MS);
      this.gateway.tick();
      this.#cluster.advance(STEP_MS);
    }
  }

  #connect(handler: CallHandler, owner: MuxClientEvents): [MuxClient, MuxServer] {
    const { ports } = this.#loop;
    const [clientSocket, serverSocket] = TestSocket.pair(this.#loop);
    const client = new MuxClient(clientSocket, CALLS, owner, ports);
    const server = new MuxServer(serverSocket, CALLS, handler, peerAt('link'), () => {}, ports);
    clientSocket.events = client;
    serverSocket.events = server;
    client.allowUnary();
    server.allowUnary();
    return [client, server];
  }
}

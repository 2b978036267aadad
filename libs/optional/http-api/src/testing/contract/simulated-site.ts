/** The production client port in front of the simulator's gateways, with connections in memory. */
import type { Socket } from 'node:net';
import { type Duplex, duplexPair } from 'node:stream';
import { NO_PROBE, type Random } from '@conclave/base';
import { ClientEndpoints } from '@conclave/client-endpoints';
import type { Client } from '@conclave/sdk';
import type { Simulation } from '../../../../../client/sdk/src/testing/simulation.js';
import { StubMember } from '../../../../../core/transport/client-endpoints/src/testing/stub-member.js';
import { jsonEndpoint, plainEndpoint } from '../../index.js';
import { type Site, pause } from './site.js';

interface Port {
  readonly endpoints: ClientEndpoints;
  readonly sockets: Set<Duplex>;
}

export class SimulatedSite implements Site {
  readonly serverCount = 2;
  readonly admin: Client;
  readonly rpcClients: readonly Client[];
  readonly logins = [() => Promise.resolve({})];
  readonly #cluster: Simulation['cluster'];
  readonly #ports = new Map<number, Port>();

  readonly faults: Site['faults'] = [
    (random) => this.#restartGateway(random, random.pick([0, 20, 1_000])),
    (random) => this.#restartGateway(random, null),
    (random) =>
      this.#whileMembersStall(async () => {
        await pause(500);
        await this.#restartGateway(random, 500);
      }),
    (random) => this.#whileMembersStall(() => pause(random.pick([1_000, 9_000]))),
    async (random) => {
      const start = random.pick(this.#cluster.members).hold();
      await pause(2_000);
      start();
    },
    // A lease expires between its grant and the put.
    async (random) => {
      const { host } = random.pick(this.#cluster.gateways);
      const leases = (): number =>
        Math.max(
          ...this.#cluster.members.map(({ member }) => member?.replica.machine.leases.size ?? 0),
        );
      for (let step = 0, before = leases(); step < 300 && leases() <= before; step++) {
        before = leases();
        await pause(10);
      }
      host.pause();
      await pause(3_500);
      host.resume();
    },
  ];

  constructor(simulation: Simulation) {
    this.#cluster = simulation.cluster;
    this.admin = simulation.client();
    this.rpcClients = [simulation.client({}, 0.05)];
    for (const server of [0, 1]) this.#open(server);
  }

  connect(server: number, isHttp2: boolean): Duplex | null {
    const port = this.#ports.get(server);
    if (port === undefined) return null;
    const [client, accepted] = duplexPair();
    client.on('close', () => accepted.destroy());
    accepted.on('close', () => {
      port.sockets.delete(accepted);
      // Like a real socket, it delivers what was sent before it was closed.
      setTimeout(() => client.destroy(), 10);
    });
    port.sockets.add(accepted);
    port.endpoints.accept(accepted as Socket, isHttp2);
    return client;
  }

  #open(server: number): void {
    const { handler } = this.#cluster.gateways[server]!;
    const ports = { handler, view: new StubMember(), probe: NO_PROBE, exposition: () => '' };
    // With one slot, a few clients are enough to share reads.
    const endpoints = new ClientEndpoints({}, ports, [
      jsonEndpoint,
      plainEndpoint({ readsMax: 1 }),
    ]);
    this.#ports.set(server, { endpoints, sockets: new Set() });
  }

  /** Without a grace period, the gateway is killed. */
  async #restartGateway(random: Random, graceMs: number | null): Promise<void> {
    const server = random.below(this.serverCount);
    const [{ endpoints, sockets }, gateway] = [
      this.#ports.get(server)!,
      this.#cluster.gateways[server]!,
    ];
    this.#ports.delete(server);
    if (graceMs === null) {
      gateway.crash();
      for (const socket of sockets) socket.destroy();
    }
    await new Promise<void>((done) => endpoints.shutdown(graceMs ?? 0, done));
    gateway.crash();
    await pause(500);
    gateway.start();
    this.#open(server);
  }

  async #whileMembersStall(task: () => Promise<void>): Promise<void> {
    for (const { host } of this.#cluster.members) host.pause();
    await task();
    for (const { host } of this.#cluster.members) host.resume();
  }
}

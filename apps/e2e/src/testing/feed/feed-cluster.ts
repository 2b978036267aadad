/** Three members under load that publish to one NATS server, with helpers to kill each process. */
import { setTimeout as pause } from 'node:timers/promises';
import { Random } from '@conclave/base';
import { type MemberSlot, TestCluster } from '../cluster/cluster.js';
import { until } from '../process.js';
import { FeedLoad, publisherOf, storeView } from './load.js';
import { NatsServer } from './nats.js';
import { RawClient } from '../clients/raw-client.js';

/** The TTL of the publisher's claim. */
const LEASE_TTL_S = 2;

type Victim = 'publisher' | 'nats' | 'leader';

export class FeedCluster {
  #next: Victim[] = [];
  readonly random: Random;
  readonly killed = { publisher: 0, nats: 0, leader: 0 };
  readonly cluster: TestCluster;
  readonly nats: NatsServer;
  readonly clients: readonly RawClient[];
  readonly loads: FeedLoad[];

  private constructor(cluster: TestCluster, nats: NatsServer, seed: number) {
    this.random = new Random(seed);
    this.cluster = cluster;
    this.nats = nats;
    this.clients = cluster.members.map((m) => new RawClient(m.clientUrl));
    this.loads = [...cluster.members, ...cluster.members].map((m, i) => {
      return new FeedLoad(m.clientUrl, seed + i).start();
    });
  }

  static async start(seed: number): Promise<FeedCluster> {
    const nats = await NatsServer.start();
    const flags = ['--feed-nats', nats.url, '--feed-lease-ttl', `${LEASE_TTL_S}s`];
    return new FeedCluster(
      await TestCluster.start({ members: 3, failover: true, flags }),
      nats,
      seed,
    );
  }

  /** Tries the members in rotation until a request succeeds. */
  async onAnyMember<T>(request: (client: RawClient) => Promise<T>): Promise<T> {
    for (let i = 0; ; i++) {
      try {
        return await request(this.clients[i % this.clients.length] as RawClient);
      } catch (error) {
        if (i > 100) throw error;
        await pause(100);
      }
    }
  }

  async publisher(): Promise<MemberSlot | null> {
    const name = await this.onAnyMember(publisherOf);
    return this.cluster.members.find((m) => m.name === name) ?? null;
  }

  async waitForPublisher(): Promise<MemberSlot> {
    let publisher: MemberSlot | null = null;
    await until('a member publishes', async () => {
      publisher = await this.publisher();
      // The claim is visible before its holder has received the response.
      return publisher?.process.output.includes('feed: started publishing') ?? false;
    });
    return publisher as unknown as MemberSlot;
  }

  /** Stops the workload and waits for its leases to expire, after which no key changes. */
  async stopWrites(): Promise<void> {
    await Promise.all(this.loads.map((load) => load.stop()));
    const isExpired = async (): Promise<boolean> => {
      const { keys } = await this.onAnyMember(storeView);
      return ![...keys.keys()].some((key) => key.startsWith('/leased/'));
    };
    await until('the leases of the workload expire', isExpired);
  }

  async killMember(member: MemberSlot): Promise<void> {
    await member.process.stop('SIGKILL');
    await pause(this.random.below(400));
    this.cluster.startMember(member);
    await this.cluster.ready();
  }

  async killNats(): Promise<void> {
    await this.nats.kill();
    await pause(this.random.below(1_500));
    await this.nats.start();
  }

  async killOne(): Promise<void> {
    // Kill each kind of process once per cycle, in random order.
    if (this.#next.length === 0) {
      this.#next = (['publisher', 'nats', 'leader'] as const)
        .map((name) => ({ name, at: this.random.fraction() }))
        .sort((a, b) => a.at - b.at)
        .map(({ name }) => name);
    }
    const what = this.#next.pop() as Victim;
    this.killed[what]++;
    if (what === 'nats') return this.killNats();
    const victim = await (what === 'publisher' ? this.publisher() : this.cluster.leader());
    await this.killMember(victim ?? this.random.pick(this.cluster.members));
  }

  async stop(): Promise<void> {
    await Promise.all(this.loads.map((load) => load.stop()));
    for (const client of this.clients) client.close();
    await this.cluster.stop();
    await this.nats.stop();
  }
}

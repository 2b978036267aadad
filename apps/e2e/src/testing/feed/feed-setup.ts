/** One member with a feed, for tests that replace its data or start a copy of it. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { RawClient } from '../clients/raw-client.js';
import { type ClusterOptions, type MemberSlot, TestCluster } from '../cluster/cluster.js';
import { putOf } from '../cluster/steady-client.js';
import { healthy, httpGet, runApp, until } from '../process.js';
import { ExampleConsumer } from './example-consumer.js';
import type { NatsServer } from './nats.js';

export class FeedSetup {
  readonly nats: NatsServer;
  readonly cluster: TestCluster;
  readonly member: MemberSlot;
  readonly #cleanups: (() => unknown)[] = [];

  private constructor(nats: NatsServer, cluster: TestCluster) {
    this.nats = nats;
    this.cluster = cluster;
    this.member = cluster.members[0] as MemberSlot;
  }

  /** If there is a gateway, it publishes instead of the member. */
  static async run(
    nats: NatsServer,
    options: Partial<ClusterOptions>,
    use: (setup: FeedSetup) => Promise<void>,
  ): Promise<void> {
    const feed = [`--feed-nats=${nats.url}`, '--feed-lease-ttl=2s', ...(options.flags ?? [])];
    const flags = options.gateways ? [] : feed;
    const cluster = await TestCluster.start({
      members: 1,
      ...options,
      flags,
      gatewayFlags: () => feed,
    });
    const setup = new FeedSetup(nats, cluster);
    try {
      await use(setup);
    } catch (error) {
      throw withFeedLogs(error, cluster);
    } finally {
      await Promise.all([...setup.#cleanups.map((one) => one()), cluster.stop(), nats.stop()]);
    }
  }

  /** Returns a new client, which has no reconnection delay from an earlier outage. */
  client(member = this.member): RawClient {
    const { tls } = this.cluster;
    const client = new RawClient(member.clientUrl, tls ? { tls } : {});
    this.#cleanups.push(() => client.close());
    return client;
  }

  consumer(env: Record<string, string> = {}): ExampleConsumer {
    const consumer = new ExampleConsumer(this.nats.url, env);
    this.#cleanups.push(() => consumer.stop());
    return consumer;
  }

  async put(key: string, value = 'v', member = this.member): Promise<number> {
    return (await this.client(member).put(putOf(key, value))).header?.revision ?? 0;
  }

  async start(member: MemberSlot, ...flags: string[]): Promise<void> {
    this.cluster.startMember(member, [
      `--initial-cluster=${member.name}=${member.peerUrl}`,
      ...flags,
    ]);
    await healthy(member);
  }

  /** Returns a member with another name and other URLs, and a copy of the data directory. */
  async copy(): Promise<MemberSlot> {
    const copy = await this.cluster.reserve('staging');
    await this.member.process.stop('SIGTERM');
    cpSync(this.member.dataDir, copy.dataDir, { recursive: true });
    await this.start(this.member);
    return copy;
  }

  /** Waits until `series` has at least this value. */
  metric(series: string, least = 1, member = this.member): Promise<void> {
    const check = async (): Promise<boolean> => {
      const lines = (await httpGet(`${member.clientUrl}/metrics`)).body.split('\n');
      return Number(lines.find((line) => line.startsWith(`${series} `))?.split(' ')[1]) >= least;
    };
    return until(series, check, 60_000);
  }

  stopped(reason: string, seconds = 1, member = this.member): Promise<void> {
    return this.metric(`conclave_feed_stopped_seconds{reason="${reason}"}`, seconds, member);
  }

  async doctor(): Promise<string> {
    return (await runApp('cli', ['doctor', `--endpoints=${this.member.clientUrl}`])).stdout;
  }
}

export function withFeedLogs(error: unknown, { members, gateways }: TestCluster): Error {
  const lines = [...members, ...gateways].flatMap(({ process }) =>
    process.output
      .split('\n')
      .filter((line) => line.includes('feed: '))
      .slice(-8),
  );
  return new Error([(error as Error).stack, ...lines].join('\n'));
}

export async function conclavectl(...args: string[]): Promise<void> {
  const { code, stderr } = await runApp('cli', args);
  if (code !== 0) throw new Error(`conclavectl ${args.join(' ')}: ${stderr}`);
}

export async function saveSnapshot({ directory, members }: TestCluster): Promise<string> {
  const file = join(directory, 'snapshot');
  await conclavectl('snapshot', 'save', file, `--endpoints=${members[0]?.clientUrl}`);
  return file;
}

/** Replaces the data of stopped members. */
export async function restoreSnapshot(
  file: string,
  members: readonly MemberSlot[],
  ...flags: string[]
): Promise<void> {
  const initial = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  for (const { name, dataDir, peerUrl } of members) {
    rmSync(dataDir, { recursive: true, force: true });
    const own = [
      `--name=${name}`,
      `--data-dir=${dataDir}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
    ];
    await conclavectl(
      'snapshot',
      'restore',
      file,
      ...own,
      `--initial-cluster=${initial}`,
      ...flags,
    );
  }
}

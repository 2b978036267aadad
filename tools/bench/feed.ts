/** The `feed` command: changes per second from clients through one member into a cluster of three NATS servers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { NatsCluster } from '../../apps/e2e/src/testing/feed/nats-cluster.js';
import { NEWEST_NATS, natsProgram } from '../../apps/e2e/src/testing/feed/nats-releases.js';
import { type Options, defineCommand, log } from '../command.js';
import { Cluster, SERVER_FLAGS, builtSdk, conclaveProgram } from './cluster.js';
import { cell, figuresText, head, hundredths, row, whole } from './page.js';
import { cpuMeter } from './resource-usage.js';
import { type Figures, figureOf, ratioOf } from './results.js';

const FLAGS = {
  rounds: [3, 'Rounds, each of which measures every build once'],
  changes: [30_000, 'Puts in one measurement'],
  replicas: [3, 'Replicas of the stream'],
  nats: [natsProgram(NEWEST_NATS), 'The nats-server program'],
  baseline: ['', 'Another conclave-node bundle to compare with'],
  ...SERVER_FLAGS,
} as const;

const VALUE = 'v'.repeat(256);
const KEYS = 10_000;
const WRITERS = 200;
const POLL_MS = 20;
const TIMEOUT_MS = 120_000;

export const feed = defineCommand('Measure the rate of the change feed', FLAGS, async (flags) => {
  const builds = Object.entries({
    current: flags.node,
    ...(flags.baseline && { baseline: flags.baseline }),
  });
  const runs: Record<string, Figures[]> = {};
  const nats = await NatsCluster.start(flags.nats);
  process.once('exit', () => void nats.stop());
  for (let round = 0; round < flags.rounds; round++, builds.reverse()) {
    for (const [name, node] of builds) {
      const figures = await measure(nats, { ...flags, node });
      log(`${name}: ${figuresText(figures)}`);
      (runs[name] ??= []).push(figures);
    }
  }
  await nats.stop();
  const point = { x: null, runs };
  const rows = builds.map(([system]) => {
    const ratio = ratioOf(
      point,
      { system, figure: 'rate' },
      { system: 'baseline', figure: 'rate' },
    );
    const of = (figure: string): string => cell(figureOf(point, system, figure), whole);
    return row(system, of('rate'), cell(ratio, hundredths), of('memberMicros'), of('natsMicros'));
  });
  console.log(
    [
      ...head('Build', 'Changes per second', 'Ratio', 'Member CPU (µs)', 'NATS CPU (µs)'),
      ...rows,
    ].join('\n'),
  );
});

/** Measures from the first put until the stream has the last, after a warm-up. */
async function measure(nats: NatsCluster, flags: Options<typeof FLAGS>): Promise<Figures> {
  const config = { name: 'CONCLAVE', subjects: ['conclave.>'], num_replicas: flags.replicas };
  await nats.eventually('the stream', ({ streams }) => streams.add(config));
  const nodeFlags = `${flags.nodeFlags} --feed-nats=${nats.urls}`;
  const cluster = await Cluster.start(conclaveProgram({ ...flags, nodeFlags }), { members: 1 });
  const endpoints = cluster.harness.members.map(({ clientUrl }) => clientUrl);
  const client = new (await builtSdk()).Client({ endpoints, timeoutMs: 30_000 });
  return nats.first.manage(async ({ streams }) => {
    let puts = 0;
    const publish = async (count: number): Promise<number> => {
      const [startMs, total] = [performance.now(), puts + count];
      const write = async (): Promise<void> => {
        while (puts < total) await client.kv.put(`bench/${puts++ % KEYS}`, VALUE);
      };
      await Promise.all(Array.from({ length: WRITERS }, write));
      while ((await streams.info(config.name)).state.last_seq < total) {
        if (performance.now() - startMs > TIMEOUT_MS) throw new Error('the feed has stopped');
        await sleep(POLL_MS);
      }
      return (1_000 * count) / (performance.now() - startMs);
    };
    try {
      await publish(KEYS);
      const member = cpuMeter(cluster.harness.members.map(({ process }) => process.pid));
      const servers = cpuMeter(nats.servers.map(({ process }) => process.pid));
      const rate = await publish(flags.changes);
      const scale = 1e6 / flags.changes;
      return { rate, memberMicros: member() * scale, natsMicros: servers() * scale };
    } finally {
      client.close();
      await cluster.stop();
      await streams.delete(config.name);
    }
  });
}

/**
 * The `churn` command: a soak test with short-lived clients whose names and addresses never repeat.
 * It exits with code 1 if a request fails, if a server exits, or if a resource does not level off.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { pathToFileURL } from 'node:url';
import { InsightService, KvService } from '@conclave/wire';
import { NatsServer } from '../../../apps/e2e/src/testing/feed/nats.js';
import { type HttpServerProcess, httpGet, until } from '../../../apps/e2e/src/testing/process.js';
import { type Options, defineCommand, log } from '../../command.js';
import { ROOT } from '../../workspace/files.js';
import { Cluster, ROOT_USER, SERVER_FLAGS, conclaveProgram } from '../../bench/cluster.js';
import { type Connection, withConnections } from '../../bench/connection.js';
import { buildGoClient, startGoClient } from '../../bench/go-client.js';
import { digits, head, row } from '../../bench/page.js';
import { diskMb } from '../../bench/resource-usage.js';
import { growthOf } from './growth.js';

const FLAGS = {
  clients: [100_000, 'Clients, each of which connects once'],
  json: ['', 'Also write the samples to this file'],
  ...SERVER_FLAGS,
} as const;

const SAMPLES = 20;
const GROWTH_PERCENT_MAX = 10;
/** Growth up to these amounts is noise. */
const SLACK = { 'live MiB': 2, descriptors: 8, 'metric series': 0, 'disk MB': 8 };
type Resource = keyof typeof SLACK;

const PRELOAD = path.join(ROOT, 'tools/system-tests/soak/live-memory.cjs');
const SETTLE_MS = 60_000;
/** What is retained for a time or up to a size must reach its limit in the first quarter of the run. */
const MEMBER_FLAGS = [
  '--auth-token-ttl=20',
  '--backup-interval=20s',
  '--backup-max-age=1m',
  '--bcrypt-cost=4',
  '--feed-stream-max-bytes=4000000',
  '--memory-limit=256MiB',
  `--log-segment-bytes=${4 * 2 ** 20}`,
];

export const churn = defineCommand(
  'Check that memory, descriptors, metric series and disk use level off while clients come and go',
  FLAGS,
  async (options) => {
    await buildGoClient();
    const nats = await NatsServer.start();
    process.once('exit', () => nats.process.kill('SIGKILL'));
    const archive = (directory: string): string => path.join(directory, 'archive');
    const setup = {
      members: 3,
      gateways: 2,
      tls: true,
      gatewayFlags: () => ['--memory-limit=128MiB'],
      env: { NODE_OPTIONS: `--expose-gc --require ${JSON.stringify(PRELOAD)}` },
      configure(member: { dataDir: string; flags: readonly string[] }) {
        const folder = archive(path.dirname(member.dataDir));
        fs.mkdirSync(folder, { recursive: true });
        const urls = [`--backup-url=${pathToFileURL(folder).href}`, `--feed-nats=${nats.url}`];
        member.flags = [...urls, ...MEMBER_FLAGS];
      },
    };
    const samples = await Cluster.run(conclaveProgram(options), setup, (cluster) =>
      run(cluster, options, { backup: archive(cluster.harness.directory), NATS: nats.directory }),
    );
    await nats.stop();
    if (options.json) fs.writeFileSync(options.json, JSON.stringify(Object.fromEntries(samples)));
    report(samples);
  },
);

/** The keys have the form `OWNER: RESOURCE`. */
type Samples = Map<string, number[]>;

async function run(
  cluster: Cluster,
  { clients }: Options<typeof FLAGS>,
  folders: Record<string, string>,
): Promise<Samples> {
  const samples: Samples = new Map();
  const add = (owner: string, resource: Resource, value: number): void => {
    const name = `${owner}: ${resource}`;
    samples.set(name, [...(samples.get(name) ?? []), value]);
  };
  const servers = [...cluster.members, ...cluster.harness.gateways];
  const target = [
    cluster.harness.directory,
    ROOT_USER.password,
    ...servers.map((s) => s.clientUrl),
  ];
  const numberAt = (step: number): string => String(Math.round((step * clients) / SAMPLES));
  await cluster.login();
  for (let step = 1; step <= SAMPLES; step++) {
    const client = await startGoClient(['--churn', numberAt(step - 1), numberAt(step), ...target]);
    await client.nextLine();
    const first = { urls: cluster.urls, tls: cluster.tls, token: await cluster.login() };
    if (step === 1) await withConnections(first, 1, (at) => assertMetadataFull(at(0)));
    await withConnections(first, 1, (at) => settle(cluster, at(0)));
    for (const server of servers) {
      add(server.name, 'live MiB', await liveMib(server));
      add(server.name, 'descriptors', fs.readdirSync(`/proc/${server.process.pid}/fd`).length);
      const { body } = await httpGet(`${server.clientUrl}/metrics`, cluster.harness.tls);
      add(server.name, 'metric series', body.match(/^[a-z]/gm)?.length ?? NaN);
    }
    for (const { name, dataDir } of cluster.members) add(name, 'disk MB', diskMb(dataDir));
    for (const [name, folder] of Object.entries(folders)) add(name, 'disk MB', diskMb(folder));
    const memory = servers.map(({ name }) => digits(samples.get(`${name}: live MiB`)!.at(-1)!));
    log(`${numberAt(step)} clients; live MiB: ${memory.join(', ')}`);
  }
  return samples;
}

/** Checks that no member still has the author of the first write, which has revision 2. */
async function assertMetadataFull(connection: Connection): Promise<void> {
  const { moments } = await connection.call(InsightService.moments, { limit: 2 });
  if ((moments[0]?.revision ?? 0) <= 2) throw new Error('the revision metadata is not full');
}

/** Waits until the clients' keys have expired and the feed has published that, and compacts the history. */
async function settle(cluster: Cluster, connection: Connection): Promise<void> {
  const keys = { key: Buffer.from('client-'), rangeEnd: Buffer.from('client.'), countOnly: true };
  const isEmpty = async () => Number((await connection.call(KvService.range, keys)).count) === 0;
  await until('all keys have expired', isEmpty, SETTLE_MS);
  const revision = await connection.revision();
  for (const metric of ['conclave_feed_revision', 'conclave_archive_revision']) {
    const isCurrent = async () => Math.max(...(await cluster.samples(metric))) >= revision;
    await until(`${metric} has reached ${revision}`, isCurrent, SETTLE_MS);
  }
  await connection.call(KvService.compact, { revision, physical: true });
}

async function liveMib({ name, process }: HttpServerProcess): Promise<number> {
  const reports = () => [...process.output.matchAll(/^live bytes: (\d+)\n/gm)];
  const before = reports().at(-1)?.[1];
  process.kill('SIGUSR2');
  await until(`${name} reports its memory`, () => reports().at(-1)?.[1] !== before, SETTLE_MS);
  return Number(reports().at(-1)![1]) / 2 ** 20;
}

function report(samples: Samples): void {
  const rows = [...samples].map(([name, values]) => {
    const slack = SLACK[name.split(': ')[1] as Resource];
    const { early, late, isFlat } = growthOf(values, slack && GROWTH_PERCENT_MAX, slack);
    if (!isFlat) process.exitCode = 1;
    return row(name, digits(early), digits(late), isFlat ? 'level' : 'GROWING');
  });
  const titles = head('Resource', 'Second quarter', 'Last quarter', 'Result');
  console.log(['', ...titles, ...rows, process.exitCode ? 'FAILED' : 'PASSED'].join('\n'));
}

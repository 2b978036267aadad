/** The `access-log` command: the CPU time per request with the access log, relative to without it. */
import * as path from 'node:path';
import { KvService } from '@conclave/wire';
import { httpGet } from '../../apps/e2e/src/testing/process.js';
import { type Options, defineCommand, log } from '../command.js';
import { Cluster, SERVER_FLAGS, conclaveProgram } from './cluster.js';
import { KeySpace, type Request, runRound } from './key-load.js';
import { cell, digits, head, hundredths, row } from './page.js';
import { cpuMeter, threadSeconds } from './resource-usage.js';
import { type Figures, type Point, figureOf, ratioOf, sum } from './results.js';

const FLAGS = {
  rounds: [15, 'Rounds, each of which measures every variant once'],
  seconds: [1, 'Duration of one measurement'],
  ...SERVER_FLAGS,
} as const;

const ROTATION = '--access-log-rotation-config-json={"maxbackups":1}';
/** The further flags of each variant. Null disables the log. */
const VARIANTS = { off: null, all: [], filtered: ['--access-log-prefixes=/other/'] } as const;
const KEYS = new KeySpace(10_000, 256, '/registry/pods/default/pod-');
const SATURATED = { clients: 200, conns: 20 };

interface Scenario {
  readonly title: string;
  readonly request: Request;
  readonly usesGateway?: true;
  readonly rate?: number;
}

const SCENARIOS: readonly Scenario[] = [
  { title: 'Gets and puts at 1,000/s', request: KEYS.mix(0.5), rate: 1_000 },
  { title: 'Puts', request: KEYS.mix(0) },
  { title: 'Gets', request: KEYS.mix(1) },
  { title: "Gets from a gateway's cache", request: KEYS.mix(1), usesGateway: true },
  {
    title: 'Serializable gets through a gateway',
    request: (to) => to.measure(KvService.range, { key: KEYS.key(), serializable: true }),
    usesGateway: true,
  },
];

export const accessLog = defineCommand(
  'Measure the cost of the access log',
  FLAGS,
  async (flags) => {
    const clusters = new Map<string, Cluster>();
    try {
      for (const [name, variant] of Object.entries(VARIANTS)) {
        clusters.set(name, await start(flags, variant));
      }
      const lines = head(
        'Load',
        'Without the log',
        'All keys logged',
        'No key matches `--access-log-prefixes`',
      );
      for (const scenario of SCENARIOS) {
        const point = await compare(clusters, scenario, flags);
        const cpuOf = (system: string) => ({ system, figure: 'cpuUs' });
        const ratio = (name: string) => cell(ratioOf(point, cpuOf(name), cpuOf('off')), hundredths);
        const base = `${digits(figureOf(point, 'off', 'cpuUs')!.median)} µs`;
        lines.push(row(scenario.title, base, ratio('all'), ratio('filtered')));
      }
      console.log(
        `${lines.join('\n')}\n\nDropped lines: ${await droppedLines(clusters.get('all')!)}`,
      );
    } finally {
      await Promise.all([...clusters.values()].map((cluster) => cluster.stop()));
    }
  },
);

async function start(options: Options<typeof FLAGS>, variant: readonly string[] | null) {
  const flagsOf = (file: string): string[] =>
    variant === null ? [] : [`--access-log-output=${file}.log`, ROTATION, ...variant];
  const cluster = await Cluster.start(conclaveProgram(options), {
    members: 1,
    gateways: 1,
    configure: (member) => (member.flags = flagsOf(member.dataDir)),
    gatewayFlags: ({ name }, { directory }) => flagsOf(path.join(directory, name)),
  });
  await KEYS.fill(cluster);
  return cluster;
}

/** The first round is a warm-up. The order of the variants changes with each round. */
async function compare(
  clusters: ReadonlyMap<string, Cluster>,
  scenario: Scenario,
  { rounds, seconds }: Options<typeof FLAGS>,
): Promise<Point> {
  log(scenario.title);
  const names = [...clusters.keys()];
  const runs: Record<string, Figures[]> = {};
  for (let round = 0; round <= rounds; round++) {
    for (const i of names.keys()) {
      const name = names[(i + round) % names.length]!;
      const cpuUs = await measure(clusters.get(name)!, scenario, round === 0 ? 3 : seconds);
      if (round > 0) (runs[name] ??= []).push({ cpuUs });
    }
  }
  return { x: null, runs };
}

/** Returns the CPU time of all threads of the servers per request, in microseconds. */
async function measure(cluster: Cluster, scenario: Scenario, seconds: number): Promise<number> {
  const { members, gateways } = cluster.harness;
  const servers = scenario.usesGateway ? [...gateways, ...members] : members;
  const pids = servers.map(({ process }) => process.pid);
  const server = { urls: [servers[0]!.clientUrl], token: await cluster.login() };
  const shape = { ...SATURATED, rate: scenario.rate ?? 0, seconds, warmupSeconds: 0.2 };
  let cpu = (): number => 0;
  const load = await runRound(server, shape, scenario.request, () => {
    cpu = cpuMeter(pids, threadSeconds);
  });
  await load.checked();
  return (1e6 * cpu()) / load.succeeded;
}

async function droppedLines({ harness }: Cluster): Promise<number> {
  const servers = [...harness.members, ...harness.gateways];
  const pages = await Promise.all(servers.map(({ clientUrl }) => httpGet(`${clientUrl}/metrics`)));
  const sample = /^conclave_access_log_lines_dropped_total (\S+)/m;
  return sum(pages.map(({ body }) => Number(sample.exec(body)![1])));
}

/** One small read from Python: Conclave's client on one member, against py-consul on one Consul server. */
import * as path from 'node:path';
import { freePorts } from '../../../apps/e2e/src/testing/ports.js';
import { TestProcess, run, until } from '../../../apps/e2e/src/testing/process.js';
import { createCondaPrefix } from '../../ci/prerequisites.js';
import { defineCommand } from '../../command.js';
import { ROOT } from '../../workspace/files.js';
import { Cluster, SERVER_FLAGS, conclaveProgram, runCommand } from '../cluster.js';
import { cell, head, hundredths, row, whole } from '../page.js';
import { type Point, figureOf, ratioOf } from '../results.js';

const FOLDER = path.join(ROOT, '.nx/bench-python');
const PYTHON = path.join(FOLDER, 'venv/bin/python3');
const CONSUL = 'consul=1.7.3';
const PY_CONSUL = 'py-consul==1.9.0';
const BASE = { system: 'py-consul', figure: 'latencyUs' };
const MEASUREMENT_TIMEOUT_MS = 1_800_000;
const FLAGS = {
  ...SERVER_FLAGS,
  rounds: [10, 'Rounds of each client, in alternating order'],
  reads: [1_000, 'Reads in a round'],
} as const;

export const python = defineCommand('Read one key from Python', FLAGS, async (options) => {
  await install();
  await Cluster.run(conclaveProgram(options), { members: 1 }, ({ first }) =>
    withConsul(async (port) => {
      const counts = [port, options.rounds, options.reads].map(String);
      const args = [path.join(__dirname, 'reads.py'), first.clientUrl, ...counts];
      const env = { no_proxy: '127.0.0.1' };
      const result = await run(PYTHON, args, { env, timeoutMs: MEASUREMENT_TIMEOUT_MS });
      if (result.code !== 0) throw new Error(`reads.py failed: ${result.stderr}`);
      console.log(table({ x: null, runs: JSON.parse(result.stdout) as Point['runs'] }));
    }),
  );
});

async function install(): Promise<void> {
  if (!createCondaPrefix(path.join(FOLDER, 'consul'), [CONSUL]))
    throw new Error(`cannot install ${CONSUL} with micromamba`);
  await runCommand('python3', '-m', 'venv', path.join(FOLDER, 'venv'));
  const pins = ['--constraint', path.join(ROOT, 'tools/ci/client-tools.txt')];
  const packages = [path.join(ROOT, 'libs/client/python'), PY_CONSUL];
  await runCommand(PYTHON, '-m', 'pip', 'install', '--quiet', ...pins, ...packages);
}

/** Consul's development mode keeps its data in memory, which does not slow its reads. */
async function withConsul(work: (port: number) => Promise<void>): Promise<void> {
  const [http = 0, server, lan] = await freePorts(3);
  const ports = `ports { http=${http} server=${server} serf_lan=${lan} serf_wan=-1 dns=-1 grpc=-1 }`;
  const flags = ['-dev', '-log-level=info', '-bind=127.0.0.1', '-hcl', ports];
  const args = ['agent', ...flags, '-hcl', 'disable_update_check=true'];
  const consul = new TestProcess(path.join(FOLDER, 'consul/bin/consul'), args);
  try {
    await until('Consul has a leader', () => consul.output.includes('Synced node info'));
    await work(http);
  } finally {
    await consul.stop();
  }
}

function table(point: Point): string {
  const rows = Object.keys(point.runs).map((system) =>
    row(
      system,
      cell(figureOf(point, system, 'latencyUs'), whole),
      cell(figureOf(point, system, 'cpuUs'), whole),
      cell(ratioOf(point, { ...BASE, system }, BASE), hundredths),
    ),
  );
  const titles = ['Client', 'Mean latency, µs', 'CPU in Python, µs', 'Latency ÷ py-consul'];
  return [...head(...titles), ...rows].join('\n');
}

/** One small read from Python: Conclave's client on one member, against py-consul on one Consul server. */
import * as path from 'node:path';
import { run } from '../../../apps/e2e/src/testing/process.js';
import { defineCommand } from '../../command.js';
import { ROOT } from '../../workspace/files.js';
import { Cluster, SERVER_FLAGS, conclaveProgram, runCommand } from '../cluster.js';
import { withConsul } from '../consul.js';
import { cell, head, hundredths, row, whole } from '../page.js';
import { type Point, figureOf, ratioOf } from '../results.js';

const FOLDER = path.join(ROOT, '.nx/bench-python');
const PYTHON = path.join(FOLDER, 'venv/bin/python3');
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
    withConsul(options.dir, null, async ({ url }) => {
      const counts = [new URL(url).port, options.rounds, options.reads].map(String);
      const args = [path.join(__dirname, 'reads.py'), first.clientUrl, ...counts];
      const env = { no_proxy: '127.0.0.1' };
      const result = await run(PYTHON, args, { env, timeoutMs: MEASUREMENT_TIMEOUT_MS });
      if (result.code !== 0) throw new Error(`reads.py failed: ${result.stderr}`);
      console.log(table({ x: null, runs: JSON.parse(result.stdout) as Point['runs'] }));
    }),
  );
});

async function install(): Promise<void> {
  await runCommand('python3', '-m', 'venv', path.join(FOLDER, 'venv'));
  const pins = ['--constraint', path.join(ROOT, 'tools/ci/client-tools.txt')];
  const packages = [path.join(ROOT, 'libs/client/python'), PY_CONSUL];
  await runCommand(PYTHON, '-m', 'pip', 'install', '--quiet', ...pins, ...packages);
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

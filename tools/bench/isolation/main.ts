/** The `isolation` command: measures a well-behaved client while the cluster is under stress. */
import * as os from 'node:os';
import * as path from 'node:path';
import type { Program } from '../kubernetes/cluster.js';
import { Flags, UsageError } from '../kubernetes/flags.js';
import { figuresText } from '../kubernetes/report.js';
import { ResultsFile, readResults } from '../kubernetes/saved-results.js';
import { newDirectory } from '../local.mjs';
import { GATEWAY, OURS } from '../report/scenarios.cjs';
import { type IsolationPoint, publish, table } from './report.js';
import { SCENARIOS, type Scenario } from './scenarios.js';
import { Trial } from './trial.js';

const DOCS = path.join(__dirname, '../../../docs');
const FLAG_NAMES = ['only', 'peer', 'members', 'rounds', 'seconds', 'scale', 'from', 'docs'];
const MEMBERS_MAX = 7;

const USAGE = `Usage: npm run bench -- isolation [FLAGS]

Each scenario starts a cluster, and measures a client that writes 500 times per second and renews
leases.

  --only A,B            Scenarios to run (all)
  --peer FILE           Also measure this etcd
  --members N           Cluster size (3). The slow disk scenarios need at least 3.
  --gateway             Connect to Conclave through a gateway. Without this flag and --only, the
                        slow disk scenarios run both directly and through a gateway.
  --rounds N            Number of rounds (1)
  --seconds S           Duration of a continuous load (8)
  --scale F             Multiplies the number of keys, revisions and leases (1)
  --node FILE           The conclave-node bundle (dist/conclave-node.js)
  --node-flags="..."    Additional flags for Conclave
  --dir DIR             Parent of the data directories (a temporary directory)
  --json FILE           Results, updated after each scenario (a new temporary file)
  --from FILE           Measure nothing; update the benchmarks page from FILE
  --docs DIR            The manual that --from updates (docs)

Scenarios:
${Object.entries(SCENARIOS)
  .map(([name, { title }]) => `  ${name.padEnd(22)}${title}`)
  .join('\n')}
`;

/** Returns the exit code. Passes a cleanup function to `onStart` for each cluster. */
export async function main(
  args: string[],
  onStart: (stop: () => Promise<void>) => void,
): Promise<number> {
  const flags = new Flags(args, FLAG_NAMES, ['gateway']);
  if (flags.has('help')) console.log(USAGE);
  else if (flags.has('from')) publish(readResults(flags.text('from')), flags.text('docs', DOCS));
  else return measure(flags, onStart);
  return 0;
}

/** Returns 1 if Conclave did not complete a scenario. For etcd, that is only a result. */
async function measure(
  flags: Flags,
  onStart: (stop: () => Promise<void>) => void,
): Promise<number> {
  const members = flags.integer('members', 3, 1, MEMBERS_MAX);
  const [seconds, scale] = [flags.positive('seconds', 8), flags.positive('scale', 1)];
  const rounds = flags.integer('rounds', 1);
  const trials = scenarioNames(flags, members).flatMap((name) =>
    systemsOf(flags, SCENARIOS[name]!).map(([system, program]) => ({ name, system, program })),
  );
  const temporary = path.join(os.tmpdir(), `conclave-isolation-${Date.now()}.json`);
  const fileName = flags.text('json', temporary);
  const file = new ResultsFile<IsolationPoint>(fileName);
  const startMs = performance.now();
  let exitCode = 0;
  let isInterrupted = false;
  for (let round = 0; round < rounds; round++) {
    for (const { name, system, program } of trials) {
      const log = (line: string): void => {
        const elapsed = ((performance.now() - startMs) / 1_000).toFixed(0).padStart(4);
        console.log(`${elapsed} s  ${system}, round ${round + 1}, ${name}: ${line}`);
      };
      const directory = newDirectory({ dir: flags.text('dir') }, log);
      const options = { members, seconds, scale, hasGateway: system === GATEWAY, log };
      const trial = new Trial(directory, program, SCENARIOS[name]!.cause, options);
      onStart(() => {
        isInterrupted = true;
        return trial.stop();
      });
      const figures = await trial.run();
      await trial.stop();
      if (isInterrupted) return 1;
      log(figuresText(figures));
      file.record(name, { x: scale, members }, system, round, figures);
      if (!('p99Ms' in figures) && [OURS, GATEWAY].includes(system)) exitCode = 1;
    }
  }
  console.log(['', ...table(file.results), '', `Saved in ${fileName}`].join('\n'));
  return exitCode;
}

function scenarioNames(flags: Flags, members: number): readonly string[] {
  const possible = Object.keys(SCENARIOS).filter(
    (name) => members >= 3 || !('slowDisk' in SCENARIOS[name]!.cause),
  );
  const names = flags.list('only', possible);
  if (names.length > 0 && names.every((name) => possible.includes(name))) return names;
  throw new UsageError(`--only must be among ${possible.join(', ')}, got ${flags.text('only')}`);
}

function systemsOf(flags: Flags, { cause, isConclaveOnly }: Scenario): [string, Program][] {
  const isBoth = 'slowDisk' in cause && !flags.has('only');
  const ours = flags.has('gateway') ? [GATEWAY] : isBoth ? [OURS, GATEWAY] : [OURS];
  const systems = ours.map((system): [string, Program] => [system, flags.conclave()]);
  return flags.has('peer') && !isConclaveOnly ? [...systems, flags.etcd()] : systems;
}

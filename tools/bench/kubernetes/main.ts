/** The `kubernetes` command: measures one member of Conclave and of etcd under the Kubernetes workload. */
import * as os from 'node:os';
import * as path from 'node:path';
import { newDirectory } from '../local.mjs';
import { OURS } from '../report/scenarios.cjs';
import { Cluster, type Program } from './cluster.js';
import { Flags, UsageError, WORKLOAD_FLAGS } from './flags.js';
import { PHASES } from './phases.js';
import { messageOf } from './polling.js';
import { PROFILES, type Profile } from './profiles.js';
import { figuresText, profileTable, publish } from './report.js';
import { type RoundOptions, type RoundOutput, runRound } from './round.js';
import { ResultsFile, readResults } from './saved-results.js';

const ROOT = path.join(__dirname, '../../..');
const RESULTS_FILE = path.join(os.tmpdir(), 'conclave-kubernetes.json');
const PHASE_NAMES = [...Object.keys(PHASES), 'stall'];
const FLAG_NAMES = [
  ...WORKLOAD_FLAGS,
  ...['profile', 'peer', 'only', 'rounds', 'phases', 'steps', 'seconds', 'list-passes'],
  ...['steady-rate', 'mix-rate', 'join-rate', 'from', 'docs'],
];

const USAGE = `Usage: npm run bench -- kubernetes [FLAGS]

Each round starts one member, fills it once and runs the phases on it. Systems take turns.

  --profile NAME        Default sizes and phases: ${Object.keys(PROFILES).join(', ')} (5k-nodes)
  --peer FILE           Also measure this etcd
  --only etcd           Measure only --peer, and keep the saved figures of Conclave
  --node FILE           The conclave-node bundle (dist/conclave-node.js)
  --node-flags="..."    Additional flags for Conclave
  --dir DIR             Parent of the data directories (a temporary directory)
  --json FILE           Results, updated after each phase (${RESULTS_FILE})
  --from FILE           Measure nothing; update the benchmarks page and the sizing guide from FILE
  --docs DIR            The manual that --from updates (docs)

Overrides of the profile:
  --pods N, --nodes N, --pod-bytes N, --rounds N
  --phases A,B          Phases to run after the fill
  --steps N,N           Pod counts at which to measure memory, disk, restart, page and count
  --seconds S           Length of the steady, update and mix phases
  --compact-seconds S   Interval between compactions (10)
  --list-passes N       Number of full lists; the last is reported

Phases, in order of execution:
  list                  List all objects in pages of 10,000
  page                  Read pages of 500 pods, and count the pods
  hash                  HashKV
  backup                Receive a backup
  steady                Update at --steady-rate (1000), with watchers, paging and compaction
  backup-load           Receive a backup at --steady-rate
  update                The same load as steady, in a closed loop
  mix                   The same with 10 lease updates per pod update, at --mix-rate (11000)
  restart               Restart after SIGKILL
  join, join-load       Add a member to an idle cluster, and at --join-rate (5000)
  stall                 Record the longest event-loop delay during all phases
`;

/** Returns the exit code. Passes a cleanup function to `onStart` for each cluster. */
export async function main(
  args: string[],
  onStart: (stop: () => Promise<void>) => void,
): Promise<number> {
  const flags = new Flags(args, FLAG_NAMES);
  if (flags.has('help')) console.log(USAGE);
  else if (flags.has('from')) {
    publish(readResults(flags.text('from')), flags.text('docs', path.join(ROOT, 'docs')));
  } else return measure(flags, onStart);
  return 0;
}

async function measure(
  flags: Flags,
  onStart: (stop: () => Promise<void>) => void,
): Promise<number> {
  const name = flags.text('profile', '5k-nodes');
  if (!Object.hasOwn(PROFILES, name)) {
    throw new UsageError(
      `--profile must be one of ${Object.keys(PROFILES).join(', ')}, got ${name}`,
    );
  }
  const options = roundOptions(flags, PROFILES[name]!);
  const rounds = flags.integer('rounds', PROFILES[name]!.rounds);
  const systems = systemsOf(flags);
  const fileName = flags.text('json', RESULTS_FILE);
  const file = new ResultsFile(fileName);
  const startMs = performance.now();
  let exitCode = 0;
  let isInterrupted = false;
  for (let round = 0; round < rounds; round++) {
    for (const [system, program] of systems) {
      if (isInterrupted) return 1;
      const log = (line: string): void => {
        const seconds = ((performance.now() - startMs) / 1_000).toFixed(0).padStart(4);
        console.log(`${seconds} s  ${system}, round ${round + 1}: ${line}`);
      };
      const record: RoundOutput['record'] = (phase, x, figures) => {
        const { nodes, podBytes } = options;
        file.record(`${name}/${phase}`, { x, nodes, podBytes }, system, round, figures);
        log(`${phase === 'growth' ? `${x} pods` : phase}: ${figuresText(figures)}`);
      };
      const cluster = new Cluster(newDirectory({ dir: flags.text('dir') }, log), program);
      onStart(() => {
        isInterrupted = true;
        return cluster.stop();
      });
      try {
        if (!(await runRound(cluster, options, { record, log }))) exitCode = 1;
      } catch (error) {
        log(`FAILED: ${messageOf(error)}`);
        exitCode = 1;
      }
      await cluster.stop();
    }
  }
  console.log(['', ...profileTable(file.results, name), '', `Saved in ${fileName}`].join('\n'));
  return exitCode;
}

function roundOptions(flags: Flags, profile: Profile): RoundOptions {
  const size = flags.size(profile);
  const phases = flags.list('phases', profile.phases);
  if (!phases.every((phase) => PHASE_NAMES.includes(phase))) {
    throw new UsageError(
      `--phases must be among ${PHASE_NAMES.join(', ')}, got ${phases.join(',')}`,
    );
  }
  const scaled = profile.steps.map((step) => String(Math.ceil((step * size.pods) / profile.pods)));
  const steps = flags.list('steps', scaled).map(Number);
  if (!steps.every((n, i) => Number.isInteger(n) && n > (steps[i - 1] ?? 0) && n < size.pods)) {
    throw new UsageError(
      `--steps must be ascending integers below ${size.pods}, got ${steps.join(',')}`,
    );
  }
  return {
    ...{ ...size, phases, steps },
    seconds: flags.positive('seconds', profile.seconds),
    compactSeconds: flags.positive('compact-seconds', 10),
    listPasses: flags.integer('list-passes', profile.listPasses),
    steadyRate: flags.positive('steady-rate', 1_000),
    mixRate: flags.positive('mix-rate', 11_000),
    joinRate: flags.positive('join-rate', 5_000),
  };
}

function systemsOf(flags: Flags): Map<string, Program> {
  const [peer, only] = [flags.text('peer'), flags.text('only')];
  if (only !== '' && (only !== 'etcd' || peer === '')) {
    throw new UsageError(`--only must be etcd and requires --peer, got ${only}`);
  }
  const systems = new Map(only === '' ? [[OURS, flags.conclave()]] : []);
  return peer === '' ? systems : systems.set(...flags.etcd());
}

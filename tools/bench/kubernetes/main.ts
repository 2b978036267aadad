/**
 * The `kubernetes` command. Each round starts one member, fills it once and runs the phases on it. The
 * systems take turns.
 */
import { Cluster, SERVER_FLAGS, STORE_FLAGS, programsOf, peakMib } from '../cluster.js';
import {
  type Options,
  UsageError,
  defineCommand,
  log,
  messageOf,
  selection,
} from '../../command.js';
import { RESULT_FLAGS, figuresText, measureOrPublish } from '../page.js';
import { diskMb } from '../resource-usage.js';
import type { Figures, ResultsFile } from '../results.js';
import { PHASES, type PhaseContext, StallMonitor } from './phases.js';
import { KUBERNETES, PROFILES, type SizedPoint, profileTable } from './report.js';
import { type Resources, newResources } from './resources.js';
import { Workload } from './workload.js';

/** `stall` is not a phase of its own: it monitors the event loop during all others. */
const PHASE_NAMES = [...Object.keys(PHASES), 'stall'];

const FLAGS = {
  profile: ['5k-nodes', `Default sizes and phases: ${Object.keys(PROFILES).join(', ')}`],
  ...STORE_FLAGS,
  pods: [null, 'Pods'],
  nodes: [null, 'Nodes, each with a lease'],
  podBytes: [null, 'Size of a pod'],
  rounds: [null, 'Rounds per system'],
  phases: ['', `Phases to run after the fill: ${PHASE_NAMES.join(', ')}`],
  steps: ['', 'Pod counts at which to measure memory, disk, restart, page and count'],
  seconds: [null, 'Length of the steady, update and mix phases, and of an overloaded run'],
  listPasses: [null, 'Number of full lists; the last is reported'],
  compactSeconds: [10, 'Interval between compactions'],
  steadyRate: [1_000, 'Updates per second in the steady and backup-load phases'],
  mixRate: [11_000, 'Updates per second in the mix phase, with 10 lease updates per pod update'],
  mixLowRate: [7_000, 'Updates per second in the mix-low phase'],
  overloadRuns: [30, 'Runs in the overload phase'],
  joinRate: [5_000, 'Updates per second in the join-load phase'],
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;

type Settings = ReturnType<typeof settingsOf>;
type Recorder = (phase: string, figures: Figures, pods?: number) => void;

export const kubernetes = defineCommand('Measure the Kubernetes workload', FLAGS, (options) =>
  measureOrPublish(KUBERNETES, options, (file) => measure(settingsOf(options), file)),
);

/** Completes the options from the profile. */
function settingsOf(options: Options<typeof FLAGS>) {
  const profile = PROFILES[selection('profile', options.profile, Object.keys(PROFILES))[0]!]!;
  const pods = options.pods || profile.pods;
  const scaled = profile.steps.map((step) => Math.ceil((step * pods) / profile.pods));
  const steps = options.steps === '' ? scaled : options.steps.split(',').map(Number);
  if (!steps.every((n, i) => Number.isInteger(n) && n > (steps[i - 1] ?? 0) && n < pods)) {
    throw new UsageError(
      `--steps must be ascending integers below ${pods}, got ${options.steps || steps.join()}`,
    );
  }
  return {
    ...options,
    pods,
    steps,
    tls: profile.tls === true,
    phases: selection('phases', options.phases, PHASE_NAMES, profile.phases),
    nodes: options.nodes || profile.nodes,
    podBytes: options.podBytes || profile.podBytes,
    rounds: options.rounds || profile.rounds,
    seconds: options.seconds || profile.seconds,
    listPasses: options.listPasses || profile.listPasses,
  };
}

async function measure(settings: Settings, file: ResultsFile<SizedPoint>): Promise<string[]> {
  const { profile, nodes, podBytes } = settings;
  const programs = programsOf(settings);
  for (let round = 1; round <= settings.rounds; round++) {
    for (const program of programs) {
      const record: Recorder = (phase, figures, x = settings.pods) => {
        const at = { x, nodes, podBytes };
        file.record(`${profile}/${phase}`, at, program.name, figures, phase === 'growth');
        log(`${program.name}, round ${round}, ${phase}, ${x} pods: ${figuresText(figures)}`);
      };
      const resources = newResources(settings);
      await Cluster.run(program, { members: 1, tls: settings.tls }, (cluster) =>
        runRound(cluster, resources, settings, record),
      ).catch((error: unknown) => fail(program.name, error));
    }
  }
  return profileTable(file.results, profile);
}

function fail(what: string, error: unknown): void {
  log(`${what} FAILED: ${messageOf(error)}`);
  process.exitCode = 1;
}

/** If a phase fails, the remaining phases still run, unless the member has exited. */
async function runRound(
  cluster: Cluster,
  resources: Resources,
  options: Settings,
  record: Recorder,
) {
  const member = cluster.first;
  const workload = new Workload(cluster, resources);
  const stalls = options.phases.includes('stall') ? new StallMonitor(cluster) : null;
  const context = { cluster, member, workload, options };
  try {
    await fill(context, options, record, stalls);
    for (const [name, phase] of Object.entries(PHASES)) {
      if (!options.phases.includes(name)) continue;
      try {
        record(name, await phase(context));
      } catch (error) {
        cluster.assertRunning();
        fail(name, error);
      }
      await stalls?.poll();
    }
    record('peak', { memoryMib: peakMib(member), stallMs: stalls?.longestMs ?? null });
  } finally {
    stalls?.close();
    workload.close();
  }
}

async function fill(
  context: PhaseContext,
  { steps, pods }: Settings,
  record: Recorder,
  stalls: StallMonitor | null,
): Promise<void> {
  const { workload, member } = context;
  let seconds = 0;
  for (const size of [...steps, pods]) {
    seconds += await workload.fill(size);
    const disk = { diskMb: diskMb(member.dataDir) };
    if (size === pods) record('fill', { perSecond: workload.objects / seconds, ...disk });
    if (steps.length === 0) continue;
    const reads = await PHASES.page(context);
    await stalls?.poll();
    const restartSeconds = (await PHASES.restart(context)).seconds!;
    record('growth', { memoryMib: peakMib(member), ...disk, restartSeconds, ...reads }, size);
  }
}

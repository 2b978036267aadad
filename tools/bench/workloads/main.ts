/** The `workloads` command: locks, swaps, registrations and short-lived clients. */
import { type Options, defineCommand, log, selection } from '../../command.js';
import { type Program, ROOT_USER, SERVER_FLAGS, programsOf } from '../cluster.js';
import { buildGoClient, startGoClient } from '../go-client.js';
import { RESULT_FLAGS, figuresText, measureOrPublish } from '../page.js';
import { cpuMeter } from '../resource-usage.js';
import { BASELINE, type Figures, type ResultsFile } from '../results.js';
import { Deployment } from '../service/deployment.js';
import { SECURITY_TITLES, WORKLOADS, WORKLOAD_TITLES, table } from './report.js';

const PATHS = ['members', 'gateway'];
const WARM_UP_ROUND_SECONDS = 5;
const FLAGS = {
  only: ['', `Workloads: ${Object.keys(WORKLOAD_TITLES).join(', ')}`],
  security: ['', `Kinds of security: ${Object.keys(SECURITY_TITLES).join(', ')}`],
  paths: ['', `Servers that the clients call: ${PATHS.join(', ')}`],
  clusters: [1, 'New clusters for each workload'],
  rounds: [3, 'Rounds on each warm cluster, which alternate between the stores'],
  seconds: [2, 'Duration of a round'],
  warmUpSeconds: [30, "Duration of Conclave's load on each path before the warm rounds"],
  peer: ['', 'Also measure this etcd, and its gRPC proxy'],
  against: ['', 'Compare with this conclave-node bundle instead'],
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;

export const workloads = defineCommand(
  "Measure locks, swaps, registrations and short-lived clients with Go's client",
  FLAGS,
  (options) => measureOrPublish(WORKLOADS, options, (file) => measure(options, file)),
);

async function measure(options: Options<typeof FLAGS>, file: ResultsFile): Promise<string[]> {
  const { against } = options;
  const programs = programsOf(options);
  const securities = selection('security', options.security, Object.keys(SECURITY_TITLES));
  const paths = selection('paths', options.paths, PATHS);
  await buildGoClient();
  for (const workload of selection('only', options.only, Object.keys(WORKLOAD_TITLES))) {
    for (const security of securities) {
      for (let pass = 0; pass < options.clusters; pass++) {
        const ordered = pass % 2 === 0 ? programs : programs.toReversed();
        await measurePass(ordered, { ...options, workload, security, paths }, file);
      }
    }
  }
  return table(file.results, against ? BASELINE : undefined);
}

type Pass = Omit<Options<typeof FLAGS>, 'paths'> & { workload: string; paths: readonly string[] };

async function measurePass(programs: readonly Program[], pass: Pass, file: ResultsFile) {
  const { workload, security, seconds } = pass;
  const record = ({ cluster }: Deployment, path: string, figures: Figures): void => {
    const scenario = `${workload}.${security}.${path}`;
    log(`${cluster.program.name}, ${scenario}: ${figuresText(figures)}`);
    file.record(scenario, { x: null }, cluster.program.name, figures);
  };
  const deployments: Deployment[] = [];
  for (const program of programs) {
    const deployment = await Deployment.start(program, { gateways: 1, tls: security === 'secure' });
    deployments.push(deployment);
    record(deployment, 'new', await runRound(deployment, workload, 'members', seconds));
  }
  for (const path of pass.paths) {
    await warmUp(deployments, pass, path);
    for (let round = 0; round < pass.rounds; round++) {
      for (const one of deployments)
        record(one, path, await runRound(one, workload, path, seconds));
    }
  }
  await Promise.all(deployments.map(({ cluster }) => cluster.stop()));
}

/**
 * The stores take turns, so that none is idle for long before the measurement. etcd compiles no code
 * while it runs, so it needs only one round.
 */
async function warmUp(deployments: readonly Deployment[], pass: Pass, path: string) {
  for (let done = 0; done < pass.warmUpSeconds; done += WARM_UP_ROUND_SECONDS) {
    for (const one of deployments) {
      if (done > 0 && !one.cluster.program.isConclave) continue;
      await runRound(one, pass.workload, path, WARM_UP_ROUND_SECONDS);
    }
  }
}

/** The CPU time is that of all four servers. A round that fails on etcd has no figures. */
async function runRound(deployment: Deployment, workload: string, path: string, seconds: number) {
  const { cluster, gateways } = deployment;
  const credentials = [cluster.harness.directory, cluster.tls ? ROOT_USER.password : ''];
  const urls = path === 'gateway' ? deployment.urls : cluster.urls;
  const args = ['--workload', workload, `${seconds}s`, ...credentials, ...urls];
  try {
    const client = await startGoClient(args);
    const cpuSeconds = cpuMeter([...cluster.members, ...gateways].map((one) => one.process.pid));
    client.proceed();
    const result = JSON.parse(await client.nextLine()) as RoundResult;
    return {
      perSecond: result.operations / result.seconds,
      cpuMs: (1_000 * cpuSeconds()) / result.operations,
      p99Ms: result.p99Ms,
    };
  } catch (error) {
    if (cluster.program.isConclave) throw error;
    return { perSecond: null, cpuMs: null, p99Ms: null };
  }
}

/** The output of `../client/workloads.go`. */
type RoundResult = Record<'operations' | 'seconds' | 'p99Ms', number>;

/** The `storm` command: served against offered load, when a fleet sends more than the cluster can serve. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../../apps/e2e/src/testing/ports.js';
import { installClientTools } from '../../ci/python-client.js';
import {
  type Options,
  UsageError,
  defineCommand,
  log,
  messageOf,
  selection,
} from '../../command.js';
import {
  Cluster,
  type Program,
  ROOT_USER,
  SERVER_FLAGS,
  STORE_FLAGS,
  type Setup,
  programsOf,
} from '../cluster.js';
import { withConnections } from '../connection.js';
import { type GoClient, buildGoClient, startGoClient } from '../go-client.js';
import { RESULT_FLAGS, figuresText, measureOrPublish } from '../page.js';
import { resetPeakMemory, residentMib } from '../resource-usage.js';
import { type Figures, OURS, type ResultsFile } from '../results.js';
import { signProxyCertificate } from '../service/deployment.js';
import { MECHANISMS, buildWithout } from './ablations.js';
import { holdClientLocks } from './client-locks.js';
import { CpuLimit } from './cpu-limit.js';
import { reportsOverload } from './doctor.js';
import { requireHaproxy, startHaproxy } from './haproxy.js';
import { STORM, tables } from './report.js';
import { restartServer } from './restart.js';
import {
  DEFAULT_PATHS,
  PATHS,
  SOURCES,
  type Scenario,
  WORKLOADS,
  scenariosOf,
} from './scenarios.js';

const FLAGS = {
  workloads: ['', `Workloads: ${Object.keys(WORKLOADS).join(', ')}`],
  paths: [DEFAULT_PATHS.join(','), `Where clients connect: ${PATHS.join(', ')}`],
  sources: ['fleet', `Senders of the load: ${SOURCES.join(', ')}`],
  multiples: [
    '',
    'The load of each step, in multiples of the capacity: 0.5,1,2,4,10, or less for a restart',
  ],
  services: [0, 'Services in the fleet: 300, or 2,000 for gateway-restart'],
  senders: [0, 'Services that send the load, instead of the number that the source implies'],
  leaselessSenders: [false, 'The services that send the load hold no leases'],
  without: ['', `Disable one mechanism of the overload control: ${MECHANISMS.join(', ')}`],
  capacity: [0, 'Use this capacity instead of the measured one, so that builds get the same load'],
  httpReuse: ['safe', "HAProxy's http-reuse, which decides whether clients share its connections"],
  metricsPort: [false, 'Send health checks to the metrics port, as the deployments do'],
  runs: [1, 'Runs of each step, on the same cluster'],
  memoryMib: [0, 'The --memory-limit of each Conclave server; a higher peak fails the run'],
  cpuPercent: [25, 'The share of a core for each server'],
  concurrency: [0, "Requests in the closed loop: 100, or 12 for connections and etcd's logins"],
  warmUpSeconds: [10, 'Duration of the warm-up'],
  capacitySeconds: [10, 'Duration of the capacity measurement'],
  stepSeconds: [25, 'Duration of each step'],
  recoverySeconds: [15, 'Duration of the period at half the capacity after each step'],
  timeoutSeconds: [2, 'Deadline of an attempt'],
  hiddenTimeouts: [false, 'gRPC clients cancel at their deadline, but do not send it'],
  leaseTtl: [10, 'TTL of the leases, in seconds'],
  clientLocks: [0, 'Locks that the Python and the Go client each hold during a step, without TLS'],
  label: [OURS, 'The name of the Conclave build in the results'],
  logs: ['', 'Save the last 1 MB of the output of each server in this directory'],
  ...STORE_FLAGS,
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;
type StormOptions = Options<typeof FLAGS>;

const MEMBERS = 3;
const HARMLESS_MULTIPLE_MAX = 4;
const DOCTOR_MULTIPLE_MIN = 2;
/** The share of a step before its restart. The generator measures throughput from then on. */
const RESTART_SHARE = 0.2;

export const storm = defineCommand(
  'Measure served against offered load, up to many times the capacity',
  FLAGS,
  (options) => measureOrPublish(STORM, options, (file) => measure(options, file)),
);

async function measure(options: StormOptions, file: ResultsFile): Promise<string[]> {
  const scenarios = scenariosOf(
    selection('workloads', options.workloads, Object.keys(WORKLOADS)),
    selection('paths', options.paths, PATHS, DEFAULT_PATHS),
    selection('sources', options.sources, SOURCES),
  );
  const multiples = options.multiples ? options.multiples.split(',').map(Number) : null;
  if (multiples && !multiples.every((n) => n > 0 && Number.isFinite(n)))
    throw new UsageError(`--multiples must be positive numbers, got ${options.multiples}`);
  if (scenarios.length === 0)
    throw new UsageError(
      `--paths ${options.paths} does not support --workloads ${options.workloads}`,
    );
  const services = options.services || Math.min(...scenarios.map((one) => one.services));
  if (options.senders > services)
    throw new UsageError(`--senders must be at most ${services}, got ${options.senders}`);
  if (scenarios.some(({ hasHaproxy }) => hasHaproxy)) requireHaproxy();
  if (options.clientLocks > 0 && !installClientTools())
    throw new Error("could not install the Python client's libraries");
  const { without, node } = options;
  const programs = programsOf(
    without ? { ...options, node: buildWithout(without, node) } : options,
  );
  const limit = new CpuLimit(MEMBERS + 1, options.cpuPercent);
  await buildGoClient();
  for (const usual of scenarios) {
    const scenario = {
      ...usual,
      services: options.services || usual.services,
      multiples: multiples ?? usual.multiples,
    };
    for (const program of programs) {
      if (scenario.isConclaveOnly && !program.isConclave) continue;
      const system = program.isConclave ? options.label : program.name;
      log(`${scenario.id}, ${system}`);
      await withFleet(program, scenario, options, async (cluster, fleet) => {
        for await (const [x, figures] of steps(cluster, fleet, limit, scenario, options)) {
          if (program.isConclave && figures['peakMib']! > (options.memoryMib || Infinity)) {
            figures['errors.MemoryLimitExceeded'] = 1;
            process.exitCode = 1;
          }
          const isHarmed =
            figures['leasesLost']! > 0 || figures['elections']! > figures['transfers']!;
          if (program.isConclave && isHarmed && x <= HARMLESS_MULTIPLE_MAX) process.exitCode = 1;
          const { invalid, ...shown } = figures;
          const notes = [
            invalid ? ', INVALID (the generator fell behind)' : '',
            'recoverySeconds' in figures ? '' : ', NOT RECOVERED',
          ];
          log(`  ${x}x${notes.join('')}: ${figuresText(shown)}`);
          file.record(scenario.id, { x }, system, figures, true);
        }
      }).catch((error: unknown) => {
        log(`  FAILED: ${messageOf(error)}`);
        process.exitCode = 1;
      });
    }
  }
  return tables(file.results);
}

const serversOf = ({ harness }: Cluster) => [...harness.members, ...harness.gateways];

/** A leader whose CPU is throttled more than a follower's hands over on purpose (ADR 19). */
const countTransfers = ({ harness }: Cluster): number =>
  harness.members.flatMap(
    ({ process }) => process.output.match(/leadership transfer finished/g) ?? [],
  ).length;

/** Runs `work` on a new cluster, when every service has its lease. */
async function withFleet(
  program: Program,
  scenario: Scenario,
  options: StormOptions,
  work: (cluster: Cluster, fleet: GoClient) => Promise<void>,
): Promise<void> {
  const { id, workload, services, hasGateway, hasCulprit, hasTls: tls, hasAuth } = scenario;
  const hasLimit = program.isConclave && options.memoryMib > 0;
  const memoryFlags = hasLimit ? [`--memory-limit=${options.memoryMib}MiB`] : [];
  const isSlow = workload === 'connections' || (hasAuth && !program.isConclave);
  const ports = await freePorts(MEMBERS + 1);
  const metricsUrls: Record<string, string> = {};
  const flagsOf = ({ name }: { name: string }): string[] => {
    if (!tls && !options.metricsPort) return memoryFlags;
    metricsUrls[name] ??= `http://127.0.0.1:${ports.pop()}`;
    return [...memoryFlags, `--listen-metrics-urls=${metricsUrls[name]}`];
  };
  const setup: Setup = {
    members: MEMBERS,
    tls,
    configure: (member) => (member.flags = flagsOf(member)),
    gatewayFlags: flagsOf,
  };
  await Cluster.run(program, setup, async (cluster) => {
    let fleet: GoClient | undefined;
    try {
      const { leader } = await cluster.leadership();
      const targets = hasGateway
        ? [await startGateway(cluster)]
        : [...new Set([leader, ...cluster.members])];
      const urls = targets.map(({ clientUrl }) => clientUrl);
      const endpoints = scenario.hasHaproxy
        ? [await startHaproxy(cluster, urls[0]!, options.httpReuse)]
        : urls;
      if (hasAuth) await cluster.login();
      const settings = {
        workload,
        directory: cluster.harness.directory,
        password: hasAuth ? ROOT_USER.password : '',
        member: leader.clientUrl,
        endpoints,
        hasAllEndpoints: scenario.hasAllEndpoints,
        healthUrls: targets.map(({ name, clientUrl }) => metricsUrls[name] ?? clientUrl),
        services,
        senders: options.senders || (hasCulprit ? 1 : services),
        hasLeaselessSenders: options.leaselessSenders,
        concurrency: options.concurrency || (isSlow ? 12 : 100),
        leaseSeconds: options.leaseTtl,
        timeoutSeconds: options.timeoutSeconds,
        hidesTimeouts: options.hiddenTimeouts,
      };
      fleet = await startGoClient(['--storm', JSON.stringify(settings)]);
      await work(cluster, fleet);
    } finally {
      fleet?.proceed();
      for (const { name, process } of options.logs ? serversOf(cluster) : []) {
        const system = program.isConclave ? options.label : 'etcd';
        fs.mkdirSync(options.logs, { recursive: true });
        fs.writeFileSync(path.join(options.logs, `${id}.${system}.${name}.log`), process.output);
      }
    }
  });
}

async function startGateway(cluster: Cluster) {
  const { tls, program, harness } = cluster;
  if (tls && !program.isConclave) await signProxyCertificate(harness.directory);
  const gateway = await cluster.addGateway();
  await cluster.retry('starting the gateway', () =>
    withConnections({ urls: [gateway.clientUrl], tls }, 1, (at) => at(0).revision()),
  );
  return gateway;
}

/** Measures the capacity, and yields each multiple with its figures. */
async function* steps(
  cluster: Cluster,
  fleet: GoClient,
  limit: CpuLimit,
  { multiples, hasRestart, hasAuth }: Scenario,
  { warmUpSeconds, capacitySeconds, stepSeconds, recoverySeconds, runs, ...options }: StormOptions,
): AsyncGenerator<[number, Figures]> {
  const pids = (): number[] => serversOf(cluster).map(({ process }) => process.pid);
  const run = async (name: string, fields = {}): Promise<Figures> => {
    fleet.send(JSON.stringify({ name, ...fields }));
    return JSON.parse(await fleet.nextLine()) as Figures;
  };
  await run('saturate', { seconds: warmUpSeconds });
  const closedLoop = await limit.during(pids(), () =>
    run('saturate', { seconds: capacitySeconds }),
  );
  log(`  closed loop: ${figuresText({ ...closedLoop, ...(await run('repair')) })}`);
  const capacity = options.capacity || closedLoop['capacity'];
  if (!capacity) throw new Error('the closed loop served no request; raise --capacity-seconds');
  for (const multiple of multiples.flatMap((one) => Array<number>(runs).fill(one))) {
    const { leader, term } = await cluster.leadership();
    const transfers = countTransfers(cluster);
    const lostLocks = await holdClientLocks(cluster, options.clientLocks, options.leaseTtl);
    pids().forEach(resetPeakMemory);
    const recoveryStart = hasRestart ? RESTART_SHARE * stepSeconds : stepSeconds;
    const step = { capacity, multiple, seconds: stepSeconds, recoverySeconds, recoveryStart };
    const restart = async (): Promise<void> => {
      await sleep(1_000 * recoveryStart);
      await restartServer(cluster, leader);
      limit.assign(pids());
    };
    const diagnose = async (): Promise<Figures> => {
      if (!cluster.program.isConclave || multiple < DOCTOR_MULTIPLE_MIN) return {};
      await sleep((1_000 * stepSeconds) / 2);
      return { overloadReported: Number(await reportsOverload(cluster, hasAuth)) };
    };
    const [measured, diagnosis] = await limit.during(pids(), () =>
      Promise.all([run('step', step), diagnose(), hasRestart ? restart() : null]),
    );
    const figures: Figures = { capacity, offered: null, served: null, ...measured, ...diagnosis };
    Object.assign(figures, lostLocks());
    figures['peakMib'] = Math.max(...pids().map((pid) => residentMib(pid, 'VmHWM')));
    try {
      cluster.assertRunning();
      Object.assign(figures, await run('repair'));
      figures['elections'] = (await cluster.leadership()).term - term;
      figures['transfers'] = Math.max(0, countTransfers(cluster) - transfers);
    } catch (error) {
      yield [multiple, { ...figures, 'errors.ClusterFailed': 1 }];
      throw error;
    }
    yield [multiple, figures];
  }
}

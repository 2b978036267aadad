/** The `http` command: the jobs of a service on the plain HTTP API, Consul's API and etcd's JSON API. */
import { type Options, defineCommand, log, selection } from '../../command.js';
import { Cluster, ROOT_USER, SERVER_FLAGS, programsOf } from '../cluster.js';
import { CONSUL, withConsul } from '../consul.js';
import { buildGoClient, startGoClient } from '../go-client.js';
import { RESULT_FLAGS, figuresText, measureOrPublish } from '../page.js';
import { cpuMeter, threadSeconds } from '../resource-usage.js';
import { BASELINE, type Figures, type ResultsFile } from '../results.js';
import { GATEWAY, HTTP, JOBS, SECURITIES, table } from './report.js';

const FLAGS = {
  only: ['', `Jobs: ${Object.keys(JOBS).join(', ')}`],
  security: ['', `Kinds of security: ${SECURITIES.join(', ')}`],
  rounds: [5, 'Rounds of each job, which alternate between the stores'],
  seconds: [1, 'Duration of a round'],
  warmUpSeconds: [3, "Duration of each job on Conclave's servers before its rounds"],
  peer: ['', 'Also measure this etcd, without TLS'],
  against: ['', 'Compare with this conclave-node bundle instead'],
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;
type Settings = Options<typeof FLAGS>;

interface Store {
  readonly name: string;
  readonly api: 'conclave' | 'consul' | 'etcd';
  readonly url: string;
  /** The processes whose CPU time counts. */
  readonly pids: readonly number[];
  /** The directory of the certificates, and the password, which is empty without TLS. */
  readonly credentials: readonly [string, string];
}

export const http = defineCommand('Compare plain HTTP with Consul and etcd', FLAGS, (options) =>
  measureOrPublish(HTTP, options, async (file) => {
    await buildGoClient();
    for (const security of selection('security', options.security, [...SECURITIES]))
      await measure(options, security, file);
    return table(file.results, options.against ? BASELINE : undefined);
  }),
);

async function measure(options: Settings, security: string, file: ResultsFile): Promise<void> {
  const tls = security === 'secure';
  const password = tls ? ROOT_USER.password : '';
  const clusters: Cluster[] = [];
  const stores: Store[] = [];
  for (const program of programsOf(options).filter((one) => one.isConclave || !tls)) {
    const gateways = Number(clusters.length === 0 && !tls);
    const cluster = await Cluster.start(program, { members: 1, gateways, tls });
    clusters.push(cluster);
    if (tls) await cluster.login();
    const { first, harness } = cluster;
    const member: Store = {
      name: program.name,
      api: program.isConclave ? 'conclave' : 'etcd',
      url: first.clientUrl,
      pids: [first.process.pid],
      credentials: [harness.directory, password],
    };
    stores.push(member);
    for (const { clientUrl: url, process } of harness.gateways)
      stores.push({ ...member, name: GATEWAY, url, pids: [...member.pids, process.pid] });
  }
  const { credentials } = stores[0]!;
  const secured = tls ? { certificates: credentials[0], token: password } : null;
  if (options.against) await runJobs(stores, options, security, file);
  else {
    await withConsul(options.dir, secured, ({ url, pid }) => {
      const consul = { name: CONSUL, api: 'consul', url, pids: [pid], credentials } as const;
      return runJobs([...stores, consul], options, security, file);
    });
  }
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}

async function runJobs(stores: Store[], options: Settings, security: string, file: ResultsFile) {
  for (const store of stores)
    if (store.name !== GATEWAY) await runRound(store, { name: 'fill', callers: 1 }, 0);
  for (const id of selection('only', options.only, Object.keys(JOBS))) {
    const job = JOBS[id as keyof typeof JOBS];
    // Only Conclave compiles code while it runs.
    for (const store of stores)
      await runRound(store, job, store.api === 'conclave' ? options.warmUpSeconds : 0.5);
    for (let round = 0; round < options.rounds; round++) {
      for (const store of round % 2 === 0 ? stores : stores.toReversed()) {
        const figures = await runRound(store, job, options.seconds);
        log(`${store.name}, ${id}.${security}: ${figuresText(figures)}`);
        file.record(`${id}.${security}`, { x: null }, store.name, figures);
      }
    }
  }
}

async function runRound(
  { api, url, pids, credentials }: Store,
  { name, callers }: { name: string; callers: number },
  seconds: number,
): Promise<Figures> {
  const args = [api, name, String(callers), `${seconds}s`, ...credentials, url];
  const client = await startGoClient(['--http', ...args]);
  const cpuSeconds = cpuMeter(pids, threadSeconds);
  client.proceed();
  const result = JSON.parse(await client.nextLine()) as Record<'operations' | 'seconds', number>;
  return {
    perSecond: result.operations / result.seconds,
    cpuUs: (1e6 * cpuSeconds()) / result.operations,
  };
}

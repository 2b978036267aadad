/** A `TestCluster` of Conclave or etcd, with the membership changes that the benchmarks measure. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { AuthService, ClusterService } from '@conclave/wire';
import {
  type ClusterOptions,
  type GatewaySlot,
  type MemberSlot,
  TestCluster,
} from '../../apps/e2e/src/testing/cluster/cluster.js';
import { TestProcess, bundle, httpGet, run } from '../../apps/e2e/src/testing/process.js';
import { type Options, UsageError, log, messageOf, selection } from '../command.js';
import { NODE_START_OPTION } from '../release/node-options.js';
import { ROOT } from '../workspace/files.js';
import { Connection, type Server, withConnections } from './connection.js';
import { residentMib } from './resource-usage.js';
import { BASELINE, OURS } from './results.js';

export const SERVER_FLAGS = {
  node: ['', 'The conclave-node bundle, instead of dist/conclave-node.js'],
  runtime: ['', 'The Node.js program that runs Conclave, instead of the current one'],
  nodeFlags: ['', 'Additional flags for Conclave, as --node-flags="..."'],
  dir: [os.tmpdir(), 'Parent of the data directories'],
} as const;
type ServerOptions = Options<typeof SERVER_FLAGS>;

/** A server program, and its name in the results. */
export interface Program extends Pick<ClusterOptions, 'gatewayCommand'> {
  readonly name: string;
  /** False for etcd. */
  readonly isConclave: boolean;
  readonly command: readonly string[];
  readonly flags: readonly string[];
  readonly parentDirectory: string;
  /** The commands that save a snapshot and restore it. */
  readonly saveCommand: readonly string[];
  readonly restoreCommand: readonly string[];
}

export function conclaveProgram({ node, runtime, nodeFlags, dir }: ServerOptions): Program {
  const execPath = runtime || process.execPath;
  const file = node === '' ? bundle('node') : path.resolve(node);
  if (!fs.existsSync(file)) throw new UsageError(`${file} does not exist; run npm run build`);
  const ctl = [execPath, path.join(path.dirname(file), 'conclavectl.js')];
  return {
    name: OURS,
    isConclave: true,
    command: [execPath, NODE_START_OPTION, file],
    gatewayCommand: [
      execPath,
      NODE_START_OPTION,
      file.replace(/conclave-node(?=[^/]*$)/, 'conclave-gateway'),
    ],
    flags: nodeFlags.split(/\s+/).filter(Boolean),
    parentDirectory: dir,
    saveCommand: ctl,
    restoreCommand: ctl,
  };
}

export type Sdk = typeof import('@conclave/sdk');

/** The package that applications install. The sources are slower, because they are not bundled. */
export const builtSdk = (): Promise<Sdk> => import(path.join(ROOT, 'dist/client'));

/** etcdctl and etcdutl are expected next to `peer`. */
function etcdProgram({ peer, dir }: { peer: string; dir: string }): Program {
  const { stdout, error } = spawnSync(peer, ['--version'], { encoding: 'utf8' });
  const version = error ? undefined : /etcd Version: (\S+)/.exec(stdout)?.[1];
  if (version === undefined) {
    throw new UsageError(
      `--peer must be an etcd program, got ${peer}; tools/bench/README.md shows how to build one`,
    );
  }
  const tool = (name: string): string[] => [peer.replace(/[^/]*$/, name)];
  return {
    name: `etcd ${version}`,
    isConclave: false,
    command: [peer],
    flags: ['--log-level=error'],
    parentDirectory: dir,
    saveCommand: tool('etcdctl'),
    restoreCommand: tool(version.startsWith('3.4.') ? 'etcdctl' : 'etcdutl'),
  };
}

const STORES = ['conclave', 'etcd'];
export const STORE_FLAGS = {
  peer: ['', 'Also measure this etcd'],
  stores: ['', `Stores to measure: ${STORES.join(', ')}; the other keeps its saved figures`],
} as const;

/** Returns this build, followed by the build of `--against` or the etcd of `--peer`. */
export function programsOf(
  options: ServerOptions & { peer: string; against?: string; stores?: string },
): Program[] {
  const { peer, against, stores = '' } = options;
  if (against) {
    const baseline = { ...conclaveProgram({ ...options, node: against }), name: BASELINE };
    return [conclaveProgram(options), baseline];
  }
  const names = selection('stores', stores, STORES, peer ? STORES : ['conclave']);
  if (names.includes('etcd') && peer === '') throw new UsageError('--stores etcd requires --peer');
  return names.map((name) => (name === 'etcd' ? etcdProgram : conclaveProgram)(options));
}

export interface Member extends MemberSlot {
  readonly connection: Connection;
  /** True while the process is down on purpose. */
  isKilled: boolean;
  /** The peak resident memory of the member's earlier processes. */
  earlierPeakMib: number;
}

export interface Setup extends Pick<
  ClusterOptions,
  'members' | 'gateways' | 'tls' | 'env' | 'gatewayFlags'
> {
  /** Adjusts a member before its first start. */
  readonly configure?: (member: MemberSlot) => unknown;
}

export const ROOT_USER = { name: 'root', password: 'bench' };
const QUOTA_BYTES = 2 ** 37;
const RETRY_TIMEOUT_MS = 300_000;
const RETRY_MS = 20;
const CATCH_UP_POLL_MS = 100;
const STOP_MS = 5_000;
const TMPFS_MAGIC = 0x0102_1994;

const running = new Set<TestCluster>();
process.once('exit', () => {
  for (const cluster of running) {
    // `stop` sends its signals at once, but cannot finish in an exit handler.
    void cluster.stop();
    fs.rmSync(cluster.directory, { recursive: true, force: true, maxRetries: 10 });
  }
});

export class Cluster {
  readonly harness: TestCluster;
  readonly program: Program;
  readonly #setup: Setup;
  #named: number;
  #hasAuth = false;

  private constructor(harness: TestCluster, program: Program, setup: Setup) {
    this.harness = harness;
    this.program = program;
    this.#setup = setup;
    this.#named = setup.members;
    for (const member of harness.members) this.#adopt(member);
  }

  static async start(program: Program, setup: Setup): Promise<Cluster> {
    if (fs.statfsSync(program.parentDirectory).type === TMPFS_MAGIC) {
      log(`warning: ${program.parentDirectory} is in memory, so nothing is synced; set --dir`);
    }
    const harness = await TestCluster.start({
      ...program,
      ...setup,
      failover: true,
      flags: [`--quota-backend-bytes=${QUOTA_BYTES}`, ...program.flags],
      before: async (cluster) => {
        running.add(cluster);
        for (const member of cluster.members) {
          await setup.configure?.(member);
          if (setup.tls && !program.isConclave) await separateHttp(cluster, member);
        }
      },
    });
    return new Cluster(harness, program, setup);
  }

  /** Runs `work` on a new cluster, and then removes it. */
  static async run<T>(program: Program, setup: Setup, work: (cluster: Cluster) => Promise<T>) {
    const cluster = await Cluster.start(program, setup);
    try {
      return await work(cluster);
    } catch (error) {
      // The exit of a member explains more than the request that it interrupted.
      cluster.assertRunning();
      throw error;
    } finally {
      await cluster.stop();
    }
  }

  get members(): Member[] {
    return this.harness.members as Member[];
  }

  get first(): Member {
    return this.members[0]!;
  }

  get urls(): string[] {
    return this.members.map(({ clientUrl }) => clientUrl);
  }

  get tls(): Server['tls'] {
    return this.harness.tls;
  }

  /** Returns a token of the root user. The first call enables authentication. */
  async login(): Promise<string> {
    const { connection } = this.first;
    if (!this.#hasAuth) {
      this.#hasAuth = true;
      await connection.call(AuthService.userAdd, ROOT_USER);
      await connection.call(AuthService.userGrantRole, { user: ROOT_USER.name, role: 'root' });
      await connection.call(AuthService.authEnable);
    }
    return connection.login(ROOT_USER.name, ROOT_USER.password);
  }

  async kill(member: Member, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.assertRunning();
    member.earlierPeakMib = peakMib(member);
    member.isKilled = true;
    await stopProcess(member.process, signal);
  }

  /** Starts a killed member, and resolves when `check` does. The default is a linearizable read. */
  async restart(
    member: Member,
    check: () => Promise<unknown> = () => member.connection.revision(),
  ): Promise<void> {
    this.harness.startMember(member);
    member.isKilled = false;
    await this.retry(`starting ${member.name}`, check);
  }

  /** Starts another gateway, without waiting for it. */
  async addGateway(): Promise<GatewaySlot> {
    const { name, clientUrl } = await this.harness.reserve(`g${this.harness.gateways.length + 1}`);
    const gateway = { name, clientUrl, build: 'gateway' } as GatewaySlot;
    this.startGateway(gateway);
    this.harness.gateways.push(gateway);
    return gateway;
  }

  /** etcd's gateway is its gRPC proxy. With TLS, it needs the client certificate `proxy`. */
  startGateway(gateway: GatewaySlot): void {
    const { harness, program } = this;
    if (program.isConclave) return harness.startGateway(gateway);
    const serverFlags = harness.pki.serverFlags('shared').filter((f) => !f.startsWith('--peer-'));
    gateway.process = new TestProcess(program.command[0]!, [
      'grpc-proxy',
      'start',
      `--endpoints=${this.urls.join(',')}`,
      `--listen-addr=${new URL(gateway.clientUrl).host}`,
      `--advertise-client-url=${gateway.clientUrl}`,
      `--data-dir=${path.join(harness.directory, gateway.name)}`,
      ...(this.tls ? [...serverFlags, ...harness.pki.clientFlags('proxy')] : []),
    ]);
  }

  /** Restarts every process with its existing data. */
  async restartAll(): Promise<void> {
    const { members, gateways } = this.harness;
    await Promise.all([...members, ...gateways].map((one) => stopProcess(one.process, 'SIGTERM')));
    for (const member of members) this.harness.startMember(member);
    for (const gateway of gateways) this.harness.startGateway(gateway);
    await this.harness.ready();
  }

  /** Adds a learner with an empty data directory, optionally at the URLs of a removed member. */
  async addLearner(removed?: Member): Promise<{ member: Member; id: bigint }> {
    const slot = await this.harness.reserve(`m${++this.#named}`);
    const { clientUrl, peerUrl } = removed ?? slot;
    const flags = ['--initial-cluster-state=existing'];
    const member = this.#adopt({ ...slot, clientUrl, peerUrl, flags });
    await this.#setup.configure?.(member);
    const added = await this.retry('adding a member', () =>
      this.first.connection.call(ClusterService.memberAdd, {
        peerURLs: [peerUrl],
        isLearner: true,
      }),
    );
    this.members.push(member);
    this.harness.startMember(member);
    return { member, id: added.member!.ID };
  }

  /** Resolves when `member` serves reads and is at most one polling interval behind the cluster. */
  async caughtUp(member: Member): Promise<void> {
    let target = Infinity;
    const check = async (): Promise<void> => {
      const [revision, wanted] = [await member.connection.revision(true), target];
      // A linearizable read would count as client load, and could slow down the transfer.
      target = await this.first.connection.revision(true);
      if (revision < wanted) throw new Error(`it is at revision ${revision} of ${target}`);
    };
    await this.retry(`catching up ${member.name}`, check, CATCH_UP_POLL_MS);
  }

  /** Kills a member, removes it from the cluster and deletes its data. */
  async remove(member: Member, ID: bigint): Promise<void> {
    await this.kill(member);
    member.connection.close();
    this.harness.forget(member);
    await this.retry(`removing ${member.name}`, async () => {
      await this.first.connection.call(ClusterService.memberRemove, { ID }).catch((error) => {
        // An earlier attempt may have succeeded without a response.
        if (!messageOf(error).includes('member not found')) throw error;
      });
    });
    await fs.promises.rm(member.dataDir, { recursive: true, force: true });
  }

  /** Returns the leader and the highest term. */
  leadership(): Promise<{ leader: Member; term: number }> {
    return this.retry('finding the leader', async () => {
      const { urls, tls } = this;
      const token = this.#hasAuth ? await this.login() : undefined;
      const statuses = await withConnections({ urls, tls, token }, urls.length, (at) =>
        Promise.all(urls.map((_, i) => at(i).status())),
      );
      const leader = this.members[statuses.findIndex(({ isLeader }) => isLeader)];
      if (leader === undefined) throw new Error('no member is the leader');
      return { leader, term: Math.max(...statuses.map(({ raftTerm }) => Number(raftTerm))) };
    });
  }

  /** Returns the values of a metric for all members and labels. */
  async samples(metric: string): Promise<number[]> {
    const pages = await Promise.all(
      this.urls.map((url) => httpGet(`${url}/metrics`, this.harness.tls)),
    );
    const sample = new RegExp(`^${metric}(?:\\{.*\\})? (\\S+)$`, 'gm');
    return pages.flatMap(({ body }) => [...body.matchAll(sample)].map((match) => Number(match[1])));
  }

  /** Repeats `attempt` until it resolves. Rejects after a timeout, or if a member has exited. */
  async retry<T>(what: string, attempt: () => Promise<T>, pauseMs = RETRY_MS): Promise<T> {
    for (const endMs = performance.now() + RETRY_TIMEOUT_MS; ; await sleep(pauseMs)) {
      this.assertRunning();
      try {
        return await attempt();
      } catch (error) {
        if (performance.now() > endMs) throw new Error(`${what} timed out: ${messageOf(error)}`);
      }
    }
  }

  /** Throws if a server has exited without being killed. */
  assertRunning(): void {
    if (!running.has(this.harness)) throw new Error('the cluster was stopped');
    const alive = [...this.members.filter(({ isKilled }) => !isKilled), ...this.harness.gateways];
    for (const { name, process } of alive) {
      const { exit, output } = process;
      if (exit)
        throw new Error(`${name} exited (${exit.signal ?? exit.code}): ${output.slice(-4_000)}`);
    }
  }

  async stop(): Promise<void> {
    for (const { connection } of this.members) connection.close();
    await this.harness.stop();
    running.delete(this.harness);
  }

  #adopt(slot: MemberSlot): Member {
    const connection = new Connection(slot.clientUrl, this.harness);
    return Object.assign(slot, { connection, isKilled: false, earlierPeakMib: 0 });
  }
}

/**
 * If one TLS port serves both protocols, etcd passes gRPC through Go's HTTP server, which is about
 * three times as expensive. Its documentation therefore recommends a separate port for HTTP.
 */
async function separateHttp(cluster: TestCluster, member: MemberSlot): Promise<void> {
  member.httpUrl = (await cluster.reserve(member.name)).clientUrl;
  member.flags = [...member.flags, `--listen-client-http-urls=${member.httpUrl}`];
}

/** Returns the peak resident memory over all processes of a member. */
export function peakMib(member: Member): number {
  return Math.max(member.earlierPeakMib, residentMib(member.process.pid, 'VmHWM'));
}

async function stopProcess(server: TestProcess, signal: NodeJS.Signals): Promise<void> {
  const timer = setTimeout(() => server.kill('SIGKILL'), STOP_MS);
  await server.stop(signal);
  clearTimeout(timer);
}

/** Runs a command to completion, and rejects if it fails. */
export async function runCommand(...[file, ...args]: string[]): Promise<void> {
  const { code, stderr } = await run(file!, args, { timeoutMs: RETRY_TIMEOUT_MS });
  if (code !== 0) throw new Error(`${file} ${args.join(' ')} failed: ${stderr}`);
}

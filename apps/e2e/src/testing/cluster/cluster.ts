import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Random } from '@conclave/base';
import { freePorts } from '../ports.js';
import {
  type GatewayBuild,
  type MemberBuild,
  type Ran,
  type Served,
  type TestProcess,
  healthy,
  run,
  startApp,
} from '../process.js';
import { RawClient } from '../clients/raw-client.js';
import { ProxyMesh } from '../chaos/tcp-proxy.js';

export interface MemberSlot extends Served {
  readonly dataDir: string;
  /** What the others are told. */
  readonly peerUrl: string;
  /** Where it listens for them, if that is a proxy's. */
  readonly listenPeerUrl?: string;
  /** `host:port` of its failpoints, if its build has them. */
  readonly failpoints: string;
  process: TestProcess;
  /** What its next start runs. */
  build: MemberBuild;
  /** More flags for each of its starts. */
  flags: readonly string[];
}

export interface GatewaySlot extends Served {
  process: TestProcess;
  /** What its next start runs. */
  build: GatewayBuild;
}

export interface ClusterOptions {
  readonly members: number;
  readonly gateways?: number;
  /** Default: the present one. */
  readonly build?: MemberBuild;
  readonly gatewayBuild?: GatewayBuild;
  /** More flags for every member. */
  readonly flags?: readonly string[];
  /** More variables for every process. */
  readonly env?: Record<string, string>;
  /** Each peer URL is that of a proxy of `mesh`, which takes its chances from here. */
  readonly proxied?: Random;
  /** Where the first member keeps its data, if not below the cluster's own directory. */
  readonly firstDataDir?: string;
  /** Runs before the first member starts, once names, directories and URLs are known. */
  readonly before?: (cluster: TestCluster) => Promise<void>;
}

type Ports = readonly number[];
const PORTS_OF_MEMBER = 4;
const STATUS_MS = 2_000;

const urlAt = (port: number | undefined): string => `http://127.0.0.1:${port}`;

/** Members and gateways as real processes on free ports, with data in a directory of its own. */
export class TestCluster {
  readonly directory = mkdtempSync(join(tmpdir(), 'conclave-e2e-'));
  readonly members: MemberSlot[] = [];
  readonly gateways: GatewaySlot[] = [];
  /** What can be cut and slowed, if the cluster is `proxied`. */
  readonly mesh: ProxyMesh;
  readonly #options: ClusterOptions;
  /** Of members, also of those that are none any more. */
  readonly #started: TestProcess[] = [];

  private constructor(options: ClusterOptions) {
    this.#options = options;
    this.mesh = new ProxyMesh(options.proxied ?? new Random(1), () =>
      [...this.members, ...this.gateways].map((p) => ({ name: p.name, pid: p.process.pid })),
    );
  }

  static async start(options: ClusterOptions): Promise<TestCluster> {
    const cluster = new TestCluster(options);
    const { members, gateways = 0, gatewayBuild: build = 'gateway' } = options;
    const ports = await freePorts(PORTS_OF_MEMBER * members + gateways);
    for (let i = 1; i <= members; i++) {
      cluster.members.push(await cluster.#slot(`m${i}`, ports.splice(0, PORTS_OF_MEMBER)));
    }
    await options.before?.(cluster);
    for (const member of cluster.members) cluster.startMember(member);
    for (let i = 1; i <= gateways; i++) {
      const slot = { name: `g${i}`, clientUrl: urlAt(ports.shift()), build } as GatewaySlot;
      cluster.gateways.push(slot);
      cluster.startGateway(slot);
    }
    try {
      await cluster.ready();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  async #slot(name: string, [peer, client, failpoints, proxy]: Ports): Promise<MemberSlot> {
    const { proxied, firstDataDir, build = 'node' } = this.#options;
    if (proxied !== undefined) await this.mesh.listen(name, proxy as number, peer as number);
    const behind = { peerUrl: urlAt(proxy), listenPeerUrl: urlAt(peer) };
    return {
      name,
      dataDir: (name === 'm1' && firstDataDir) || join(this.directory, name),
      ...(proxied === undefined ? { peerUrl: urlAt(peer) } : behind),
      clientUrl: urlAt(client),
      failpoints: `127.0.0.1:${failpoints}`,
      build,
      flags: [],
    } as Omit<MemberSlot, 'process'> as MemberSlot;
  }

  get endpoints(): string {
    const from = this.gateways.length > 0 ? this.gateways : this.members;
    return from.map((p) => p.clientUrl.replace('http://', '')).join(',');
  }

  /** Room for one more member, which nobody knows of yet. */
  async reserve(name: string): Promise<MemberSlot> {
    return this.#slot(name, await freePorts(PORTS_OF_MEMBER));
  }

  /** One more member: known here from now on, to be added and started by the test. */
  async newMember(name: string): Promise<MemberSlot> {
    const slot = await this.reserve(name);
    this.members.push(slot);
    return slot;
  }

  /** It is no member any more; its process is the test's business. */
  forget(member: MemberSlot): void {
    this.members.splice(this.members.indexOf(member), 1);
  }

  /** `flags` and `env`: more of them, for this start. */
  startMember(
    member: MemberSlot,
    flags: readonly string[] = [],
    env: Readonly<Record<string, string>> = {},
  ): void {
    const named = this.members.includes(member) ? this.members : [...this.members, member];
    const initial = named.map((m) => `${m.name}=${m.peerUrl}`).join(',');
    const args = [
      ...placeFlags(member),
      ...['--initial-cluster', initial],
      ...(this.#options.flags ?? []),
      ...member.flags,
      ...flags,
    ];
    const served = member.build === 'node-failpoints' ? { GOFAIL_HTTP: member.failpoints } : {};
    member.process = startApp(member.build, args, { ...this.#options.env, ...served, ...env });
    this.#started.push(member.process);
  }

  startGateway(gateway: GatewaySlot): void {
    const args = [
      ...['--name', gateway.name],
      ...['--listen-client-urls', gateway.clientUrl],
      ...['--endpoints', this.members.map((m) => m.peerUrl).join(',')],
    ];
    gateway.process = startApp(gateway.build, args, this.#options.env);
  }

  /** Waits until every process answers `/health` with 200. */
  ready(timeoutMs = 60_000): Promise<void> {
    return healthy([...this.members, ...this.gateways], timeoutMs);
  }

  /** The member that says it leads, in the highest term; null if none answers so in time. */
  async leader(deadlineMs = STATUS_MS): Promise<MemberSlot | null> {
    const asked = await Promise.all(
      this.members.map(async (member) => {
        const client = new RawClient(member.clientUrl, { deadlineMs });
        const status = await client.status().catch(() => null);
        client.close();
        const leads = status !== null && status.leader === status.header?.memberId;
        return { member, term: leads ? Number(status.raftTerm) : -1 };
      }),
    );
    const best = asked.reduce((a, b) => (b.term > a.term ? b : a));
    return best.term < 0 ? null : best.member;
  }

  /** Stock etcdctl against this cluster. */
  etcdctl(args: readonly string[], input = ''): Promise<Ran> {
    return etcdctl(this.endpoints, args, input);
  }

  async stop(): Promise<void> {
    const processes = [...this.gateways.map((p) => p.process), ...this.#started];
    await Promise.all(processes.map((p) => p.stop('SIGKILL')));
    this.mesh.close();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** The flags that say who and where a member is; etcd has the same. */
export function placeFlags(
  member: Omit<MemberSlot, 'process' | 'build' | 'flags' | 'failpoints'>,
): string[] {
  return [
    ...['--name', member.name, '--data-dir', member.dataDir],
    ...['--listen-client-urls', member.clientUrl, '--advertise-client-urls', member.clientUrl],
    ...['--listen-peer-urls', member.listenPeerUrl ?? member.peerUrl],
    ...['--initial-advertise-peer-urls', member.peerUrl],
  ];
}

/** Debian's etcdctl, API 3. */
export function etcdctl(endpoints: string, args: readonly string[], input = ''): Promise<Ran> {
  const env = { ETCDCTL_API: '3' };
  return run('etcdctl', ['--endpoints', endpoints, ...args], { input, env });
}

/**
 * The cluster harness of the end-to-end tests, the chaos tests and the benchmarks. Its members run any
 * build of Conclave, or etcd.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Random } from '@conclave/base';
import { freePorts } from '../ports.js';
import {
  type GatewayBuild,
  type MemberBuild,
  type CommandResult,
  type HttpServerProcess,
  type ClientTls,
  TestProcess,
  bundle,
  healthy,
  run,
} from '../process.js';
import { RawClient } from '../clients/raw-client.js';
import { ProxyMesh } from '../chaos/tcp-proxy.js';
import { TestCa } from '../tls/certificates.js';
import { ClusterPki } from '../tls/cluster-pki.js';

export interface MemberSlot extends HttpServerProcess {
  readonly dataDir: string;
  /** The advertised peer URL. */
  readonly peerUrl: string;
  /** The URL on which the member listens if `peerUrl` belongs to a proxy. */
  readonly listenPeerUrl?: string;
  /** `host:port` of the failpoint API, if the build has one. */
  readonly failpoints: string;
  process: TestProcess;
  /** The build to run at the next start. */
  build: MemberBuild;
  /** Extra flags for every start. */
  flags: readonly string[];
  /** Extra environment variables for every start. */
  env?: Record<string, string>;
  /** A command that executes the member's command, such as `nsenter`. */
  readonly launcher?: readonly string[];
}

export interface GatewaySlot extends HttpServerProcess {
  process: TestProcess;
  /** The build to run at the next start. */
  build: GatewayBuild;
}

export interface ClusterOptions {
  readonly members: number;
  readonly gateways?: number;
  /** Defaults to the current build. */
  readonly build?: MemberBuild;
  readonly gatewayBuild?: GatewayBuild;
  /** The command that starts a member, such as `['etcd']`. It overrides `build`. */
  readonly command?: readonly string[];
  readonly gatewayCommand?: readonly string[];
  /**
   * Enables mutual TLS for clients and peers. With `true`, all use the certificate `shared`, which OpenSSL
   * issues. With `per-process`, Conclave issues one to each initial member and gateway, and to `client`.
   */
  readonly tls?: boolean | 'per-process';
  /** Where the cluster's directory is created. Defaults to the temporary directory. */
  readonly parentDirectory?: string;
  /** Keeps the default of `--peer-network-trusted`. Otherwise, the tests trust their loopback network. */
  readonly untrustedPeers?: boolean;
  /** Extra flags for every member. */
  readonly flags?: readonly string[];
  /** Returns extra flags for a gateway. */
  readonly gatewayFlags?: (gateway: GatewaySlot, cluster: TestCluster) => readonly string[];
  /** Keeps the default election timeout, for a test of failover or a benchmark. See `STABLE_LEADER`. */
  readonly failover?: boolean;
  /** Extra environment variables for every process. */
  readonly env?: Record<string, string>;
  /** If set, peer traffic passes through `mesh`, which uses this source of randomness. */
  readonly proxied?: Random;
  /** Overrides the data directory of the first member. */
  readonly firstDataDir?: string;
  /** Runs before the first member starts, once names, directories and URLs are known. */
  readonly before?: (cluster: TestCluster) => Promise<void>;
}

/**
 * A busy machine can stall a member for more than the default election timeout of one second, which
 * would start an election that the test does not expect. This also raises the minimum lease TTL to 5 s.
 */
export const STABLE_LEADER = '--election-timeout=3000';
/**
 * Preallocating a segment of the default size takes a tenth of the CPU time of a short-lived member.
 * Benchmarks keep the default.
 */
export const SEGMENT_FLAGS = process.env['CONCLAVE_E2E'] ? [`--log-segment-bytes=${4 << 20}`] : [];

type Ports = readonly number[];
const PORTS_PER_MEMBER = 4;
const STATUS_MS = 2_000;

/** Runs members and gateways as processes on free ports, with data in a temporary directory. */
export class TestCluster {
  readonly directory: string;
  readonly members: MemberSlot[] = [];
  readonly gateways: GatewaySlot[] = [];
  /** Controls the peer traffic of a `proxied` cluster. */
  readonly mesh: ProxyMesh;
  /** The credentials of a client, if the cluster uses TLS. */
  tls: ClientTls | undefined;
  readonly pki: ClusterPki;
  /** All processes ever started, in order. A test can add its own, which `stop` then also kills. */
  readonly started: TestProcess[] = [];
  readonly #options: ClusterOptions;

  private constructor(options: ClusterOptions) {
    this.#options = options;
    this.directory = mkdtempSync(join(options.parentDirectory ?? tmpdir(), 'conclave-e2e-'));
    this.pki = new ClusterPki(this.directory);
    this.mesh = new ProxyMesh(options.proxied ?? new Random(1), () =>
      [...this.members, ...this.gateways].map((p) => ({ name: p.name, pid: p.process.pid })),
    );
  }

  static async start(options: ClusterOptions): Promise<TestCluster> {
    const stable = options.members > 1 && options.failover !== true ? [STABLE_LEADER] : [];
    const cluster = new TestCluster({ ...options, flags: [...stable, ...(options.flags ?? [])] });
    const { members, gateways = 0, gatewayBuild: build = 'gateway' } = options;
    const ports = await freePorts(PORTS_PER_MEMBER * members);
    if (options.tls) await cluster.#createCertificates();
    for (let i = 1; i <= members; i++) {
      cluster.members.push(await cluster.#slot(`m${i}`, ports.splice(0, PORTS_PER_MEMBER)));
    }
    await options.before?.(cluster);
    for (const member of cluster.members) cluster.startMember(member);
    for (let i = 1; i <= gateways; i++) await cluster.newGateway(build);
    try {
      await cluster.ready();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  async #createCertificates(): Promise<void> {
    const { tls, members, gateways = 0 } = this.#options;
    if (tls === 'per-process') {
      await this.pki.createCa();
      await this.pki.certify('client');
      for (let i = 1; i <= members; i++) await this.pki.certify(`m${i}`);
      for (let i = 1; i <= gateways; i++) await this.pki.certify(`g${i}`);
    } else await (await TestCa.make(this.directory, 'ca')).sign('shared');
    this.tls = this.pki.credentials(this.#certificateOf('client'));
  }

  #certificateOf(name: string): string {
    return this.#options.tls === 'per-process' ? name : 'shared';
  }

  #tlsFlags(name: string): string[] {
    return this.#options.tls ? this.pki.serverFlags(this.#certificateOf(name)) : [];
  }

  #url(port: number | undefined): string {
    return `${this.#options.tls ? 'https' : 'http'}://127.0.0.1:${port}`;
  }

  async #slot(name: string, [peer, client, failpoints, proxy]: Ports): Promise<MemberSlot> {
    const { proxied, firstDataDir, build = 'node' } = this.#options;
    if (proxied !== undefined) await this.mesh.listen(name, proxy as number, peer as number);
    const behind = { peerUrl: this.#url(proxy), listenPeerUrl: this.#url(peer) };
    return {
      name,
      dataDir: (name === 'm1' && firstDataDir) || join(this.directory, name),
      ...(proxied === undefined ? { peerUrl: this.#url(peer) } : behind),
      clientUrl: this.#url(client),
      failpoints: `127.0.0.1:${failpoints}`,
      build,
      flags: [],
    } as Omit<MemberSlot, 'process'> as MemberSlot;
  }

  get endpoints(): string {
    const from = this.gateways.length > 0 ? this.gateways : this.members;
    return from.map((p) => p.clientUrl.replace('http://', '')).join(',');
  }

  /** The client URL of the first gateway. */
  get gatewayUrl(): string {
    return (this.gateways[0] as GatewaySlot).clientUrl;
  }

  /** Allocates ports and a directory for a member, without adding it to `members`. */
  async reserve(name: string): Promise<MemberSlot> {
    return this.#slot(name, await freePorts(PORTS_PER_MEMBER));
  }

  /** Appends a slot to `members`. The test must add the member to the cluster and start it. */
  async newMember(name: string): Promise<MemberSlot> {
    const slot = await this.reserve(name);
    this.members.push(slot);
    return slot;
  }

  /** Starts another gateway, without waiting for it. */
  async newGateway(build: GatewayBuild): Promise<GatewaySlot> {
    const name = `g${this.gateways.length + 1}`;
    const slot = { name, clientUrl: this.#url((await freePorts(1))[0]), build } as GatewaySlot;
    this.gateways.push(slot);
    this.startGateway(slot);
    return slot;
  }

  /** Removes a slot from `members`. The test must stop its process. */
  forget(member: MemberSlot): void {
    this.members.splice(this.members.indexOf(member), 1);
  }

  /** `flags` and `env` apply only to this start. */
  startMember(
    member: MemberSlot,
    flags: readonly string[] = [],
    env: Readonly<Record<string, string>> = {},
  ): void {
    const args = [...this.memberArguments(member), ...flags];
    const served = member.build === 'node-failpoints' ? { GOFAIL_HTTP: member.failpoints } : {};
    const command = this.#options.command ?? [process.execPath, bundle(member.build)];
    const line = [...(member.launcher ?? []), ...command, ...args];
    const trust = this.#options.untrustedPeers ? {} : { CONCLAVE_PEER_NETWORK_TRUSTED: 'true' };
    member.process = this.#spawn(line, { ...served, ...trust, ...member.env, ...env });
  }

  /** The flags with which `startMember` starts a member. */
  memberArguments(member: MemberSlot): string[] {
    const named = this.members.includes(member) ? this.members : [...this.members, member];
    const initial = named.map((m) => `${m.name}=${m.peerUrl}`).join(',');
    return [
      ...memberAddressFlags(member),
      `--initial-cluster=${initial}`,
      ...this.#tlsFlags(member.name),
      ...(this.#options.command === undefined ? SEGMENT_FLAGS : []),
      ...(this.#options.flags ?? []),
      ...member.flags,
    ];
  }

  startGateway(gateway: GatewaySlot): void {
    const { name, clientUrl, build } = gateway;
    const flags = [...this.#tlsFlags(name), ...(this.#options.gatewayFlags?.(gateway, this) ?? [])];
    gateway.process = this.spawnGateway(name, clientUrl, flags, build);
  }

  /** Starts a gateway without a slot, and with `flags` instead of the cluster's TLS and gateway flags. */
  spawnGateway(
    name: string,
    clientUrl: string,
    flags: readonly string[],
    build: GatewayBuild = 'gateway',
  ): TestProcess {
    return this.#spawn([
      ...(this.#options.gatewayCommand ?? [process.execPath, bundle(build)]),
      `--name=${name}`,
      `--listen-client-urls=${clientUrl}`,
      `--endpoints=${this.members.map((m) => m.peerUrl).join(',')}`,
      ...flags,
    ]);
  }

  #spawn([file, ...args]: string[], env: Record<string, string> = {}): TestProcess {
    const started = new TestProcess(file as string, args, { ...this.#options.env, ...env });
    this.started.push(started);
    return started;
  }

  /** Waits until `/health` returns 200 on every process. */
  ready(timeoutMs = 60_000): Promise<void> {
    return healthy([...this.members, ...this.gateways], timeoutMs, this.tls);
  }

  /** Returns the member that reports itself as leader in the highest term, or null if none does. */
  async leader(deadlineMs = STATUS_MS): Promise<MemberSlot | null> {
    const terms = await Promise.all(
      this.members.map(async (member) => {
        const client = new RawClient(member.clientUrl, {
          deadlineMs,
          ...(this.tls && { tls: this.tls }),
        });
        const status = await client.status().catch(() => null);
        client.close();
        const leads = status !== null && status.leader === status.header?.memberId;
        return { member, term: leads ? Number(status.raftTerm) : -1 };
      }),
    );
    const best = terms.reduce((a, b) => (b.term > a.term ? b : a));
    return best.term < 0 ? null : best.member;
  }

  /** Runs etcdctl against this cluster. */
  etcdctl(args: readonly string[], input = ''): Promise<CommandResult> {
    return etcdctl(this.endpoints, args, input);
  }

  /** Runs etcdctl against `urls` with the certificate of `name`. */
  etcdctlWithTls(
    urls: string,
    args: readonly string[],
    name = this.#certificateOf('client'),
  ): Promise<CommandResult> {
    return etcdctl(urls, [...this.pki.clientFlags(name), ...args]);
  }

  async stop(): Promise<void> {
    const processes = [...this.gateways.map((p) => p.process), ...this.started];
    await Promise.all(processes.map((p) => p.stop('SIGKILL')));
    this.mesh.close();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Returns the flags for a member's name, directory and URLs. etcd accepts the same flags. */
export function memberAddressFlags(
  member: Omit<MemberSlot, 'process' | 'build' | 'flags' | 'failpoints'>,
): string[] {
  return [
    `--name=${member.name}`,
    `--data-dir=${member.dataDir}`,
    `--listen-client-urls=${member.clientUrl}`,
    `--advertise-client-urls=${member.clientUrl}`,
    `--listen-peer-urls=${member.listenPeerUrl ?? member.peerUrl}`,
    `--initial-advertise-peer-urls=${member.peerUrl}`,
  ];
}

/** Runs the etcdctl on PATH with API version 3. */
export function etcdctl(
  endpoints: string,
  args: readonly string[],
  input = '',
): Promise<CommandResult> {
  const env = { ETCDCTL_API: '3' };
  // The dial timeout, 2 s by default, also limits the login, in which the server runs bcrypt.
  const login = args.some((arg) => arg.startsWith('--user')) ? ['--dial-timeout=10s'] : [];
  return run('etcdctl', ['--endpoints', endpoints, ...login, ...args], { input, env });
}

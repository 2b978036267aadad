/** Runs kube-apiserver, kube-controller-manager and kubectl against a Conclave cluster. */
import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { freePorts } from '../ports.js';
import { type CommandResult, TestProcess, run, until } from '../process.js';
import type { TestCluster } from '../cluster/cluster.js';

/** The administrator's bearer token on the test's API servers. */
export const TOKEN = 'administrator';
const READY_MS = 120_000;
/** Garbage collection is a large part of the CPU time of a Go program that has just started. */
export const RARE_GC = { GOGC: '400' };
/** The benchmarks keep the default settings. */
const IS_TEST = process.env['CONCLAVE_E2E'] !== undefined;

/** A directory for files, and the list of processes that the test stops at its end. */
export type Workspace = Pick<TestCluster, 'directory' | 'started'>;

export class ApiServer {
  readonly process: TestProcess;
  readonly url: string;
  readonly #configFile: string;

  private constructor(process: TestProcess, port: number, configFile: string) {
    this.process = process;
    this.#configFile = configFile;
    const server = `https://127.0.0.1:${port}`;
    this.url = server;
    const one = 'one';
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': one,
      clusters: [{ name: one, cluster: { server, 'insecure-skip-tls-verify': true } }],
      users: [{ name: one, user: { token: TOKEN } }],
      contexts: [{ name: one, context: { cluster: one, user: one } }],
    };
    writeFileSync(configFile, JSON.stringify(config));
  }

  /** Starts an API server that connects to `endpoints` with the client certificate `name`. */
  static start(
    cluster: TestCluster,
    name: string,
    endpoints: readonly string[],
  ): Promise<ApiServer> {
    const { certFile, keyFile } = cluster.pki.files(name);
    return ApiServer.startWith(cluster, name, [
      `--etcd-servers=${endpoints.join(',')}`,
      `--etcd-cafile=${cluster.pki.caFile}`,
      `--etcd-certfile=${certFile}`,
      `--etcd-keyfile=${keyFile}`,
    ]);
  }

  static async startWith(
    cluster: Workspace,
    name: string,
    etcdFlags: readonly string[],
  ): Promise<ApiServer> {
    const [port] = await freePorts(1);
    const folder = join(cluster.directory, name);
    mkdirSync(folder, { recursive: true });
    const tokens = join(folder, 'tokens.csv');
    writeFileSync(tokens, `${TOKEN},administrator,1,"system:masters"\n`);
    const { privateFile, publicFile } = accountKeys(cluster);
    const flags = [
      ...etcdFlags,
      '--bind-address=127.0.0.1',
      '--advertise-address=127.0.0.1',
      `--secure-port=${port}`,
      `--cert-dir=${join(folder, 'served')}`,
      '--endpoint-reconciler-type=none',
      '--authorization-mode=RBAC',
      `--token-auth-file=${tokens}`,
      '--service-account-issuer=https://kubernetes.default.svc',
      `--service-account-key-file=${publicFile}`,
      `--service-account-signing-key-file=${privateFile}`,
      '--service-cluster-ip-range=10.0.0.0/24',
    ];
    const server = new ApiServer(
      started(cluster, 'kube-apiserver', flags),
      port as number,
      join(folder, 'kubeconfig'),
    );
    const isReady = async (): Promise<boolean> => {
      if (server.process.exit !== null) throw new Error(server.process.output.slice(-3_000));
      return server.#isReady();
    };
    await until(`${name} is ready`, isReady, READY_MS);
    return server;
  }

  #isReady(): Promise<boolean> {
    const options = { headers: { authorization: `Bearer ${TOKEN}` }, rejectUnauthorized: false };
    return new Promise((resolve) => {
      get(`${this.url}/readyz`, options, (response) => {
        resolve(response.resume().statusCode === 200);
      }).on('error', () => resolve(false));
    });
  }

  /** Starts a controller manager that connects to this API server. */
  startControllers(cluster: Workspace, ...flags: readonly string[]): TestProcess {
    return started(cluster, 'kube-controller-manager', [
      `--kubeconfig=${this.#configFile}`,
      '--use-service-account-credentials',
      `--service-account-private-key-file=${accountKeys(cluster).privateFile}`,
      '--bind-address=127.0.0.1',
      '--secure-port=0',
      ...flags,
    ]);
  }

  startScheduler(cluster: Workspace): TestProcess {
    return started(cluster, 'kube-scheduler', [
      `--kubeconfig=${this.#configFile}`,
      '--secure-port=0',
    ]);
  }

  kubectl(...args: readonly string[]): Promise<CommandResult> {
    return run('kubectl', ['--kubeconfig', this.#configFile, ...args], {
      timeoutMs: 90_000,
      env: RARE_GC,
    });
  }

  /** Runs kubectl and returns its stdout. Throws if it fails. */
  async reported(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.kubectl(...args);
    if (code !== 0) throw new Error(`kubectl ${args.join(' ')}: ${stderr}`);
    return stdout;
  }

  /** Returns the sum of a metric's series whose labels contain `part`. */
  async metric(name: string, part = ''): Promise<number> {
    const lines = (await this.reported('get', '--raw', '/metrics')).split('\n');
    const found = lines.filter((line) => line.startsWith(`${name}{`) && line.includes(part));
    return found.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }

  /** Starts `kubectl get --watch`. */
  watch(cluster: TestCluster, ...args: readonly string[]): TestProcess {
    const flags = ['--kubeconfig', this.#configFile, 'get', '--watch', '-o', 'name', ...args];
    return started(cluster, 'kubectl', flags);
  }
}

/** Starts a process that is stopped with the cluster. */
function started(cluster: Workspace, file: string, flags: readonly string[]): TestProcess {
  const process = new TestProcess(file, flags, IS_TEST ? RARE_GC : {});
  cluster.started.push(process);
  return process;
}

const made = new WeakMap<Workspace, { privateFile: string; publicFile: string }>();

/** Returns the service account key pair that a cluster's API servers and controllers share. */
function accountKeys(cluster: Workspace): { privateFile: string; publicFile: string } {
  const known = made.get(cluster);
  if (known !== undefined) return known;
  const folder = join(cluster.directory, 'accounts');
  mkdirSync(folder);
  const files = { privateFile: join(folder, 'own.key'), publicFile: join(folder, 'own.pub') };
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  writeFileSync(files.privateFile, privateKey.export({ type: 'pkcs1', format: 'pem' }));
  writeFileSync(files.publicFile, publicKey.export({ type: 'spki', format: 'pem' }));
  made.set(cluster, files);
  return files;
}

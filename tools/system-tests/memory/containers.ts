/** Members and a gateway in containers with a memory limit and no swap. The engine must be local. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { times } from '../../../apps/e2e/src/testing/extreme/shape-data.js';
import { httpGet, until } from '../../../apps/e2e/src/testing/process.js';
import { SHIPPED_NODE } from '../../ci/node-versions.js';
import { messageOf } from '../../command.js';
import { NODE_VERSION } from '../../release/linux/pins.js';
import { NODE_START_OPTION } from '../../release/node-options.js';
import { docker, run } from '../deploy/engine.js';

export interface Configuration {
  readonly node: number;
  readonly mib: number;
  readonly members: number;
}

/** Detects a hang. A start or a command can process millions of versions. */
const SLOW_STEP_MS = 300_000;
/** A member updates its memory metric once per second. */
const METRIC_AGE_MS = 1_200;
const LISTEN = '--listen-client-urls=http://0.0.0.0:2379';
const MEMBER_FLAGS = [
  '--data-dir=/data/member',
  '--listen-peer-urls=http://0.0.0.0:2380',
  '--peer-network-trusted',
  '--enable-v2',
  '--bcrypt-cost=4',
  // The large writes add up to several GiB, and only memory may cause a refusal.
  `--quota-backend-bytes=${2 ** 36}`,
];

const limitFlags = (mib: number): string[] => [`--memory=${mib}m`, `--memory-swap=${mib}m`];

/** Returns the ID of a Node.js image with the library that RocksDB needs. */
function buildImage(node: number): string {
  const input =
    `FROM node:${node === SHIPPED_NODE ? NODE_VERSION : node}-bookworm-slim\n` +
    'RUN apt-get update && apt-get install -y --no-install-recommends libatomic1';
  return execFileSync('docker', ['build', '--quiet', '-'], { input, encoding: 'utf8' }).trim();
}

export class Server {
  /** The load connects to this URL. */
  url = '';
  /** The URL on a second network. Servers share their resources by host, so the bystander has its own. */
  bystanderUrl = '';
  isRunning = false;
  /** Resolves with the exit code. */
  exited = Promise.resolve('');
  #pid = 0;
  readonly #peakKib = new Int32Array(new SharedArrayBuffer(4));

  constructor(
    readonly name: string,
    readonly id: string,
    readonly networks: readonly string[],
  ) {}

  async start(): Promise<void> {
    await docker('start', this.id);
    this.isRunning = true;
    this.exited = docker('wait', this.id)
      .catch(messageOf)
      .finally(() => (this.isRunning = false));
    const addresses = this.networks.map(
      (network) => `http://{{(index .NetworkSettings.Networks "${network}").IPAddress}}:2379`,
    );
    const found = await docker('inspect', '-f', `{{.State.Pid}} ${addresses.join(' ')}`, this.id);
    const [pid, url = '', bystanderUrl = ''] = found.split(' ');
    [this.#pid, this.url, this.bystanderUrl] = [Number(pid), url, bystanderUrl];
    const workerData = { pid, peakKib: this.#peakKib };
    new Worker(join(__dirname, 'peak-sampler.cjs'), { workerData }).unref();
  }

  /** Unlike `/health`, `/readyz` succeeds during the NOSPACE alarm. */
  async isReady(): Promise<boolean> {
    return (await httpGet(`${this.url}/readyz`)).status === 200;
  }

  async resize(mib: number): Promise<void> {
    await docker('update', ...limitFlags(mib), this.id);
  }

  /** Returns the peak since the previous call. */
  takePeakMib(): number {
    return Math.round(Atomics.exchange(this.#peakKib, 0, 0) / 1024);
  }

  /** Describes the exit, or returns null if the server is running. */
  async exitReport(): Promise<string | null> {
    // Clients notice an exit before the engine does. A process that is exiting has no command line.
    if (await readFile(`/proc/${this.#pid}/cmdline`, 'utf8').catch(() => '')) return null;
    const code = await this.exited;
    if (code === '137') return `${this.name} was killed`;
    const output = await run('sh', ['-c', `docker logs --tail 40 ${this.id} 2>&1`]);
    return `${this.name} exited with code ${code}:\n${output.slice(-4_000)}`;
  }
}

export class Containers {
  readonly servers: Server[] = [];
  readonly #networks: string[] = [];

  /** `programs` is a folder with `dist` and `node_modules`. */
  constructor(
    readonly configuration: Configuration,
    readonly programs: string,
  ) {
    process.once('exit', this.remove);
  }

  get members(): Server[] {
    return this.servers.slice(0, -1);
  }

  get member(): Server {
    return this.servers[0]!;
  }

  get gateway(): Server {
    return this.servers.at(-1)!;
  }

  async create(): Promise<void> {
    const image = buildImage(this.configuration.node);
    for (const name of times(2, () => `conclave-memory-${randomUUID()}`)) {
      await docker('network', 'create', '--internal', name);
      this.#networks.push(name);
    }
    const names = times(this.configuration.members, (i) => `member${i + 1}`);
    const peerUrl = (name: string): string => `http://${name}:2380`;
    for (const name of names) {
      await this.#createServer(image, name, 'node', [
        ...MEMBER_FLAGS,
        `--advertise-client-urls=http://${name}:2379`,
        `--initial-advertise-peer-urls=${peerUrl(name)}`,
        `--initial-cluster=${names.map((one) => `${one}=${peerUrl(one)}`).join()}`,
      ]);
    }
    const endpoints = `--endpoints=${names.map(peerUrl).join()}`;
    await this.#createServer(image, 'gateway', 'gateway', [endpoints]);
  }

  /** Starts the servers that are not running, and waits until all are ready or one has exited. */
  async start(): Promise<void> {
    const stopped = this.servers.filter(({ isRunning }) => !isRunning);
    for (const server of stopped) await server.start();
    const hasExited = (): boolean => this.servers.some(({ isRunning }) => !isRunning);
    for (const server of stopped.length > 0 ? this.servers : [])
      await until(
        `${server.name} is ready`,
        async () => hasExited() || server.isReady(),
        SLOW_STEP_MS,
      );
  }

  /** Returns the share of the memory for stored data that is in use on the fullest member. */
  async fullness(): Promise<number> {
    await pause(METRIC_AGE_MS);
    const ratios = this.members.map(async ({ name, url }) => {
      const { body } = await httpGet(`${url}/metrics`);
      const found = /^conclave_memory_usage_ratio{.*budget="state".*} (.+)$/m.exec(body);
      if (found === null) throw new Error(`${name} did not report its memory usage`);
      return Number(found[1]);
    });
    return Math.max(...(await Promise.all(ratios)));
  }

  /** Runs conclavectl outside the containers, and returns its output. */
  cli({ url }: Server, ...args: string[]): Promise<string> {
    const flags = [`--endpoints=${url}`, `--command-timeout=${SLOW_STEP_MS}ms`];
    return run(process.execPath, [`${this.programs}/dist/conclavectl.js`, ...flags, ...args]);
  }

  /** It is synchronous, so that it also works when the process exits. */
  readonly remove = (): void => {
    process.off('exit', this.remove);
    for (const { id } of this.servers) execFileSync('docker', ['rm', '--force', '--volumes', id]);
    for (const network of this.#networks) execFileSync('docker', ['network', 'rm', network]);
  };

  async #createServer(image: string, name: string, app: string, flags: string[]): Promise<void> {
    const [loadNetwork = '', bystanderNetwork = ''] = this.#networks;
    const id = await docker(
      'create',
      ...limitFlags(this.configuration.mib),
      `--network=${loadNetwork}`,
      `--network-alias=${name}`,
      `--env=NODE_OPTIONS=${NODE_START_OPTION}`,
      `--volume=${this.programs}:/opt/conclave:ro`,
      '--volume=/data',
      image,
      ...['node', `/opt/conclave/dist/conclave-${app}.js`, `--name=${name}`, LISTEN, ...flags],
    );
    this.servers.push(new Server(name, id, this.#networks));
    await docker('network', 'connect', bystanderNetwork, id);
  }
}

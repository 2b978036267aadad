/**
 * A host with its own network namespace, address and Docker engine. The hosts are connected by a bridge in
 * the caller's network namespace, which must be private.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { run, until } from '../engine.js';
import { NAME_SERVER, startNameServer } from './name-server.js';

/** Neither root nor the user of the servers. */
export const OPERATOR_UID = 1234;

const shell = (script: string): Promise<string> => run('sh', ['-ec', script]);

export async function createNetwork(): Promise<void> {
  // Without an address of its own, a bridge changes it when a host is added.
  await shell(`ip link set lo up; ip link add lan address 02:00:00:00:00:01 type bridge
    ip address add 10.0.0.254/24 dev lan; ip link set lan up`);
  startNameServer();
}

export class Host {
  readonly address: string;
  /** The operator's home directory. */
  readonly home: string;
  readonly #folder: string;
  readonly #namespace: string;
  #engine: ChildProcess | null = null;

  constructor(
    folder: string,
    readonly number: number,
  ) {
    this.address = `10.0.0.${number}`;
    this.#folder = path.join(folder, `${number}`);
    this.#namespace = path.join(this.#folder, 'net');
    this.home = path.join(this.#folder, 'home');
  }

  get directory(): string {
    return path.join(this.home, 'conclave');
  }

  /** `images` is from `docker save`. The default route has a public address, which no member may use. */
  async create(images: string): Promise<void> {
    fs.mkdirSync(this.home, { recursive: true });
    fs.chownSync(this.home, OPERATOR_UID, OPERATOR_UID);
    const link = `host${this.number}`;
    await shell(`touch ${this.#namespace}; unshare --net=${this.#namespace} true
      nsenter --net=${this.#namespace} sh -ec '
        ip link add eth0 type veth peer name ${link} netns ${process.pid}
        ip address add ${this.address}/24 dev eth0; ip link set lo up; ip link set eth0 up
        ip address add 192.0.2.${this.number}/24 dev eth0; ip route add default via 192.0.2.254'
      ip link set ${link} master lan`);
    await this.boot();
    await this.asRoot(`docker load --quiet --input ${images}`, '.');
  }

  async boot(): Promise<void> {
    if (this.#engine !== null) throw new Error(`${this.address} is already running`);
    const at = (name: string): string => path.join(this.#folder, name);
    await shell(`ip link set host${this.number} up`);
    const log = fs.openSync(at('engine.log'), 'a');
    const flags = [
      ...[
        '--host',
        `unix://${at('docker.sock')}`,
        '--pidfile',
        at('pid'),
        '--group',
        `${OPERATOR_UID}`,
      ],
      ...['--data-root', at('data'), '--exec-root', at('exec'), '--shutdown-timeout', '1'],
      ...['--dns', NAME_SERVER],
    ];
    this.#engine = spawn('nsenter', [`--net=${this.#namespace}`, 'dockerd', ...flags], {
      stdio: ['ignore', log, log],
      // Ctrl-C must not stop the engine before its containers.
      detached: true,
    });
    fs.closeSync(log);
    await until(`the engine at ${this.address}`, 120, () => this.shell('docker version', '.'));
  }

  /** Disconnects the host, and kills its containers without a chance to shut down. */
  async powerOff(): Promise<void> {
    const engine = this.#engine;
    if (engine === null) return;
    this.#engine = null;
    await shell(`ip link set host${this.number} down`);
    const list = "docker ps -q | xargs -r docker inspect -f '{{.State.Pid}}'";
    const pids = (await this.shell(list, '.')).split('\n').filter((pid) => Number(pid) > 1);
    const isRunning = engine.exitCode === null && engine.signalCode === null;
    const exited = isRunning && once(engine, 'exit');
    engine.kill('SIGTERM');
    await shell(`kill -KILL ${pids.join(' ')} || true`);
    await exited;
  }

  async destroy(): Promise<void> {
    await this.powerOff();
    await shell(`findmnt -rn -o TARGET | grep '^${this.#folder}/' | sort -r | xargs -r umount -l`);
  }

  asRoot(script: string, directory = 'conclave'): Promise<string> {
    return this.shell(script, directory, 0);
  }

  /** Runs the operator's commands in a directory under `home`, and resolves to their output and errors. */
  shell(script: string, directory = 'conclave', uid = OPERATOR_UID): Promise<string> {
    const own = Object.entries(process.env).filter(
      ([name]) => !/^(AWS|COMPOSE|CONCLAVE|CONCLAVECTL|ETCD|ETCDCTL)_/.test(name),
    );
    const env = {
      ...Object.fromEntries(own),
      HOME: this.home,
      DOCKER_HOST: `unix://${this.#folder}/docker.sock`,
    };
    return run('sh', ['-ec', `exec 2>&1\n${script}`], {
      cwd: path.resolve(this.home, directory),
      env,
      uid,
      gid: uid,
    });
  }

  conclavectl(args: string): Promise<string> {
    return this.shell(`docker compose --progress quiet run --rm -T conclavectl ${args}`);
  }
}

/** Boots a root file system with systemd-nspawn. It has no access to the machine's network. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { until } from '@conclave/testkit/until';

const BOOT_TIMEOUT_MS = 60_000;
const HAS_SYSTEMD = fs.existsSync('/run/systemd/system');

export function nspawnFlags(root: string): string[] {
  // Without systemd on the host, nspawn cannot create a scope unit.
  const scope = HAS_SYSTEMD ? [] : ['--keep-unit'];
  const isolation = ['--private-network', '--register=no', '--link-journal=no'];
  return ['--quiet', `--directory=${root}`, '--console=pipe', ...isolation, ...scope];
}

/** Without scope units, containers would share this process's cgroups, and stop each other's services. */
function createCgroups(name: string): string[] {
  const own = fs.readFileSync('/proc/self/cgroup', 'utf8');
  const [unified, named] = [/^0::(.*)$/m, /:name=systemd:(.*)$/m].map(
    (line) => line.exec(own)?.[1],
  );
  // The name must be the same in both hierarchies, because systemd mirrors one in the other.
  const cgroups = [unified, unified && `unified${unified}`, named && `systemd${named}`]
    .flatMap((path) => (path === undefined ? [] : join('/sys/fs/cgroup', path)))
    .filter((parent) => fs.existsSync(join(parent, 'cgroup.procs')))
    .map((parent) => join(parent, `conclave-${process.pid}-${name}`));
  for (const cgroup of cgroups) fs.mkdirSync(cgroup);
  return cgroups;
}

/** A container whose init process is systemd. */
export class Container {
  readonly #cgroups: readonly string[];
  readonly #nspawn: ChildProcess;
  readonly #exited: Promise<unknown>;
  #errors = '';

  private constructor(root: string, flags: readonly string[]) {
    this.#cgroups = HAS_SYSTEMD ? [] : createCgroups(basename(root));
    const moves = this.#cgroups.map((cgroup) => `echo $$ > '${cgroup}/cgroup.procs'; `).join('');
    const command = ['systemd-nspawn', ...nspawnFlags(root), ...flags, '--boot'];
    this.#nspawn = spawn('sh', ['-ec', `${moves}exec "$@"`, 'sh', ...command], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#nspawn.stderr?.on('data', (chunk) => (this.#errors += String(chunk)));
    this.#exited = once(this.#nspawn, 'exit');
  }

  static async boot(root: string, flags: readonly string[]): Promise<Container> {
    const container = new Container(root, flags);
    try {
      await until('systemd has started', () => container.#isBooted(), BOOT_TIMEOUT_MS);
      return container;
    } catch (error) {
      await container.stop();
      throw error;
    }
  }

  async stop(): Promise<void> {
    this.#nspawn.kill('SIGTERM');
    await this.#exited;
    // A cgroup stays busy until its last process has been reaped.
    for (const cgroup of this.#cgroups) {
      const remove = (): boolean =>
        spawnSync('find', [cgroup, '-type', 'd', '-delete']).status === 0;
      await until(`${cgroup} is removed`, remove);
    }
  }

  get initPid(): string {
    return String(spawnSync('pgrep', ['-n', '-P', String(this.#nspawn.pid)]).stdout).trim();
  }

  /** Returns the arguments with which `nsenter` runs a command in the container. */
  enter(command: readonly string[]): string[] {
    const environment = ['env', '-i', 'PATH=/usr/sbin:/usr/bin', 'DEBIAN_FRONTEND=noninteractive'];
    return [`--target=${this.initPid}`, '--all', '--root', '--wd', ...environment, ...command];
  }

  #isBooted(): boolean {
    if (this.#nspawn.exitCode !== null) throw new Error(`systemd-nspawn exited: ${this.#errors}`);
    // Until nspawn has started the init process, its child is a helper in the host's root.
    if (!fs.existsSync(`/proc/${this.initPid}/root/run/host/container-manager`)) return false;
    const { stdout } = spawnSync('nsenter', this.enter(['systemctl', 'is-system-running']));
    return /^(running|degraded)/.test(String(stdout));
  }
}

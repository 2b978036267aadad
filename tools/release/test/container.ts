/** Runs commands in a root file system with systemd-nspawn. Its only network is its own loopback. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { until } from '@conclave/testkit/until';
import { run } from '../host.js';

const BOOT_TIMEOUT_MS = 60_000;
/** `systemctl start` waits forever for a member that never becomes ready. */
const SCRIPT_TIMEOUT_SECONDS = 300;

export function nspawnFlags(root: string): string[] {
  // Without systemd on the host, nspawn cannot create a scope unit.
  const scope = fs.existsSync('/run/systemd/system') ? [] : ['--keep-unit'];
  const isolation = ['--private-network', '--register=no', '--link-journal=no'];
  return ['--quiet', `--directory=${root}`, '--console=pipe', ...isolation, ...scope];
}

/** A container whose init process is systemd. */
export class BootedContainer {
  readonly #nspawn: ChildProcess;
  readonly #exited: Promise<unknown>;
  #errors = '';

  private constructor(root: string, flags: readonly string[]) {
    this.#nspawn = spawn('systemd-nspawn', [...nspawnFlags(root), ...flags, '--boot'], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#nspawn.stderr?.on('data', (chunk) => (this.#errors += String(chunk)));
    this.#exited = once(this.#nspawn, 'exit');
  }

  /** Boots `root`, calls `action` and shuts down. */
  static async use(
    root: string,
    flags: readonly string[],
    action: (container: BootedContainer) => void,
  ): Promise<void> {
    const container = new BootedContainer(root, flags);
    try {
      await until('systemd has started', () => container.#isBooted(), BOOT_TIMEOUT_MS);
      action(container);
    } finally {
      container.#nspawn.kill('SIGTERM');
      await container.#exited;
    }
  }

  /** Runs a shell script as root and returns its trimmed output. Throws if a command fails. */
  sh(script: string): string {
    const journal = "trap '[ $? = 0 ] || journalctl --lines 40 >&2' EXIT";
    const shell = ['timeout', `${SCRIPT_TIMEOUT_SECONDS}`, 'sh', '-euc', `${journal}\n${script}`];
    return run('nsenter', this.#enter(shell)).trim();
  }

  #isBooted(): boolean {
    if (this.#nspawn.exitCode !== null) throw new Error(`systemd-nspawn exited: ${this.#errors}`);
    // Until nspawn has started the init process, its child is a helper in the host's root.
    const pid = this.#initPid();
    if (!fs.existsSync(`/proc/${pid}/root/run/host/container-manager`)) return false;
    const { stdout } = spawnSync('nsenter', this.#enter(['systemctl', 'is-system-running']));
    return /^(running|degraded)/.test(String(stdout));
  }

  #initPid(): string {
    return String(spawnSync('pgrep', ['-n', '-P', String(this.#nspawn.pid)]).stdout).trim();
  }

  #enter(command: readonly string[]): string[] {
    const environment = ['env', '-i', 'PATH=/usr/sbin:/usr/bin', 'DEBIAN_FRONTEND=noninteractive'];
    return [`--target=${this.#initPid()}`, '--all', '--root', '--wd', ...environment, ...command];
  }
}

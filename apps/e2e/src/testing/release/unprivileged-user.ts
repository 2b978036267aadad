import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { TestProcess } from '../process.js';

/** An unused user and group ID, to which the tests switch if they run as root. */
const ID = 54_321;
const isRoot = process.getuid?.() === 0;

/** An unprivileged user with a new home directory and a minimal environment. */
export class UnprivilegedUser {
  readonly home: string;
  readonly #environment: readonly string[];
  readonly #started: TestProcess[] = [];

  constructor() {
    this.home = mkdtempSync(join(tmpdir(), 'conclave-user-'));
    this.own(this.home);
    // The package registry may need the machine's CA configuration; see tools/jest/environment.ts.
    const certificates = process.env['HOST_EXTRA_CA_CERTS'];
    this.#environment = [
      ...(certificates === undefined ? [] : [`NODE_EXTRA_CA_CERTS=${certificates}`]),
      // Avoid registry requests that do not affect the installation.
      'npm_config_audit=false',
      'npm_config_prefer_offline=true',
      // The update notice would change the output of commands.
      'npm_config_update_notifier=false',
      `HOME=${this.home}`,
      `PATH=${[dirname(process.execPath), '/usr/local/bin', '/usr/bin', '/bin'].join(delimiter)}`,
    ];
  }

  /** Creates an empty folder in the home directory. */
  folder(name: string): string {
    const folder = join(this.home, name);
    mkdirSync(folder);
    this.own(folder);
    return folder;
  }

  /** Recursively transfers ownership to the user. */
  own(file: string): void {
    if (isRoot) execFileSync('chown', ['-R', `${ID}:${ID}`, file]);
  }

  /** `environment` is added to the user's environment. */
  start(
    folder: string,
    command: readonly string[],
    environment: Record<string, string> = {},
  ): TestProcess {
    const set = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
    const inFolder = ['sh', '-c', 'cd "$0" && exec "$@"', folder, ...command];
    const words = ['env', '-i', ...this.#environment, ...set, ...inFolder];
    const become = ['setpriv', `--reuid=${ID}`, `--regid=${ID}`, '--clear-groups'];
    const started = new TestProcess('setsid', isRoot ? [...become, ...words] : words);
    this.#started.push(started);
    return started;
  }

  /**
   * Signals the process group, as Ctrl-C does. Signaling only npx would leave its children running.
   */
  async stop(started: TestProcess): Promise<void> {
    if (started.exit === null) process.kill(-started.pid, 'SIGINT');
    await started.ended;
  }

  /** Runs a command and returns its output. Throws if it fails. */
  async run(folder: string, ...command: string[]): Promise<string> {
    const started = this.start(folder, command);
    const exit = await started.ended;
    if (exit.code !== 0) throw new Error(`${command.join(' ')}: ${started.output.slice(-5_000)}`);
    return started.output;
  }

  /** Makes a folder read-only for all users. */
  makeReadOnly(folder: string): void {
    execFileSync('chmod', ['-R', 'a-w', folder]);
  }

  async remove(): Promise<void> {
    for (const started of this.#started) await this.stop(started);
    execFileSync('chmod', ['-R', 'u+w', this.home]);
    rmSync(this.home, { recursive: true, force: true });
  }
}

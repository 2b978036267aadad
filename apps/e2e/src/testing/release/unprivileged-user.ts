import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { TestProcess } from '../process.js';

/** Nobody's, most likely; who runs the tests as root has one more user this way. */
const ID = 54_321;
const isRoot = process.getuid?.() === 0;

/** Somebody without rights, with a home of his own and an environment that knows nothing of this repository. */
export class OrdinaryUser {
  readonly home: string;
  readonly #environment: readonly string[];
  readonly #started: TestProcess[] = [];

  constructor() {
    this.home = mkdtempSync(join(tmpdir(), 'conclave-user-'));
    this.own(this.home);
    // What tells programs which certificates to trust is the machine's.
    const trust = Object.entries(process.env).filter(([name]) => name === 'NODE_EXTRA_CA_CERTS');
    this.#environment = [
      ...trust.map(([name, value]) => `${name}=${value}`),
      // It would add lines of its own to what a command says.
      'npm_config_update_notifier=false',
      `HOME=${this.home}`,
      `PATH=${[dirname(process.execPath), '/usr/local/bin', '/usr/bin', '/bin'].join(delimiter)}`,
    ];
  }

  /** An empty folder of his. */
  folder(name: string): string {
    const folder = join(this.home, name);
    mkdirSync(folder);
    this.own(folder);
    return folder;
  }

  /** Makes it his, with all that is in it. */
  own(file: string): void {
    if (isRoot) execFileSync('chown', ['-R', `${ID}:${ID}`, file]);
  }

  /** `environment` comes on top of his own. */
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

  /** As Ctrl-C does: npx alone would leave behind what it started. */
  async stop(started: TestProcess): Promise<void> {
    if (started.exit === null) process.kill(-started.pid, 'SIGINT');
    await started.ended;
  }

  /** Its output, once it has ended well. */
  async run(folder: string, ...command: string[]): Promise<string> {
    const started = this.start(folder, command);
    const exit = await started.ended;
    if (exit.code !== 0) throw new Error(`${command.join(' ')}: ${started.output.slice(-5_000)}`);
    return started.output;
  }

  /** Takes the right to write there from everybody; root, who needs none, is not tested. */
  lock(folder: string): void {
    execFileSync('chmod', ['-R', 'a-w', folder]);
  }

  async leave(): Promise<void> {
    for (const started of this.#started) await this.stop(started);
    execFileSync('chmod', ['-R', 'u+w', this.home]);
    rmSync(this.home, { recursive: true, force: true });
  }
}

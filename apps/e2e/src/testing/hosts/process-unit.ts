/** A systemd unit of the package, which runs as a child process with the unit's environment. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { STABLE_LEADER } from '../cluster/cluster.js';
import { REPO_ROOT } from '../paths.js';
import { type Bundle, type TestProcess, isReady, startApp, until } from '../process.js';

/** Root switches to an unused ID, so that a file with the wrong owner stops the server. */
export const SERVICE_UID = process.getuid?.() || 54_321;

export class ProcessUnit {
  readonly name: string;
  /** The program for the next start. */
  build: Bundle;
  readonly #unit: string;
  #process: TestProcess | null = null;

  /** `localize` replaces the paths in the unit file. */
  constructor(program: 'node' | 'gateway' | 'discovery', localize: (text: string) => string) {
    this.name = `conclave-${program}`;
    this.build = program;
    const file = join(REPO_ROOT, `deploy/systemd/${this.name}.service`);
    this.#unit = localize(fs.readFileSync(file, 'utf8').replaceAll('%p', this.name));
  }

  get log(): string {
    return this.#process?.output ?? '';
  }

  async kill(): Promise<void> {
    await this.#process?.stop('SIGKILL');
  }

  /** Returns the output of `show`, and otherwise an error message or an empty string. */
  async systemctl(command: string): Promise<string> {
    if (command.startsWith('show ')) return this.#show();
    if (command === 'is-active --quiet') return this.#isActive ? '' : 'inactive';
    if (!/^((start|enable --now)( --no-block)?|stop|restart)$/.test(command)) {
      return `unsupported command: systemctl ${command}`;
    }
    if (command === 'stop' || command === 'restart') await this.#process?.stop('SIGTERM');
    if (command === 'stop') return '';
    const started = this.#start();
    if (command.endsWith('--no-block')) return '';
    const hasSettled = (): boolean => this.#isActive || started.exit !== null;
    await until('the server is ready', hasSettled).catch(() => undefined);
    return this.#isActive ? '' : `${this.name} is not ready: ${this.log.slice(-3_000)}`;
  }

  get #isActive(): boolean {
    return this.#process?.exit === null && isReady(this.#process);
  }

  #show(): string {
    const settings = this.#unit.match(/^(Environment|WorkingDirectory).*$/gm) ?? [];
    return [...settings, `User=${SERVICE_UID}`, 'LoadState=loaded', '']
      .join('\n')
      .replaceAll(/^EnvironmentFile=-(.*)/gm, 'EnvironmentFiles=$1 (ignore_errors=yes)');
  }

  /** Starts the server with the variables and environment files of the unit, unless it is running. */
  #start(): TestProcess {
    if (this.#process?.exit === null) return this.#process;
    const settings = [...this.#unit.matchAll(/^Environment(File)?=-?(.*)$/gm)].map(
      ([, isFile, value = '']) =>
        isFile && fs.existsSync(value) ? fs.readFileSync(value, 'utf8') : value,
    );
    const variables = [...settings.join('\n').matchAll(/^(\w+)=(.*)$/gm)];
    const env = Object.fromEntries(variables.map(([, name, value]) => [name, value]));
    const flags = this.name === 'conclave-node' ? [STABLE_LEADER] : [];
    return (this.#process = startApp(this.build, flags, env, SERVICE_UID));
  }
}

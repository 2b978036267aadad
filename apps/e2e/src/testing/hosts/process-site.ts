/**
 * A directory that simulates one host of the production guide. It runs the manual's shell blocks with
 * local paths and loopback addresses, and starts the member as its systemd unit does.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from './paths.js';
import { type TestProcess, bundle, run, startApp, until } from './process.js';

/** Root switches to an unused ID, so that a file with the wrong owner stops the member. */
export const SERVICE_UID = process.getuid?.() || 54_321;
const UNIT = fs.readFileSync(join(REPO_ROOT, 'deploy/systemd/conclave-node.service'), 'utf8');

export interface Site {
  readonly directory: string;
  /** The replacements of ports 2379, 2380 and 2381. */
  readonly ports: readonly number[];
}

export class SystemdHost {
  /** The working directory of the operator's shell. */
  readonly home: string;
  member: TestProcess | null = null;
  readonly #site: Site;
  readonly #number: number;

  /** Host N has the address 127.0.0.N. */
  constructor(site: Site, number: number) {
    this.#site = site;
    this.#number = number;
    this.home = join(site.directory, `127.0.0.${number}`);
    for (const folder of ['etc/default', 'var/lib/conclave']) {
      fs.mkdirSync(join(this.home, folder), { recursive: true });
    }
    fs.chownSync(join(this.home, 'var/lib/conclave'), SERVICE_UID, -1);
  }

  localize(text: string): string {
    const { directory, ports } = this.#site;
    return text
      .replace('NAME=n1 ADDRESS=10.0.0.1', `NAME=n${this.#number} ADDRESS=10.0.0.${this.#number}`)
      .replaceAll('10.0.0.', '127.0.0.')
      .replaceAll(/:(2379|2380|2381)\b/g, (_, port: string) => `:${ports[Number(port) - 2379]}`)
      .replaceAll(/\/(etc|var\/lib)\//g, (folder) => this.home + folder)
      .replaceAll('s3://backups/prod', `file://${directory}/bucket`)
      .replaceAll('-o conclave', `-o ${SERVICE_UID}`)
      .replace(
        'runuser -u conclave -- conclave-node',
        `TMPDIR=${this.home}/var/lib/conclave setpriv --reuid ${SERVICE_UID} "$NODE" "$MEMBER"`,
      );
  }

  /** Returns the output, or rejects if a command fails. Prompts are confirmed. */
  async run(script: string): Promise<string> {
    let output = '';
    for (const part of script.split(/^(systemctl .*)$/m)) {
      if (!part.startsWith('systemctl ')) output += await this.#shell(part);
      else {
        const command = /^systemctl (start|stop|restart|enable --now) conclave-node$/.exec(
          part,
        )?.[1];
        if (command === undefined) throw new Error(`unsupported command: ${part}`);
        if (command === 'stop' || command === 'restart') await this.member?.stop('SIGTERM');
        if (command !== 'stop') await this.#ready(this.start());
      }
    }
    return output;
  }

  /** Starts the member with the variables and environment files of the unit, unless it is running. */
  start(): TestProcess {
    if (this.member?.exit === null) return this.member;
    const unit = this.localize(UNIT.replaceAll('%p', 'conclave-node'));
    const settings = [...unit.matchAll(/^Environment(File)?=-?(.*)$/gm)].map(
      ([, isFile, value = '']) =>
        isFile && fs.existsSync(value) ? fs.readFileSync(value, 'utf8') : value,
    );
    const variables = [...settings.join('\n').matchAll(/^(\w+)=(.*)$/gm)];
    const env = Object.fromEntries(variables.map(([, name, value]) => [name, value]));
    return (this.member = startApp('node', [], env, SERVICE_UID));
  }

  async #ready(member: TestProcess): Promise<void> {
    const isReady = (): boolean => member.output.includes('ready to serve client requests');
    await until('the member is ready', () => isReady() || member.exit !== null).catch(
      () => undefined,
    );
    if (!isReady())
      throw new Error(`n${this.#number} is not ready: ${member.output.slice(-3_000)}`);
  }

  /** The exit code of `doctor` is ignored, because a busy machine causes warnings. */
  async #shell(script: string): Promise<string> {
    const functions = `
      apt-get() { :; }
      scp() { local to=\${!#}; to=\${to#root@}; cp "\${@:1:$#-1}" "../\${to%:}"; }
      conclavectl() {
        [ "$1 $2" != 'certs install' ] || set -- "$@" --dest etc/conclave --owner ${SERVICE_UID}
        "$NODE" "$CLI" "$@" || [ "$1" = doctor ]
      }`;
    const env = { NODE: process.execPath, CLI: bundle('cli'), MEMBER: bundle('node') };
    const args = ['-ec', `${functions}\n${this.localize(script)}`];
    const { code, stdout, stderr } = await run('bash', args, { env, cwd: this.home, input: 'y\n' });
    if (code !== 0) throw new Error(`${script}\nexited with ${code}: ${stdout}${stderr}`);
    return stdout + stderr;
  }
}

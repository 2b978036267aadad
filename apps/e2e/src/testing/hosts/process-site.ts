/**
 * The hosts of the production guide as directories. Shell blocks run with local paths and loopback
 * addresses, and `systemctl` is a script that makes this process start the member as its unit does.
 * A directory takes the place of the S3 bucket.
 */
import { once } from 'node:events';
import * as fs from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { REPO_ROOT } from '../paths.js';
import { freePorts } from '../ports.js';
import {
  type CommandResult,
  type MemberBuild,
  type TestProcess,
  bundle,
  run,
  startApp,
  until,
} from '../process.js';
import { type Host, type Site, forHost } from './site.js';

/** Root switches to an unused ID, so that a file with the wrong owner stops the member. */
const SERVICE_UID = process.getuid?.() || 54_321;
const UNIT = fs.readFileSync(join(REPO_ROOT, 'deploy/systemd/conclave-node.service'), 'utf8');

const FUNCTIONS = `
  apt-get() { :; }
  scp() { local to=\${!#}; to=\${to#root@}; cp "\${@:1:$#-1}" "../../\${to%:}/root"; }
  conclavectl() {
    [ "$1 $2" != 'certs install' ] || set -- "$@" --dest ../etc/conclave --owner ${SERVICE_UID}
    "$NODE" "$CLI" "$@"
  }`;

/** The response to `show` is its output. Any other response is an error message. */
const SYSTEMCTL = `#!/bin/bash
exec 9<>/dev/tcp/127.0.0.1/$MANAGER
echo "$*" >&9
if [ "$1" = show ]; then cat <&9; else ! grep . <&9; fi
`;

export async function processSite(): Promise<Site> {
  const directory = fs.mkdtempSync(join(tmpdir(), 'conclave-production-'));
  fs.chmodSync(directory, 0o755);
  fs.writeFileSync(join(directory, 'systemctl'), SYSTEMCTL, { mode: 0o755 });
  fs.mkdirSync(join(directory, 'bucket'));
  fs.chownSync(join(directory, 'bucket'), SERVICE_UID, -1);
  const ports = await freePorts(3);
  const url = (text: string): string =>
    text
      .replaceAll('s3://backups/prod', `file://${directory}/bucket`)
      .replaceAll('10.0.0.', '127.0.0.')
      .replaceAll(/:(2379|2380|2381)\b/g, (_, port: string) => `:${ports[Number(port) - 2379]}`);
  const host = (number: number): Host => new ProcessHost(directory, number, url);
  const hosts = [host(1), host(2), host(3)] as const;
  const stop = async (): Promise<void> => {
    await Promise.all(hosts.map((one) => one.crash()));
    fs.rmSync(directory, { recursive: true });
  };
  return { hosts, workstation: host(9), url, stop };
}

class ProcessHost implements Host {
  readonly root: string;
  readonly #number: number;
  readonly #url: Site['url'];
  #member: TestProcess | null = null;
  #build: MemberBuild = 'node';

  /** Host N has the address 127.0.0.N. */
  constructor(directory: string, number: number, url: Site['url']) {
    this.#number = number;
    this.#url = url;
    this.root = join(directory, `127.0.0.${number}`);
    for (const folder of ['etc/default', 'root', 'run', 'var/lib/conclave']) {
      fs.mkdirSync(join(this.root, folder), { recursive: true });
    }
    fs.chownSync(join(this.root, 'var/lib/conclave'), SERVICE_UID, -1);
  }

  async shell(script: string): Promise<CommandResult> {
    const manager = createServer((socket) =>
      socket.once('data', (line) => {
        void this.#systemctl(String(line).trim()).then((error) => socket.end(error));
      }),
    );
    await once(manager.listen(0, '127.0.0.1'), 'listening');
    const MANAGER = String((manager.address() as AddressInfo).port);
    const PATH = `${join(this.root, '..')}:${process.env['PATH']}`;
    const env = {
      NODE: process.execPath,
      CLI: bundle('cli'),
      MEMBER: bundle('node'),
      MANAGER,
      PATH,
      CONCLAVECTL_DEPLOYMENT: 'systemd',
    };
    const options = { env, cwd: join(this.root, 'root'), input: 'y\n' };
    const args = ['-c', `${FUNCTIONS}\n${this.#localize(script)}`];
    return run('bash', args, options).finally(() => manager.close());
  }

  async crash(): Promise<void> {
    await this.#member?.stop('SIGKILL');
  }

  async reboot(): Promise<void> {
    const error = await this.#systemctl('restart');
    if (error !== '') throw new Error(error);
  }

  install(build: MemberBuild): void {
    this.#build = build;
  }

  #localize(text: string): string {
    const local = forHost(text, this.#number)
      .replaceAll(/\/(etc|run|var\/lib)\//g, (folder) => this.root + folder)
      .replaceAll('-o conclave', `-o ${SERVICE_UID}`)
      .replace(
        'runuser -u conclave -- conclave-node',
        `TMPDIR=${this.root}/var/lib/conclave setpriv --reuid ${SERVICE_UID} "$NODE" "$MEMBER"`,
      );
    return this.#url(local);
  }

  async #systemctl(line: string): Promise<string> {
    const command = line.replace(/ conclave-node$/, '');
    if (command.startsWith('show ')) return this.#show();
    if (command === 'is-active --quiet') return this.#isActive ? '' : 'inactive';
    if (!/^(start( --no-block)?|stop|restart|enable --now)$/.test(command)) {
      return `unsupported command: systemctl ${line}`;
    }
    if (command === 'stop' || command === 'restart') await this.#member?.stop('SIGTERM');
    if (command === 'stop') return '';
    const member = this.#start();
    if (command.endsWith('--no-block')) return '';
    const hasSettled = (): boolean => this.#isActive || member.exit !== null;
    await until('the member is ready', hasSettled).catch(() => undefined);
    return this.#isActive ? '' : `n${this.#number} is not ready: ${member.output.slice(-3_000)}`;
  }

  get #isActive(): boolean {
    const member = this.#member;
    return member?.exit === null && member.output.includes('ready to serve client requests');
  }

  get #unit(): string {
    return this.#localize(UNIT.replaceAll('%p', 'conclave-node'));
  }

  #show(): string {
    const settings = this.#unit.match(/^(Environment|WorkingDirectory).*$/gm) ?? [];
    return [...settings, `User=${SERVICE_UID}`, 'LoadState=loaded', '']
      .join('\n')
      .replaceAll(/^EnvironmentFile=-(.*)/gm, 'EnvironmentFiles=$1 (ignore_errors=yes)');
  }

  /** Starts the member with the variables and environment files of the unit, unless it is running. */
  #start(): TestProcess {
    if (this.#member?.exit === null) return this.#member;
    const settings = [...this.#unit.matchAll(/^Environment(File)?=-?(.*)$/gm)].map(
      ([, isFile, value = '']) =>
        isFile && fs.existsSync(value) ? fs.readFileSync(value, 'utf8') : value,
    );
    const variables = [...settings.join('\n').matchAll(/^(\w+)=(.*)$/gm)];
    const env = Object.fromEntries(variables.map(([, name, value]) => [name, value]));
    return (this.#member = startApp(this.#build, [], env, SERVICE_UID));
  }
}

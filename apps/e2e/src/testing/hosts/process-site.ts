/**
 * The hosts of the production guide as directories. Shell blocks run with local paths and loopback
 * addresses, and `systemctl` is a script that makes this process start a server as its unit does.
 * A directory takes the place of the S3 bucket.
 */
import { once } from 'node:events';
import * as fs from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../ports.js';
import { type CommandResult, type MemberBuild, bundle, run } from '../process.js';
import { ProcessUnit, SERVICE_UID } from './process-unit.js';
import { type Host, type Site, forHost } from './site.js';

const PORTS = ['443', '2379', '2380', '2381', '2389', '2391', '8087'];
const PORT = RegExp(`(?<=:|port )(${PORTS.join('|')})\\b`, 'g');

const FUNCTIONS = `
  apt-get() { :; }
  hostname() { basename "\${PWD%/root}"; }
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

export interface ProcessSite extends Site {
  /** Adds the host at 10.0.0.`number`. */
  addHost(number: number): Host & { readonly log: string };
}

export async function processSite(): Promise<ProcessSite> {
  const directory = fs.mkdtempSync(join(tmpdir(), 'conclave-production-'));
  fs.chmodSync(directory, 0o755);
  fs.writeFileSync(join(directory, 'systemctl'), SYSTEMCTL, { mode: 0o755 });
  fs.mkdirSync(join(directory, 'bucket'));
  fs.chownSync(join(directory, 'bucket'), SERVICE_UID, -1);
  const ports = await freePorts(PORTS.length);
  const url = (text: string): string =>
    text
      .replaceAll('s3://backups/prod', `file://${directory}/bucket`)
      .replaceAll('10.0.0.', '127.0.0.')
      .replaceAll(PORT, (port) => `${ports[PORTS.indexOf(port)]}`);
  const all: ProcessHost[] = [];
  const host = (number: number): ProcessHost => {
    const added = new ProcessHost(directory, number, url);
    all.push(added);
    return added;
  };
  const hosts = [host(1), host(2), host(3)] as const;
  const stop = async (): Promise<void> => {
    await Promise.all(all.flatMap(({ units }) => units.map((unit) => unit.kill())));
    fs.rmSync(directory, { recursive: true });
  };
  return { hosts, workstation: host(9), url, stop, addHost: host };
}

class ProcessHost implements Host {
  readonly root: string;
  readonly units: readonly ProcessUnit[];
  readonly #number: number;
  readonly #url: Site['url'];
  readonly #member: ProcessUnit;

  /** Host N has the address 127.0.0.N. */
  constructor(directory: string, number: number, url: Site['url']) {
    this.#number = number;
    this.#url = url;
    this.root = join(directory, `127.0.0.${number}`);
    const states = ['var/lib/conclave', 'var/lib/conclave-discovery'];
    for (const folder of ['etc/default', 'root', 'run', ...states]) {
      fs.mkdirSync(join(this.root, folder), { recursive: true });
    }
    for (const folder of states) fs.chownSync(join(this.root, folder), SERVICE_UID, -1);
    const localize = (text: string): string => this.#localize(text);
    this.#member = new ProcessUnit('node', localize);
    this.units = [
      this.#member,
      new ProcessUnit('gateway', localize),
      new ProcessUnit('discovery', localize),
    ];
  }

  /** The member's log since its last start. */
  get log(): string {
    return this.#member.log;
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
      no_proxy: '*',
      CONCLAVECTL_DEPLOYMENT: 'systemd',
    };
    const options = { env, cwd: join(this.root, 'root'), input: 'y\n' };
    // Bash would otherwise read ~/.bashrc, because its standard input is a socket.
    const args = ['--norc', '-c', `${FUNCTIONS}\n${this.#localize(script)}`];
    return run('bash', args, options).finally(() => manager.close());
  }

  async crash(): Promise<void> {
    await this.#member.kill();
  }

  async reboot(): Promise<void> {
    const error = await this.#member.systemctl('restart');
    if (error !== '') throw new Error(error);
  }

  install(build: MemberBuild): void {
    this.#member.build = build;
  }

  #localize(text: string): string {
    const local = forHost(text, this.#number)
      .replaceAll(/\/(etc|run|var\/lib)\//g, (folder) => this.root + folder)
      .replaceAll('//0.0.0.0:', `//10.0.0.${this.#number}:`)
      .replaceAll('-o conclave', `-o ${SERVICE_UID}`)
      .replace(
        'runuser -u conclave -- conclave-node',
        `TMPDIR=${this.root}/var/lib/conclave setpriv --reuid ${SERVICE_UID} "$NODE" "$MEMBER"`,
      );
    return this.#url(local);
  }

  #systemctl(line: string): Promise<string> {
    const unit = this.units.find(({ name }) => line.endsWith(` ${name}`)) ?? this.#member;
    return unit.systemctl(line.replace(` ${unit.name}`, ''));
  }
}

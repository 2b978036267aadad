/** Controls the Go program in `rig/`, which gives each member its own network and disk. */
import { type ChildProcessByStdio, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import type { MemberSlot } from '../../../apps/e2e/src/testing/cluster/cluster.js';
import { UsageError } from '../../command.js';
import { ROOT } from '../../workspace/files.js';
import { runCommand } from '../cluster.js';

export interface Conditions {
  /** Between two members. */
  readonly roundTripMs?: number;
  /** Between a member and the host of the client and the gateway. */
  readonly clientRoundTripMs?: number;
  readonly syncMs?: number;
  readonly diskBytesPerSecond?: number;
}

/** A fault of one member. `delayMs` and the probability `loss` apply in each direction. */
export interface Fault {
  readonly delayMs?: number;
  readonly loss?: number;
  readonly syncMs?: number;
}

const PROGRAM = path.join(ROOT, 'node_modules/.cache/bench-rig');
/** Set inside the namespaces, to the parent directory of the disks. */
const DISKS_VARIABLE = 'BENCH_RIG_DISKS';
const SUBNETS = 256;

/**
 * Runs this command again in new network, mount and PID namespaces, and returns only there. The kernel
 * removes their devices, mounts and processes however the command ends.
 */
export async function enterNamespaces(): Promise<void> {
  const mount = process.env[DISKS_VARIABLE];
  if (mount !== undefined) return void execFileSync('mount', ['-t', 'tmpfs', 'none', mount]);
  if (process.getuid?.() !== 0 || !['/dev/fuse', '/dev/net/tun'].every(fs.existsSync)) {
    throw new UsageError('this benchmark requires root on Linux, /dev/fuse and /dev/net/tun');
  }
  await runCommand('go', 'build', '-C', path.join(ROOT, 'tools/bench/hosts/rig'), '-o', PROGRAM);
  const disks = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-rig-'));
  const command = [process.execPath, path.join(ROOT, 'tools/run.cjs'), ...process.argv.slice(1)];
  const child = spawn('unshare', ['--net', '--pid', '--mount-proc', '--kill-child', ...command], {
    stdio: 'inherit',
    env: { ...process.env, [DISKS_VARIABLE]: disks, NO_PROXY: '*', no_proxy: '*' },
  });
  process.once('exit', () => {
    child.kill('SIGKILL');
    fs.rmdirSync(disks);
  });
  const [code] = await once(child, 'exit');
  process.exit(code ?? 1);
}

export class Rig {
  static #started = 0;
  readonly #subnet = Rig.#started++ % SUBNETS;
  readonly #directory = fs.mkdtempSync(`${process.env[DISKS_VARIABLE]}/`);
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #exited: Promise<unknown>;
  readonly #lines: AsyncIterator<string>;
  readonly #namespaces: Promise<string[]>;
  /** Host 0 has the client. */
  readonly #hosts: (MemberSlot | null)[] = [null];

  constructor(members: number) {
    const args = [this.#subnet, this.#directory, members].map(String);
    this.#child = spawn(PROGRAM, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#exited = once(this.#child, 'exit');
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
    this.#namespaces = this.#nextLine().then((line) => JSON.parse(line) as string[]);
  }

  /** Moves a member to the next host, before its first start. */
  async place(member: MemberSlot): Promise<void> {
    const host = this.#hosts.push(member) - 1;
    const origin = `http://10.77.${this.#subnet}.${host + 1}`;
    Object.assign(member, {
      launcher: ['nsenter', `--net=${(await this.#namespaces)[host - 1]}`],
      clientUrl: `${origin}:2379`,
      peerUrl: `${origin}:2380`,
      dataDir: path.join(this.#directory, `${host}/data`),
    });
  }

  /** Replaces all earlier conditions and faults. */
  async set(conditions: Conditions, sick?: MemberSlot, fault: Fault = {}): Promise<void> {
    const { roundTripMs = 0, clientRoundTripMs = 0, syncMs, diskBytesPerSecond } = conditions;
    const all = this.#hosts.map((from) => {
      const faults = this.#hosts.map((to): Fault => (from === sick || to === sick ? fault : {}));
      return {
        delayMs: this.#hosts.map(
          (to, i) => (from && to ? roundTripMs : clientRoundTripMs) / 2 + (faults[i]!.delayMs ?? 0),
        ),
        loss: faults.map(({ loss = 0 }) => loss),
        syncMs: (from === sick && fault.syncMs) || syncMs,
        diskBytesPerSecond,
      };
    });
    this.#child.stdin.write(`${JSON.stringify(all)}\n`);
    await this.#nextLine();
  }

  async stop(): Promise<void> {
    this.#child.stdin.end();
    await this.#exited;
    fs.rmSync(this.#directory, { recursive: true });
  }

  async #nextLine(): Promise<string> {
    const line = await this.#lines.next();
    if (line.done === true) throw new Error('the rig exited');
    return line.value;
  }
}

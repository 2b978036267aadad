/** Runs commands, and wraps one Docker Compose project. */
import * as assert from 'node:assert/strict';
import { type ExecFileOptions, execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../command.js';
import { ROOT } from '../../workspace/files.js';

export const NODES = ['node1', 'node2', 'node3'];
const POLL_MS = 250;
/** Many checks start a container, which takes CPU time from the servers that they wait for. */
const POLL_MS_MAX = 2_000;

/** Runs a command and resolves to its output. Rejects with the output if the command fails. */
export function run(file: string, args: string[], options: ExecFileOptions = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(file, args, { ...options, encoding: 'utf8', maxBuffer: 2 ** 28 }, (error, stdout) => {
      if (error === null) resolve(stdout.trim());
      else reject(new Error(`${error.message}${stdout}`));
    }).stdin?.end();
  });
}

/** Repeats `check` while it throws or returns false, and returns its result. */
export async function until<T>(
  what: string,
  seconds: number,
  check: () => Promise<T | false> | T | false,
): Promise<T> {
  let reason = 'the condition was never true';
  for (const endMs = Date.now() + seconds * 1000; Date.now() <= endMs;) {
    const startMs = Date.now();
    try {
      const result = await check();
      if (result !== false) return result;
    } catch (error) {
      reason = messageOf(error);
    }
    await sleep(Math.min(POLL_MS + 2 * (Date.now() - startMs), POLL_MS_MAX));
  }
  throw new Error(`${what}: not within ${seconds} s (${reason})`);
}

/** Returns the duration of `action`, rounded to a tenth of a second. */
export async function seconds(action: () => Promise<unknown>): Promise<number> {
  const startMs = Date.now();
  await action();
  return Math.round((Date.now() - startMs) / 100) / 10;
}

export const docker = (...args: string[]): Promise<string> => run('docker', args);

/** `docker compose -p NAME` with these variables. Members are queried from inside their containers. */
export class Project {
  constructor(
    readonly name: string,
    readonly env: Record<string, string>,
    readonly directory = ROOT,
  ) {}

  compose(...args: string[]): Promise<string> {
    const env = { ...process.env, ...this.env };
    return run('docker', ['compose', '-p', this.name, ...args], { cwd: this.directory, env });
  }

  /** Starts the services, or all of them, and waits until they are healthy. */
  async up(...args: string[]): Promise<void> {
    await this.compose('up', '-d', '--wait', ...args);
  }

  async rollingUpdate(): Promise<void> {
    const env = { ...process.env, ...this.env, COMPOSE_PROJECT_NAME: this.name };
    await run('sh', ['deploy/rolling-update.sh'], { cwd: ROOT, env });
  }

  conclavectl(service: string, ...args: string[]): Promise<string> {
    return this.compose('exec', '-T', service, 'conclavectl', ...args);
  }

  /** Fetches a page that only containers can reach. */
  fetch(service: string, url: string): Promise<string> {
    const program = `fetch('${url}').then((response) => response.text()).then(console.log)`;
    return this.compose('exec', '-T', service, 'node', '-e', program);
  }

  /** Returns the ID of a service's container, even if it is stopped. */
  async container(service: string): Promise<string> {
    const [id] = (await this.compose('ps', '-a', '-q', service)).split('\n');
    assert.ok(id, `service ${service} has no container`);
    return id;
  }

  async inspect(service: string, format: string): Promise<string> {
    return docker('inspect', '-f', format, await this.container(service));
  }

  async healthy(service: string): Promise<void> {
    const status = () =>
      this.inspect(service, '{{if .State.Health}}{{.State.Health.Status}}{{end}}');
    await until(`${service} is healthy`, 60, async () => (await status()) === 'healthy');
  }

  /** Returns the value of a metric that has no labels, or NaN. */
  async metric(node: string, name: string): Promise<number> {
    const text = await this.fetch(node, 'http://127.0.0.1:2381/metrics');
    return Number(new RegExp(`^${name} (.+)$`, 'm').exec(text)?.[1]);
  }

  /** Returns the leader's service. */
  leader(): Promise<string> {
    return until('a leader', 30, async () => {
      for (const node of NODES) {
        if ((await this.metric(node, 'etcd_server_is_leader').catch(() => 0)) === 1) return node;
      }
      return false;
    });
  }

  /** The IDs are hexadecimal. */
  async members(service: string) {
    return (await this.conclavectl(service, 'member', 'list')).split('\n').map((line) => {
      const [id = '', , name, peerUrls, , isLearner] = line.split(', ');
      return { id, name, peerUrls, isLearner: isLearner === 'true' };
    });
  }

  /** Kills a member and deletes its container and volume, as if the disk failed. Returns its ID. */
  async removeWithVolume(service: string, member = service): Promise<string> {
    const { id } = (await this.members(service)).find(({ name }) => name === member)!;
    await docker('rm', '-f', await this.container(service));
    await docker('volume', 'rm', `${this.name}_${service}-data`);
    return id;
  }

  /** Throws unless the cluster has three voters, none of which has the ID `removed`. */
  async checkReplaced(service: string, removed: string): Promise<void> {
    const members = await this.members(service);
    const areVoters = members.every(({ id, isLearner }) => id !== removed && !isLearner);
    assert.ok(members.length === 3 && areVoters, `the members are ${JSON.stringify(members)}`);
  }

  /** Deletes a member's container and volume, and checks that `up` alone makes the cluster whole. */
  async wipe(service: string, member = service): Promise<string> {
    const removed = await this.removeWithVolume(service, member);
    const time = await seconds(async () => {
      await this.compose('up', '-d');
      await until(`${service} votes again`, 90, () => this.checkReplaced(service, removed));
    });
    await this.healthy(service);
    return `${member} voted again after ${time} s`;
  }

  /** Removes the project's containers, volumes and networks by label, in any state. */
  async destroy(): Promise<void> {
    const ours = ['--filter', `label=com.docker.compose.project=${this.name}`, '-q'];
    const containers = await docker('ps', '-a', ...ours);
    if (containers !== '') await docker('rm', '-f', ...containers.split('\n'));
    for (const kind of ['network', 'volume']) {
      const found = await docker(kind, 'ls', ...ours);
      if (found !== '') await docker(kind, 'rm', ...found.split('\n'));
    }
  }

  /** Kills the program itself, so that the restart policy acts as after a crash. */
  async crash(service: string): Promise<void> {
    const init = Number(await this.inspect(service, '{{.State.Pid}}'));
    // A stopped container has PID 0, which `kill` would treat as our own process group.
    if (!(init > 1)) throw new Error(`service ${service} is not running, so it cannot be killed`);
    process.kill(init, 'SIGKILL');
  }
}

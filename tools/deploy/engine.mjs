// Wraps the `docker` command and one Compose project.
import { spawn, spawnSync } from 'node:child_process';

/** Returns the reason why containers cannot run here, or null if they can. */
export function engineProblem() {
  const engine = spawnSync('docker', ['version', '--format', '{{.Server.Version}}'], {
    encoding: 'utf8',
  });
  if (engine.error !== undefined) return 'there is no `docker` command';
  if (engine.status !== 0) return `docker reaches no engine: ${engine.stderr.trim()}`;
  const compose = spawnSync('docker', ['compose', 'version', '--short'], { encoding: 'utf8' });
  if (compose.status !== 0) return 'docker has no compose plugin (Compose v2)';
  console.log(`engine ${engine.stdout.trim()}, compose ${compose.stdout.trim()}`);
  return null;
}

/** Runs a command and resolves to its output. Rejects with the output if the command fails. */
export function run(file, args, options = {}) {
  return new Promise((resolve, reject) => {
    const child = spawn(file, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
    let out = '';
    let err = '';
    child.stdout.on('data', (chunk) => (out += chunk));
    child.stderr.on('data', (chunk) => (err += chunk));
    child.once('error', reject);
    child.once('close', (status) => {
      if (status === 0) resolve(out.trim());
      else reject(new Error(`${file} ${args.join(' ')}: status ${status}\n${out}${err}`));
    });
  });
}

/** One compose project: `docker compose -p NAME ...` in `folder` with these variables. */
export class Project {
  constructor(name, folder, env) {
    this.name = name;
    this.folder = folder;
    this.env = { ...process.env, ...env };
  }

  compose(...args) {
    return run('docker', ['compose', '-p', this.name, ...args], {
      cwd: this.folder,
      env: this.env,
    });
  }

  docker(...args) {
    return run('docker', args, { env: this.env });
  }

  /** Returns the ID of a service's container, even if it is stopped. */
  async container(service) {
    const id = await this.compose('ps', '-a', '-q', service);
    if (id === '') throw new Error(`service ${service} has no container`);
    return id.split('\n')[0];
  }

  async inspect(service, format) {
    return this.docker('inspect', '-f', format, await this.container(service));
  }

  address(service) {
    const format = '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
    return this.inspect(service, format);
  }

  async health(service) {
    return this.inspect(service, '{{if .State.Health}}{{.State.Health.Status}}{{end}}');
  }

  /** Removes the project's containers, volumes and networks by label, in any state. */
  async destroy() {
    const ours = ['--filter', `label=com.docker.compose.project=${this.name}`, '-q'];
    const containers = await this.docker('ps', '-a', ...ours);
    if (containers !== '') await this.docker('rm', '-f', ...containers.split('\n'));
    for (const kind of ['network', 'volume']) {
      const found = await this.docker(kind, 'ls', ...ours);
      if (found !== '') await this.docker(kind, 'rm', ...found.split('\n'));
    }
  }

  /** Kills a service and deletes its container and its volume `SERVICE-data`, as if the disk failed. */
  async removeWithVolume(service) {
    await this.docker('rm', '-f', await this.container(service));
    await this.docker('volume', 'rm', `${this.name}_${service}-data`);
  }

  /** Kills the program itself, so that the restart policy acts as after a crash. */
  async crash(service) {
    const init = Number(await this.inspect(service, '{{.State.Pid}}'));
    // A stopped container has PID 0, which `kill` would treat as our own process group.
    if (!(init > 1)) throw new Error(`service ${service} is not running, so it cannot be killed`);
    process.kill(init, 'SIGKILL');
  }
}

/**
 * Waits until `check` returns true, ignoring its errors. On timeout, rejects with the last error.
 */
export async function until(what, seconds, check) {
  const end = Date.now() + seconds * 1000;
  let reason = 'the condition was never true';
  for (;;) {
    try {
      if (await check()) return;
    } catch (error) {
      reason = error.message;
    }
    if (Date.now() > end) throw new Error(`${what}: not within ${seconds} s (${reason})`);
    await new Promise((resolve) => setTimeout(resolve, 250));
  }
}

import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import { join } from 'node:path';
import { until } from '@conclave/testkit/until';
import { type CommandOptions, type CommandResult, canReuseProcess, runPooled } from './cli-pool.js';
import { REPO_ROOT } from './paths.js';

export { type CommandResult, until };

const OUTPUT_MAX = 1_000_000;
const COMMAND_TIMEOUT_MS = 60_000;
/** Detects a hang. On a busy machine, a healthy server can stall for a few seconds. */
const HTTP_TIMEOUT_MS = 10_000;

/** The release with which a rolling upgrade and a downgrade must work: 0.7.0. */
export const PREVIOUS_RELEASE = '5b6f9508';
/** Releases that this build refuses as peers and gateways. */
export const RELEASE_0_2 = '5de4b072';
export const RELEASE_0_5 = '0d69d47f';
export const RELEASE_0_6 = '2bc1efeb';
export type Release =
  | typeof PREVIOUS_RELEASE
  | typeof RELEASE_0_2
  | typeof RELEASE_0_5
  | typeof RELEASE_0_6;

/** A member build: the current one, an older one, or one with failpoints (see `tools/build`). */
export type MemberBuild = 'node' | `node-${Release}` | 'node-failpoints';
export type GatewayBuild = 'gateway' | `gateway-${Release}`;
export type CliBuild = 'cli' | `cli-${Release}`;
export type DiscoveryBuild = 'discovery' | `discovery-${Release}`;
export type Bundle = MemberBuild | GatewayBuild | CliBuild | DiscoveryBuild;

/** Returns the path of an app's bundle. `E2E_DIST` overrides the directory. */
export function bundle(app: Bundle): string {
  const directory = process.env['E2E_DIST'] ?? join(REPO_ROOT, 'dist');
  return join(directory, `conclave-${app}.js`.replace('conclave-cli', 'conclavectl'));
}

/** Returns the Node.js arguments that run a TypeScript tool, given its path in tools/. */
export function tool(file: string): string[] {
  return [join(REPO_ROOT, 'tools/run.cjs'), join(REPO_ROOT, 'tools', file)];
}

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

function hasActiveThread(pid: number): boolean {
  const threads = `/proc/${pid}/task`;
  try {
    return readdirSync(threads).some((id) =>
      /^State:\s+[RSD]/m.test(readFileSync(`${threads}/${id}/status`, 'utf8')),
    );
  } catch {
    // A thread or the whole process has exited.
    return existsSync(threads);
  }
}

/** A child process whose output is captured. */
export class TestProcess {
  readonly child: ChildProcess;
  readonly ended: Promise<Exit>;
  output = '';
  exit: Exit | null = null;

  constructor(
    command: string,
    args: readonly string[],
    env: Record<string, string> = {},
    uid?: number,
  ) {
    // The programs warn about unknown CONCLAVE_* variables.
    const { CONCLAVE_E2E: _own, ...inherited } = process.env;
    this.child = spawn(command, args, {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...inherited, ...env },
      ...(uid === undefined ? {} : { uid }),
    });
    const keep = (chunk: Buffer): void => {
      this.output = (this.output + chunk.toString()).slice(-OUTPUT_MAX);
    };
    this.child.stdout?.on('data', keep);
    this.child.stderr?.on('data', keep);
    this.ended = new Promise((resolve) => {
      this.child.on('error', (error) => {
        this.output += String(error);
        resolve((this.exit = { code: -1, signal: null }));
      });
      this.child.on('close', (code, signal) => resolve((this.exit = { code, signal })));
    });
  }

  get pid(): number {
    return this.child.pid ?? -1;
  }

  /** After SIGSTOP, other threads can still serve a request, so this returns once all have stopped. */
  kill(signal: NodeJS.Signals): void {
    if (this.exit !== null) return;
    this.child.kill(signal);
    const deadline = performance.now() + COMMAND_TIMEOUT_MS;
    if (signal !== 'SIGSTOP') return;
    while (hasActiveThread(this.pid)) {
      if (performance.now() > deadline) throw new Error(`process ${this.pid} does not stop`);
    }
  }

  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<Exit> {
    this.kill(signal);
    return this.ended;
  }
}

/** Whether a member, a gateway or etcd has logged that it serves clients. */
export function isReady({ output }: TestProcess): boolean {
  return output.includes('ready to serve client requests');
}

/** Starts `node <bundle> args`, as the user `uid` if given. */
export function startApp(
  app: Bundle,
  args: readonly string[],
  env: Record<string, string> = {},
  uid?: number,
): TestProcess {
  return new TestProcess(process.execPath, [bundle(app), ...args], env, uid);
}

function timeoutError(line: readonly string[], ms: number, stdout: string, stderr: string): Error {
  const output = `stdout:\n${stdout.slice(-3_000)}\nstderr:\n${stderr.slice(-3_000)}`;
  return new Error(`${line.join(' ')} did not exit within ${ms} ms\n${output}`);
}

/** Runs a command to completion, or kills it after `timeoutMs` and rejects with its output. */
export function run(
  command: string,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  const { timeoutMs = COMMAND_TIMEOUT_MS, cwd } = options;
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { cwd, env: { ...process.env, ...options.env } });
    let stdout = '';
    let stderr = '';
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => (stdout += chunk));
    child.stderr.setEncoding('utf8').on('data', (chunk: string) => (stderr += chunk));
    const timer = setTimeout(() => {
      child.kill('SIGKILL');
      reject(timeoutError([command, ...args], timeoutMs, stdout, stderr));
    }, timeoutMs);
    child.on('error', (error) => (stderr += String(error)));
    child.on('close', (code) => {
      clearTimeout(timer);
      resolve({ code, stdout, stderr });
    });
    child.stdin.on('error', () => undefined);
    child.stdin.end(options.input ?? '');
  });
}

/** Runs `node <bundle> args` to completion. The current conclavectl runs in a reused process. */
export async function runApp(
  app: Bundle,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  if (app !== 'cli' || !canReuseProcess(options)) {
    return run(process.execPath, [bundle(app), ...args], options);
  }
  const { timeoutMs = COMMAND_TIMEOUT_MS } = options;
  const { isTimedOut, ...result } = await runPooled(bundle(app), args, { ...options, timeoutMs });
  if (isTimedOut) throw timeoutError([app, ...args], timeoutMs, result.stdout, result.stderr);
  return result;
}

/** A CA, a client certificate and its key in PEM format. */
export interface ClientTls {
  readonly ca: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
}

/** A process that serves HTTP. */
export interface HttpServerProcess {
  readonly name: string;
  readonly clientUrl: string;
  /** Set if `clientUrl` serves only gRPC. */
  httpUrl?: string;
  readonly process: TestProcess;
}

/**
 * Waits until `/health` returns 200 on each process. Fails with its log on timeout or exit.
 *
 * A member can be healthy before a later one has published its name. The check is a linearizable
 * read, so a second pass ensures that every member has applied the publications of all others.
 */
export async function healthy(
  served: HttpServerProcess | readonly HttpServerProcess[],
  timeoutMs = 60_000,
  tls?: ClientTls,
): Promise<void> {
  const all = [served].flat();
  for (const one of [...all, ...all.slice(0, -1)]) {
    const isHealthy = async (): Promise<boolean> => {
      if (one.process.exit !== null) throw new Error(`${one.name} ended`);
      return (await httpGet(`${one.httpUrl ?? one.clientUrl}/health`, tls)).status === 200;
    };
    await until(`${one.name} is healthy`, isHealthy, timeoutMs).catch((error: Error) => {
      throw new Error(`${error.message}: ${one.process.output.slice(-3_000)}`);
    });
  }
}

/** Sends a GET request. The status is 0 if the connection fails. */
export function httpGet(url: string, tls?: ClientTls): Promise<{ status: number; body: string }> {
  return new Promise((resolve) => {
    const { get } = url.startsWith('https:') ? https : http;
    const request = get(url, { timeout: HTTP_TIMEOUT_MS, ...tls }, (response) => {
      let body = '';
      response.setEncoding('utf8').on('data', (chunk: string) => (body += chunk));
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body }));
      response.on('error', () => resolve({ status: 0, body: '' }));
    });
    request.on('timeout', () => request.destroy());
    request.on('error', () => resolve({ status: 0, body: '' }));
  });
}

/** Builds the programs of a release, unless they are up to date. */
export async function bundleRelease(release: Release): Promise<void> {
  const args = [...tool('build/previous-release.ts'), release];
  const built = await run(process.execPath, args, { timeoutMs: 180_000 });
  if (built.code !== 0) throw new Error(`cannot build ${release}: ${built.stderr}`);
}

export async function bundleFailpoints(): Promise<void> {
  const script = tool('build/bundle.ts');
  const built = await run(process.execPath, [...script, '--failpoints'], { timeoutMs: 50_000 });
  if (built.code !== 0) throw new Error(`bundle: ${built.stderr}`);
}

/**
 * Runs conclavectl in reused processes (`cli-host.cjs`). Starting Node.js and compiling the bundle cost
 * several times as much as a typical command. Standard input and output are files instead of pipes.
 */
import { type ChildProcess, fork } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface CommandOptions {
  readonly input?: string;
  readonly env?: Record<string, string>;
  readonly timeoutMs?: number;
  readonly cwd?: string;
}

export interface CommandResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

const IDLE_HOSTS_MAX = 4;
const idle: ChildProcess[] = [];

/** Node.js and the C library read some other variables only when a process starts. */
export function canReuseProcess({ env = {} }: CommandOptions): boolean {
  return Object.keys(env).every((name) => /^(ETCD|CONCLAVE|AWS_)/.test(name));
}

function takeHost(): ChildProcess {
  const host = idle.pop();
  if (host === undefined) {
    return fork(join(__dirname, 'cli-host.cjs'), { execArgv: [], stdio: 'ignore' });
  }
  if (host.killed || !host.connected) return takeHost();
  host.ref();
  host.channel?.ref();
  return host;
}

function releaseHost(host: ChildProcess): void {
  if (idle.length >= IDLE_HOSTS_MAX) return host.disconnect();
  host.unref();
  host.channel?.unref();
  idle.push(host);
}

/** Returns null as the exit code if the command is killed, and also reports whether it timed out. */
export async function runPooled(
  file: string,
  args: readonly string[],
  { input = '', env, cwd = process.cwd(), timeoutMs }: CommandOptions,
): Promise<CommandResult & { readonly isTimedOut: boolean }> {
  const folder = fs.mkdtempSync(join(tmpdir(), 'stdio-'));
  const stdio = [join(folder, 'in'), join(folder, 'out'), join(folder, 'err')] as const;
  fs.writeFileSync(stdio[0], input);
  const host = takeHost();
  const timer = setTimeout(() => host.kill('SIGKILL'), timeoutMs);
  const code = await new Promise<number | null>((resolve) => {
    host.once('exit', resolve).once('message', (exitCode: number) => {
      releaseHost(host.off('exit', resolve));
      resolve(exitCode);
    });
    host.send({ file, args, env: { ...process.env, ...env }, cwd, stdio });
  });
  clearTimeout(timer);
  const [stdout, stderr] = [fs.readFileSync(stdio[1], 'utf8'), fs.readFileSync(stdio[2], 'utf8')];
  fs.rmSync(folder, { recursive: true });
  return { code, stdout, stderr, isTimedOut: host.killed };
}

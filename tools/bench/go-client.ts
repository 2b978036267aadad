/** Builds and runs the load generator in `client/`, which uses etcd's Go client. */
import { spawn, spawnSync } from 'node:child_process';
import * as path from 'node:path';
import { createInterface } from 'node:readline';
import { UsageError } from '../command.js';
import { ROOT } from '../workspace/files.js';
import { runCommand } from './cluster.js';

const PROGRAM = path.join(ROOT, 'node_modules/.cache/bench-client');

export async function buildGoClient(): Promise<void> {
  if (spawnSync('go', ['version']).error)
    throw new UsageError('this command needs Go; install it, and add `go` to the PATH');
  await runCommand('go', 'build', '-C', path.join(ROOT, 'tools/bench/client'), '-o', PROGRAM);
}

export interface GoClient {
  /** Closes the client's standard input, which starts its next phase. */
  proceed(): void;
  send(line: string): void;
  /** Rejects if the client has exited. */
  nextLine(): Promise<string>;
}

/** Resolves when the client has reported that it is ready. */
export async function startGoClient(args: readonly string[]): Promise<GoClient> {
  const child = spawn(PROGRAM, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const kill = (): void => void child.kill('SIGKILL');
  process.once('exit', kill);
  child.once('exit', () => process.off('exit', kill));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const nextLine = async (): Promise<string> => {
    const line = await lines.next();
    if (line.done === true) throw new Error('the Go client has exited');
    return line.value;
  };
  await nextLine();
  // `nextLine` reports the exit that causes a failed write.
  child.stdin.on('error', () => {});
  const send = (line: string): void => void child.stdin.write(`${line}\n`);
  return { proceed: () => void child.stdin.end(), send, nextLine };
}

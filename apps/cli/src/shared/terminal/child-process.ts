/**
 * Runs the command of `watch`, `lock` or `register`. It inherits standard output and error, and has no input.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { isHangUpIgnored } from '@conclave/process';

/** Go's descriptions of signals. Other signals are reported by name. */
const SIGNALS: Readonly<Record<string, string>> = {
  SIGHUP: 'hangup',
  SIGINT: 'interrupt',
  SIGQUIT: 'quit',
  SIGABRT: 'aborted',
  SIGKILL: 'killed',
  SIGSEGV: 'segmentation fault',
  SIGPIPE: 'broken pipe',
  SIGTERM: 'terminated',
};
/** etcdctl's exit code if the command was killed by a signal. */
const EXIT_KILLED = 255;

export interface ChildResult {
  /** The command's exit code, or 1 if it could not be started. */
  readonly exitCode: number;
  /** Go's error message, or null on success. */
  readonly failure: string | null;
}

interface CommandOptions {
  readonly onSpawn?: (child: ChildProcess) => void;
  /** Gives the command a session and a process group of its own, without a terminal. */
  readonly detached?: boolean;
}

export function runCommand(
  command: readonly string[],
  environment: Readonly<Record<string, string>>,
  { onSpawn, detached = false }: CommandOptions = {},
): Promise<ChildResult> {
  // Node.js resets the signals of a child, which would otherwise inherit the effect of nohup.
  const [file = '', ...args] = isHangUpIgnored() ? ['nohup', ...command] : command;
  return new Promise((resolve) => {
    const env = { ...process.env, ...environment };
    const child = spawn(file, args, { stdio: ['ignore', 'inherit', 'inherit'], env, detached });
    onSpawn?.(child);
    child.on('error', ({ code, message }: NodeJS.ErrnoException) => {
      const isMissing = code === 'ENOENT' && !file.includes('/');
      const reason = isMissing ? 'executable file not found in $PATH' : message;
      resolve({ exitCode: 1, failure: `exec: ${JSON.stringify(file)}: ${reason}` });
    });
    child.on('exit', (code, signal) => {
      if (code === 0) resolve({ exitCode: 0, failure: null });
      else if (code !== null) resolve({ exitCode: code, failure: `exit status ${code}` });
      else
        resolve({ exitCode: EXIT_KILLED, failure: `signal: ${SIGNALS[signal ?? ''] ?? signal}` });
    });
  });
}

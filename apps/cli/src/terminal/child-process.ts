/** A command that a verb runs: with our outputs, and nothing to read. */
import { spawn } from 'node:child_process';

/** As Go calls them; others go by their names. */
const SIGNALS: Readonly<Record<string, string>> = {
  ...{ SIGHUP: 'hangup', SIGINT: 'interrupt', SIGQUIT: 'quit', SIGABRT: 'aborted' },
  ...{ SIGKILL: 'killed', SIGSEGV: 'segmentation fault', SIGPIPE: 'broken pipe' },
  ...{ SIGTERM: 'terminated' },
};
/** Etcdctl's for a command that was killed. */
const EXIT_KILLED = 255;

export interface Ended {
  /** The command's own; 1 where it could not be started. */
  readonly exitCode: number;
  /** Why not all went well, in Go's words; null: it did. */
  readonly fault: string | null;
}

export function runCommand(
  [file = '', ...args]: readonly string[],
  environment: Readonly<Record<string, string>>,
): Promise<Ended> {
  return new Promise((resolve) => {
    const env = { ...process.env, ...environment };
    const child = spawn(file, args, { stdio: ['ignore', 'inherit', 'inherit'], env });
    child.on('error', ({ code, message }: NodeJS.ErrnoException) => {
      const isMissing = code === 'ENOENT' && !file.includes('/');
      const why = isMissing ? 'executable file not found in $PATH' : message;
      resolve({ exitCode: 1, fault: `exec: ${JSON.stringify(file)}: ${why}` });
    });
    child.on('exit', (code, signal) => {
      if (code === 0) resolve({ exitCode: 0, fault: null });
      else if (code !== null) resolve({ exitCode: code, fault: `exit status ${code}` });
      else resolve({ exitCode: EXIT_KILLED, fault: `signal: ${SIGNALS[signal ?? ''] ?? signal}` });
    });
  });
}

/**
 * Restores a point of the backup in a child process. Unlike a thread, it shares neither memory nor the
 * thread pool with the member, and its failure cannot stop the member.
 */
import { fork } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import type { ProgressReporter } from '@conclave/migration';
import { type LivePoint, verifyLivePoint } from '@conclave/migration/archive';

export interface VerificationRequest {
  readonly url: string;
  readonly keyFile: string | null;
  readonly live: LivePoint;
}

type Report = { readonly isComparable: boolean } | { readonly error: string };

const ARGUMENT = 'verify-backup-for-parent';
/** The restore rests this many times as long as it has worked, which also limits its disk and network use. */
const REST_FACTOR = 3;
/** Well below the timeout of a download, which continues to run during a rest. */
const REST_MS_MAX = 2_000;

export function isVerificationProcess(): boolean {
  return process.send !== undefined && process.argv[2] === ARGUMENT;
}

/** Has the result of `verifyLivePoint`, and settles only after the process has exited. */
export function verifyInChildProcess(
  request: VerificationRequest,
  scratchDirectory: string,
  signal: AbortSignal,
): Promise<boolean> {
  const child = fork(__filename, [ARGUMENT, JSON.stringify(request)], {
    env: { ...process.env, TMPDIR: scratchDirectory },
    execArgv: [],
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    signal,
    killSignal: 'SIGKILL',
  });
  let report: Report | null = null;
  child.on('message', (message: Report) => (report = message));
  child.on('error', ({ message }) => (report ??= { error: message }));
  return new Promise((resolve, reject) => {
    child.once('close', (code, exitSignal) => {
      report ??= { error: `the restore process exited with ${exitSignal ?? code}` };
      if ('error' in report) reject(new Error(report.error));
      else resolve(report.isComparable);
    });
  });
}

/** The entry point of the child process. */
export async function runVerificationProcess(): Promise<void> {
  process.once('disconnect', () => process.exit());
  // If memory runs out, Linux ends this process instead of the member.
  await writeFile('/proc/self/oom_score_adj', '1000').catch(() => undefined);
  const { live, ...source } = JSON.parse(process.argv[3] ?? '') as VerificationRequest;
  const report: Report = await verifyLivePoint(source, live, throttle()).then(
    (isComparable) => ({ isComparable }),
    ({ message }: Error) => ({ error: message }),
  );
  process.send?.(report, () => process.disconnect?.());
}

/** Blocks after each object, because progress is reported synchronously. */
function throttle(): ProgressReporter {
  const never = new Int32Array(new SharedArrayBuffer(4));
  let used = process.cpuUsage();
  return {
    show() {
      const { user, system } = process.cpuUsage(used);
      Atomics.wait(never, 0, 0, Math.min(REST_MS_MAX, (REST_FACTOR * (user + system)) / 1_000));
      used = process.cpuUsage();
    },
    end: () => undefined,
  };
}

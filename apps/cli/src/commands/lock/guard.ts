/**
 * The guard: a second process that ends a job if `conclavectl lock` cannot, because it was killed or
 * stopped. It has a session of its own, so that a signal to a process group does not reach both.
 *
 * Its standard input has one JSON line for each change of its orders, and ends if `conclavectl` dies.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { timerMs } from '@conclave/base';
import { UsageError, withFileErrors } from '../../shared/subcommand/errors.js';
import { GUARD_COMMAND } from './flags.js';
import { type JobIdentity, JobProcesses } from './job-processes.js';

export const PROCESS_POLL_MS = 20;

interface Orders {
  readonly job: JobIdentity;
  /** When the job receives SIGKILL, by `systemMs`. */
  readonly killAtMs: number;
}

/** A monotonic clock that, unlike `performance.now()`, is the same in all processes. */
export function systemMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}

export class Guard {
  readonly #child = spawn(process.execPath, [process.argv[1] ?? '', GUARD_COMMAND], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });

  constructor() {
    // `lock` itself still ends the job if the guard dies.
    this.#child.on('error', () => {}).stdin?.on('error', () => {});
    if (this.#child.pid === undefined) throw new Error('cannot start a process to guard the lock');
  }

  order(orders: Orders): void {
    const { stdin } = this.#child;
    if (!stdin.writableNeedDrain) stdin.write(`${JSON.stringify(orders)}\n`);
  }

  dismiss(): void {
    this.#child.kill('SIGKILL');
  }
}

export const runGuard = withFileErrors('lock', ({ args: [surplus] }) => {
  if (surplus !== undefined) throw new UsageError(`unexpected argument "${surplus}"`);
  return guard();
});

async function guard(): Promise<number> {
  let processes: JobProcesses | undefined;
  let last: Orders | undefined;
  let timer: NodeJS.Timeout | undefined;
  const lines = createInterface({ input: process.stdin });
  for await (const line of lines) {
    const orders = JSON.parse(line) as Orders;
    if (orders.job.pid !== last?.job.pid) processes = new JobProcesses(orders.job);
    last = orders;
    clearTimeout(timer);
    timer = setTimeout(() => lines.close(), timerMs(Math.max(0, orders.killAtMs - systemMs())));
  }
  clearTimeout(timer);
  process.stdin.destroy();
  if (processes === undefined || last === undefined) return 0;
  processes.send('SIGTERM');
  while (processes.isRunning) {
    if (systemMs() >= last.killAtMs) processes.send('SIGKILL');
    await pause(PROCESS_POLL_MS);
  }
  return 0;
}

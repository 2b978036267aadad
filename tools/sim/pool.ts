/** Distributes seeds over worker processes. */
import { fork } from 'node:child_process';
import * as path from 'node:path';
import type { Outcome } from './build.js';

/** Even on a busy machine, only a scenario that never ends takes this long. */
const HANG_MS = 300_000;

export interface Job {
  readonly bundle: string;
  readonly from: number;
  readonly seeds: number;
  readonly workers: number;
  /** The options of `drawScenario`. */
  readonly options: object;
  /** Whether to start no further seeds after one has failed. */
  readonly bail?: boolean;
  /** No seed starts after this time. */
  readonly budgetMs?: number;
  readonly node?: string;
  readonly nodeArguments?: readonly string[];
}

/** The outcome of a seed, or null if it hung. */
type OnSeed = (seed: number, outcome: Outcome | null) => void;

export async function runSeeds(job: Job, onSeed: OnSeed): Promise<void> {
  let next = job.from;
  let end = job.from + job.seeds;
  const endMs = performance.now() + (job.budgetMs ?? Infinity);
  const hasWork = (): boolean => next < end && performance.now() < endMs;
  const work = async (): Promise<void> => {
    const child = fork(
      path.join(__dirname, '../run.cjs'),
      [path.join(__dirname, 'worker.ts'), job.bundle],
      {
        execPath: job.node ?? process.execPath,
        execArgv: ['--enable-source-maps', ...(job.nodeArguments ?? [])],
        serialization: 'advanced',
      },
    );
    const run = (seed: number): Promise<Outcome | null> =>
      new Promise((resolve, reject) => {
        const timer = setTimeout(resolve, HANG_MS, null).unref();
        child.removeAllListeners('exit').once('exit', (code, signal) => {
          reject(new Error(`seed ${seed}: the worker ended with ${signal ?? code}`));
        });
        child.once('message', (outcome: Outcome) => {
          clearTimeout(timer);
          resolve(outcome);
        });
        child.send({ seed, options: job.options });
      });
    try {
      while (hasWork()) {
        const seed = next++;
        const outcome = await run(seed);
        onSeed(seed, outcome);
        if (job.bail === true && outcome?.exitCode !== 0) end = next;
        if (outcome === null) break;
      }
    } finally {
      child.kill('SIGKILL');
    }
    // A new process replaces one that hangs.
    if (hasWork()) await work();
  };
  await Promise.all(Array.from({ length: Math.min(job.workers, job.seeds) }, work));
}

/** Runs stages, even after a failure, and adds up their results. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { createInterface } from 'node:readline';
import { type JestRun, spawnJest, summarize } from '../jest/spawn-jest.js';
import { writeAtomically } from '../workspace/files.js';
import { SKIPPED_FILE_VARIABLE } from './skipped.js';
import {
  RESULTS_FOLDER,
  type TestResults,
  formatCounts,
  mergeResults,
  readAllResults,
} from './test-results.js';

/** Has one file for each part, with the duration of each of its test files. */
export const DURATIONS_FOLDER = 'dist/test-durations';

type Variables = Readonly<Record<string, string>>;

interface Stage {
  readonly name: string;
  readonly seconds: number;
  readonly results: TestResults;
}

const secondsSince = (startMs: number): number => Math.round((Date.now() - startMs) / 1000);

function oneResult(name: string, ok: boolean): TestResults {
  return { passed: ok ? 1 : 0, failed: ok ? [] : [name], skipped: [] };
}

function commandResult(name: string, ok: boolean, skippedFile: string): TestResults {
  const skipped = fs.readFileSync(skippedFile, 'utf8').split('\n').slice(0, -1);
  fs.rmSync(skippedFile);
  return { ...oneResult(name, ok), skipped };
}

/** Calls `run` for each item in order, with two calls in progress. */
export async function inPairs<T>(
  items: readonly T[],
  run: (item: T) => Promise<void>,
): Promise<void> {
  const queue = items.values();
  const work = async (): Promise<void> => {
    for (const item of queue) await run(item);
  };
  await Promise.all([work(), work()]);
}

export class Pipeline {
  readonly root: string;
  readonly #nxFlags: readonly string[];
  readonly #stages: Stage[] = [];
  readonly #partLines: string[] = [];
  /** The results of the calling part. Two parts can run at the same time. */
  readonly #partResults = new AsyncLocalStorage<TestResults[]>();
  /** A shared preparation has failed, so later parts may test an earlier build. */
  #isUnprepared = false;
  #concurrentCommands = 0;

  constructor(root: string, nxFlags: readonly string[]) {
    this.root = root;
    this.#nxFlags = nxFlags;
  }

  /** Times the stages that `run` adds, and records the durations of their test files. */
  async part(
    name: string,
    run: () => void | Promise<void>,
  ): Promise<{ hasPassed: boolean; seconds: number }> {
    process.stdout.write(`==== part ${name}\n`);
    const startMs = Date.now();
    const own: TestResults[] = [];
    await this.#partResults.run(own, run);
    const results = mergeResults(own);
    const line = `part ${name} (${secondsSince(startMs)} s): ${formatCounts(results)}`;
    process.stdout.write(`==== ${line}\n`);
    this.#partLines.push(line);
    const rows = (results.durations ?? [])
      .sort((a, b) => b.seconds - a.seconds)
      .map(({ file, seconds }) => `${seconds.toFixed(1)}\t${file}\n`);
    writeAtomically(path.join(this.root, DURATIONS_FOLDER, `${name}.tsv`), rows.join(''));
    const hasPassed = results.failed.length === 0 && !this.#isUnprepared;
    return { hasPassed, seconds: secondsSince(startMs) };
  }

  /** Runs a stage that counts as one test. */
  step(name: string, run: () => boolean): void {
    this.#stage(name, () => oneResult(name, run()));
  }

  /** Like `step`, for a preparation that several parts share. */
  once(name: string, run: () => boolean): void {
    if (this.#stages.some((stage) => stage.name === name)) return;
    if (this.#stage(name, () => oneResult(name, run())).passed === 0) this.#isUnprepared = true;
  }

  skip(name: string, skipped: readonly string[]): void {
    this.#stage(name, () => ({ passed: 0, failed: [], skipped: [...skipped] }));
  }

  /** Returns whether a shell command succeeds. */
  shell(line: string, variables: Variables = {}): boolean {
    return this.#spawn('sh', ['-c', line], variables);
  }

  /**
   * Runs a shell command that counts as one test, and lists the cases that it reports as skipped.
   * Returns whether it succeeds.
   */
  command(line: string, variables: Variables): boolean {
    const { failed } = this.#stage(line, () => {
      const file = this.#createSkippedFile();
      const ok = this.shell(line, { ...variables, [SKIPPED_FILE_VARIABLE]: file });
      return commandResult(line, ok, file);
    });
    return failed.length === 0;
  }

  /** Like `command`, but other commands may run meanwhile, so each line starts with a number. */
  async concurrentCommand(name: string, variables: Variables): Promise<void> {
    const [startMs, file] = [Date.now(), this.#createSkippedFile()];
    const env = { ...process.env, ...variables, [SKIPPED_FILE_VARIABLE]: file };
    const label = `[${++this.#concurrentCommands}]`;
    process.stdout.write(`== ${label} ${name}\n`);
    const child = spawn('sh', ['-c', name], { cwd: this.root, env });
    // Without free file descriptors, the child has no streams, and reports that as an error.
    if (child.pid !== undefined) {
      child.stdin.end();
      for (const input of [child.stdout, child.stderr])
        createInterface({ input }).on('line', (line) => process.stdout.write(`${label} ${line}\n`));
    }
    await once(child, 'close').catch((error: Error) => console.error(`${label} ${error.message}`));
    this.#record(name, startMs, commandResult(name, child.exitCode === 0, file));
  }

  /** Runs Jest, counts its tests and returns the failed files. The stage fails if no test ran. */
  jest(name: string, run: JestRun): string[] {
    const failedFiles: string[] = [];
    this.#stage(name, () => {
      const files = spawnJest(this.root, run);
      for (const file of files ?? []) if (file.status === 'failed') failedFiles.push(file.name);
      return requireTests(name, summarize(files ?? []), files === null ? 'Jest failed' : null);
    });
    return failedFiles;
  }

  /** The stages of `npm test`. They are separate so that static checks cannot slow down timed tests. */
  checkAndTest(variables: Variables = {}): void {
    // `dist` builds all apps in one process. Each also has a `build` target of its own.
    const targets = ['typecheck', 'lint', 'check', 'dist'];
    this.step('static checks and build', () => this.#runTargets(targets, variables));
    this.#stage('unit tests', () => {
      fs.rmSync(path.join(this.root, RESULTS_FOLDER), { recursive: true, force: true });
      const ok = this.#runTargets(['test'], variables);
      return requireTests('unit tests', readAllResults(this.root), ok ? null : 'Nx failed');
    });
  }

  /** Returns the summary, whose last line is `N passed, N failed, N skipped`, and the exit code. */
  finish(): { summary: string; exitCode: number } {
    const total = mergeResults(this.#stages.map(({ results }) => results));
    const lines = this.#stages.flatMap(({ name, seconds, results }) => [
      `${name} (${seconds} s): ${outcome(results)}`,
      ...results.skipped.map((test) => `  skipped: ${test}`),
    ]);
    // Failures are last, because only the end of a long log may be kept.
    const failures = total.failed.map((test) => `failed: ${test}`);
    const summary = ['', ...lines, '', ...this.#partLines, ...failures, formatCounts(total)].join(
      '\n',
    );
    return { summary, exitCode: total.failed.length > 0 ? 1 : 0 };
  }

  #stage(name: string, run: () => TestResults): TestResults {
    process.stdout.write(`== ${name}\n`);
    const startMs = Date.now();
    const results = run();
    this.#record(name, startMs, results);
    return results;
  }

  #record(name: string, startMs: number, results: TestResults): void {
    this.#stages.push({ name, seconds: secondsSince(startMs), results });
    this.#partResults.getStore()?.push(results);
  }

  #createSkippedFile(): string {
    const file = path.join(this.root, `.nx/skipped.${randomUUID()}.txt`);
    writeAtomically(file, '');
    return file;
  }

  #runTargets(targets: readonly string[], variables: Variables): boolean {
    const nx = path.join(this.root, 'node_modules/.bin/nx');
    const args = ['run-many', '-t', ...targets, '--output-style=static', ...this.#nxFlags];
    // By default Nx starts one process per plugin, which takes longer than the plugins themselves.
    return this.#spawn(nx, args, { ...variables, NX_ISOLATE_PLUGINS: 'false' });
  }

  #spawn(file: string, args: readonly string[], variables: Variables): boolean {
    const env = { ...process.env, ...variables };
    return spawnSync(file, args, { cwd: this.root, env, stdio: ['ignore', 1, 2] }).status === 0;
  }
}

/** Adds a failure if the runner had a `problem` that no test explains, or if no test ran. */
function requireTests(name: string, results: TestResults, problem: string | null): TestResults {
  if (results.failed.length === 0 && (problem !== null || results.passed === 0)) {
    results.failed.push(`${name}: ${problem ?? 'no test ran'}`);
  }
  return results;
}

function outcome({ passed, failed }: TestResults): string {
  if (failed.length > 0) return 'FAILED';
  return passed > 0 ? 'ok' : 'skipped';
}

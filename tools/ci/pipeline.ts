/** Runs stages one after another, even after a failure, and adds up their results. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import {
  RESULTS_FOLDER,
  type TestResults,
  formatCounts,
  mergeResults,
  readAllResults,
} from './test-results.js';

export class Pipeline {
  readonly #root: string;
  readonly #nxFlags: readonly string[];
  readonly #stages: { name: string; seconds: number; results: TestResults }[] = [];

  constructor(root: string, nxFlags: readonly string[]) {
    this.#root = root;
    this.#nxFlags = nxFlags;
  }

  /** Runs a stage that counts as one test. */
  step(name: string, run: () => boolean): void {
    this.#stage(name, () =>
      run() ? { passed: 1, failed: [], skipped: [] } : { passed: 0, failed: [name], skipped: [] },
    );
  }

  /** Runs an Nx command that counts as one test. */
  nx(name: string, ...args: string[]): void {
    this.step(name, () => this.#runNx(args));
  }

  /** Runs a Jest target in all projects, and counts its tests. The stage fails if no test ran. */
  tests(name: string, target: 'test' | 'e2e'): void {
    this.#stage(name, () => {
      fs.rmSync(path.join(this.#root, RESULTS_FOLDER), { recursive: true, force: true });
      const ok = this.#runNx(['run-many', '-t', target]);
      const results = readAllResults(this.#root);
      if (results.failed.length === 0 && (!ok || results.passed === 0)) {
        results.failed.push(`${name}: ${ok ? 'no test ran' : 'Nx failed'}`);
      }
      return results;
    });
  }

  /** The stages of `npm test`. They are separate so that static checks cannot slow down timed tests. */
  checkAndTest(): void {
    this.nx('static checks and build', 'run-many', '-t', 'typecheck', 'lint', 'check', 'build');
    this.tests('unit tests', 'test');
  }

  /** Returns the summary, whose last line is `N passed, N failed, N skipped`, and the exit code. */
  finish(): { summary: string; exitCode: number } {
    const total = mergeResults(this.#stages.map(({ results }) => results));
    const lines = this.#stages.flatMap(({ name, seconds, results }) => [
      `${name} (${seconds} s): ${results.failed.length > 0 ? 'FAILED' : 'ok'}`,
      ...results.failed.map((test) => `  failed: ${test}`),
      ...results.skipped.map((test) => `  skipped: ${test}`),
    ]);
    const summary = ['', ...lines, '', formatCounts(total)].join('\n');
    return { summary, exitCode: total.failed.length > 0 ? 1 : 0 };
  }

  #stage(name: string, run: () => TestResults): void {
    process.stdout.write(`== ${name}\n`);
    const startMs = Date.now();
    const results = run();
    this.#stages.push({ name, seconds: Math.round((Date.now() - startMs) / 1000), results });
  }

  #runNx(args: string[]): boolean {
    const nx = path.join(this.#root, 'node_modules/.bin/nx');
    // By default Nx starts one process per plugin, which takes longer than the plugins themselves.
    const env = { ...process.env, NX_ISOLATE_PLUGINS: 'false' };
    const allArgs = [...args, '--output-style=static', ...this.#nxFlags];
    return spawnSync(nx, allArgs, { cwd: this.#root, env, stdio: ['ignore', 1, 2] }).status === 0;
  }
}

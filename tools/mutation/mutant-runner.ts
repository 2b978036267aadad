/**
 * Runs tests against mutants. A first run without a mutant records which tests reach which mutants. Each
 * mutant then gets only those tests, fastest first, until one fails. A hang or a crash counts as a failure.
 *
 * All mutants share one process, so a mutant could damage module-level state and fail the tests of later
 * ones. A failure therefore counts only if the test then passes without the mutant, or in a new process.
 */
import { type ChildProcess, fork } from 'node:child_process';
import * as path from 'node:path';
import type { Mutant } from './instrument.js';
import type { Request, Response } from './test-process.js';

interface Test {
  readonly file: string;
  readonly index: number;
  readonly name: string;
  readonly durationMs: number;
  readonly steps: number;
  readonly reached: ReadonlySet<string>;
}

const LOAD_TIMEOUT_MS = 120_000;
/** The assumed cost of a test before its first run. */
const UNMEASURED = { durationMs: 30_000, steps: 1e12 };

class TestProcess {
  readonly #child: ChildProcess;
  readonly #loaded = new Set<string>();
  isAlive = true;

  private constructor() {
    this.#child = fork(path.join(__dirname, 'test-process.ts'), {
      // Source maps would make every failed assertion slow.
      execArgv: ['--max-old-space-size=1024', '--require', path.join(__dirname, '../run.cjs')],
      // The score must not depend on the seed of the day.
      env: { ...process.env, SEED: '1', ALL: undefined },
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    });
  }

  static async start(sources: Record<string, string>): Promise<TestProcess> {
    const started = new TestProcess();
    await started.#send({ type: 'sources', sources }, LOAD_TIMEOUT_MS);
    return started;
  }

  load(file: string, mutant: string | null): Promise<Response> {
    this.#loaded.add(file);
    return this.#send({ type: 'load', file, mutant }, LOAD_TIMEOUT_MS);
  }

  async run(
    { file, index, durationMs, steps }: Omit<Test, 'name' | 'reached'>,
    mutant: string | null,
    mutantAtLoad: string | null = null,
  ): Promise<Response> {
    const loaded = this.#loaded.has(file) ? null : await this.load(file, mutantAtLoad);
    if (loaded?.error) return loaded;
    // Both limits are generous, so that neither a busy machine nor slower code counts as a hang.
    const stepsMax = 1_000_000 + 100 * steps;
    return this.#send({ type: 'run', file, index, mutant, stepsMax }, 10_000 + 10 * durationMs);
  }

  [Symbol.dispose](): void {
    this.isAlive = false;
    this.#child.kill('SIGKILL');
  }

  #send(request: Request, timeoutMs: number): Promise<Response> {
    return new Promise((resolve) => {
      const finish = (response: Response): void => {
        clearTimeout(timer);
        this.#child.off('message', finish).off('exit', onExit);
        resolve(response);
      };
      const fail = (error: string): void => {
        this[Symbol.dispose]();
        finish({ error, reached: [], steps: 0, names: [] });
      };
      const onExit = (): void => fail('the process exited');
      const timer = setTimeout(fail, timeoutMs, 'timeout');
      this.#child.on('message', finish).on('exit', onExit).send(request);
    });
  }
}

export class MutantRunner {
  readonly #sources: Record<string, string>;
  readonly #tests: Test[] = [];
  /** Mutants in code that runs while a module loads, such as the value of a constant. */
  readonly #reachedAtLoad = new Set<string>();
  #process: TestProcess | null = null;
  #lastKiller: Test | null = null;

  constructor(sources: Record<string, string>) {
    this.#sources = sources;
  }

  /** Runs all tests of the files without a mutant. Throws if one fails. */
  async recordCoverage(files: readonly string[]): Promise<void> {
    const shared = await this.#sharedProcess();
    for (const file of files) {
      const loaded = await shared.load(file, null);
      if (loaded.error !== null) throw new Error(`cannot load ${file}: ${loaded.error}`);
      for (const id of loaded.reached) this.#reachedAtLoad.add(id);
      for (const [index, name] of loaded.names.entries()) {
        const startMs = performance.now();
        const { error, reached, steps } = await shared.run({ file, index, ...UNMEASURED }, null);
        if (error !== null) throw new Error(`${file}: "${name}" fails without a mutant: ${error}`);
        const durationMs = performance.now() - startMs;
        this.#tests.push({ file, index, name, durationMs, steps, reached: new Set(reached) });
      }
    }
    this.#tests.sort((a, b) => a.durationMs - b.durationMs);
  }

  /** Returns the name of a test that fails with the mutant, or null if the mutant survives. */
  async findKiller({ id, file }: Pick<Mutant, 'id' | 'file'>): Promise<string | null> {
    const covering = this.#tests.filter(({ reached }) => reached.has(id));
    // Neighboring mutants often fail the same test.
    covering.sort((a, b) => Number(b === this.#lastKiller) - Number(a === this.#lastKiller));
    for (const test of covering) {
      const killer = await this.#runShared(test, id);
      if (killer === null) continue;
      this.#lastKiller = test;
      return killer;
    }
    if (!this.#reachedAtLoad.has(id)) return null;
    // The source's own test file is the cheapest to load.
    const isOwn = (test: Test): number => Number(test.file.includes(file.replace(/ts$/, '')));
    const tests = [...this.#tests].sort((a, b) => isOwn(b) - isOwn(a));
    return this.#findKillerInNewProcess(id, tests);
  }

  [Symbol.dispose](): void {
    this.#process?.[Symbol.dispose]();
  }

  async #runShared(test: Test, id: string): Promise<string | null> {
    const shared = await this.#sharedProcess();
    const { error } = await shared.run(test, id);
    if (error === null) return null;
    if (!shared.isAlive) return `${test.name} (${error})`;
    if ((await shared.run(test, null)).error === null) return test.name;
    shared[Symbol.dispose]();
    return this.#findKillerInNewProcess(id, [test]);
  }

  async #findKillerInNewProcess(id: string, tests: readonly Test[]): Promise<string | null> {
    using isolated = await TestProcess.start(this.#sources);
    for (const test of tests) {
      const { error } = await isolated.run(test, id, id);
      if (error !== null) return isolated.isAlive ? test.name : `${test.name} (${error})`;
    }
    return null;
  }

  async #sharedProcess(): Promise<TestProcess> {
    if (!this.#process?.isAlive) this.#process = await TestProcess.start(this.#sources);
    return this.#process;
  }
}

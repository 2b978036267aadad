/**
 * Runs tests in the worker's own context instead of a sandbox, so that `test-runner.ts` can share loaded
 * modules among test files. It restores what a file may change, and gives each file a temporary
 * directory, which is deleted together with everything that tests and child processes leave in it.
 */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import type { JestEnvironment, JestEnvironmentConfig } from '@jest/environment';
import { ModernFakeTimers } from '@jest/fake-timers';
import { ModuleMocker } from 'jest-mock';
import { instrumentSources } from './coverage.js';

// Node.js parses this file at startup, which can double the cost of every process that a test starts.
// Only tests that install packages need it, and they read the renamed variable.
if (process.env['NODE_EXTRA_CA_CERTS'] !== undefined) {
  process.env['HOST_EXTRA_CA_CERTS'] = process.env['NODE_EXTRA_CA_CERTS'];
  delete process.env['NODE_EXTRA_CA_CERTS'];
}

/** Returns a function that restores the current values of the properties. */
function save<T extends object>(object: T, ...keys: (keyof T)[]): () => void {
  const values = Object.fromEntries(keys.map((key) => [key, object[key]]));
  return () => void Object.assign(object, values);
}

export class SharedEnvironment implements JestEnvironment {
  readonly global = globalThis as unknown as JestEnvironment['global'];
  readonly moduleMocker = new ModuleMocker(globalThis);
  readonly fakeTimers = null;
  readonly fakeTimersModern: ModernFakeTimers;
  readonly #directory = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-'));
  readonly #workingDirectory = process.cwd();
  readonly #variables = { ...process.env };
  readonly #restoreStackTraces = save(Error, 'prepareStackTrace', 'stackTraceLimit');
  readonly #restore = [save(globalThis, 'console'), save(process, 'exit', 'exitCode')];

  constructor({ globalConfig, projectConfig }: JestEnvironmentConfig) {
    if (globalConfig.collectCoverage) instrumentSources();
    this.fakeTimersModern = new ModernFakeTimers({ config: projectConfig, global: globalThis });
  }

  getVmContext(): null {
    return null;
  }

  async setup(): Promise<void> {
    // Jest replaces the formatter of stack traces with one that knows only the modules that Jest loaded.
    // It also raises their length, which slows down every `expect`.
    this.#restoreStackTraces();
    for (const name of ['TMPDIR', 'TEMP']) process.env[name] = this.#directory;
    // Some tests start processes as another user.
    fs.chmodSync(this.#directory, 0o755);
  }

  async teardown(): Promise<void> {
    this.fakeTimersModern.dispose();
    this.moduleMocker.restoreAllMocks();
    for (const restore of this.#restore) restore();
    for (const name of Object.keys(process.env)) {
      if (!(name in this.#variables)) delete process.env[name];
    }
    Object.assign(process.env, this.#variables);
    process.chdir(this.#workingDirectory);
    fs.rmSync(this.#directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

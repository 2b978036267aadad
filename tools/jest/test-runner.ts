/**
 * Runs a test file with Jest's own framework, but loads modules with Node.js instead of Jest's registry.
 * A worker then loads and optimizes each package once, not once for every test file. In exchange,
 * `jest.mock` does not exist, and a test must restore any module-level state that it changes.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type Runtime from 'jest-runtime';
import { takeCoverage } from './coverage.js';

type TestRunner = (
  globalConfig: object,
  config: object,
  environment: object,
  runtime: Runtime,
  ...rest: [testPath: string, sendMessage?: unknown]
) => Promise<object>;

const runCircus = (require('jest-circus/runner') as { default: TestRunner }).default;

/** Matches the members of `jest` that depend on Jest's module registry. */
const REGISTRY_FUNCTION = /mock$|Modules|^require|FromModule/i;

function loadAgain(file: string): unknown {
  delete require.cache[file];
  return require(file);
}

/**
 * Each copy of the framework stores its tests in a global variable, and enables an `AsyncLocalStorage`.
 * Node.js 20 and 22 update every enabled storage for every promise, so each file would slow down all
 * later files. Returns a function that releases both.
 */
function trackFramework(): () => void {
  const { prototype } = AsyncLocalStorage;
  const { run } = prototype;
  const storages = new Set<AsyncLocalStorage<unknown>>();
  prototype.run = function (this: AsyncLocalStorage<unknown>, ...args: Parameters<typeof run>) {
    storages.add(this);
    return run.apply(this, args);
  } as typeof run;
  return () => {
    prototype.run = run;
    for (const storage of storages) storage.disable();
    for (const key of Object.getOwnPropertySymbols(globalThis)) {
      if (key.description === 'JEST_STATE_SYMBOL') Reflect.deleteProperty(globalThis, key);
    }
  };
}

export const runTestFile: TestRunner = (globalConfig, config, environment, runtime, ...rest) => {
  const [testPath] = rest;
  const overrides: Partial<Runtime> = {
    // The framework keeps a file's tests and event handlers in module-level and global variables.
    requireInternalModule: ((file: string) => {
      Reflect.deleteProperty(globalThis, Symbol.for('EVENT_HANDLERS'));
      Reflect.deleteProperty(globalThis, Symbol.for('TEST_TIMEOUT_SYMBOL'));
      return loadAgain(file);
    }) as Runtime['requireInternalModule'],
    // Setup files run once for each worker.
    requireModule: ((file: string) => {
      if (file !== testPath) return require(file);
      const { jest } = runtime.requireModuleOrMock<{ jest: object }>(file, '@jest/globals');
      const usable = Object.entries(jest).filter(([name]) => !REGISTRY_FUNCTION.test(name));
      Object.assign(globalThis, { jest: Object.fromEntries(usable) });
      return loadAgain(file);
    }) as Runtime['requireModule'],
    getAllCoverageInfoCopy: takeCoverage as Runtime['getAllCoverageInfoCopy'],
    unstable_shouldLoadAsEsm: () => false,
  };
  Object.assign(runtime, overrides);
  const release = trackFramework();
  return runCircus(globalConfig, config, environment, runtime, ...rest).finally(release);
};

/**
 * Loads a Jest test file into a list of functions, so that any test can run alone and repeatedly. Jest
 * itself loads the file again for each run, which takes far longer than a typical test. Assertions, tables
 * and spies are Jest's own. A test that uses another part of Jest fails, also without a mutant.
 */
import * as path from 'node:path';
import { expect } from 'expect';
import { bind } from 'jest-each';
import { ModuleMocker } from 'jest-mock';

type Body = () => unknown;
type Declare = (name: string, body: Body) => void;

export interface CollectedTest {
  readonly name: string;
  run(): Promise<void>;
}

interface Suite {
  readonly name: string;
  readonly before: Body[];
  readonly after: Body[];
}

const mocker = new ModuleMocker(globalThis);

function withVariants(declare: Declare): Declare {
  const each = (target: Declare): unknown => bind(target as Parameters<typeof bind>[0], false);
  const skip: Declare = () => {};
  return Object.assign(declare, {
    each: each(declare),
    skip: Object.assign(skip, { each: each(skip) }),
  });
}

async function runTest(suites: readonly Suite[], body: Body): Promise<void> {
  try {
    for (const hook of suites.flatMap(({ before }) => before)) await hook();
    await body();
  } finally {
    for (const hook of suites.flatMap(({ after }) => after).reverse()) await hook();
    mocker.restoreAllMocks();
  }
}

/** A file with `beforeAll` counts as one test, and is loaded again for each run, to reset its state. */
export function collectTests(file: string): CollectedTest[] {
  const loaded = load(file);
  if (loaded.setUps.length === 0) return loaded.tests;
  const run = async (): Promise<void> => {
    const { setUps, tests } = load(file);
    for (const setUp of setUps) await setUp();
    for (const test of tests) await test.run();
  };
  return [{ name: path.basename(file), run }];
}

function load(file: string): { setUps: Body[]; tests: CollectedTest[] } {
  const setUps: Body[] = [];
  const tests: CollectedTest[] = [];
  let open: Suite[] = [{ name: '', before: [], after: [] }];
  const test = withVariants((title, body) => {
    const suites = open;
    const name = [...suites.map((suite) => suite.name), title].join(' ').trim();
    tests.push({ name, run: () => runTest(suites, body) });
  });
  Object.assign(globalThis, {
    expect,
    test,
    it: test,
    describe: withVariants((name, body) => {
      open = [...open, { name, before: [], after: [] }];
      body();
      open = open.slice(0, -1);
    }),
    beforeAll: (hook: Body) => setUps.push(hook),
    beforeEach: (hook: Body) => open.at(-1)!.before.push(hook),
    afterEach: (hook: Body) => open.at(-1)!.after.push(hook),
    jest: mocker,
  });
  require('../jest/byte-equality.js');
  delete require.cache[file];
  require(file);
  return { setUps, tests };
}

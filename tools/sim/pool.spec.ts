import { TestWorkspace } from '../testing/workspace.js';
import { type Job, runSeeds } from './pool.js';

afterEach(() => jest.useRealTimers());

/** Seed 2 never ends. Returns each seed with its exit code. */
async function search(job: Partial<Job>): Promise<string> {
  const workspace = new TestWorkspace();
  workspace.write(
    'simulator.cjs',
    `exports.drawScenario = (seed) => seed;
    exports.runScenario = (seed) => { while (seed === 2); return { exitCode: 0, coverage: {} }; };`,
  );
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
  const results: string[] = [];
  const bundle = `${workspace.root}/simulator.cjs`;
  await runSeeds(
    { bundle, from: 1, seeds: 3, workers: 1, options: {}, ...job },
    (seed, outcome) => {
      results.push(`${seed}:${outcome?.exitCode ?? 'hang'}`);
      if (seed === 1) setImmediate(() => jest.runOnlyPendingTimers());
    },
  );
  return results.join(' ');
}

test.each([
  [{}, '1:0 2:hang 3:0'],
  [{ bail: true }, '1:0 2:hang'],
  [{ budgetMs: 1_000 }, '1:0 2:hang'],
])(
  'a search with %j runs %s',
  async (job, expected) => {
    expect(await search(job)).toBe(expected);
  },
  60_000,
);

import { findMutant } from '../mutants/index.js';
import { loadExplorer } from './load.js';
import { SCENARIOS } from './scenarios.js';

let explore: Awaited<ReturnType<typeof loadExplorer>>;
beforeAll(async () => {
  explore = await loadExplorer();
});

describe.each(SCENARIOS)('$name', (scenario) => {
  test('no reachable state violates an invariant', () => {
    expect(explore(scenario, scenario.events)).toMatchObject({ failure: null, trace: [] });
  });

  test.each(Object.entries(scenario.mutants))('mutant %s violates "%s"', async (id, invariant) => {
    const exploreMutant = await loadExplorer(findMutant(id));
    const { failure, trace } = exploreMutant(scenario, scenario.events);
    expect(failure).toContain(invariant);
    expect(trace).not.toEqual([]);
  });

  test('an incomplete search fails', () => {
    expect(explore(scenario, scenario.events, 10).failure).toContain('incomplete after 10 states');
  });
});

/** The guarantees of the client port in the simulator. `SEED` selects the first history, and `ALL=1` runs 50. */
import { testSeed } from '@conclave/testkit';
import { isExhaustive } from '@conclave/testkit/exhaustive';
import { Simulation } from '../../../client/sdk/src/testing/simulation.js';
import { abandon } from './testing/contract/jobs.js';
import { runContract } from './testing/contract/run-contract.js';
import { SimulatedSite } from './testing/contract/simulated-site.js';

const SEEDS = Array.from({ length: isExhaustive ? 50 : 2 }, (_, i) => testSeed(process.env) + i);

let simulation: Simulation;
afterEach(() => simulation.close());

test.each(SEEDS)(
  'every response is true, with seed %d',
  async (seed) => {
    simulation = await Simulation.start(seed);
    const run = runContract(new SimulatedSite(simulation), seed, {
      rounds: 2,
      extraJobs: [abandon],
    });
    const { violations, seen } = await simulation.settle(run, 900_000);
    expect(violations.slice(0, 20)).toEqual([]);
    expect([...seen]).toEqual(
      expect.arrayContaining(['0', '201', '412', '429', '507', 'fenced', 'lock-lost', 'level']),
    );
    expect([...seen]).toEqual(
      expect.arrayContaining([
        '423',
        'app/queue',
        'app/queue/nested',
        'app/queue/key',
        'transfer 204',
        'transfer 412',
      ]),
    );
  },
  300_000,
);

/**
 * Checks that a seed gives the same trace hash with another number of workers, without the JIT compiler,
 * and on another Node.js version.
 *
 *     npm run sim:determinism -- [--from 1] [--seeds 20] [--other-node PROGRAM]
 */
import { parseArgs } from 'node:util';
import { bundleSimulator } from './build.js';
import { type Job, runSeeds } from './pool.js';

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '20' },
    'other-node': { type: 'string' },
  },
});

async function checkLevel(level: string, seedsWithoutJit: number): Promise<void> {
  using bundle = await bundleSimulator(level);
  const job = {
    bundle: bundle.file,
    from: Number(values.from),
    seeds: Number(values.seeds),
    workers: 2,
    options: {},
  };
  const node = values['other-node'];
  const variants: Record<string, Partial<Job>> = {
    '3 workers': { workers: 3 },
    '--jitless': { seeds: seedsWithoutJit, nodeArguments: ['--jitless'] },
    ...(node !== undefined && { [node]: { node } }),
  };
  const expected = new Map<number, string | undefined>();
  await runSeeds(job, (seed, outcome) => expected.set(seed, outcome?.hash));
  for (const [name, variant] of Object.entries(variants)) {
    const different: number[] = [];
    await runSeeds({ ...job, ...variant }, (seed, outcome) => {
      if (outcome === null || outcome.hash !== expected.get(seed)) different.push(seed);
    });
    const result = different.length === 0 ? 'same hashes' : `seeds ${different.join(', ')} DIFFER`;
    console.log(`level ${level}, ${name}: ${result}`);
    if (different.length > 0) process.exitCode = 1;
  }
}

void checkLevel('1', 5).then(() => checkLevel('2', 1));

/**
 * Checks that a seed gives the same trace hash with another number of workers, without the JIT compiler,
 * and on another Node.js version.
 */
import { type Options, defineCommand, exitAfter } from '../command.js';
import { bundleSimulator } from './build.js';
import { type Job, runSeeds } from './pool.js';

const FLAGS = {
  from: [1, 'First seed'],
  seeds: [20, 'Number of seeds'],
  otherNode: ['', 'Another Node.js program to compare with'],
  quick: [false, 'Run fewer and shorter scenarios, and run level 2 only with the JIT compiler'],
} as const;

async function checkLevel(
  level: string,
  seedsWithoutJit: number,
  { from, seeds, otherNode: node, quick }: Options<typeof FLAGS>,
): Promise<void> {
  using bundle = await bundleSimulator(level);
  const job = {
    bundle: bundle.file,
    from,
    seeds,
    workers: quick ? 1 : 2,
    options: quick ? { durationMsMax: 5_000 } : {},
  };
  const variants: Record<string, Partial<Job>> = {
    'more workers': { workers: job.workers + 1 },
    ...(seedsWithoutJit > 0 && {
      '--jitless': { seeds: seedsWithoutJit, nodeArguments: ['--jitless'] },
    }),
    ...(node !== '' && { [node]: { node } }),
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

const command = defineCommand('Check that simulations are repeatable', FLAGS, async (options) => {
  const { quick, seeds } = options;
  await checkLevel('1', quick ? 1 : 5, { ...options, seeds: quick ? 10 : seeds });
  await checkLevel('2', quick ? 0 : 1, { ...options, seeds: quick ? 2 : seeds });
});
exitAfter(command.run('npm run sim:determinism --', process.argv.slice(2)));

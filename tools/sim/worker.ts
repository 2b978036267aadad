/** A worker process of `pool.ts`. It responds to each seed with its outcome. */
import type { Outcome, Simulator } from './build.js';

const simulator = require(process.argv[2] as string) as Simulator;

/** Makes the system clock, timers and Math.random throw while `task` runs. */
function withoutSystemInputs(task: () => Outcome): Outcome {
  const [random, now, timeout] = [Math.random, Date.now, setTimeout];
  const reject = (): never => {
    throw new Error('a simulated run used the system clock or random source');
  };
  Math.random = Date.now = reject;
  Object.assign(globalThis, { setTimeout: reject });
  try {
    return task();
  } finally {
    [Math.random, Date.now, globalThis.setTimeout] = [random, now, timeout];
  }
}

process.on('message', ({ seed, options }: { seed: number; options: object }) => {
  const outcome = withoutSystemInputs(() =>
    simulator.runScenario(simulator.drawScenario(seed, options)),
  );
  process.send?.({ ...outcome, coverage: { counts: outcome.coverage.counts } });
});

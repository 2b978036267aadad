// Runs the seeds of one bundle. Receives {from, to, step, options} over IPC, and sends one outcome
// per seed and then {done}.
import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);
const simulator = require(process.argv[2]);
let stopped = false;

/** Makes the system clock, timers and Math.random throw while `task` runs. */
export function withoutSystemInputs(task) {
  const { random } = Math;
  const { now } = Date;
  const timeout = globalThis.setTimeout;
  const reject = () => {
    throw new Error('a simulated run used the system clock or random source');
  };
  Math.random = reject;
  Date.now = reject;
  globalThis.setTimeout = reject;
  try {
    return task();
  } finally {
    Math.random = random;
    Date.now = now;
    globalThis.setTimeout = timeout;
  }
}

function run(seed, options) {
  const { runScenario, drawScenario } = simulator;
  const outcome = withoutSystemInputs(() => runScenario(drawScenario(seed, options)));
  const { exitCode, rule, message, events, virtualUs, hash, commits, reads, elections } = outcome;
  const coverage = [...outcome.coverage.counts];
  return {
    seed,
    exitCode,
    rule,
    message,
    events,
    virtualUs,
    hash,
    commits,
    reads,
    elections,
    coverage,
  };
}

process.on('message', (job) => {
  if (job.stop) stopped = true;
  else void work(job);
});

async function work({ from, to, step = 1, options }) {
  for (let seed = from; seed < to && !stopped; seed += step) {
    process.send(run(seed, options));
    // Yield so that a stop message can arrive.
    await new Promise((resolve) => setImmediate(resolve));
  }
  process.send({ done: true });
}

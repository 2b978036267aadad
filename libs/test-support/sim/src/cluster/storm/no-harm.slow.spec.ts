/** Compares members and gateways with unprotected and fresh ones, under generated loads. */
import { RequestScheduler } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { exhaustiveOnly, sampledEach } from '@conclave/testkit/exhaustive';
import { checkHarm, checkIdleRejections, checkRecovery } from './load-checks.js';
import { LoadRun } from './load-run.js';
import { drawArrivals, drawLoadScenario } from './load-scenario.js';

/** Each type of server, a storm, an outage, slow links and slow readers. */
const SAMPLE = [13, 22, 30, 109, 212, 552, 2463];
const EXHAUSTIVE_SEEDS = 60;

/** These are expected to fail, unless `SEED` selects one. */
const KNOWN_FAILURES: readonly { readonly cause: string; readonly seeds: readonly number[] }[] = [
  { cause: 'a gateway keeps rejecting after a slow link', seeds: [109, 2463] },
  {
    cause: 'slow readers fill the window of an idle server',
    seeds: [1, 2, 4, 8, 9, 11, 14, 18, 19, 33, 40, 46, 50, 55, 212, 552],
  },
  { cause: 'an idle server rejects requests during a slow link', seeds: [31, 49, 58, 59] },
];

/** Within `run`, every server starts each request at once. */
function unprotected<Result>(run: () => Result): Result {
  const { prototype } = RequestScheduler;
  jest.spyOn(prototype, 'sheds').mockReturnValue(false);
  jest
    .spyOn(prototype, 'submit')
    .mockImplementation((request, runner, _timeoutMs, nowMs) => runner.start(request, nowMs));
  try {
    return run();
  } finally {
    jest.restoreAllMocks();
  }
}

function checkSeed(seed: number): void {
  const scenario = drawLoadScenario(seed);
  const arrivals = drawArrivals(scenario);
  const run = new LoadRun(scenario, arrivals);
  const reference = unprotected(() => new LoadRun(scenario, arrivals));
  const violations = [
    ...checkIdleRejections(run),
    ...checkHarm(scenario, run, reference),
    ...checkRecovery(scenario, arrivals, run),
  ];
  if (violations.length > 0)
    throw new Error([`SEED=${seed}`, JSON.stringify(scenario), ...violations].join('\n'));
}

const firstSeed = testSeed(process.env);

const isSelected = process.env['SEED'] !== undefined;
const range = Array.from({ length: EXHAUSTIVE_SEEDS }, (_, i) => firstSeed + i);
const mustPass = (seed: number) => !KNOWN_FAILURES.some(({ seeds }) => seeds.includes(seed));

sampledEach(
  test,
  isSelected ? [firstSeed] : SAMPLE.filter(mustPass),
  isSelected ? [] : range.filter((seed) => mustPass(seed) && !SAMPLE.includes(seed)),
)('SEED=%d: protection does no harm, and a disturbance has no lasting effect', checkSeed);

for (const { cause, seeds } of isSelected ? [] : KNOWN_FAILURES) {
  for (const seed of seeds) {
    const runner = SAMPLE.includes(seed) ? test : exhaustiveOnly(test);
    runner.failing(`SEED=${seed}: expected failure: ${cause}`, () => checkSeed(seed));
  }
}

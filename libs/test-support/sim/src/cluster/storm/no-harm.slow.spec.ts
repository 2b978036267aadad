/** Compares members and gateways with unprotected and fresh ones, under generated loads. */
import { InputScheduler, RequestScheduler } from '@conclave/overload';
import { testSeed } from '@conclave/testkit';
import { exhaustiveOnly, sampledEach } from '@conclave/testkit/exhaustive';
import { checkHarm, checkIdleRejections, checkRecovery } from './load-checks.js';
import { LoadRun } from './load-run.js';
import { drawArrivals, drawLoadScenario } from './load-scenario.js';

/**
 * Each type of server, a storm and an outage; abandoned writes in 54 and 59, slow links in 109 and 2463, and
 * slow readers in 212 and 552.
 */
const SAMPLE = [13, 22, 30, 54, 59, 109, 212, 552, 2463];
const EXHAUSTIVE_SEEDS = 60;

const RETRIES =
  'retries keep the arrivals above half the capacity for longer than the recovery time';
const SLOW_READERS = `${RETRIES}, and slow readers of large lists hold the window for a second`;
const KNOWN_FAILURES = new Map([
  [4, SLOW_READERS],
  [8, RETRIES],
  [14, SLOW_READERS],
  [19, SLOW_READERS],
  [20, RETRIES],
  [31, 'a burst of rejections is shorter than a sample of the utilization'],
  [34, RETRIES],
  [50, RETRIES],
]);

/** Within `run`, every server starts each request at once. */
function unprotected<Result>(run: () => Result): Result {
  jest.spyOn(InputScheduler.prototype, 'submit').mockImplementation((_address, _kind, task) => {
    task.run();
    return false;
  });
  jest
    .spyOn(RequestScheduler.prototype, 'submit')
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

sampledEach(
  test,
  isSelected ? [firstSeed] : SAMPLE,
  isSelected ? [] : range.filter((seed) => !SAMPLE.includes(seed) && !KNOWN_FAILURES.has(seed)),
)('SEED=%d: protection does no harm, and a disturbance has no lasting effect', checkSeed);

exhaustiveOnly(test).failing.each([...KNOWN_FAILURES])('SEED=%d is known to fail: %s', (seed) =>
  checkSeed(seed),
);

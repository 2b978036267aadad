import { GATEWAY, OURS, type Point, type Results } from '../results.js';
import { RECOVERY_ROWS, RECOVERY_SCENARIOS, REPORT_ROWS, REPORT_SCENARIOS } from './scenarios.js';
import { PEER, baselineOf } from './stage.js';
import { REPORT, baselineTable } from './tables.js';

const ETCD = 'etcd 3.10.0';
const rates = (...all: number[]) => all.map((perSecond) => ({ perSecond }));
const resultsOf = (scenario: string, runs: Point['runs']): Results => ({
  machine: { cpus: 2, model: 'EPYC', memoryGib: 24, node: '20.1.0', conclave: '0.1.0' },
  scenarios: { [scenario]: [{ x: null, runs }] },
});

test.each([
  [[300, 100, 200], '200/s | 50/s | 3.00 (2.00 to 4.00) | Conclave'],
  [[80, 40, 45], '45/s | 50/s | 0.80 (0.80 to 0.90) | **etcd**'],
  [[90, 60, 60], '60/s | 50/s | 1.20 (0.90 to 1.20) | within noise'],
])('compares %j with the newest etcd by paired runs', (ours, cells) => {
  const runs = { [OURS]: rates(...ours), 'etcd 3.4.23': rates(9), [ETCD]: rates(100, 50, 50) };
  const { lines } = REPORT.sections(resultsOf('put-100', runs))[0]!;
  expect(lines.at(-1)).toBe(`| Put throughput, 100 clients | ${cells} |`);
});

test('compares with a baseline build so that a higher ratio is better for rates and costs', () => {
  const runs = {
    [OURS]: [{ perSecond: 9_000, cpu: 2 }],
    [baselineOf(OURS)]: [{ perSecond: 10_000, cpu: 1 }],
    [GATEWAY]: [{ memberCpu: 0.5 }],
    [baselineOf(GATEWAY)]: [{ memberCpu: 1 }],
  };
  expect(baselineTable(resultsOf('get-1000', runs), REPORT_ROWS).slice(2)).toEqual([
    '| Get throughput, 1,000 clients | 9,000/s | 10,000/s | 0.90 |',
    '| ... CPU per 100,000 requests | 2.00 s | 1.00 s | 0.50 |',
    '| Member CPU per 100,000 gateway gets | 0.50 s | 1.00 s | 2.00 |',
  ]);
});

test('every row has a scenario that measures its system', () => {
  const scenarios = { ...REPORT_SCENARIOS, ...RECOVERY_SCENARIOS };
  for (const { scenario, system } of [...REPORT_ROWS, ...RECOVERY_ROWS]) {
    expect(scenarios[scenario]!.systems ?? [OURS, PEER]).toContain(system);
  }
});

import { GATEWAY, OURS, type Point, type Results } from '../results.js';
import { FEATURE_ROWS, FEATURE_SCENARIOS, REPORT_ROWS, REPORT_SCENARIOS } from './scenarios.js';
import { AUTHENTICATED, PEER, baselineOf } from './stage.js';
import { FEATURES, REPORT, baselineTable } from './tables.js';

const ETCD = 'etcd 3.10.0';
const rates = (...all: number[]) => all.map((perSecond) => ({ perSecond }));
const resultsOf = (scenario: string, runs: Point['runs']): Results => ({
  machine: { cpus: 2, model: 'EPYC', memoryGib: 24, node: '20.1.0' },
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

test.each([
  [
    resultsOf('overhead', { [OURS]: rates(100), [AUTHENTICATED]: rates(80) }),
    '| Put throughput with authentication | 80/s | Conclave without it: 100/s | 0.80 |',
  ],
  [
    resultsOf('sdk-100', { [ETCD]: [{ perSecond: 900, etcd3PerSecond: 300 }] }),
    `| ${ETCD} | 100 | 900/s | 300/s | 3.00 |`,
  ],
])('a feature replaces only its own table', (results, line) => {
  expect(FEATURES.sections(results).map(({ lines }) => lines.at(-1))).toEqual([line]);
});

test('every row has a scenario that measures its system', () => {
  const scenarios = { ...REPORT_SCENARIOS, ...FEATURE_SCENARIOS };
  for (const { scenario, system } of [REPORT_ROWS, ...Object.values(FEATURE_ROWS)].flat()) {
    expect(scenarios[scenario]!.systems ?? [OURS, PEER]).toContain(system);
  }
});

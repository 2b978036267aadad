import type { Figures } from '../results.js';
import { table } from './report.js';

const run = (figures: Figures): Figures => ({
  ...{ writes: 0, reads: 0, locks: 0, watches: 0, lost: 0, duplicated: 0, acknowledged: 100 },
  ...{ slowestMs: 50, ...figures },
});

test('the table has a row for each client and system, and hides no single failure', () => {
  const sdk = { Conclave: [run({}), run({}), run({ locks: 1, slowestMs: 90 })] };
  const go = { 'etcd 3.7.0': [run({ writes: 3, lost: 1 })] };
  const scenarios = {
    'kill-gateway.go': [{ x: null, runs: go }],
    'kill-gateway.sdk': [{ x: null, runs: sdk }],
  };
  expect(table({ scenarios }).slice(2)).toEqual([
    '| A gateway is killed | SDK | Conclave | 3 | 0 | 0 | 0 / 1 | 0 | 50 / 90 | 0 of 300 |',
    '|  | Go | etcd 3.7.0 | 1 | 3 / 3 | 0 | 0 | 0 | 50 / 50 | 1 of 100 |',
  ]);
});

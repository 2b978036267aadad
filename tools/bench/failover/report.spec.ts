import type { Figures } from '../results.js';
import { table } from './report.js';

const loss = (figures: Figures): Figures => ({
  ...{ writes: 0, reads: 0, renewals: 0, watches: 0, lost: 0, duplicated: 0, acknowledged: 100 },
  ...{ slowestMs: 50, slowestSuccessMs: 50, ...figures },
});

test('the table shows the median and the maximum per loss, and hides no single failure', () => {
  const runs = {
    'etcd 3.7.0': [loss({ writes: 107, reads: 2, slowestMs: 7_001 })],
    Conclave: [loss({}), loss({ watches: 1, slowestMs: 90 }), loss({ duplicated: 1 })],
  };
  expect(table({ scenarios: { sigkill: [{ x: null, runs }] } }).slice(2)).toEqual([
    '| SIGKILL | Conclave | 3 | 0 | 0 | 0 / 1 | 50 / 90 | 50 / 50 | 1 of 300 |',
    '|  | etcd 3.7.0 | 1 | 107 / 107 | 2 / 2 | 0 | 7,001 / 7,001 | 50 / 50 | 0 of 100 |',
  ]);
});

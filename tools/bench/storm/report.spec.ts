import { readResults } from '../results.js';
import { STORM, tables } from './report.js';

const normal = { capacity: 100, offered: 200, served: 90, recoverySeconds: 0, invalid: 0 };
const late = { capacity: 100, offered: 1000, served: 5, invalid: 1, 'errors.Unavailable': 1200 };
const scenarios = {
  'lists.gateway.culprit': [
    { x: 2, runs: { Conclave: [normal] } },
    { x: 10, runs: { Conclave: [late] } },
  ],
};

test('the table marks an invalid step and a missing recovery', () => {
  expect(tables({ scenarios }).slice(-2)).toEqual([
    '| Conclave | 2x | 100 | 200 | 90 |  |  |  |  |  | 0.0 |  |  |',
    '| Conclave | 10x (invalid) | 100 | 1,000 | 5 |  |  |  |  |  | not recovered |  | Unavailable: 1,200 |',
  ]);
});

test('the chart omits an invalid step', () => {
  const svg = STORM.plots!({ ...readResults(''), scenarios })['storm.svg'];
  expect(svg).toMatch(/<polyline [^>]*points="[\d.]+,[\d.]+"/);
});

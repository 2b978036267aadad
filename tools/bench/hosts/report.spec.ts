import { table } from './report.js';
import { checkLimit } from './rig-check.js';

test('the table has only measured scenarios, and hides no round with failures', () => {
  const run = (putP99: number, failed = 0) => ({ putP50: 8, putP99, failed });
  const runs = {
    Conclave: [run(100), run(900, 7), run(400)],
    'etcd 3.7.0': [run(200), run(300), run(200)],
  };
  expect(table({ scenarios: { 'slow-disk': [{ x: null, runs }] } }).slice(2)).toEqual([
    '| Disk of 5 MB/s | Put of 20 KB, p50 (ms) | 8.00 | 8.00 | 4 | 1.00 |',
    '|  | Put of 20 KB, p99 (ms) | 400 | 200 | 4 | 2.00 (0.50 to 3.00) |',
    '|  | Failed puts | 0 (0 to 7) | 0 | 0 |  |',
  ]);
});

test.each([19.9, NaN])('a result of %d is rejected if the physical limit is 20', (value) => {
  expect(() => checkLimit('a put', value, 20)).toThrow('below the limit of 20');
});

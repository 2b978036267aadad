import type { Figures } from '../results.js';
import { table } from './report.js';
import { recoverySeconds } from './trial.js';

const completed = (p99Ms: number): Figures => ({
  errors: 0,
  lostLeases: 0,
  elections: 0,
  longestMs: 90,
  memoryMib: 200,
  p99Ms,
  p99Ratio: p99Ms / 10,
  mbPerSecond: 300,
});

test('the table shows the range of the completed rounds, and counts the others', () => {
  const runs = {
    Conclave: [completed(20), completed(30), completed(25)],
    'etcd 3.7.0': [{ outOfMemory: 1 }, completed(50)],
  };
  const lines = table({ scenarios: { listers: [{ x: 1, members: 3, runs }] } });
  expect(lines.slice(2)).toEqual([
    '| 100 listers of 40 MB | Conclave | 0 | 0 | 0 | 25.0 (20.0 to 30.0) | 2.50 (2.00 to 3.00) | 90 | 200 | 300 MB/s |',
    '|  | etcd 3.7.0 | 0 | 0 | 0 | 50.0 | 5.00 | 90 | 200 | 300 MB/s; exceeded 6 GiB in 1 of 2 rounds |',
  ]);
});

test('recovery starts with the first 3 seconds in which p99 is within twice the quiet value', () => {
  const writes = (seconds: number, ms: number) => Array<number>(500 * seconds).fill(ms);
  const flapping = [...writes(2, 200), ...writes(2, 5), ...writes(1, 200)];
  expect(recoverySeconds([...flapping, ...writes(3, 9)], 5)).toBe(5);
  expect(recoverySeconds([...flapping, ...writes(3, 11)], 5)).toBeNull();
});

import { NO_PROBE } from '@conclave/base';
import { GrowthReport } from './token-size.js';

const FOUR = ['a', 'b', 'c', 'd'];

test.each([
  ['above the size', { size: 3 }, { growTo: 0 }, 1],
  ['of the size', { size: 4 }, { growTo: 3 }, 0],
  ['within --grow-to', { size: 3 }, { growTo: 4 }, 0],
  ['with a fixed size', { size: 3, isFixed: true }, { growTo: 0 }, 0],
  ['without --auto-join', { size: 3 }, null, 0],
])('the report for a cluster %s', (_name, token, autoJoin, excess) => {
  const [log, gauge] = [jest.fn(), jest.fn()];
  const report = new GrowthReport({ autoJoin }, { ...NO_PROBE, log, gauge });
  report.observe(token);
  report.update(FOUR);
  report.update(FOUR);
  expect(log).toHaveBeenCalledTimes(excess);
  expect(gauge).toHaveBeenLastCalledWith(expect.any(String), excess);
  report.update(FOUR.slice(1));
  expect(gauge).toHaveBeenLastCalledWith(expect.any(String), 0);
});

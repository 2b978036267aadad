import { lossOf } from './backup-cluster.js';
import { WITHOUT_BACKUP, WITH_BACKUP, table } from './main.js';

test('the table shows the median and range of the ratios of paired rounds', () => {
  const rounds = (requestsPerSecond: number, ...rates: number[]) =>
    rates.map((perSecond) => ({ perSecond, p99Ms: 50, steadyP99Ms: 5, requestsPerSecond }));
  const runs = {
    [WITH_BACKUP]: rounds(2, 90, 190, 400),
    [WITHOUT_BACKUP]: rounds(0, 100, 200, 400),
  };
  const lines = table({ scenarios: { writes: [{ x: 3, store: 'file', runs }] } });
  expect([lines[2], lines[5]]).toEqual([
    '| Puts per second, 1,000 clients | 3 members, file | 200 (100 to 400) | 190 (90 to 400) | 0.95 (0.90 to 1.00) |',
    '| Requests per second to the store | 3 members, file |  | 2.00 |  |',
  ]);
});

test('the loss window starts at the first acknowledged write that was not restored', () => {
  const acknowledged = [5, 7, 6, 8].map((revision, i) => ({ revision, atMs: 100 * i }));
  expect(lossOf(acknowledged, 6, 350)).toEqual({ windowMs: 250, lostWrites: 2 });
  expect(lossOf(acknowledged, 8, 350)).toEqual({ windowMs: 0, lostWrites: 0 });
});

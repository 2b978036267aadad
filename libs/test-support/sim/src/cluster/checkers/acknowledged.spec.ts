import { AcknowledgedLogChecker } from './acknowledged.js';

test('reports a member that lacks an acknowledged entry, unless the entry was never committed', () => {
  const checker = new AcknowledgedLogChecker();
  checker.record('m1', 7, 2);
  checker.record('m1', 9, 3);
  const committed = new Map([
    [7, 2],
    [9, 4],
  ]);
  const rule = (lastIndex: number, name = 'm1'): string | undefined =>
    checker.check({ name, lastIndex }, (index) => committed.get(index) ?? null)?.rule;
  expect([rule(6), rule(7), rule(9), rule(1, 'm2')]).toEqual([
    'I27',
    undefined,
    undefined,
    undefined,
  ]);
});

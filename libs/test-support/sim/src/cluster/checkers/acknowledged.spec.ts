import { Acknowledged } from './acknowledged.js';

test('reports a member that lacks an acknowledged entry, unless the entry was never committed', () => {
  const judge = new Acknowledged();
  judge.says('m1', 7, 2);
  judge.says('m1', 9, 3);
  const committed = new Map([
    [7, 2],
    [9, 4],
  ]);
  const rule = (lastIndex: number, name = 'm1'): string | undefined =>
    judge.judge({ name, lastIndex }, (index) => committed.get(index) ?? null)?.rule;
  expect([rule(6), rule(7), rule(9), rule(1, 'm2')]).toEqual([
    'I27',
    undefined,
    undefined,
    undefined,
  ]);
});

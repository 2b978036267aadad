import { type MemberTopSample, busiestWatches } from './busiest.js';

const watch = (key: string, events: number, watchers = 1) => {
  return { key, end: `${key.slice(0, -1)}0`, watchers, lagging: 0, events };
};
const sample = (
  member: string,
  atMs: number,
  ...watches: ReturnType<typeof watch>[]
): MemberTopSample => {
  return { member, atMs, page: { watches } };
};
const eventsOf = (now: readonly MemberTopSample[], before: readonly MemberTopSample[]) =>
  busiestWatches(now, before).map(({ range, events }) => [range, events]);

test("computes event rates from each member's own sampling interval", () => {
  const before = [sample('a', 0, watch('x/', 1_000)), sample('b', 500, watch('x/', 50))];
  const now = [sample('b', 1_500, watch('x/', 60)), sample('a', 2_000, watch('x/', 1_200))];
  expect(eventsOf(now, before)).toEqual([['x/*', 110]]);
  expect(eventsOf(now, [])).toEqual([['x/*', null]]);
});

test.each([
  ['a member without an earlier sample', [sample('b', 0)]],
  ['a new watch', [sample('a', 0, watch('y/', 5))]],
  ['a watch that has lost watchers', [sample('a', 0, watch('x/', 2_000, 2))]],
])('reports no event rate for %s', (_what, before) => {
  expect(eventsOf([sample('a', 1_000, watch('x/', 1_000))], before)).toEqual([['x/*', null]]);
});

import { type TopLook, busiestWatches } from './busiest.js';

const watch = (key: string, events: number, watchers = 1) => {
  return { key, end: `${key.slice(0, -1)}0`, watchers, lagging: 0, events };
};
const sample = (member: string, atMs: number, ...watches: ReturnType<typeof watch>[]): TopLook => {
  return { member, atMs, page: { watches } };
};
const eventsOf = (now: readonly TopLook[], before: readonly TopLook[]) =>
  busiestWatches(now, before).map(({ range, events }) => [range, events]);

test('events of a watch are those since the look before, of each member by its own time', () => {
  const before = [sample('a', 0, watch('x/', 1_000)), sample('b', 500, watch('x/', 50))];
  const now = [sample('b', 1_500, watch('x/', 60)), sample('a', 2_000, watch('x/', 1_200))];
  expect(eventsOf(now, before)).toEqual([['x/*', 110]]);
  expect(eventsOf(now, [])).toEqual([['x/*', null]]);
});

test.each([
  ['a member that did not answer before', [sample('b', 0)]],
  ['a watch that was not told of before', [sample('a', 0, watch('y/', 5))]],
  ['a watch of which some watchers have ended', [sample('a', 0, watch('x/', 2_000, 2))]],
])('nobody knows the events of %s', (_what, before) => {
  expect(eventsOf([sample('a', 1_000, watch('x/', 1_000))], before)).toEqual([['x/*', null]]);
});

import { type DataCopy, copyAt, copyOfSummary } from './data-copy.js';
import { isSameCluster, relationOf, lostEntries, newestCopy, retainedIndex } from './timelines.js';

type Start = [index: number, id: number];

const log = (lastIndex: number, ...starts: Start[]): DataCopy => ({
  type: 'directory',
  lastIndex,
  lastTerm: 2,
  commitIndex: lastIndex,
  epochs: starts.map(([index, id]) => ({ index, term: 2, id })),
});
const summary = (origin: number, appliedIndex: number, ...starts: Start[]): DataCopy =>
  copyOfSummary({ origin, appliedIndex, epochs: starts.map(([index, id]) => ({ index, id })) });
const MAIN = log(20, [4, 1], [10, 2]);

test.each([
  ['an ancestor', log(7, [4, 1]), 7],
  ['a fork', log(15, [4, 1], [12, 3]), 9],
  ['a longer epoch', log(15, [4, 1]), 9],
  ['another origin', log(15, [4, 5]), 0],
  ['a log that has passed the first epoch without it', log(15), 0],
  ['a log from before the first epoch', log(3), 3],
])('the last common index with %s', (_name, copy, expected) => {
  expect([retainedIndex(copy, MAIN), retainedIndex(MAIN, copy)]).toEqual([expected, expected]);
});

test('the markers of dropped epochs are not a common epoch', () => {
  const [a, b] = [log(90, [4, 1], [6, -1], [80, 2]), log(90, [4, 1], [6, -1], [80, 3])];
  expect(retainedIndex(a, b)).toBe(5);
});

test.each([
  ['equal', MAIN, MAIN],
  ['ancestor', log(7, [4, 1]), MAIN],
  ['descendant', MAIN, { ...log(15, [4, 1]), commitIndex: 9 }],
  ['fork', log(15, [4, 1]), MAIN],
  ['unknown', log(15), log(20)],
  ['fork', { ...log(15), forkedPeers: [2n] }, { ...log(20), memberId: 2n }],
  ['unknown', copyAt(15, {}), copyAt(20, {})],
  ['fork', summary(1, 5, [4, 1]), summary(2, 90, [80, 3])],
  ['unknown', summary(1, 5, [4, 1]), summary(1, 90, [80, 3])],
  ['unknown', summary(0, 15), summary(1, 20, [4, 1])],
])('relation %#: %s', (expected, copy, other) => {
  expect(relationOf(copy, other)).toBe(expected);
});

test.each([
  [{ clusterId: 7n, origin: 1 }, 'yes'],
  [{ clusterId: 7n, origin: 2 }, 'no'],
  [{ clusterId: 8n, origin: 1 }, 'no'],
  [{ clusterId: 7n, origin: 0 }, 'unknown'],
])('same cluster %#', (other, expected) => {
  expect(isSameCluster({ clusterId: 7n, origin: 1 }, other)).toBe(expected);
});

test('no copy is the newest after a fork', () => {
  expect(newestCopy([log(7, [4, 1]), MAIN])).toBe(MAIN);
  expect(newestCopy([log(15, [4, 1]), MAIN])).toBeUndefined();
});

test('lost entries include those that are not known to be committed', () => {
  const tail = { ...log(15, [4, 1]), commitIndex: 9 };
  const lost = [tail, log(7, [4, 1]), log(15, [4, 5])].map((other) => lostEntries(MAIN, other));
  expect(lost).toEqual([{ first: 10, last: 15 }, 'none', 'unknown']);
});

import { encodeUtf8 } from '@conclave/base';
import { Author, LockPlace, LockQueue } from '@conclave/wire';
import {
  isLeaseOverdue,
  describeOwner,
  queueEntryState,
  queueSummary,
  HolderTracker,
} from './lock-state.js';

const entry = (fields: Partial<LockPlace>): LockPlace =>
  LockPlace.create({ lease: 0xabn, ...fields });
const lock = (name: string, ...revisions: readonly number[]): LockQueue =>
  LockQueue.create({
    name: encodeUtf8(name),
    places: revisions.map((createRevision) => entry({ createRevision })),
  });

test('names an owner by value, then by author, then by lease', () => {
  const author = Author.create({ user: 'ann', address: '10.0.0.7' });
  expect(describeOwner(entry({ value: encodeUtf8('worker\n7') }), author)).toBe('worker\\n7');
  expect(describeOwner(entry({}), author)).toBe('ann at 10.0.0.7');
  expect(describeOwner(entry({}), Author.create({ address: '10.0.0.7' }))).toBe('10.0.0.7');
  expect(describeOwner(entry({}), null)).toBe('lease ab');
});

test('treats a lease as overdue after half of its TTL', () => {
  expect(isLeaseOverdue(entry({ ttl: 5, grantedTtl: 10 }))).toBe(false);
  expect(isLeaseOverdue(entry({ ttl: 4, grantedTtl: 10 }))).toBe(true);
  expect(isLeaseOverdue(entry({ lease: 0n }))).toBe(false);
});

test.each([
  [1, 'holding waiting waiting', '2 waiting'],
  [2, 'holding holding waiting', '2 of 2 permits held, 1 waiting'],
  [5, 'holding holding holding', '3 of 5 permits held, no waiters'],
  [0, 'holding unknown unknown', '3 holding or waiting'],
])('with maxHolders %d, three entries are: %s', (maxHolders, states, summary) => {
  const queue = { ...lock('jobs', 5, 6, 7), placeCount: 3, maxHolders };
  expect(queue.places.map((_, i) => queueEntryState(queue, i)).join(' ')).toBe(states);
  expect(queueSummary(queue)).toBe(summary);
});

test('records when a lock changes its holder', () => {
  const tracker = new HolderTracker();
  const since = (name: string): number => tracker.since(lock(name));
  tracker.update([lock('a', 5, 6), lock('b', 7)], 1_000);
  expect([since('a'), since('b')]).toEqual([0, 0]);
  tracker.update([lock('a', 6), lock('b', 7), lock('c', 9)], 2_000);
  expect([since('a'), since('b'), since('c')]).toEqual([2_000, 0, 0]);
  tracker.update([lock('a', 6)], 3_000);
  expect(since('a')).toBe(2_000);
});

import { checkLocks } from '../check-history.js';
import { casByRevision } from '../workload/requests.js';
import { HistoryBuilder, REFUSED, UNKNOWN } from '../testing/history-builder.js';
import { checkExactlyOnce } from './exactly-once.js';
import { type LeaseRecord, checkLeases } from './lease.js';

const isOnce = (key: string): boolean => key.startsWith('u/');

function once(builder: HistoryBuilder): string[] {
  return checkExactlyOnce(builder.operations, builder.commits, isOnce).map((f) => f.rule);
}

/** Two successful increments of a counter, a failed one, and a key that is written once. */
function counted(): HistoryBuilder {
  const builder = new HistoryBuilder();
  builder.txn('c1', casByRevision('n/0', 0, '1 a'));
  builder.txn('c2', casByRevision('n/0', 2, '2 b'));
  builder.txn('c1', casByRevision('n/0', 2, '2 c'));
  builder.put('c1', 'u/1', 'd');
  return builder;
}

test('accepts operations applied once, and a missing one with an unknown outcome', () => {
  const builder = counted();
  expect(once(builder)).toEqual([]);
  builder.put('c1', 'u/2', 'e').outcome = UNKNOWN;
  expect(once(builder)).toEqual([]);
  builder.commits.pop();
  expect(once(builder)).toEqual([]);
});

test('reports a retried write that was applied twice (I24)', () => {
  const builder = counted();
  builder.put('c1', 'u/1', 'd');
  builder.operations.pop();
  expect(once(builder)).toEqual(['I24', 'I24']);
});

test('reports a lost acknowledged write and an applied rejected write (I24)', () => {
  const lost = counted();
  lost.txn('c1', casByRevision('n/0', 3, '3 f'));
  lost.commits.pop();
  expect(once(lost)).toEqual(['I24']);
  const refused = counted();
  refused.put('c1', 'u/2', 'g').outcome = REFUSED;
  expect(once(refused)).toEqual(['I24']);
});

describe('leases (I16)', () => {
  const record = (...sentMs: number[]): LeaseRecord => ({
    id: 7n,
    ttl: 2,
    renewals: sentMs.map((ms) => ({ sentMs: ms, ttl: 2 })),
  });
  const end = (atMs: number, byTime = true) => [{ id: 7n, atMs, byTime }];

  test('accepts a revocation, and an expiry one TTL after the last renewal', () => {
    expect(checkLeases([record(0, 1_000)], end(3_000), 0)).toEqual([]);
    expect(checkLeases([record(0, 1_000)], end(1_500, false), 0)).toEqual([]);
    expect(checkLeases([record(0)], [], 0)).toEqual([]);
  });

  test('reports an early expiry', () => {
    expect(checkLeases([record(0, 1_000)], end(2_900), 0)).toMatchObject([{ rule: 'I16' }]);
  });

  test('allows 10% of slack for a clock that may run 10% fast', () => {
    expect(checkLeases([record(0, 1_000)], end(2_900), 0.1)).toEqual([]);
    expect(checkLeases([record(0, 1_000)], end(2_700), 0.1)).toMatchObject([{ rule: 'I16' }]);
  });

  test('reports a renewal after the lease has ended', () => {
    expect(checkLeases([record(0, 5_000)], end(4_000), 0)).not.toEqual([]);
  });
});

test('reports a lock granted to the second waiter', () => {
  const builder = new HistoryBuilder();
  builder.put('c1', 'lock/1/a', '');
  builder.put('c2', 'lock/1/b', '');
  const held = (key: string, revision: number) => ({
    client: 'k',
    prefix: 'lock/1/',
    key,
    revision,
  });
  expect(checkLocks(builder.store, [held('lock/1/a', 3)])).toEqual([]);
  expect(checkLocks(builder.store, [held('lock/1/b', 3)])).toMatchObject([{ rule: 'C6' }]);
  builder.delete('c1', 'lock/1/a');
  expect(checkLocks(builder.store, [held('lock/1/b', 4)])).toEqual([]);
  expect(checkLocks(builder.store, [held('lock/1/a', 4)])).toMatchObject([{ rule: 'C6' }]);
});

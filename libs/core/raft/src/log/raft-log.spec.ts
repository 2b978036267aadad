/** Tests the log's memory accounting and eviction. */
import { collectGarbage } from '@conclave/testkit/garbage';
import { RaftLog, entryBytes } from './raft-log.js';
import { testEntry } from '../testing/fixtures.js';

const SIZE = entryBytes(testEntry(1, 1));

function log(applied: number, last: number, cut = 0): RaftLog {
  const entries = [];
  for (let index = cut + 1; index <= last; index++) entries.push(testEntry(1, index));
  return new RaftLog(cut, cut === 0 ? 0 : 1, applied, last, entries);
}

/** Applies all entries up to `index`. */
function apply(of: RaftLog, index: number): void {
  of.applying = index;
  of.appliedTo(index);
}

test('evicts committed entries while it loads a long tail, and retains their terms', () => {
  const tail = Array.from({ length: 9 }, (_, i) => testEntry(i < 4 ? 1 : 2, i + 1));
  const committed = new RaftLog(0, 0, 1, 9, tail, 3 * SIZE);
  expect([committed.memoryFirst, committed.memoryBytes]).toEqual([7, 3 * SIZE]);
  expect([committed.term(4), committed.term(5), committed.lastIndex]).toEqual([1, 2, 9]);
  expect(new RaftLog(0, 0, 1, 5, tail, 3 * SIZE).memoryFirst).toBe(6);
});

test('evicts unapplied entries above the total limit even if the cache is within its limit', () => {
  const l = log(1, 9);
  l.evict(9, 2 * SIZE, 4 * SIZE);
  expect([l.memoryFirst, l.memoryBytes]).toEqual([6, 4 * SIZE]);
});

test('releases an evicted entry', async () => {
  const l = log(2, 3);
  const evicted = new WeakRef(l.entry(1));
  l.evict(3, 0, 1e9);
  await collectGarbage();
  expect([evicted.deref(), l.memoryFirst]).toEqual([undefined, 3]);
});

describe('the cache', () => {
  test.each([0, 1, 2, 4])('retains exactly %i previously applied entries when they fit', (n) => {
    const l = log(4, 6);
    l.evict(6, n * SIZE, 1e9);
    expect([l.memoryFirst, l.memoryBytes]).toEqual([5 - n, (2 + n) * SIZE]);
    const less = log(4, 6);
    less.evict(6, Math.max(0, n * SIZE - 1), 1e9);
    expect(less.memoryFirst).toBe(n === 0 ? 5 : 6 - n);
  });

  test('counts each newly applied entry once', () => {
    const l = log(1, 6);
    apply(l, 3);
    apply(l, 4);
    l.evict(6, 4 * SIZE, 1e9);
    expect(l.memoryFirst).toBe(1);
    l.evict(6, 4 * SIZE - 1, 1e9);
    expect(l.memoryFirst).toBe(2);
    l.evict(6, 2 * SIZE, 1e9);
    expect(l.memoryFirst).toBe(3);
  });

  test('evicts entries that all peers have', () => {
    const l = log(4, 6);
    l.evict(6, 1e9, 1e9, 2);
    expect(l.memoryFirst).toBe(3);
  });

  test('retains entries that are not durable or not committed', () => {
    const l = log(4, 6);
    l.evict(3, 0, 0);
    expect(l.memoryFirst).toBe(4);
    l.append([testEntry(1, 7), testEntry(1, 8)]);
    l.evict(8, 0, 0);
    expect([l.memoryFirst, l.memoryBytes]).toEqual([7, 2 * SIZE]);
  });

  test('evicts committed but unapplied entries only beyond their own limit', () => {
    const l = log(2, 6);
    l.evict(6, 0, 4 * SIZE);
    expect(l.memoryFirst).toBe(3);
    l.evict(6, 0, 4 * SIZE - 1);
    expect(l.memoryFirst).toBe(4);
  });

  test('keeps exact byte counts after a truncation, a cut and a reset', () => {
    const l = new RaftLog(
      0,
      0,
      0,
      3,
      [1, 2, 3, 4, 5].map((index) => testEntry(1, index)),
    );
    l.truncate(5);
    expect(l.memoryBytes).toBe(4 * SIZE);
    apply(l, 3);
    l.cut(2, 1);
    expect([l.memoryBytes, l.memoryFirst]).toEqual([2 * SIZE, 3]);
    l.evict(4, SIZE, 1e9);
    expect(l.memoryFirst).toBe(3);
    l.reset(9, 3);
    expect([l.memoryBytes, l.memoryFirst, l.lastIndex, l.lastTerm]).toEqual([0, 10, 9, 3]);
    l.append([testEntry(3, 10), testEntry(3, 11)]);
    l.commitTo(11);
    apply(l, 11);
    l.evict(11, 2 * entryBytes(testEntry(3, 10)), 1e9);
    expect(l.memoryFirst).toBe(10);
    l.evict(11, 2 * entryBytes(testEntry(3, 10)) - 1, 1e9);
    expect(l.memoryFirst).toBe(11);
  });

  test('finds entries after many evictions', () => {
    const l = log(0, 300);
    for (let index = 1; index <= 300; index++) {
      apply(l, index);
      l.evict(300, 10 * SIZE, 1e9);
      const first = l.memoryFirst;
      expect(l.entry(first).index).toBe(first);
      expect(l.slice(first, 301, 1e9).map((e) => e.index)).toEqual(
        Array.from({ length: 301 - first }, (_, at) => first + at),
      );
    }
  });

  test('limits a slice by bytes, but returns at least one entry', () => {
    const l = log(0, 6);
    const count = (bytes: number): number => l.slice(2, 6, bytes).length;
    expect([0, SIZE, 2 * SIZE - 1, 2 * SIZE, 4 * SIZE, 1e9].map(count)).toEqual([1, 1, 1, 2, 4, 4]);
  });
});

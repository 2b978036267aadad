import type { MembersFrame } from '@conclave/wire';
import { ServedHistory } from './served-history.js';

/** A report at `appliedIndex`, from a history whose epochs start at indexes 10, 20 and so on. */
function report(ids: readonly number[], appliedIndex: number, leaderId = 1n): MembersFrame {
  const epochs = ids.map((id, i) => ({ index: 10 * (i + 1), id }));
  const history = { origin: ids[0] ?? 0, appliedIndex, epochs };
  return { type: 'members', term: 2, leaderId, appliedTerm: 2, appliedIndex, members: [], history };
}

function serving(): ServedHistory {
  const served = new ServedHistory();
  served.check(1, report([7, 8], 25), 0);
  return served;
}

test.each([
  ['lags', report([7], 15), 'same'],
  ['is ahead', report([7, 8, 9], 35), 'same'],
  ['has no epoch yet', report([], 3), 'same'],
  ['runs an earlier release', { ...report([], 3), history: undefined }, 'same'],
  ['has forked', report([7, 5], 22), 'other'],
  ['has continued an epoch that has ended', report([7], 99), 'other'],
  ['was restored', report([5], 10), 'other'],
])('a member that %s', (_name, frame, expected) => {
  expect(serving().check(2, frame, 100)).toBe(expected);
});

test('another history is served only after the current one has had no leader for a while', () => {
  const served = serving();
  served.check(1, report([7, 8], 25, 0n), 5_000);
  expect(served.check(2, report([7, 5], 22), 9_999)).toBe('other');
  expect(served.check(2, report([7, 5], 22), 10_000)).toBe('changed');
  expect(served.check(2, report([7, 5], 23), 10_001)).toBe('same');
  expect(served.check(1, report([7, 8], 26), 10_002)).toBe('other');
});

test('after all members have stopped, the first history with a leader is served', () => {
  const served = serving();
  served.linkClosed(1);
  expect(served.check(2, report([4], 12, 0n), 100)).toBe('other');
  expect(served.check(3, report([5], 12), 100)).toBe('changed');
});

import type { MembersFrame } from '@conclave/wire';
import { ServedTimeline } from './served-timeline.js';

/** A report at `appliedIndex`, from a timeline whose epochs start at indexes 10, 20 and so on. */
function report(ids: readonly number[], appliedIndex: number, leaderId = 1n): MembersFrame {
  const epochs = ids.map((id, i) => ({ index: 10 * (i + 1), id }));
  const timeline = { origin: ids[0] ?? 0, appliedIndex, epochs };
  return {
    type: 'members',
    term: 2,
    leaderId,
    appliedTerm: 2,
    appliedIndex,
    members: voters(1n, 2n),
    timeline,
    recoveryStamp: 0,
  };
}

function voters(...ids: bigint[]): MembersFrame['members'] {
  return ids.map((id) => ({ id, name: '', linkUrls: [], learner: false }));
}

const recovered = (frame: MembersFrame, recoveryStamp = 100) => ({ ...frame, recoveryStamp });

function serving(): ServedTimeline {
  const served = new ServedTimeline();
  served.check(1, report([7, 8], 25), 0);
  return served;
}

test.each([
  ['lags', report([7], 15), 'same'],
  ['is ahead', report([7, 8, 9], 35), 'same'],
  ['has no epoch yet', report([], 3), 'unknown'],
  ['reports no timeline', { ...report([], 3), timeline: undefined }, 'same'],
  ['has forked', report([7, 5], 22), 'other'],
  ['has continued an epoch that has ended', report([7], 99), 'other'],
  ['was restored', report([5], 10), 'other'],
])('a member that %s', (_name, frame, expected) => {
  expect(serving().check(2, frame, 100)).toBe(expected);
});

test('a recovered timeline is served only after the current one has had no leader for a while', () => {
  const served = serving();
  served.check(1, report([7, 8], 25, 0n), 5_000);
  expect(served.check(2, recovered(report([7, 5], 22)), 9_999)).toBe('other');
  expect(served.check(2, recovered(report([7, 5], 22)), 10_000)).toBe('changed');
  expect(served.check(2, recovered(report([7, 5], 23)), 10_001)).toBe('same');
  expect(served.check(1, report([7, 8], 26), 10_002)).toBe('other');
});

test('after all members have stopped, the first timeline with a leader is served', () => {
  const served = serving();
  served.linkClosed(1);
  expect(served.check(2, report([4], 12, 0n), 100)).toBe('other');
  expect(served.check(3, report([5], 12), 100)).toBe('changed');
});

const FORK = report([7, 5], 22);
const UNFINALIZED = { ...FORK, recoveryStamp: undefined };

test.each([
  ['a clone or a reverted disk', FORK, 'other'],
  ['a clone that has written more', report([7, 5], 999), 'other'],
  ['a clone from before a member was added', { ...FORK, members: voters(1n) }, 'other'],
  ['a clone before finalization', UNFINALIZED, 'other'],
  ['a forced member', recovered(FORK), 'changed'],
  ['a forced member that is not ready', { ...recovered(FORK), members: [] }, 'other'],
  ['a forced member before finalization', { ...UNFINALIZED, members: voters(1n) }, 'changed'],
])('the only leader that is left is %s', (_name, frame, expected) => {
  const served = serving();
  served.linkClosed(1);
  expect(served.check(2, frame, 60_000)).toBe(expected);
});

test.each([0, 100])('the timeline before a restore is never served again (stamp %i)', (stamp) => {
  const served = serving();
  served.linkClosed(1);
  expect(served.check(2, recovered(report([5], 12), stamp), 100)).toBe('changed');
  served.linkClosed(2);
  expect(served.check(3, report([7, 8], 999), 60_000)).toBe('other');
});

test('a gateway that starts after a restore ignores an earlier restore', () => {
  const served = new ServedTimeline();
  served.check(1, recovered(report([5], 12), 200), 0);
  served.linkClosed(1);
  expect(served.check(2, recovered(report([4], 999), 100), 60_000)).toBe('other');
});

test('a leader from before the listed epochs is ignored, but a follower that lags is not', () => {
  const epochs = Array.from({ length: 16 }, (_, i) => ({ index: 100 + i, id: 100 + i }));
  const timeline = { origin: 7, appliedIndex: 200, epochs };
  const served = new ServedTimeline();
  served.check(1, { ...report([7], 200), term: 30, timeline }, 0);
  expect(served.check(2, FORK, 100)).toBe('other');
  expect(served.check(3, { ...report([7], 15), term: 30 }, 100)).toBe('same');
});

test.each([
  ['a clone from before the first epoch', 41n, 'other'],
  ['a restored member', 42n, 'changed'],
])('the only leader that is left has another origin, and is %s', (_name, incarnation, expected) => {
  const served = new ServedTimeline();
  served.check(1, report([7, 8], 25), 0, 41n);
  served.linkClosed(1);
  expect(served.check(2, report([5], 12), 60_000, incarnation)).toBe(expected);
});

const heartbeat = (frame: MembersFrame): MembersFrame => ({ ...frame, members: [] });

describe('a forced member whose list arrives before the served leader has timed out', () => {
  const FORCED = recovered(FORK);

  test('is followed if that leader has not reported since', () => {
    const served = serving();
    expect(served.check(2, FORCED, 100)).toBe('other');
    expect(served.check(2, heartbeat(FORCED), 10_000)).toBe('changed');
    expect([served.takeUnusedList(2), served.takeUnusedList(2)]).toEqual([FORCED.members, []]);
  });

  test('is not followed in a later outage if it has run beside that leader', () => {
    const served = serving();
    served.check(2, FORCED, 100);
    served.check(1, report([7, 8], 25), 200);
    served.linkClosed(1);
    expect(served.check(2, heartbeat(FORCED), 60_000)).toBe('other');
    expect(served.check(3, report([7, 8, 9], 35), 60_100)).toBe('same');
  });

  test('is followed if it sends its list again during the outage', () => {
    const served = serving();
    served.check(2, FORCED, 100);
    served.check(1, report([7, 8], 25), 200);
    expect(served.check(2, FORCED, 60_000)).toBe('changed');
  });
});

describe('a member without an epoch', () => {
  const NEW = report([], 5);

  test('is followed at its first epoch, although the gateway has seen its incarnation before', () => {
    const served = serving();
    served.linkClosed(1);
    expect(served.check(2, NEW, 100, 42n)).toBe('unknown');
    expect(served.check(2, report([5], 100), 200, 42n)).toBe('changed');
  });

  test('is used once it has caught up', () => {
    const served = serving();
    expect(served.check(2, report([], 3), 100)).toBe('unknown');
    expect(served.check(2, report([7], 15), 200)).toBe('same');
  });

  test('is followed if it keeps the only leader, and is still served after its first epoch', () => {
    const served = new ServedTimeline();
    served.check(1, recovered(report([7], 15)), 0);
    served.linkClosed(1);
    const results = [100, 10_099, 10_100].map((nowMs) => served.check(2, NEW, nowMs, 42n));
    expect(results).toEqual(['unknown', 'unknown', 'changed']);
    expect(served.check(2, report([5], 100), 60_000, 42n)).toBe('same');
    expect(served.check(2, report([5], 101), 60_100, 42n)).toBe('same');
  });

  test('is followed at once if it has applied too much to be lagging', () => {
    const served = serving();
    served.linkClosed(1);
    expect(served.check(2, report([], 25), 100)).toBe('changed');
  });

  test('is followed after the leader beside which it has run is gone', () => {
    const served = serving();
    served.check(2, NEW, 100);
    served.check(1, report([7, 8], 25), 200);
    const results = [20_000, 30_000].map((nowMs) => served.check(2, heartbeat(NEW), nowMs));
    expect(results).toEqual(['unknown', 'changed']);
  });

  test('is never followed if it is an outsider', () => {
    const served = serving();
    served.linkClosed(1);
    const results = [NEW, report([], 99), report([5], 100)].map((frame, i) =>
      served.check(2, frame, 20_000 * i, 42n, true),
    );
    expect(results).toEqual(['unknown', 'other', 'other']);
    expect(served.check(3, report([7, 8], 26), 60_000)).toBe('same');
  });

  test.each([
    ['without an epoch', report([], 99), 'changed'],
    ['with an epoch', report([5], 99), 'other'],
  ])('the previous timeline returns after one that was followed %s', (_name, first, expected) => {
    const served = new ServedTimeline();
    served.check(1, report([7, 8], 25), 0, 41n);
    expect(served.check(2, first, 20_000, 42n)).toBe('changed');
    served.check(2, report([5], 100), 20_100, 42n);
    served.linkClosed(2);
    expect(served.check(1, report([7, 8], 26), 20_200, 41n)).toBe(expected);
  });

  test('is not reported while it has no leader', () => {
    const served = serving();
    const results = [20_000, 60_000].map((nowMs) => served.check(2, report([], 5, 0n), nowMs));
    expect(results).toEqual(['unknown', 'unknown']);
  });

  test('is not followed while the served timeline has a leader', () => {
    const served = serving();
    for (let nowMs = 0; nowMs < 60_000; nowMs += 5_000) {
      served.check(1, report([7, 8], 25), nowMs);
      expect(served.check(2, NEW, nowMs)).toBe('unknown');
    }
  });
});

describe('after data without an epoch has displaced the served timeline', () => {
  const STRANGER = { ...report([], 99), members: voters(3n) };
  const FINALIZED = { ...report([5], 100), members: voters(3n) };
  const HOUR_MS = 3_600_000;
  let served: ServedTimeline;

  beforeEach(() => {
    served = new ServedTimeline();
    const members = [{ id: 1n, name: '', linkUrls: ['http://m1'], learner: false }];
    served.check(1, { ...report([7, 8], 25), members }, 0, 41n);
    expect(served.check(2, STRANGER, 20_000, 42n)).toBe('changed');
  });

  test.each([
    ['has a leader', report([7, 8, 9], 35), 'changed'],
    ['has no leader', report([7, 8], 25, 0n), 'unknown'],
    ['was forced', recovered(FORK), 'changed'],
    ['was restored', recovered(report([6], 12)), 'changed'],
    ['was reverted', FORK, 'other'],
  ])('a member of that timeline which %s', (_name, frame, expected) => {
    expect(served.check(3, frame, 20_100, 43n)).toBe(expected);
  });

  test.each([
    ['no epoch', STRANGER, 20_200, 'unknown'],
    ['an epoch', FINALIZED, 30_100, 'other'],
  ])('the return ends the use of a stranger with %s', (_name, frame, nowMs, expected) => {
    expect(served.check(2, frame, 20_100, 42n)).toBe('same');
    expect(served.awaits('http://m1')).toBe(true);
    expect(served.check(1, report([7, 8], 25), nowMs, 41n)).toBe('changed');
    expect(served.check(2, frame, nowMs + 100, 42n)).toBe(expected);
    expect(served.awaits('http://m1')).toBe(false);
  });

  test.each([
    ['no epoch', STRANGER, 2 * HOUR_MS],
    ['an epoch', FINALIZED, HOUR_MS - 1],
  ])('that timeline returns long after, if data with %s has stopped', (_name, frame, ms) => {
    for (const nowMs of [30_000, 30_000 + ms]) served.check(2, frame, nowMs, 42n);
    served.linkClosed(2);
    expect(served.check(1, report([7, 8], 25), 30_000 + ms, 41n)).toBe('changed');
  });

  test('a brief return does not displace data that has an epoch and a leader', () => {
    served.check(2, FINALIZED, 20_100, 42n);
    expect(served.check(1, report([7, 8], 25), 20_200, 41n)).toBe('other');
    expect(served.check(2, FINALIZED, 40_000, 42n)).toBe('same');
  });

  test.each([
    ['still has no epoch', STRANGER, 2 * HOUR_MS, true],
    ['has had an epoch for less than an hour', FINALIZED, HOUR_MS - 1, true],
    ['has had an epoch for an hour', FINALIZED, HOUR_MS, false],
    ['has been recovered', recovered(FINALIZED), 100, false],
  ])(
    'that timeline is retained or forgotten when the served one %s',
    (_name, frame, ms, expected) => {
      for (const nowMs of [30_000, 30_000 + ms]) served.check(2, frame, nowMs, 42n);
      expect(served.awaits('http://m1')).toBe(expected);
    },
  );
});

test('an idle cluster is not used beside, or after, the recovery that has replaced it', () => {
  const served = serving();
  expect(served.check(2, recovered(report([7, 8, 9], 35)), 100)).toBe('same');
  expect(served.check(1, report([7, 8], 25), 200)).toBe('unknown');
  served.linkClosed(2);
  const later = [300, 60_000].map((nowMs) => served.check(1, report([7, 8], 25), nowMs));
  expect(later).toEqual(['unknown', 'other']);
  expect(served.check(1, recovered(report([7, 8, 9], 35)), 60_100)).toBe('same');
});

import { learnerProgress } from './member-state.js';
import { type MemberOverrides, memberOf } from './testing/members.js';

function learner(overrides: MemberOverrides, applied = 0): ReturnType<typeof memberOf> {
  const { status } = memberOf(2);
  const own = status && { ...status, raftIndex: applied, raftAppliedIndex: applied };
  return memberOf(2, {
    status: own,
    ...overrides,
    member: { isLearner: true, ...overrides.member },
  });
}

function leader(index: number): ReturnType<typeof memberOf> {
  const { status } = memberOf(1);
  return memberOf(1, { status: status && { ...status, raftIndex: index } });
}

test('waits until a learner has started and nearly caught up', () => {
  const states = [
    learner({ member: { name: '' }, status: null }),
    learner({}, 2_500),
    learner({}, 9_400),
    learner({ status: null }),
    learner({ member: { isLearner: false } }),
  ].map((one) => learnerProgress(2n, [leader(10_000), one]));
  expect(states).toEqual([
    { type: 'waiting', text: 'waiting for the member to start', percent: null },
    { type: 'waiting', text: 'replicated 25% of the log (2500 of 10000 entries)', percent: 25 },
    { type: 'ready', text: 'replicated 94% of the log (9400 of 10000 entries)', percent: 94 },
    { type: 'ready', text: expect.stringContaining('waiting for the leader'), percent: null },
    { type: 'voter' },
  ]);
  expect(learnerProgress(2n, [leader(1)])).toEqual({ type: 'removed' });
});

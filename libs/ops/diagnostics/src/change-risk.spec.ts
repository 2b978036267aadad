import {
  membershipChangeBlocker,
  leadershipBlocker,
  promotionRisk,
  removalRisk,
} from './change-risk.js';
import type { MemberFacts } from './facts.js';
import { DOWN, LEARNER, clusterOf, memberOf } from './testing/members.js';

test.each([
  ['ooo', 3, 'some', 'leaves 2 voting members (quorum: 2). The cluster then tolerates no member'],
  ['oxo', 3, 'quorum', /^With n2 unreachable, removing n3 leaves 1 of 2 .* would lose quorum\.$/],
  ['oox', 3, 'none', 'Removing n3 leaves 2 voting members (quorum: 2).'],
  [
    'ooooo',
    5,
    'some',
    '4 voting members (quorum: 3). The cluster then tolerates 1 member failure.',
  ],
  ['ooxxo', 5, 'quorum', /^With n3 and n4 unreachable, removing n5 leaves 2 of 4 voting members/],
  ['oo', 2, 'none', 'Removing n2 leaves 1 voting member (quorum: 1).'],
  ['o', 1, 'quorum', 'n1 is the only voting member and cannot be removed.'],
  ['ol', 2, 'none', 'n2 is a learner, so removing it does not affect quorum.'],
  ['ooo', 1, 'some', /n1 is the leader, so writes will pause briefly.$/],
])('in cluster %s, removing member %s has risk %s', (members, nth, level, text) => {
  const all = clusterOf(members);
  const risk = removalRisk(all[nth - 1] as MemberFacts, all);
  expect(risk.level).toBe(level);
  expect(risk.text).toMatch(text);
});

test.each([
  [
    'oool',
    'none',
    '4 voting members (quorum: 3). The cluster then tolerates 1 member failure. Add',
  ],
  ['ool', 'none', 'Promoting n3 results in 3 voting members (quorum: 2).'],
  ['ol', 'none', 'tolerates no member failures. Add one more voting member'],
  [
    'oxl',
    'none',
    '2 of 3 voting members available (quorum: 2). The cluster then tolerates no more',
  ],
])('in cluster %s, promoting the learner has risk %s', (members, level, text) => {
  const all = clusterOf(members);
  const risk = promotionRisk(all.at(-1) as MemberFacts, all);
  expect(risk.level).toBe(level);
  expect(risk.text).toContain(text);
});

test('blocks membership changes without a quorum', () => {
  expect(membershipChangeBlocker(clusterOf('oxo'))).toBeNull();
  const [one, two] = ['ox', 'oxx'].map((members) => membershipChangeBlocker(clusterOf(members)));
  expect(one).toBe('Membership changes require a quorum. Restore n2 first.');
  expect(two).toBe('Membership changes require a quorum. Restore n2 and n3 first.');
});

test('matches members by ID across polls', () => {
  const [first] = clusterOf('ooo');
  const text = 'Removing n1 leaves 2 voting members (quorum: 2).';
  expect(removalRisk(first as MemberFacts, clusterOf('ooo')).text).toContain(text);
});

test('assumes that an unstarted learner will be available', () => {
  const all = [...clusterOf('oo'), memberOf(3, { ...DOWN, ...LEARNER })];
  const text =
    'Promoting n3 results in 3 voting members (quorum: 2). The cluster then tolerates 1 member failure.';
  expect(promotionRisk(all[2] as MemberFacts, all).text).toBe(text);
});

test('does not transfer leadership to a learner or a member that is down', () => {
  const all = clusterOf('oxl');
  expect(all.map((one) => leadershipBlocker(one, all))).toEqual([
    null,
    'the member is down',
    'a learner cannot be the leader',
  ]);
});

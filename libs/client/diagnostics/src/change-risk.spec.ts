import { Member, StatusResponse } from '@conclave/wire';
import {
  type MemberReplacement,
  leadershipBlocker,
  membershipChangeBlocker,
  promotionRisk,
  removalRisk,
  replacementBlocker,
} from './change-risk.js';
import type { MemberFacts, MemberStatusFacts } from './facts.js';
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

/**
 * Returns voters 1 to `voters`, and optionally learner 9. Members in `unreachable` have no status.
 */
function cluster(
  voters: number,
  unreachable: readonly bigint[] = [],
  learner = false,
): MemberStatusFacts[] {
  const ids = Array.from({ length: voters }, (_, at) => BigInt(at + 1));
  const all = learner ? [...ids, 9n] : ids;
  return all.map((ID) => ({
    member: Member.create({
      ID,
      name: `n${ID}`,
      peerURLs: [`http://h${ID}:2380`],
      clientURLs: [`http://h${ID}:2379`],
      isLearner: ID === 9n,
    }),
    status: unreachable.includes(ID) ? null : StatusResponse.create({}),
  }));
}

function wanted(id: bigint, changes: Partial<MemberReplacement> = {}): MemberReplacement {
  return { id, peerURLs: ['http://new:2380'], force: false, ...changes };
}

test('allows replacing a failed voter while there is a quorum, even at the same URL', () => {
  expect(replacementBlocker(wanted(3n), cluster(3, [3n]))).toBeNull();
  expect(
    replacementBlocker(wanted(3n, { peerURLs: ['http://h3:2380'] }), cluster(3, [3n])),
  ).toBeNull();
});

test('rejects an unknown ID with the member list, unless forced', () => {
  const text = `member abc not found. Current members:
  1 n1: reachable
  2 n2: reachable
  3 n3: unreachable
If abc was already removed, use --force to add its replacement`;
  expect(replacementBlocker(wanted(0xabcn), cluster(3, [3n]))).toBe(text);
  expect(replacementBlocker(wanted(0xabcn), cluster(3))).toContain('3 n3: reachable');
  expect(replacementBlocker(wanted(0xabcn, { force: true }), cluster(3))).toBeNull();
});

test('accepts an unknown ID if an interrupted run already added the replacement', () => {
  const later = wanted(0xabcn, { peerURLs: ['http://h9:2380'] });
  expect(replacementBlocker(later, cluster(2, [9n], true))).toBeNull();
});

test('rejects replacing a running member, unless forced', () => {
  expect(replacementBlocker(wanted(2n), cluster(3))).toMatch(
    /^member 2 is still running at http:\/\/h2:2379; /,
  );
  expect(replacementBlocker(wanted(2n, { force: true }), cluster(3))).toBeNull();
});

test('rejects a replacement while another learner exists, unless forced', () => {
  const seen = cluster(3, [3n], true);
  expect(replacementBlocker(wanted(3n), seen)).toMatch(
    /^member 9 is a learner, and a cluster allows only one/,
  );
  expect(replacementBlocker(wanted(3n, { force: true }), seen)).toBeNull();
  expect(replacementBlocker(wanted(3n, { peerURLs: ['http://h9:2380'] }), seen)).toBeNull();
  expect(replacementBlocker(wanted(9n), cluster(3, [9n], true))).toBeNull();
});

test('rejects a replacement without a quorum, even if forced', () => {
  const text =
    'quorum is lost: 1 of 3 voting members available, 2 required; restart the unreachable members (2, 3) first';
  expect(replacementBlocker(wanted(3n), cluster(3, [2n, 3n]))).toBe(text);
  expect(replacementBlocker(wanted(3n, { force: true }), cluster(3, [2n, 3n]))).toBe(text);
});

test.each([
  [['http://h1:2380'], 'http://h1:2380 already belongs to voting member 1; specify the peer URLs'],
  [['http://h1:2380', 'http://x:1'], 'peer URL http://h1:2380 is already used by member 1'],
  [['10.0.0.4:2380'], '10.0.0.4:2380 is not a valid list of peer URLs'],
])('rejects the peer URLs %j before removing the member', (urls, text) => {
  const blocker = replacementBlocker(wanted(3n, { peerURLs: urls }), cluster(3, [3n]));
  expect(blocker).toContain(text);
});

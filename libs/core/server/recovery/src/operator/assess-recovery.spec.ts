import { FIRST, MEMBERS, archiveAt, copyOf, surveyOf } from '../testing/copies.js';
import { type RecoveryContext, assessRecovery } from './assess-recovery.js';
import type { Copy, MemberCopy } from './survey.js';

const stopped = (index: number, more: Partial<MemberCopy> = {}): MemberCopy =>
  copyOf(1, index, { type: 'directory', name: '', ...more });
const led = (n: number, index = 20, more: Partial<MemberCopy> = {}): MemberCopy =>
  copyOf(n, index, { hasLeader: true, ...more });
const OTHER_TIMELINE = { epochs: [FIRST, { index: 11, term: 3, id: 12 }] };
const FORCED = { ...OTHER_TIMELINE, members: MEMBERS.slice(1, 2) };
const RESTORED = { epochs: [{ index: 4, term: 2, id: 99 }] };

type Case = [name: string, own: RecoveryContext['own'], others: Copy[], expected: string[]];

/** Returns the risks that member m1 runs. A `?` marks a needless action. */
function risksOf(
  action: RecoveryContext['action'],
  own: RecoveryContext['own'],
  others: Copy[],
  source: Partial<RecoveryContext['source']> = {},
): string[] {
  const survey = surveyOf(typeof own === 'string' ? others : [...others, own]);
  const point = { isLatest: true, point: archiveAt(20), isRepeated: false, ...source };
  const self = { name: 'm1', peerURLs: ['http://m1:2380'] };
  const { objections } = assessRecovery({ action, survey, own, source: point, ...self });
  return objections.map(({ risk, isNeedless }) => risk + (isNeedless ? '?' : ''));
}

test.each<Case>([
  ['the only survivor', stopped(20), [], []],
  ['a running survivor', copyOf(1, 20), [archiveAt(20)], []],
  [
    'a member of a cluster that serves',
    stopped(15),
    [led(2), led(3)],
    ['live-quorum?', 'lost-writes'],
  ],
  [
    'a member that was forced before',
    led(1, 20, { members: MEMBERS.slice(0, 1) }),
    [],
    ['live-quorum?'],
  ],
  ['a leader that has just lost its quorum', led(1), [], ['live-quorum']],
  ['a member that completes a quorum', stopped(20), [copyOf(2, 20)], ['live-quorum']],
  ['a copy that is older than the backup', stopped(19), [archiveAt(20)], ['lost-writes']],
  [
    'a member beside a forced survivor',
    stopped(20),
    [led(2, 30, FORCED)],
    ['live-quorum', 'lost-writes'],
  ],
])('continue from %s', (_name, own, others, expected) => {
  expect(risksOf('continue', own, others)).toEqual(expected);
});

test.each<[string, MemberCopy, Copy[], string]>([
  ['beside a forced survivor', stopped(20), [led(2, 30, FORCED)], 'recover rejoin` instead'],
  ['on a leader without a quorum', led(1), [], '; stop all members first'],
  ['beside a newer backup', stopped(19), [archiveAt(20)], 'recover restore` on each instead'],
])('the advice for continue %s', (_name, own, others, advice) => {
  const survey = surveyOf([own, ...others]);
  const { objections } = assessRecovery({
    action: 'continue',
    survey,
    own,
    name: 'm1',
    peerURLs: [],
  });
  expect(objections[0]?.text).toContain(advice);
});

test.each<[string, Copy[]]>([
  ['only another member is newer', [copyOf(2, 20, { type: 'directory' }), archiveAt(19)]],
  [
    'another member is newer than the backup',
    [copyOf(2, 30, { type: 'directory' }), archiveAt(20)],
  ],
  ['the cluster has a leader', [led(2, 19), led(3, 19), archiveAt(20)]],
  ["the backup is another cluster's", [{ ...archiveAt(20), archiveId: 2n }]],
])('continue advises no restore if %s', (_name, others) => {
  const own = stopped(19, { archiveId: 1n });
  const context = { survey: surveyOf([own, ...others]), own, name: 'm1', peerURLs: [] };
  const { objections } = assessRecovery({ action: 'continue', ...context });
  expect(objections.find(({ risk }) => risk === 'lost-writes')?.text).toMatch(/: see [^.]*$/);
});

test('continue warns that a member which does not respond may have continued', () => {
  const warning = (own: MemberCopy, ...others: Copy[]): string | undefined => {
    const survey = surveyOf([own, ...others]);
    return assessRecovery({ action: 'continue', survey, own, name: 'm1', peerURLs: [] }).warning;
  };
  expect(warning(stopped(20))).toMatch(/^m2 and m3 could not be checked/);
  expect(warning(stopped(20), copyOf(2, 20))).toMatch(/^m3 could not be checked/);
  expect(warning(stopped(20, { members: MEMBERS.slice(0, 1) }))).toMatch(/already the only member/);
  expect(warning(stopped(20), copyOf(2, 20), copyOf(3, 20))).toBeUndefined();
});

test.each<[string, Partial<MemberCopy>, Copy[], string[]]>([
  ['is intact', {}, [archiveAt(20)], ['needless']],
  ['has other members again', { members: MEMBERS }, [], []],
  ['cannot run on its data', { isUnusable: true }, [], []],
  ['has a pending request', { isPrepared: true }, [], []],
  ['is older than the backup', {}, [archiveAt(21)], ['lost-writes']],
])('continue again on a member that %s', (_name, more, others, expected) => {
  const own = stopped(20, { members: MEMBERS.slice(0, 1), ...more });
  const self = { name: 'm1', peerURLs: [], own, hasContinued: true };
  const { objections } = assessRecovery({
    action: 'continue',
    survey: surveyOf([own, ...others]),
    ...self,
  });
  expect(objections.map(({ risk }) => risk)).toEqual(expected);
});

test.each<Case>([
  ['damaged data', 'unreadable', [led(2), led(3)], []],
  ['no data', 'empty', [], []],
  ['damaged data and no quorum', 'unreadable', [copyOf(2, 20)], ['no-quorum']],
  ['a leader that has just lost its quorum', 'unreadable', [led(2)], ['no-quorum']],
  ['intact data', stopped(15), [led(2), led(3)], ['needless?']],
  ["a copy of another member's data", stopped(15, { memberId: 2n }), [led(2), led(3)], []],
  ['data that the quorum needs', led(1), [led(2)], ['needless?', 'no-quorum']],
  ['a CORRUPT alarm', stopped(15), [2, 3].map((n) => led(n, 20, { corrupt: [1n] })), []],
  [
    'reverted data',
    stopped(15),
    [led(2, 20, { acknowledged: [{ id: 1n, index: 18 }] }), led(3)],
    [],
  ],
  ['older data than a forced survivor', stopped(9), [led(2, 30, FORCED)], []],
  [
    'a write that looks uncommitted',
    stopped(11, { commitIndex: 10 }),
    [led(2, 30, FORCED)],
    ['lost-writes'],
  ],
  ['newer data than a forced survivor', stopped(20), [led(2, 30, FORCED)], ['lost-writes']],
  [
    'data from before a restore',
    stopped(20),
    [2, 3].map((n) => led(n, 30, RESTORED)),
    ['lost-writes'],
  ],
  ["another cluster's data", stopped(20, { clusterId: 8n }), [led(2), led(3)], ['other-cluster']],
])('rejoin with %s', (_name, own, others, expected) => {
  expect(risksOf('rejoin', own, others)).toEqual(expected);
});

test.each<Case>([
  ['no data', 'empty', [archiveAt(20)], []],
  ['older data', stopped(15), [], []],
  ['newer data', stopped(21), [], ['lost-writes']],
  ['a cluster that serves', led(1), [led(2)], ['live-quorum?']],
  ["another cluster's data", stopped(15, { clusterId: 8n }), [], ['other-cluster']],
])('restore the latest point over %s', (_name, own, others, expected) => {
  expect(risksOf('restore', own, others)).toEqual(expected);
});

describe('a restore of the latest point beside a cluster with a quorum', () => {
  function objection(ids: (bigint | undefined)[], archiveId: bigint | undefined) {
    const survey = surveyOf(ids.map((id, i) => led(i + 2, 13, { archiveId: id })));
    const source = { isLatest: true, archiveId, point: null, isRepeated: false };
    const self = { name: 'm1', peerURLs: [], own: stopped(13) };
    return assessRecovery({ action: 'restore', survey, source, ...self }).objections[0];
  }

  test.each([
    { cluster: 'has another backup', ids: [1n, 1n] },
    { cluster: 'has never had a backup', ids: [0n, 0n] },
  ])('is refused if the cluster $cluster', ({ ids }) => {
    expect(objection(ids, 2n)).toEqual({
      risk: 'live-quorum',
      text: expect.stringMatching(/not restored from it.* stop all members.*--accept lost-writes/),
    });
  });

  test.each([
    { reason: 'the cluster has the ID of the backup', ids: [2n, 2n], archiveId: 2n },
    { reason: 'only a lagging member lacks that ID', ids: [0n, 2n], archiveId: 2n },
    { reason: 'the members report no ID', ids: [undefined, undefined], archiveId: 2n },
    { reason: 'the backup is unreadable', ids: [1n, 1n], archiveId: undefined },
  ])('is needless, and claims no comparison, if $reason', ({ ids, archiveId }) => {
    expect(objection(ids, archiveId)).toMatchObject({
      isNeedless: true,
      text: expect.stringContaining('was not compared'),
    });
  });
});

test('an earlier point needs the acceptance of every later copy', () => {
  const earlier = { isLatest: false, point: { ...archiveAt(99), revision: 5 } };
  expect(risksOf('restore', 'empty', [], earlier)).toEqual([]);
  expect(risksOf('restore', 'empty', [archiveAt(20)], earlier)).toEqual(['lost-writes']);
  expect(risksOf('restore', stopped(20), [], earlier)).toEqual(['lost-writes']);
  expect(risksOf('restore', led(1), [led(2)], earlier)).toEqual(['live-quorum', 'lost-writes']);
  expect(risksOf('restore', stopped(20), [], { ...earlier, isRepeated: true })).toContain(
    'needless?',
  );
});

test.each([true, false])(
  'a restore names the data of a recreated cluster (latest: %s)',
  (isLatest) => {
    const point = { ...archiveAt(20), archiveId: 2n };
    const losses = (own: MemberCopy): readonly string[] => {
      const source = { isLatest, point, isRepeated: false };
      const self = { name: 'm1', peerURLs: ['http://m1:2380'] };
      return assessRecovery({ action: 'restore', survey: surveyOf([own]), own, source, ...self })
        .loses;
    };
    const later = `all writes after revision ${point.revision}`;
    expect(losses(stopped(15, { archiveId: 2n }))).toEqual([later]);
    expect(losses(stopped(15, { archiveId: 1n }))).toEqual(['the separate timeline of m1', later]);
  },
);

test('a restored majority that waits for this member is no risk', () => {
  const members = MEMBERS.map((one) => (one.id === 1n ? { ...one, clientURLs: [] } : one));
  expect(
    risksOf(
      'restore',
      'empty',
      [2, 3].map((n) => led(n, 5, { members })),
    ),
  ).toEqual([]);
});

test('without a quorum, a rejoin is not reported as free of loss', () => {
  const self = { action: 'rejoin', name: 'm1', peerURLs: [] } as const;
  for (const own of [stopped(20), 'unreadable'] as const) {
    const losses = (others: Copy[]) =>
      assessRecovery({ ...self, own, survey: surveyOf(others) }).loses;
    expect(losses([])).toEqual(['any writes that only m1 still has']);
    const unknown = own === 'unreadable' ? [expect.stringMatching(/^unknown/)] : [];
    expect(losses([led(2), led(3)])).toEqual(unknown);
  }
});

test.each([
  ['123', '123', '123', false],
  ['1', '123', '123', true],
  ['1', '', '123', true],
  ['1', '123', '1', true],
  ['123', '1', '1', true],
  ['123', '1', '123', false],
  ['12', '', '3', false],
  ['1', '123', '', true],
])(
  'a restore with the members %j, %j in the data and %j in the backup is refused: %s',
  (configured, data, backup, expected) => {
    const listed = (ids: string) => MEMBERS.filter(({ id }) => ids.includes(String(id)));
    const own = data === '' ? 'empty' : stopped(15, { members: listed(data) });
    const source = {
      members: listed(configured),
      point: { ...archiveAt(20), members: listed(backup) },
    };
    expect(risksOf('restore', own, [], source)).toEqual(expected ? ['other-members'] : []);
  },
);

describe('a restore after a membership change', () => {
  type Members = typeof MEMBERS;
  const moved = MEMBERS.with(2, { ...MEMBERS[2]!, peerURLs: ['http://new:2380'] });
  const replaced = moved.with(2, { ...moved[2]!, name: 'm4' });

  function refusal(members: Members, data: Members, backup: Members): string | undefined {
    const own = data.length === 0 ? 'empty' : stopped(15, { members: data });
    const point = { ...archiveAt(20), members: backup };
    const source = { isLatest: true, isRepeated: false, point, members };
    const self = { name: 'm1', peerURLs: ['http://m1:2380'], survey: surveyOf([]) };
    return assessRecovery({ action: 'restore', own, source, ...self }).objections[0]?.text;
  }

  test('accepts a new address only if the data confirms it', () => {
    expect(refusal(moved, moved, MEMBERS)).toBeUndefined();
    expect(refusal(MEMBERS, moved, MEMBERS)).toContain('the list of the data');
    expect(refusal(moved, MEMBERS, MEMBERS)).toContain('the list of the backup');
    expect(refusal(moved, [], MEMBERS)).toContain('the list of the backup');
    expect(refusal(replaced, replaced, MEMBERS)).toContain('no list can be verified');
  });

  test('advises a list that is accepted, or else the override', () => {
    const lists = [MEMBERS, moved, replaced, MEMBERS.slice(0, 1), MEMBERS.slice(0, 2)];
    const stored = [...lists, []];
    for (const { data, backup } of stored.flatMap((one) =>
      stored.map((other) => ({ data: one, backup: other })),
    )) {
      for (const text of lists.flatMap((list) => refusal(list, data, backup) ?? [])) {
        const advised = /the list of the (\w+)/.exec(text)?.[1];
        if (advised === undefined) expect(text).toMatch(/and add --accept other-members$/);
        else expect(refusal(advised === 'data' ? data : backup, data, backup)).toBeUndefined();
      }
    }
  });
});

test('a damaged copy completes no quorum, and a damaged log loses writes', () => {
  const damaged = (part: 'log' | 'files' | 'state'): MemberCopy =>
    stopped(20, { damage: { type: 'damaged', part, message: '' }, isUnusable: part !== 'state' });
  expect(risksOf('continue', damaged('files'), [copyOf(2, 20)])).toEqual([]);
  expect(risksOf('continue', damaged('log'), [])).toEqual(['lost-writes']);
  for (const part of ['log', 'files', 'state'] as const)
    expect(risksOf('rejoin', damaged(part), [led(2), led(3)])).toEqual([]);
  const own = damaged('log');
  const { loses } = assessRecovery({
    action: 'continue',
    survey: surveyOf([own]),
    own,
    name: 'm1',
    peerURLs: [],
  });
  expect(loses).toContainEqual(expect.stringContaining('any writes after index 20'));
});

test('a rejoin compares the state of a member that has lost its WAL', () => {
  const own = stopped(20, {
    damage: { type: 'damaged', part: 'log', message: '' },
    isUnusable: true,
  });
  expect(risksOf('rejoin', own, [led(2, 30, FORCED)])).toEqual(['lost-writes']);
  const survey = surveyOf([own, led(2), led(3)]);
  const { loses } = assessRecovery({ action: 'rejoin', survey, own, name: 'm1', peerURLs: [] });
  expect(loses).toEqual([expect.stringContaining('after index 20, because the WAL of m1')]);
});

test('a member that was forced does not rejoin an idle cluster without a warning', () => {
  const forced = stopped(12, { ...OTHER_TIMELINE, members: MEMBERS.slice(0, 1) });
  expect(risksOf('rejoin', forced, [led(2, 10), led(3, 10)])).toContain('lost-writes');
  const formerLeader = stopped(12, { commitIndex: 10 });
  expect(risksOf('rejoin', formerLeader, [led(2, 10), led(3, 10)])).toEqual(['needless?']);
});

test('continue is refused if the start would count a quorum that the copies do not show', () => {
  const members = MEMBERS.map((one) => (one.id === 2n ? { ...one, id: 9n } : one));
  const successor = copyOf(2, 20, { memberId: 9n, members });
  expect(risksOf('continue', stopped(20), [successor])).toEqual(['live-quorum']);
  const forked = copyOf(2, 30, OTHER_TIMELINE);
  expect(risksOf('continue', stopped(20), [forked])).toEqual(['live-quorum', 'lost-writes']);
  const learners = MEMBERS.map((one) => ({ ...one, isLearner: one.id === 2n }));
  const own = stopped(20, { members: learners });
  expect(risksOf('continue', own, [copyOf(2, 20, { members: learners })])).toEqual([]);
});

test('a repeated restore states what proceeding would discard', () => {
  const own = stopped(20, { isUnusable: true });
  const source = { isLatest: true, point: null, isRepeated: true };
  const context = { survey: surveyOf([own]), own, name: 'm1', peerURLs: [], source };
  expect(assessRecovery({ action: 'restore', ...context }).objections[0]?.text).toBe(
    'the data of m1 was already restored from this point, and restoring it again discards all writes since then',
  );
  const first = { ...context, source: { ...source, isRepeated: false } };
  expect(assessRecovery({ action: 'restore', ...first }).objections).toEqual([]);
});

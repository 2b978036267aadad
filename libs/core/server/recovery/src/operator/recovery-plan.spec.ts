import { type Finding, PROCESS, adviceText, surveyFindings } from '@conclave/diagnostics';
import { correctRestartAdvice } from '../../../../../client/diagnostics/src/recovery/restart-advice.js';
import { FIRST, MEMBERS, archiveAt, copyOf, surveyOf } from '../testing/copies.js';
import { type RecoveryPlan, planRecovery } from './recovery-plan.js';
import type { RecoveryStep } from './recovery-steps.js';
import type { Copy, MemberCopy, Survey } from './survey.js';

function summary(step: RecoveryStep): string {
  const members = 'members' in step ? step.members : 'member' in step ? [step.member] : [];
  return [step.type, ...members.map(({ name }) => name)].join(' ');
}
const plan = (...copies: Copy[]) => planRecovery(surveyOf(copies), false, false) as RecoveryPlan;
const codes = (...copies: Copy[]) => surveyFindings(surveyOf(copies)).map(({ code }) => code);
const recommended = ({ choices }: RecoveryPlan) =>
  choices.filter(({ isRecommended }) => isRecommended).map(({ title }) => title);
const RESTART = 'Restart m2 and m3, if their data still exists';
const UNSEEN = 'any writes that only m2 and m3 received';

test('a survivor that is ahead of the backup is the newest copy', () => {
  const found = plan(copyOf(1, 20), archiveAt(15));
  expect(recommended(found)).toEqual([RESTART, 'Otherwise, continue from m1 (the newest copy)']);
  expect(found.choices.map(({ loses }) => loses)).toEqual([
    [],
    [UNSEEN],
    ['up to 5 log entries (index 16 to 20) of m1', UNSEEN],
  ]);
  expect(found.choices[1]?.steps.map(summary)).toEqual([
    'stop-all m1 m2 m3',
    'force m1',
    'start-forced m1',
    'move-aside m2 m3',
    'join m2',
    'join m3',
  ]);
  expect(codes(copyOf(1, 20))).toEqual(['no-quorum']);
});

test.each([
  ['a longer log', archiveAt(25)],
  ['a later term than an uncommitted tail', archiveAt(15, 3)],
])('the backup is the newest copy if it has %s', (_name, archive) => {
  const found = plan(copyOf(1, 20, { commitIndex: 10 }), archive);
  expect(recommended(found)).toEqual([RESTART, 'Otherwise, restore the backup (the newest copy)']);
});

test.each([
  [1n, 1n, true],
  [0n, 2n, true],
  [1n, 0n, true],
  [1n, 2n, false],
])('for backup ID %d in a member, a longer backup %d is newest: %s', (own, archiveId, isNewest) => {
  const found = plan(copyOf(1, 20, { archiveId: own }), { ...archiveAt(25), archiveId });
  expect(found.copies.some((copy) => copy.isNewest)).toBe(isNewest);
});

test('only a restart is recommended if the data of a majority exists', () => {
  const found = plan(copyOf(1, 20), copyOf(2, 22, { type: 'directory' }));
  expect(recommended(found)).toEqual(['Restart m2 and m3']);
  expect(found.choices.map(({ loses }) => loses.length)).toEqual([0, 0, 1]);
});

test('a running majority needs no recovery', () => {
  expect(plan(copyOf(1, 20), copyOf(2, 22)).choices).toEqual([]);
  expect(plan(copyOf(1, 20, { hasLeader: true }))).toBeNull();
});

const LATER = [FIRST, { index: 11, term: 3, id: 12 }];

test('a later term is not recommended if it lacks committed entries', () => {
  for (const other of [copyOf(2, 20, { type: 'directory' }), archiveAt(20)]) {
    const found = plan(copyOf(1, 30, { epochs: LATER }), other);
    expect(found.copies.filter(({ isNewest }) => isNewest)).toEqual([]);
    expect(recommended(found).join()).not.toContain('newest');
  }
});

test('an uncommitted tail is not a fork, and neither is a log without epochs', () => {
  const leader = copyOf(1, 30, { epochs: LATER, hasLeader: true });
  expect(codes(leader, copyOf(3, 20, { commitIndex: 10 }))).toEqual([]);
  expect(codes(leader, copyOf(3, 3, { epochs: [], lastTerm: 1 }))).toEqual([]);
});

test('a log without epochs has forked if it has committed past the first epoch of another', () => {
  const copies = [copyOf(1, 30, { epochs: [], hasLeader: true }), copyOf(3, 20)];
  expect(codes(...copies)).toEqual(['forked']);
  expect(plan(...copies).choices.map(({ loses }) => loses)).toEqual([
    ['the separate timeline of m3'],
    ['the separate timeline of m1'],
  ]);
});

test('a fork has two choices, and each saves the other side first', () => {
  const copies = [copyOf(1, 30, { epochs: LATER, hasLeader: true }), copyOf(3, 20)];
  expect(codes(...copies)).toEqual(['forked']);
  expect(codes(copies[0] as Copy, copyOf(3, 20, { type: 'directory' }))).toEqual(['forked']);
  const { choices } = plan(...copies);
  expect(choices.map(({ loses }) => loses)).toEqual([
    ['up to 10 log entries (index 11 to 20) of m3'],
    ['up to 20 log entries (index 11 to 30) of m1'],
  ]);
  expect(choices.map(({ steps }) => steps.slice(0, 3).map(summary))).toEqual([
    ['stop m3', 'save-log m3', 'move-aside m3'],
    ['save-snapshot m1', 'stop-all m3 m1 m2', 'force m3'],
  ]);
  expect(choices[0]?.steps[1]).toMatchObject({ fromIndex: 11 });
  expect(recommended(plan(...copies))).toEqual([]);
});

test('nothing that discards data is recommended while a source could not be compared', () => {
  const survey = { ...surveyOf([copyOf(1, 20), archiveAt(25)]), unreadable: ['m2'] };
  const found = planRecovery(survey, false, false) as RecoveryPlan;
  expect(recommended(found)).toEqual([RESTART]);
  expect(found.choices[1]?.loses).toContain('any later writes in m2, which could not be compared');
});

test('a copy that could not be checked is not reported as damaged', () => {
  const notes = (more: Partial<Survey>) =>
    planRecovery({ ...surveyOf([]), ...more }, false, false)?.notes;
  const damage = { type: 'damaged', part: 'state', message: '' } as const;
  const copies = [copyOf(2, 20, { type: 'directory', damage })];
  const compare = expect.stringMatching(
    /^cannot compare m1 .*--peer-urls.*--peer-cert.*--peer-key/,
  );
  expect(notes({ uncompared: ['m1'] })).toEqual([compare]);
  expect(notes({ uncompared: ['m1'], copies })).toEqual([compare]);
  expect(notes({ unreadable: ['m1'], copies })).toEqual([
    expect.stringMatching(/^m1 could not be checked, and may be intact/),
  ]);
  expect(notes({ copies })).toEqual([expect.stringMatching(/^no intact state was found/)]);
});

test('the data of the survivor stays in place if it was found twice', () => {
  const withheld = copyOf(1, 20, { dataDir: '' });
  const { choices } = plan(withheld, copyOf(1, 20, { type: 'directory' }));
  expect(choices[1]?.steps.map(summary)).toContain('move-aside m2 m3');
});

test('a survivor that the other side has replaced is not mistaken for its successor', () => {
  const members = MEMBERS.map((one) => (one.id === 3n ? { ...one, id: 9n } : one));
  const { choices } = plan(
    copyOf(1, 30, { epochs: LATER, hasLeader: true, members }),
    copyOf(3, 20),
  );
  expect(choices[0]?.steps.at(-1)).toMatchObject({ replaces: true, member: { id: 9n } });
  expect(choices[1]?.steps.map(summary).slice(-3)).toEqual([
    'move-aside m1 m2',
    'join m1',
    'join m2',
  ]);
});

test('a forked clone does not replace the member whose identity it has', () => {
  const { choices } = plan(copyOf(1, 30, { epochs: LATER, hasLeader: true }), copyOf(1, 20));
  expect(choices[0]?.steps.map(({ type }) => type)).toEqual(['stop', 'save-log', 'move-aside']);
});

test('learners join last', () => {
  const members = MEMBERS.map((one) => ({ ...one, isLearner: one.id !== 3n }));
  const { choices } = plan(copyOf(2, 20, { members }));
  expect(choices[1]?.steps.slice(-2).map(summary)).toEqual(['join m3', 'join m1']);
});

test('the empty log of a wiped member is not data from which to continue', () => {
  const empty = { type: 'directory', epochs: [], members: [], lastTerm: 0 } as const;
  const found = plan(copyOf(1, 20), copyOf(2, 0, empty), copyOf(3, 0, empty));
  expect(found.choices.map(({ title }) => title)).toEqual([
    RESTART,
    'Otherwise, continue from m1 (the newest copy)',
  ]);
});

test('a forked directory under the identity of a running member is reported while a voter is missing', () => {
  const running = [1, 2, 3].map((n) => copyOf(n, 30, { epochs: LATER, hasLeader: true }));
  const stray = copyOf(1, 20, { type: 'directory', label: '/data/m3' });
  expect(codes(...running, stray)).toEqual([]);
  expect(codes(...running.slice(0, 2), stray)).toEqual(['forked']);
  expect(plan(...running.slice(0, 2), stray).notes[0]).toMatch(
    /^\/data\/m3 has writes that the cluster lacks/,
  );
});

test('a short log without epochs is a fork if a member has found one', () => {
  const short = copyOf(3, 3, { epochs: [] });
  expect(codes(copyOf(1, 30, { hasLeader: true }), short)).toEqual([]);
  expect(codes(copyOf(1, 30, { hasLeader: true, forkedPeers: [3n] }), short)).toEqual(['forked']);
});

test('a restart has a warning if the other side of a fork was not found', () => {
  const warning = (forkedPeers: bigint[]) =>
    plan(copyOf(1, 20, { forkedPeers })).choices[0]?.warning;
  expect(warning([9n])).toMatch(/^m1 reports a fork.*--peer-urls/);
  expect(warning([])).toBeUndefined();
});

test('entries that may be acknowledged are reported before a start overwrites them', () => {
  const epochs = [FIRST, { index: 16, term: 3, id: 12 }];
  const notesWith = (lastIndex: number) =>
    plan(
      copyOf(1, 30, { epochs, hasLeader: true }),
      copyOf(3, lastIndex, { type: 'directory', commitIndex: 15 }),
    ).notes;
  expect(notesWith(15)).toEqual([]);
  expect(notesWith(17)).toEqual([expect.stringContaining('will overwrite (index 16 to 17)')]);
});

describe('members that a restart does not bring back', () => {
  const waiting = (hasData: boolean, ...names: string[]): Survey => ({
    ...surveyOf([copyOf(1, 20)]),
    waiting: names.map((name) => ({ name, hasData })),
  });
  const stored = (n: number, more: Partial<MemberCopy> = {}) =>
    copyOf(n, 10, { type: 'directory', ...more });
  const acknowledged = (index: number) => [2n, 3n].map((id) => ({ id, index }));
  const titles = (survey: Survey) =>
    planRecovery(survey, false, false)?.choices.map(({ title }) => title);
  const cures = (survey: Survey, more: Finding[] = []) =>
    correctRestartAdvice([...surveyFindings(survey), ...more], survey).map(({ cure }) =>
      adviceText(cure, PROCESS),
    );

  test('an unfinished restore is named, and no choice undoes it', () => {
    const survey = { ...waiting(false, 'm2', 'm3'), restoring: ['m2', 'm3'] };
    expect(titles(survey)).toEqual([]);
    expect(cures(survey)).toContainEqual(
      expect.stringContaining('a restore is unfinished on m2 and m3'),
    );
  });

  test.each([
    ['wait with unusable data', waiting(true, 'm2', 'm3')],
    [
      'have marked their directories',
      surveyOf([copyOf(1, 20), ...[2, 3].map((n) => stored(n, { isUnusable: true }))]),
    ],
    [
      'have acknowledged more than they hold',
      surveyOf([copyOf(1, 20, { acknowledged: acknowledged(11) }), stored(2), stored(3)]),
    ],
  ])('no restart is advised if a majority %s', (_name, survey) => {
    const { choices } = planRecovery(survey, false, false) as RecoveryPlan;
    expect(choices[0]).toMatchObject({
      title: 'Continue from m1',
      isRecommended: true,
      loses: [UNSEEN],
    });
    expect(choices.filter(({ steps }) => steps[0]?.type === 'start')).toEqual([]);
    expect(cures(survey)).toEqual([expect.stringContaining('a restart alone does not')]);
  });

  test('a member that only lags, or has another usable directory, is restarted', () => {
    const lagging = [copyOf(1, 20, { acknowledged: acknowledged(10) }), stored(2), stored(3)];
    const older = stored(2, { lastIndex: 5, commitIndex: 5 });
    expect(titles(surveyOf([...lagging, older]))?.[0]).toBe('Restart m2 and m3');
  });

  test('what a member has acknowledged on another timeline does not count', () => {
    const epochs = [{ ...FIRST, id: 12 }];
    const old = copyOf(1, 20, { type: 'directory', epochs, acknowledged: acknowledged(20) });
    expect(titles(surveyOf([old, stored(2), stored(3)]))?.[0]).toMatch(/^Restart m1, m2 and m3/);
  });

  test('only the others are restarted if they form a quorum', () => {
    const survey = waiting(true, 'm3');
    expect(planRecovery(survey, false, false)?.choices[0]?.steps.map(summary)).toEqual([
      'start m2',
    ]);
    expect(cures(survey)).toEqual([
      expect.stringMatching(/^restart m2 with the existing data; if/),
    ]);
  });

  test('members that wait without data need their volumes first', () => {
    expect(titles(waiting(false, 'm2', 'm3'))?.[0]).toContain(
      'after mounting the missing data of m2 and m3',
    );
  });

  test('the finding for a waiting member refers to its reason', () => {
    const down = (name: string): Finding => {
      return {
        level: 'warning',
        code: 'member-down',
        member: name,
        what: '',
        why: '',
        cure: 'restart',
      };
    };
    expect(cures(waiting(false, 'm3'), [down('m2'), down('m3')]).slice(1)).toEqual([
      'restart',
      expect.stringContaining('waits for the reason'),
    ]);
  });
});

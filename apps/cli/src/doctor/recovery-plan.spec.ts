import type { ArchiveCopy, Copy, MemberCopy } from './copies.js';
import { defaultPeerUrl } from './find-copies.js';
import {
  type RecoveryPlan,
  formatRecoveryPlan,
  planRecovery,
  surveyFindings,
} from './recovery-plan.js';

const FIRST = { index: 4, term: 2, id: 11 };
const MEMBERS = [1, 2, 3].map((n) => ({
  id: BigInt(n),
  name: `m${n}`,
  isLearner: false,
  peerURLs: [`http://m${n}:2380`],
  clientURLs: [`http://m${n}:2379`],
}));

function copyOf(n: number, lastIndex: number, more: Partial<MemberCopy> = {}): MemberCopy {
  const epochs = more.epochs ?? [FIRST];
  return {
    type: 'running',
    label: `m${n}`,
    clusterId: 7n,
    memberId: BigInt(n),
    dataDir: `/data/m${n}`,
    lastIndex,
    lastTerm: epochs.at(-1)?.term ?? 2,
    commitIndex: lastIndex,
    epochs,
    members: MEMBERS,
    hasLeader: false,
    hasForceRecord: false,
    ...more,
  };
}

function archiveAt(lastIndex: number, lastTerm = 2): ArchiveCopy {
  const source = { url: 's3://b/p', keyFile: null };
  const point = { lastIndex, lastTerm, commitIndex: lastIndex, revision: 9, timeMs: 0 };
  return { ...point, type: 'archive', label: 'the backup', clusterId: 7n, source, timeline: 1 };
}

const surveyOf = (copies: readonly Copy[]) => ({ copies, uncompared: [], notes: [] });
const plan = (...copies: Copy[]) => planRecovery(surveyOf(copies), false, false) as RecoveryPlan;
const codes = (...copies: Copy[]) => surveyFindings(surveyOf(copies)).map(({ code }) => code);
const recommended = ({ choices }: RecoveryPlan) =>
  choices.filter(({ isRecommended }) => isRecommended).map(({ title }) => title);
const RESTART = 'Restart m2 and m3, if their data still exists';
const UNSEEN = 'any writes that only m2 and m3 received';

test('a survivor that is ahead of the backup is the newest copy', () => {
  const found = plan(copyOf(1, 20, { hasForceRecord: true }), archiveAt(15));
  expect(recommended(found)).toEqual([RESTART, 'Otherwise, continue from m1 (the newest copy)']);
  expect(found.choices.map(({ loses }) => loses)).toEqual([
    [],
    [UNSEEN],
    ['up to 5 log entries (index 16 to 20) of m1', UNSEEN],
  ]);
  const text = formatRecoveryPlan(found);
  expect(text).toMatch(/rm \/data\/m1\/member\/force-new-cluster\n.*--force-new-cluster/);
  expect(text).not.toContain('member replace');
  expect(codes(copyOf(1, 20))).toEqual(['no-quorum']);
});

test.each([
  ['a longer log', archiveAt(25)],
  ['a later term than an uncommitted tail', archiveAt(15, 3)],
])('the backup is the newest copy if it has %s', (_name, archive) => {
  const found = plan(copyOf(1, 20, { commitIndex: 10 }), archive);
  expect(recommended(found)).toEqual([RESTART, 'Otherwise, restore the backup (the newest copy)']);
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
    ['the separate history of m3'],
    ['the separate history of m1'],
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
  expect(choices.map(({ steps }) => steps[0]?.commands[0])).toEqual([
    'conclavectl log dump --data-dir /data/m3 --from 11 > forked-3.log',
    'conclavectl snapshot save majority.backup --endpoints http://m1:2379',
  ]);
  expect(recommended(plan(...copies))).toEqual([]);
});

test('a peer URL is derived only from the default client port', () => {
  const endpoints = ['https://a:2379', 'http://a:12379', 'http://a:4001'];
  expect(endpoints.flatMap(defaultPeerUrl)).toEqual(['https://a:2380']);
});

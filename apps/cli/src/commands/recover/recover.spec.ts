import * as fs from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { type MemberCopy, decodeRecoveryRequest } from '@conclave/recovery';
import { FLAG_GROUPS } from '../../../../node/src/features.js';
import { TestCli } from '../../testing/cli.js';
import { readMemberConfig } from './member-config.js';
import { type BackupSource, isRestoredFrom, selectionOf } from './stage-backup.js';
import { afterElection, checkOwnDirectory, mayHaveLeader } from './survey-member.js';

const cli = new TestCli();
let dataDir: string;
beforeAll(() => cli.start());
afterAll(() => cli.stop());
beforeEach(() => (dataDir = fs.mkdtempSync(join(tmpdir(), 'conclave-recover-test-'))));
afterEach(() => fs.rmSync(dataDir, { recursive: true }));

function recover(...args: string[]): ReturnType<TestCli['run']> {
  const url = `http://${cli.address}`;
  const flags = [
    `--data-dir=${dataDir}`,
    '--name=m1',
    '--auto-join',
    `--initial-advertise-peer-urls=${url}`,
  ];
  return cli.run(['recover', ...args, '--', ...flags]);
}

test('every flag of a member is known', () => {
  const unknown = FLAG_GROUPS.flatMap(([, flags]) => flags).filter(({ name }) => {
    try {
      return !readMemberConfig([`--${name}=1`], {});
    } catch (error) {
      return String(error).includes('not defined');
    }
  });
  expect(unknown).toEqual([]);
  expect(() => readMemberConfig(['--no-such-flag'], {})).toThrow('not defined');
});

test('the flags of a pod take the place of arguments', () => {
  const environment = { CONCLAVECTL_MEMBER_FLAGS: '--name=%H b\n--data-dir=/data/x' };
  expect(readMemberConfig(null, environment)).toMatchObject({
    name: `${hostname()} b`,
    dataDir: '/data/x',
  });
});

test('the group that may write to a volume of root can read the request', async () => {
  fs.chmodSync(dataDir, 0o770);
  await recover('rejoin');
  const { mode } = fs.statSync(join(dataDir, 'recovery-request'));
  expect(mode & 0o777).toBe(process.getuid?.() === 0 ? 0o640 : 0o600);
});

test('in the wrong Compose service, the error names the right one', () => {
  const environment = { CONCLAVECTL_DEPLOYMENT: 'compose', CONCLAVECTL_DEPLOYMENT_UNIT: 'member' };
  expect(() => readMemberConfig(null, environment)).toThrow(
    /: docker compose run --rm member conclavectl \.\.\.$/,
  );
});

test('a request is written, except in a dry run, and can be withdrawn', async () => {
  expect((await recover('rejoin', '--dry-run')).code).toBe(0);
  expect(fs.readdirSync(dataDir)).toEqual([]);
  expect((await recover('rejoin')).out).toContain('m1 is prepared');
  expect(fs.readdirSync(dataDir)).toEqual(['recovery-request']);
  const request = decodeRecoveryRequest(fs.readFileSync(join(dataDir, 'recovery-request')));
  expect(request).toMatchObject({ action: 'rejoin', name: 'm1', data: null });
  expect((await recover('cancel')).out).toContain('withdrew');
  expect(fs.readdirSync(dataDir)).toEqual([]);
  expect((await recover('cancel')).out).toContain('nothing to do');
});

test('a directory that does not exist is reported as a lost disk', async () => {
  const flags = [
    `--data-dir=${dataDir}/new`,
    '--auto-join',
    `--initial-advertise-peer-urls=http://${cli.address}`,
  ];
  const { code, out } = await cli.run(['recover', 'rejoin', '--', ...flags]);
  expect(out).toMatch(/new does not exist, so \S+ is treated as a member that has lost its disk/);
  expect([code, fs.readdirSync(join(dataDir, 'new'))]).toEqual([0, ['recovery-request']]);
});

test('a member is not assumed to be stopped if its peer port accepts connections', async () => {
  expect((await recover('rejoin')).out).toContain('If it is still running, stop it and repeat');
});

test('a request is not withdrawn after the member has moved its data aside', async () => {
  await recover('rejoin');
  for (const time of ['20260302', '20260301']) fs.mkdirSync(join(dataDir, `member.saved-${time}`));
  const advice = expect.stringContaining(`previous data is in ${dataDir}/member.saved-20260302`);
  expect(await recover('cancel')).toMatchObject({ code: 1, err: advice });
  expect(fs.readdirSync(dataDir)).toContain('recovery-request');
  expect(await recover('rejoin')).toMatchObject({ code: 0, out: advice });
});

test('an empty directory is not that of a running member', () => {
  const running = { type: 'running', name: 'm1', dataDir: '/data/m1' } as MemberCopy;
  const check = (name: string) => () =>
    checkOwnDirectory({ name, dataDir }, { copies: [running] }, 'empty');
  expect(check('m1')).toThrow('m1 is running on /data/m1');
  expect(check('m2')).not.toThrow();
});

test.each([
  ['reports a leader', [{ name: 'm1' }], true],
  ['is cut off from the leader', [{ name: 'm1', hasLeader: false }, {}], false],
  ['has not responded, while a peer has a leader', [{}], true],
  ['has not responded, and its peer has no leader', [{ hasLeader: false }], false],
  ['has not responded, and the leader is of another cluster', [{ clusterId: 2n }], false],
  ['has not responded, and the leader has removed it', [{ members: [{ id: 2n }] }], false],
  ['has not responded, and the leader has forked', [{ epochs: [{ index: 1, id: 8 }] }], false],
  [
    'has not responded, and was forced to continue without the leader',
    [{ memberId: 3n, members: [{ id: 1n }, { id: 3n }] }],
    false,
  ],
])('the log of a member that %s', (_, reports, mayGrow) => {
  const data = {
    clusterId: 1n,
    members: [{ id: 1n }, { id: 2n }],
    epochs: [{ index: 1, id: 7 }],
    lastIndex: 9,
    lastTerm: 2,
    commitIndex: 9,
  };
  const directory = { ...data, type: 'directory', memberId: 1n } as unknown as MemberCopy;
  const peer = { ...data, type: 'running', name: 'm2', memberId: 2n, hasLeader: true };
  const copies = reports.map((report) => ({ ...peer, ...report }) as unknown as MemberCopy);
  expect(mayHaveLeader('m1', directory, { copies })).toBe(mayGrow);
});

test.each([
  [
    'an election that ends',
    [
      [false, false],
      [false, false],
      [true, true],
    ],
    2,
    3,
  ],
  ['an election that does not end', [[false, false], [false]], 0, 9],
  ['an election after which only a minority responds', [[false, false], [true]], 0, 9],
  [
    'a leader that only this member reports',
    [
      [false, false, true],
      [true, true, true],
    ],
    1,
    2,
  ],
  ['a leader', [[true, true]], 0, 1],
  ['a minority', [[false]], 0, 1],
])('a survey that finds %s', async (_, leaders, chosen, count) => {
  const members = [1n, 2n, 3n].map((id) => ({ id }));
  const epochs: unknown[] = [];
  const surveys = leaders.map((all) => ({
    copies: all.map(
      (hasLeader, i) =>
        ({
          type: 'running',
          name: `m${i + 1}`,
          memberId: BigInt(i + 1),
          hasLeader,
          members,
          epochs,
        }) as unknown as MemberCopy,
    ),
  }));
  let calls = 0;
  const next = () => Promise.resolve(surveys[Math.min(calls++, surveys.length - 1)]!);
  expect(await afterElection('m3', next, 0)).toBe(surveys[chosen]);
  expect(calls).toBe(count);
});

test('the other members are given the exact time, because a revision has several states', () => {
  expect(selectionOf({ type: 'time', timeMs: Date.UTC(2026, 2, 1, 9, 30, 0, 7) }, 2)).toBe(
    '--timeline 2 --to-time 2026-03-01T09:30:00.007Z',
  );
  expect(selectionOf({ type: 'revision', revision: 5 }, 2)).toBeNull();
});

test.each([
  ['time', 'index 7, hash 1', true],
  ['time', 'index 8, hash 1', false],
  ['revision', 'index 8, hash 1', true],
  ['revision', 'index 7, hash 2', false],
])('a restore to a %s with %s repeats one with index 7, hash 1: %s', (type, label, expected) => {
  const source = { type: 'archive', target: { type } } as BackupSource;
  expect(isRestoredFrom(source, label, 'index 7, hash 1')).toBe(expected);
});

test.each([
  [['continue'], 1, 'the data directory of m1 is empty'],
  [['continue', '--accept', 'everything'], 2, '--accept must list some of live-quorum'],
  [['continue', '--unsafe-skip-entry', '7'], 2, 'such as 4711-9f3c01aa'],
  [['rejoin', 'm1'], 2, 'unexpected argument m1'],
  [['restore'], 2, 'this member has no --backup-url'],
  [['restore', '/no/such/file'], 1, 'cannot open /no/such/file'],
  [['restore', __filename], 1, __filename],
  [['restore', __filename, '--to-revision', '5'], 2, 'requires a continuous backup'],
  [['restore', __dirname], 2, `use file://`],
])('recover %j fails and leaves nothing behind', async (args, code, text) => {
  expect(await recover(...args)).toMatchObject({ code, err: expect.stringContaining(text) });
  expect(fs.readdirSync(dataDir)).toEqual([]);
});

test.each([
  ['--accept needless', 'move --accept before "--"'],
  ['--accept=needless', 'move --accept before "--"'],
  ['-dry-run', 'move --dry-run before "--"'],
  ['--dry-run', 'move --dry-run before "--"'],
])("the error for %s after the member's flags gives its position", async (flag, text) => {
  const args = ['recover', 'rejoin', '--', `--data-dir=${dataDir}`, ...flag.split(' ')];
  expect(await cli.run(args)).toMatchObject({ code: 1, err: expect.stringContaining(text) });
  expect(fs.readdirSync(dataDir)).toEqual([]);
});

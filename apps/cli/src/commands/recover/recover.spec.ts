import * as fs from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { decodeRecoveryRequest } from '@conclave/member';
import { FLAG_GROUPS } from '../../../../node/src/features.js';
import { TestCli } from '../../testing/cli.js';
import { readMemberConfig } from './member-config.js';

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

import { mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { formatBytes } from '@conclave/base';
import { dispatch } from '../../dispatch.js';
import { readFlags } from '../../shared/flags/parse-flags.js';
import { describeFileError, orUsageError } from '../../shared/subcommand/errors.js';
import { Output } from '../../shared/terminal/output.js';
import { RESTORE } from './flags.js';
import { restoreOptions } from './snapshot-commands.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-snapshot-'));
afterAll(() => rmSync(directory, { recursive: true }));

function read(...args: string[]): ReturnType<typeof restoreOptions> {
  const flags = readFlags(args, RESTORE);
  if (typeof flags === 'string') throw new Error(flags);
  return restoreOptions(flags, 'conclavectl');
}

test.each([
  ['conclavectl', [], 'on'],
  ['conclavectl', ['--bump-revision=5', '--mark-compacted'], 'on'],
  ['conclavectl', ['--revision-gap=off'], 'off'],
  ['etcdctl', [], 'off'],
  ['etcdutl', [], 'off'],
  ['etcdutl', ['--revision-gap=on'], 'on'],
] as const)('%s snapshot restore with %j has the revision gap %s', (program, args, gap) => {
  const flags = orUsageError(readFlags(['file', ...args], RESTORE));
  expect(restoreOptions(flags, program).revisionGap).toBe(gap);
});

test("restore has etcdutl's defaults for the new member", () => {
  expect(read('file')).toEqual({
    file: 'file',
    dataDir: 'default.etcd',
    name: 'default',
    initialCluster: [{ name: 'default', peerURLs: ['http://localhost:2380'] }],
    token: 'etcd-cluster',
    skipHashCheck: false,
    bumpRevision: 0,
    revisionGap: 'on',
  });
});

test('accepts several URLs per member, and ignores a trailing slash', () => {
  const cluster = 'a=http://h:1/,b=http://h:2,a=http://h:3';
  const advertised = 'http://h:3/,http://h:1';
  const options = read(
    'f',
    '--name',
    'a',
    '--initial-cluster',
    cluster,
    '--initial-advertise-peer-urls',
    advertised,
  );
  expect(options).toMatchObject({
    initialCluster: [
      { name: 'a', peerURLs: ['http://h:1', 'http://h:3'] },
      { name: 'b', peerURLs: ['http://h:2'] },
    ],
  });
});

test.each([
  ['no file', [], 'one FILE'],
  ['two files', ['a', 'b'], 'one FILE'],
  [
    'a name that is not in the cluster',
    ['f', '--name', 'x', '--initial-cluster', 'y=http://h:1'],
    'couldn',
  ],
  [
    'advertised URLs that differ from the clusters',
    ['f', '--initial-advertise-peer-urls', 'http://h:9'],
    'they must match',
  ],
  ['an entry without a URL', ['f', '--initial-cluster', 'default'], 'must be NAME=URL'],
  [
    'a duplicate URL',
    ['f', '--initial-cluster', 'default=http://h:1,b=http://h:1'],
    'duplicate URL',
  ],
  [
    '--bump-revision without --mark-compacted',
    ['f', '--bump-revision', '5'],
    'must be used together',
  ],
  ['--mark-compacted without --bump-revision', ['f', '--mark-compacted'], 'must be used together'],
  [
    'a negative --bump-revision',
    ['f', '--bump-revision', '-5', '--mark-compacted'],
    'must be a non-negative integer',
  ],
])('restore rejects %s', (_, args, reason) => {
  expect(() => read(...args)).toThrow(reason);
});

test('formats sizes as etcdctl does', () => {
  expect([0, 999, 1_500, 20_480, 268_435_456].map(formatBytes)).toEqual([
    '0 B',
    '999 B',
    '1.5 kB',
    '20 kB',
    '268 MB',
  ]);
});

test('reports a file error with the path, the reason and advice', () => {
  const text = "ENOENT: no such file or directory, open '/nonexistent/today.backup'";
  expect(describeFileError(new Error(text))).toBe(
    'cannot open /nonexistent/today.backup: no such file or directory; check the path',
  );
  expect(describeFileError(new Error('another error'))).toBe('another error');
});

test.each([
  ['status', '-w', 'table'],
  ['restore', '--data-dir', join(directory, 'new')],
])('snapshot %s accepts connection flags', async (subcommand, ...more) => {
  const log = join(directory, 'log');
  const output = new Output(openSync(log, 'w'));
  const flags = ['--endpoints', '10.2.0.9:2379', '--cacert=ca.crt', '--user', 'root:pw', '--debug'];
  const args = ['snapshot', subcommand, ...flags, ...more, join(directory, 'none.db')];
  // The error is about the file, so the flags were accepted.
  expect(
    await dispatch({ args, program: 'conclavectl', environment: {}, out: output, err: output }),
  ).toBe(1);
  expect(readFileSync(log, 'utf8')).toContain('none.db: no such file');
});

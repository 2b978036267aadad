import { toByteString } from '@conclave/base';
import type { Program } from '../../shared/command.js';
import { argumentBytes, readEtcdctlFlags } from '../../shared/flags/parse-flags.js';
import { readDel, readDelCommand } from './del.js';
import { DEL, DEL_COMMAND } from './flags.js';

function read(args: readonly string[], program: Program) {
  const flags = readEtcdctlFlags(args, DEL);
  const { request, warning } = readDel({ flags, words: argumentBytes(flags.words) }, program);
  return { key: toByteString(request.key), end: toByteString(request.rangeEnd), warning };
}

const IMPLICIT = [
  [['a', 'z'], '--range', { key: 'a', end: 'z', warning: expect.stringContaining('--range') }],
  [['a', ''], '--range', { key: 'a', end: '' }],
  [['a', '--prev-kv', 'true'], '--range', { key: 'a', end: 'true' }],
  [['--prefix', ''], '--all-keys', { key: '\0', end: '\0', warning: null }],
  [['--from-key', ''], '--all-keys', { key: '\0', end: '\0', warning: null }],
] as const;

test.each(IMPLICIT)('del %j is a usage error that names %s', (args, flag) => {
  expect(() => read(args, 'conclavectl')).toThrow(
    expect.objectContaining({ exitCode: 128, message: expect.stringContaining(flag) }),
  );
});

test.each(IMPLICIT)('etcdctl del %j works as in etcd', (args, _flag, selection) => {
  expect(read(args, 'etcdctl')).toMatchObject(selection);
});

test.each([
  [['a'], 'a', ''],
  [['--range', 'a', 'z'], 'a', 'z'],
  [['--prefix', 'a'], 'a', 'b'],
  [['--from-key', 'a'], 'a', '\0'],
  [['--all-keys'], '\0', '\0'],
])('del %j selects what it names', (args, key, end) => {
  expect(read(args, 'conclavectl')).toEqual({ key, end, warning: null });
});

test.each(['a', '--prefix', '--from-key', '--range'])('--all-keys excludes %s', (word) => {
  expect(() => read(['--all-keys', word], 'conclavectl')).toThrow('--all-keys cannot be combined');
});

test.each([[['a']], [['--prefix', 'a', '--prev-kv']]])(
  'del %j --batch-and-compact is a usage error',
  (args) => {
    const flags = readEtcdctlFlags([...args, '--batch-and-compact'], DEL_COMMAND);
    expect(() =>
      readDelCommand({ flags, words: argumentBytes(flags.words) }, 'conclavectl'),
    ).toThrow('requires a prefix or a range');
  },
);

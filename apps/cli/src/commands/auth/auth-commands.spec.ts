import { dispatch } from '../../dispatch.js';
import { type Flags, readEtcdctlFlags } from '../../shared/flags/parse-flags.js';
import type { Output } from '../../shared/terminal/output.js';
import { TestCli } from '../../testing/cli.js';
import { readNewUser, readPermissionRange, revokedKeysText } from './auth-commands.js';
import { ROLE, USER } from './flags.js';

/** Splits at spaces; `''` is an empty argument. */
function parse(line: string): Flags {
  const args = line.split(' ').map((word) => (word === "''" ? '' : word));
  return readEtcdctlFlags(args, [...USER, ...ROLE]);
}

test.each([
  ['a:b:c', 'a', { from: 'arguments', text: 'b:c' }],
  ['a:b --new-user-password c', 'a:b', { from: 'arguments', text: 'c' }],
  ['a:b --no-password', 'a:b', { from: 'none' }],
  ['a', 'a', { from: 'prompt' }],
  ['a --interactive=false', 'a', { from: 'stdin' }],
])('user add %s', (line, name, password) => {
  const flags = parse(line);
  expect(readNewUser(flags.words[0] ?? '', flags)).toEqual({ name, password });
});

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'latin1'));

test.each([
  ['k', 'k', ''],
  ['k e', 'k', 'e'],
  ['ab --prefix', 'ab', 'ac'],
  ['é --prefix', '\u00c3\u00a9', '\u00c3\u00aa'],
  ['k --from-key', 'k', '\0'],
  ["''", '\0', ''],
  ["'' --prefix", '\0', '\0'],
  ["'' --from-key", '\0', '\0'],
])('parses the permission range %s', (words, key, rangeEnd) => {
  const keys = { key: bytes(key), rangeEnd: bytes(rangeEnd) };
  const flags = parse(words);
  expect(readPermissionRange(flags.words[0] ?? '', flags.words[1], flags)).toEqual(keys);
});

test.each([
  ['role grant-permission r all k', 'invalid permission type: all'],
  ['auth status now', 'auth status command does not accept any arguments'],
])('rejects %s', async (line, message) => {
  const print = jest.fn();
  const err = { print } as unknown as Output;
  const args = line.split(' ');
  const exitCode = await dispatch({ args, program: 'conclavectl', environment: {}, out: err, err });
  expect(exitCode).toBe(128);
  expect(print).toHaveBeenCalledWith(expect.stringContaining(message));
});

test('describes revoked keys as they were typed', () => {
  const keys = { key: bytes('x'), rangeEnd: bytes('\0') };
  expect(revokedKeysText('x', keys)).toBe('range [x, <open ended>');
  expect(revokedKeysText('x', { ...keys, rangeEnd: bytes('y') })).toBe('range [x, y)');
  expect(revokedKeysText('x', { ...keys, rangeEnd: bytes('') })).toBe('key x');
});

test('user get accepts the fields format only with --detail', async () => {
  const cli = new TestCli();
  await cli.start();
  const args = ['user', 'get', 'ann', '-w', 'fields'];
  const [plain, detailed] = [await cli.run(args), await cli.run([...args, '--detail'])];
  cli.stop();
  expect(plain.err).toContain('fields not supported');
  expect(detailed.err).not.toContain('fields not supported');
});

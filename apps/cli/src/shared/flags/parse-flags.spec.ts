import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { USER } from '../../commands/auth/flags.js';
import { EXPORT } from '../../commands/data/flags.js';
import { GET } from '../../commands/keys/flags.js';
import { LOCK } from '../../commands/lock/flags.js';
import { CONNECTION } from './flag-table.js';
import { argumentBytes, numberOf, parseGoInt, readEtcdctlFlags, readFlags } from './parse-flags.js';

const read = (line: string) => readEtcdctlFlags(line.split(' '), [...CONNECTION, ...GET]);

test('accepts flags anywhere, shorthands with attached values, and positional arguments after --', () => {
  const flags = read('a -wjson --prefix --limit=0x10 b --prefix=F -- --rev');
  expect(flags.words).toEqual(['a', 'b', '--rev']);
  expect(flags.given('write-out')).toBe('json');
  expect(flags.given('prefix')).toBe('false');
  expect(numberOf(flags, 'limit')).toBe(16);
  expect(numberOf(flags, 'rev')).toBe(0);
});

test.each([
  ['--bogus=secret', 'unknown flag: --bogus'],
  ['--pasword=secret', 'unknown flag: --pasword\nHint: did you mean --password?'],
  ['-xsecret', "unknown shorthand flag: 'x' in -x"],
  ['--limit', 'flag needs an argument: --limit'],
  [
    '--limit x',
    'invalid argument "x" for "--limit" flag: strconv.ParseInt: parsing "x": invalid syntax',
  ],
  [
    '--prefix=no',
    'invalid argument "no" for "--prefix" flag: strconv.ParseBool: parsing "no": invalid syntax',
  ],
])('rejects %s with the message of etcdctl and exit code 1', (line, message) => {
  expect(() => read(line)).toThrow(expect.objectContaining({ message, exitCode: 1 }));
});

test('parses integers as Go does', () => {
  expect(parseGoInt('-0x_ff', 0)).toBe(-255n);
  expect(parseGoInt('017', 0)).toBe(15n);
  expect(parseGoInt('1_000', 0)).toBe(1000n);
  expect(parseGoInt('7fffffffffffffff', 16)).toBe(2n ** 63n - 1n);
  for (const [text, base] of [
    ['0x12', 16],
    ['1_0', 10],
    ['08', 0],
    ['', 0],
  ] as const) {
    expect(parseGoInt(text, base)).toContain('invalid syntax');
  }
  expect(parseGoInt('8000000000000000', 16)).toContain('value out of range');
});

test('a flag that is not set has the default from its table, unless that is only described', () => {
  expect(numberOf(readEtcdctlFlags([], LOCK), 'ttl')).toBe(10);
  expect(readEtcdctlFlags([], USER).bool('interactive')).toBe(true);
  expect(readEtcdctlFlags([], EXPORT).text('rev')).toBe('');
});

test('flag names and types are checked at compile time', () => {
  const flags = read('--limit=1');
  // @ts-expect-error -- the name is misspelled
  expect(flags.text('limt')).toBe('');
  // @ts-expect-error -- --limit is not a duration
  expect(flags.durationMs('limit')).toBe(0);
});

describe('subcommands that etcdctl does not have', () => {
  const parse = (...args: string[]) => {
    const flags = readFlags(args, [...CONNECTION, ...GET]);
    if (typeof flags === 'string') throw new Error(flags);
    return flags;
  };

  test('accept flags and arguments in any order; the last value wins', () => {
    const flags = parse('a', '--write-out=json', '-hex', 'b', '-w', 'table', '--', '--c');
    expect(flags.words).toEqual(['a', 'b', '--c']);
    expect(flags.text('write-out')).toBe('table');
    expect(flags.all('write-out')).toEqual(['json', 'table']);
    expect(flags.bool('hex')).toBe(true);
    expect(parse('--hex', '--hex=false').bool('hex')).toBe(false);
    expect(parse('--hex=false', '--hex').bool('hex')).toBe(true);
  });

  test.each([
    ['--what', 'unknown flag --what'],
    ['--rev', '--rev needs a value'],
    ['--hex=maybe', '--hex must be true or false, got maybe'],
    ['--1', 'unexpected --1'],
    // A value that may be a password is not echoed.
    ['--pasword=secret', 'unknown flag --pasword, did you mean --password?'],
    ['-psecret', 'unknown flag -p'],
  ])('reject %s', (arg, message) => {
    expect(() => parse(arg)).toThrow(new Error(message));
  });
});

const directory = mkdtempSync(join(tmpdir(), 'conclave-words-'));
afterAll(() => rmSync(directory, { recursive: true }));

test('recovers arguments that are not valid UTF-8, or rejects them', () => {
  const file = join(directory, 'cmdline');
  writeFileSync(file, Buffer.from('node\0get\0a\xff\0\xfeb\0\xffb\0', 'latin1'));
  expect(argumentBytes(['a\ufffd', 'ä'], file)).toEqual([
    Buffer.from([0x61, 0xff]),
    new Uint8Array([0xc3, 0xa4]),
  ]);
  // Two different arguments decode to this text.
  expect(() => argumentBytes(['\ufffdb'], file)).toThrow('is not valid UTF-8');
  expect(() => argumentBytes(['c\ufffd'], file)).toThrow('is not valid UTF-8');
  expect(() => argumentBytes(['a\ufffd'], join(directory, 'none'))).toThrow('is not valid UTF-8');
});

import { CONNECTION, GET } from './flag-table.js';
import { parseGoInt } from './go-int.js';
import { numberOf, readVerbFlags } from './verb-flags.js';

const read = (line: string) => readVerbFlags(line.split(' '), [...CONNECTION, ...GET]);

test('flags stand anywhere, letters with their value, and words behind -- are words', () => {
  const flags = read('a -wjson --prefix --limit=0x10 b --prefix=F -- --rev');
  expect(flags.words).toEqual(['a', 'b', '--rev']);
  expect(flags.values.get('write-out')).toBe('json');
  expect([flags.switches.has('prefix'), flags.switchedOff.has('prefix')]).toEqual([false, true]);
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
])('%s is refused in the words of etcdctl, with exit code 1', (line, message) => {
  expect(() => read(line)).toThrow(expect.objectContaining({ message, exitCode: 1 }));
});

test('whole numbers are those of Go', () => {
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

import { Random, encodeUtf8, toByteString } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { GLOB_KEY_BYTES_MAX, KeyGlob } from './key-glob.js';

const bytes = (text: string): string => toByteString(encodeUtf8(text));

function glob(pattern: string): KeyGlob {
  const parsed = KeyGlob.parse(bytes(pattern));
  if (typeof parsed === 'string') throw new Error(`${pattern}: ${parsed}`);
  return parsed;
}

const matches = (pattern: string, key: string): boolean => glob(pattern).matches(bytes(key));

test.each([
  ['app/*/config', 'app/a/config', 'app/a/b/config app/config app/a/configs xapp/a/config'],
  ['app/**', 'app/ app/a app/a/b', 'app ap'],
  ['**/config', '/config a/config a/b/config', 'config'],
  ['a**z', 'az a/z a/b/z abz', 'a z azy'],
  ['***', 'a a/b /', ''],
  ['n?de', 'node nüde n€de n😀de', 'nde noode n/de'],
  ['*', 'a ab', 'a/b /'],
  ['a\\*b\\?\\\\', 'a*b?\\', 'a*b?\\\\ acb?\\ a*bc\\'],
  ['a.[bc]+$', 'a.[bc]+$', 'a.b axb'],
])('%s matches %s, not %s', (pattern, same, others) => {
  const tell = (keys: string): [string, boolean][] =>
    keys
      .split(' ')
      .filter((key) => key !== '')
      .map((key) => [key, matches(pattern, key)]);
  expect(tell(same).filter(([, isMatch]) => !isMatch)).toEqual([]);
  expect(tell(others).filter(([, isMatch]) => isMatch)).toEqual([]);
});

/** Translates a pattern to a regular expression, as Doozer does. */
function asExpression(pattern: string): RegExp {
  const parts = pattern.match(/\*\*|\\?./gsu) ?? [];
  const source = parts.map((part) => {
    if (part === '**') return '.*';
    if (part === '*') return '[^/]*';
    if (part === '?') return '[^/]';
    return part.replace(/^\\(?=.)/su, '').replace(/[\\^$.*+?()[\]{}|/]/gu, '\\$&');
  });
  return new RegExp(`^${source.join('')}$`, 'su');
}

test('matches the same keys as the equivalent regular expression', () => {
  const seed = testSeed(process.env);
  const random = new Random(seed);
  const draw = (from: readonly string[], most: number): string =>
    Array.from({ length: random.below(most) }, () => random.pick(from)).join('');
  let found = 0;
  for (let round = 0; round < 5_000; round++) {
    // Covers states in the first word, at a word boundary and in later words.
    const start = random.chance(0.5) ? '' : 'x'.repeat(random.below(70));
    const begin = start === '' ? draw(['a', '/', 'ü'], 3) : '?';
    const pattern = `${begin}${start}${draw(['a', 'b', '/', 'ü', '€', '*', '**', '?', '\\*'], 8)}`;
    const key = `${start === '' ? '' : 'x'}${start}${draw(['a', 'b', '/', 'ü', '€', '*'], 8)}`;
    if (pattern === '') continue;
    const expected = asExpression(pattern).test(key);
    if (expected) found++;
    if (matches(pattern, key) === expected) continue;
    throw new Error(`SEED=${seed}: ${pattern} ${expected ? 'matches' : 'does not match'} ${key}`);
  }
  expect(found).toBeGreaterThan(100);
});

test('a stray continuation byte belongs to the preceding character and can be matched literally', () => {
  const parsed = KeyGlob.parse('a?b') as KeyGlob;
  const found = ['a\xffb', 'a\xff\x80\x80b', 'a\x80b', 'a\xff\xffb'].map((k) => parsed.matches(k));
  expect(found).toEqual([true, true, false, false]);
  expect((KeyGlob.parse('a*\x80') as KeyGlob).matches('a\xff\x80')).toBe(true);
});

test('matches in one pass a pattern that would make a regular expression backtrack', () => {
  const pattern = `${'**a*a'.repeat(50)}b`;
  const key = 'a'.repeat(GLOB_KEY_BYTES_MAX);
  expect(matches(pattern, key)).toBe(false);
  expect(matches(pattern, `${key.slice(1)}b`)).toBe(true);
  expect(matches('a*', key)).toBe(true);
  expect(matches('a*', `${key}a`)).toBe(false);
});

test('rejects empty, malformed and oversized patterns', () => {
  expect(KeyGlob.parse('')).toBe('the pattern is empty');
  expect(KeyGlob.parse('a\\')).toBe('the pattern ends with an unescaped \\');
  expect(KeyGlob.parse('a'.repeat(1_025))).toBe('the pattern is longer than 1024 bytes');
  expect(KeyGlob.parse(`*${'a'.repeat(256)}`)).toMatch('more than 255 characters');
  expect(KeyGlob.parse(`${'a'.repeat(700)}*${'a'.repeat(255)}`)).toBeInstanceOf(KeyGlob);
});

test('the literal prefix bounds the range of matching keys', () => {
  expect(glob('app/*/x').range).toEqual({ key: 'app/', end: 'app0' });
  expect(glob('app\\*').range).toEqual({ key: 'app*', end: 'app*\0' });
  expect(glob('**').range).toEqual({ key: '', end: null });
  const within = (key: string, end: string | null): unknown => glob('b/*').within({ key, end });
  expect(within('\0', null)).toEqual({ key: 'b/', end: 'b0' });
  expect(within('b/c', 'b/d')).toEqual({ key: 'b/c', end: 'b/d' });
  expect(within('b/c', 'z')).toEqual({ key: 'b/c', end: 'b0' });
  expect(within('c', null)).toBeNull();
  expect(within('a', 'b/')).toBeNull();
});

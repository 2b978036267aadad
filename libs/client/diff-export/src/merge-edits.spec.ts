import { mergeEdits } from './index.js';

const block = (name: string, image: string, replicas: number): string =>
  `${name}:\n  region: eu\n  zone: a\n  image: ${image}\n  replicas: ${replicas}\n  debug: false\n`;

test('merges changes to adjacent lines into their block, and not into an identical one', () => {
  const value = (image: string, replicas: number): string =>
    block('production', image, replicas) + block('staging', 'v1', 2);
  expect(mergeEdits(value('v1', 2), value('v1', 10), value('v2', 2))).toBe(value('v2', 10));
});

test('does not move a change into a copy of its block', () => {
  const base = block('production', 'v1', 2);
  const mine = block('production', 'v2', 10) + block('canary', 'v1', 2);
  expect(mergeEdits(base, mine, base.replace('false', 'true'))).toBeNull();
});

// Each character is a line.
test.each([
  ['changes to different lines', 'abcde', 'Abcde', 'abcdE', 'AbcdE'],
  ['an insertion and a deletion', 'abcde', 'aXbcde', 'abce', 'aXbce'],
  ['no change on one side', 'xxx', 'xxx', 'xx', 'xx'],
  ['values that move to the next block', 'a-1b-2', 'a-2b-3', 'a-1b+2', 'a-2b+3'],
  ['changes to the same line', 'abc', 'aXc', 'aYc', null],
  ['a change to a deleted line', 'abc', 'ac', 'aYc', null],
  ['insertions at the same position', 'ab', 'aXb', 'aYb', null],
  ['a deletion of one of several equal lines', 'axxxxb', 'axxxb', 'axYxxb', null],
  ['two such deletions', 'axxxxb', 'axxxb', 'axxxb', null],
  ['values that move between unnamed blocks', '(-1)(-2)(-3)', '(-2)(-3)(-4)', '(-1)(+2)(-3)', null],
  ['a deleted value', 'abc', 'abcd', '', null],
])('%s', (_, base, mine, theirs, expected) => {
  const text = (lines: string): string => lines.replace(/./g, '$&\n');
  const merged = mergeEdits(text(base), text(mine), text(theirs));
  expect(merged?.replaceAll('\n', '') ?? null).toBe(expected);
});

test('preserves line endings, and the lack of a final one', () => {
  expect(mergeEdits('a\r\nb\nc', 'A\r\nb\nc', 'a\r\nb\nC')).toBe('A\r\nb\nC');
  expect(mergeEdits('a\nb\n', 'a\nb', 'a\nb\nc\n')).toBeNull();
});

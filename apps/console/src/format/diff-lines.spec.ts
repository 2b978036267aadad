import { toDiffLines } from './diff-lines.js';

test('replaces hunk headers with line numbers, except for line 1', () => {
  const lines = ['@@ -1,2 +1,2 @@', ' a', '-b', '+c', '@@ -30,1 +31,2 @@', '+@@ -1,2 +1,2 @@'];
  expect(toDiffLines(lines).map(({ kind, text }) => `${kind}: ${text}`)).toEqual([
    'same:  a',
    'removed: -b',
    'added: +c',
    'place: line 31',
    'added: +@@ -1,2 +1,2 @@',
  ]);
});

import { AUTHORS_MAX, AuthorTable, type RevisionAuthor } from './author-table.js';

const authorAt = (i: number): RevisionAuthor => ({
  user: i % 2 === 0 ? 'zoë' : '',
  client: `10.0.${i >> 9}.${(i >> 1) & 255}`,
  operation: 'Put',
});

describe('AuthorTable', () => {
  test('stores each author once, up to its limit', () => {
    const table = new AuthorTable();
    const indexes = Array.from({ length: AUTHORS_MAX - 1 }, (_, i) => i);
    expect(indexes.filter((i) => table.intern(authorAt(i)) !== i)).toEqual([]);
    for (let i = 0; i < indexes.length; i += 257) {
      expect([table.intern(authorAt(i)), table.at(i)]).toEqual([i, authorAt(i)]);
    }
    const last = authorAt(AUTHORS_MAX);
    expect(table.at(table.intern(last))).toEqual(last);
    expect(table.length).toBe(AUTHORS_MAX);
  });

  test('preserves the indexes of a file that repeats an author', () => {
    const table = new AuthorTable();
    for (const i of [0, 0, 1]) table.push(authorAt(i));
    expect([table.at(1), table.intern(authorAt(1))]).toEqual([authorAt(0), 2]);
  });
});

import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import { type VisibleTreeRow, TreeRows } from './tree-rows.js';
import { FakeTreeServer, ROOT_QUERY } from './testing/fake-tree-server.js';

async function all(rows: TreeRows): Promise<string[]> {
  while (await rows.fill(0, rows.total));
  return Array.from({ length: rows.total }, (_, i) => textOf(rows.root.at(i)));
}

const textOf = ({ row, level }: VisibleTreeRow): string =>
  `${' '.repeat(level.depth)}${row === null ? '?' : decodeUtf8(row.name)}`;

async function opened(server: FakeTreeServer, ...folders: readonly number[]): Promise<TreeRows> {
  const rows = new TreeRows(server.fetchTree, ROOT_QUERY);
  await rows.begin(0);
  for (const index of folders) await rows.expand(rows.root.at(index));
  return rows;
}

test('lists the children of expanded folders, and maps rows to indexes', async () => {
  const server = new FakeTreeServer(['a/x', 'a/y/1', 'a/y/2', 'b', 'c/z', 'd']);
  // Expand from the bottom, because expanding a folder shifts the rows below it.
  const rows = await opened(server, 2, 0, 2);
  const shown = ['a/', ' a/x', ' a/y/', '  a/y/1', '  a/y/2', 'b', 'c/', ' c/z', 'd'];
  expect(await all(rows)).toEqual(shown);
  for (let i = 0; i < shown.length; i++) {
    const { level, number } = rows.root.at(i);
    expect(rows.root.indexOf(level, number)).toBe(i);
  }
  rows.collapse(rows.root.at(0));
  expect(await all(rows)).toEqual(['a/', 'b', 'c/', ' c/z', 'd']);
});

test('loads only the requested rows of a large level', async () => {
  const keys = Array.from({ length: 100_000 }, (_, i) => `k${String(i).padStart(6, '0')}`);
  const server = new FakeTreeServer(keys);
  const rows = await opened(server);
  expect([rows.total, server.requestCount]).toEqual([100_000, 1]);
  expect(textOf(rows.root.at(70_000))).toBe('?');
  expect(await rows.fill(70_000, 70_030)).toBe(true);
  expect(await rows.fill(70_000, 70_030)).toBe(false);
  expect([textOf(rows.root.at(70_029)), server.requestCount]).toEqual(['k070029', 2]);
  for (let at = 0; at < 20_000; at += 200) await rows.fill(at, at + 30);
  expect(rows.root.rows.size).toBeLessThanOrEqual(5_000);
  expect(textOf(rows.root.at(19_829))).toBe('k019829');
});

test('keeps folders expanded after a reload, unless they were deleted', async () => {
  const server = new FakeTreeServer(['a/x', 'b/1', 'b/2', 'c']);
  const rows = await opened(server, 1, 0);
  expect(await rows.reload()).toBeNull();
  server.change(['A', 'Z/1', 'b/1', 'b/1x', 'b/2', 'c']);
  const next = (await rows.reload()) as TreeRows;
  expect(await all(next)).toEqual(['A', 'Z/', 'b/', ' b/1', ' b/1x', ' b/2', 'c']);
  expect([next.revision, rows.revision]).toEqual([6, 5]);
  const inside = next.levelOf(encodeUtf8('b/'));
  expect(inside === null ? -1 : await next.find(inside, encodeUtf8('b/2'))).toBe(2);
  expect(next.levelOf(encodeUtf8('a/'))).toBeNull();
});

test('expands the ancestors of a revealed key', async () => {
  const server = new FakeTreeServer(['a/x', 'a/y/1', 'a/y/2', 'b']);
  const rows = await opened(server);
  expect(await rows.reveal(encodeUtf8('a/y/2'))).toBe(4);
  expect(await all(rows)).toEqual(['a/', ' a/x', ' a/y/', '  a/y/1', '  a/y/2', 'b']);
  expect(await rows.reveal(encodeUtf8('b'))).toBe(5);
  expect(await rows.reveal(encodeUtf8('a/y/'))).toBe(2);
  expect(await rows.reveal(encodeUtf8('a/none'))).toBe(-1);
});

test('expands a chain of single folders automatically', async () => {
  const rows = await opened(new FakeTreeServer(['/registry/a/1', '/registry/b/1']));
  await rows.expandSingleChildren();
  const names = ['/', ' /registry/', '  /registry/a/', '  /registry/b/'];
  expect(await all(rows)).toEqual(names);
  const single = await opened(new FakeTreeServer(['a']));
  await single.expandSingleChildren();
  expect(await all(single)).toEqual(['a']);
});

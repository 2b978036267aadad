import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { checkStore } from './check-store.js';
import { type ObjectStore, StoreError } from './object-store.js';
import { openObjectStore } from './open-store.js';

let root: string;
let store: ObjectStore;

beforeEach(() => {
  root = path.join(fs.mkdtempSync(path.join(tmpdir(), 'store-')), 'a b', 'archive');
  store = openObjectStore(`file://${root}`);
});

const names = async (prefix: string, after = '', limit = Infinity): Promise<string[]> =>
  (await store.list(prefix, { after, limit })).map(({ name }) => name);

test('a directory on a missing volume is an error, not an empty store', async () => {
  const volume = path.join(path.dirname(path.dirname(root)), 'volume');
  fs.symlinkSync(volume, path.dirname(root));
  const calls = [
    () => names(''),
    () => buffer(store.read('a')),
    () => store.create('a', Uint8Array.of(1)),
  ];
  for (const call of calls) await expect(call()).rejects.toThrow('mount the disk');
  fs.mkdirSync(volume);
  expect(await names('')).toEqual([]);
  expect(await store.create('a', Uint8Array.of(1))).toBe(true);
});

test('lets exactly one of several writers create an object', async () => {
  const created = await Promise.all([0, 1, 2].map((i) => store.create('a/b', Uint8Array.of(i))));
  expect(created.filter(Boolean)).toHaveLength(1);
  expect([...(await buffer(store.read('a/b')))]).toEqual([created.indexOf(true)]);
  expect(fs.readdirSync(path.join(root, '.tmp'))).toEqual([]);
});

test('lists by prefix in name order, and deletes', async () => {
  expect(await names('')).toEqual([]);
  for (const name of ['a/b/2', 'a-b', 'a/b/1', 'c']) await store.create(name, Uint8Array.of(1));
  expect(await names('')).toEqual(['a-b', 'a/b/1', 'a/b/2', 'c']);
  expect(await names('a/', 'a/b/1')).toEqual(['a/b/2']);
  expect(await names('', 'a-b', 2)).toEqual(['a/b/1', 'a/b/2']);
  expect(await names('a/b/1')).toEqual(['a/b/1']);
  for (const name of ['a/b/1', 'a/b/2', 'a/b/2']) await store.delete(name);
  expect(fs.readdirSync(root).sort()).toEqual(['.tmp', 'a-b', 'c']);
  await expect(buffer(store.read('a/b/1'))).rejects.toThrow('backup object "a/b/1" is missing');
});

test('leaves nothing behind if a write fails, and removes what a crash left', async () => {
  const abandoned = path.join(root, '.tmp', 'abandoned');
  fs.mkdirSync(path.dirname(abandoned), { recursive: true });
  fs.writeFileSync(abandoned, '');
  fs.utimesSync(abandoned, 1, 1);
  const link = jest.spyOn(fs.promises, 'link').mockRejectedValueOnce(new Error('no hard links'));
  await expect(store.create('a', Uint8Array.of(1))).rejects.toThrow('no hard links');
  link.mockRestore();
  expect(fs.readdirSync(root, { recursive: true })).toEqual(['.tmp']);
});

test('reports an unusable directory as a failure of the store', async () => {
  fs.writeFileSync(path.dirname(root), '');
  await expect(store.create('a', Uint8Array.of(1))).rejects.toThrow(StoreError);
  await expect(store.list('')).rejects.toThrow(`cannot list file://${root}/: ENOTDIR`);
});

test('starts no operation while an abandoned one is still blocked', async () => {
  let fail = (_error: Error): void => undefined;
  const open = jest.spyOn(fs.promises, 'open');
  open.mockImplementationOnce(() => new Promise((_, reject) => (fail = reject)));
  for (const name of ['a', 'b', 'c']) {
    const controller = new AbortController();
    const reading = buffer(store.read(name, controller.signal));
    await new Promise(setImmediate);
    controller.abort(new Error('stopped'));
    await expect(reading).rejects.toThrow('stopped');
  }
  fail(new Error('the mount has recovered'));
  expect(await names('')).toEqual([]);
  expect(open).toHaveBeenCalledTimes(1);
  open.mockRestore();
});

test('passes the check, which leaves nothing behind', async () => {
  const checks = await checkStore(store, new AbortController().signal);
  expect(checks.filter(({ result }) => result !== 'ok')).toEqual([]);
  expect(await names('')).toEqual([]);
});

import { decodeUtf8, encodeUtf8, equalBytes } from '@conclave/base';
import { type ImportStore, Importer, deleteUnleased } from '@conclave/diff-export';
import { Client, prefix } from '@conclave/sdk';
import { MemoryMember } from '../../../../../libs/client/sdk/src/testing/memory-member.js';
import { changeLease, copyKey, deleteKey, moveKey, saveKey } from './key-changes.js';
import {
  deletePrefix,
  exportKeys,
  importKeys,
  importStore,
  validateFile,
} from './prefix-operations.js';

let member: MemoryMember;
let client: Client;
const NEVER_ABORTED = new AbortController().signal;
const nothing = (): void => undefined;

beforeEach(async () => {
  member = await MemoryMember.start();
  client = new Client({ channel: member.channel });
});

afterEach(async () => {
  client.close();
  await member.stop();
});

async function entryOf(key: string) {
  const entry = await client.kv.get(key);
  if (entry === null) throw new Error(`key ${key} not found`);
  return entry;
}

async function keysWithPrefix(start: string): Promise<string[]> {
  return (await client.kv.list(prefix(start))).entries.map(({ key }) => key);
}

test('saves only if the key is unchanged, and keeps its lease', async () => {
  const lease = await client.lease({ ttl: 60 });
  await client.kv.put('a', '1', { lease });
  const [key, base] = [encodeUtf8('a'), await entryOf('a')];
  expect(await saveKey(client, { key, value: encodeUtf8('2'), base })).toMatchObject({
    isSaved: true,
  });
  expect((await entryOf('a')).lease).toBe(lease.id);
  const late = await saveKey(client, { key, value: encodeUtf8('3'), base });
  expect(late.isSaved ? null : late.theirs?.text()).toBe('2');
  // Simulates a retry after a lost response.
  expect(await saveKey(client, { key, value: encodeUtf8('2'), base })).toMatchObject({
    isSaved: true,
  });
  expect((await saveKey(client, { key, value: encodeUtf8('4'), base: null })).isSaved).toBe(false);
});

test('does not report a new key as created if an existing one has the same value', async () => {
  const { id: lease } = await client.lease({ ttl: 60 });
  await client.kv.put('permanent', '1');
  await client.kv.put('leased', '1', { lease });
  const creates = async (key: string, id: bigint): Promise<boolean> => {
    const write = { key: encodeUtf8(key), value: encodeUtf8('1'), base: null, lease: id };
    return (await saveKey(client, write)).isSaved;
  };
  expect(await creates('permanent', lease)).toBe(false);
  expect(await creates('leased', 0n)).toBe(false);
  expect(await creates('permanent', 0n)).toBe(false);
  expect(await creates('leased', lease)).toBe(false);
  expect(await creates('absent', lease)).toBe(true);
});

test('moves a key with its lease, unless the destination exists or the key changed', async () => {
  const lease = await client.lease({ ttl: 60 });
  await client.kv.put('a', '1', { lease });
  await client.kv.put('b', '2');
  const a = await entryOf('a');
  await expect(moveKey(client, a, encodeUtf8('b'))).rejects.toThrow('Key b already exists');
  await expect(copyKey(client, a, { to: encodeUtf8('b'), keepsLease: false })).rejects.toThrow(
    'Key b already exists',
  );
  await moveKey(client, a, encodeUtf8('c'));
  expect(await keysWithPrefix('')).toEqual(['b', 'c']);
  expect((await entryOf('c')).lease).toBe(lease.id);
  await copyKey(client, await entryOf('c'), { to: encodeUtf8('d'), keepsLease: false });
  expect((await entryOf('d')).lease).toBe(0n);
  await expect(moveKey(client, a, encodeUtf8('e'))).rejects.toThrow('a was modified');
});

test('does not delete a concurrently modified key or change its lease', async () => {
  await client.kv.put('a', '1');
  const old = await entryOf('a');
  await client.kv.put('a', '2');
  await expect(deleteKey(client, old)).rejects.toThrow('a was modified by another client');
  await expect(changeLease(client, old, 0n)).rejects.toThrow('a was modified by another client');
  await deleteKey(client, await entryOf('a'));
  expect(await client.kv.get('a')).toBeNull();
});

test('deletes a prefix in small transactions, skipping keys written after the preview', async () => {
  for (let i = 0; i < 1_200; i++) {
    await client.kv.put(`app/${String(i).padStart(4, '0')}`, 'x');
  }
  await client.kv.put('apple', 'x');
  const { revision } = await client.kv.list('apple');
  await client.kv.put('app/0007', 'new');
  await client.kv.put('app/0100a', 'new');
  const reported: number[] = [];
  const range = prefix('app/');
  const onProgress = ({ deleted }: { readonly deleted: number }): void =>
    void reported.push(deleted);
  const done = await deletePrefix(client, { range, revision }, onProgress, NEVER_ABORTED);
  expect([done.deleted, done.skipped]).toEqual([1_199, 2]);
  expect(reported).toEqual([998, 1_199]);
  expect(await keysWithPrefix('app')).toEqual(['app/0007', 'app/0100a', 'apple']);
});

test.each([
  [1_200, true],
  [1_000, false],
])(
  'a deletion of %d keys that is canceled after one batch is interrupted: %s',
  async (count, is) => {
    for (let i = 0; i < count; i++) await client.kv.put(`app/${i}`, 'x');
    const { revision } = await client.kv.list('apple');
    const stop = new AbortController();
    const deletion = { range: prefix('app/'), revision };
    const done = await deletePrefix(client, deletion, () => stop.abort(), stop.signal);
    expect([done.deleted, done.interruption !== undefined]).toEqual([1_000, is]);
  },
);

test('imports an export, after a dry run that changes nothing', async () => {
  const values = new Map([
    ['app/a', encodeUtf8('{"a": "ü"}')],
    ['app/b', Uint8Array.of(0, 255)],
    ['app/c', new Uint8Array(700_000).fill(65)],
  ]);
  for (const [key, value] of values) await client.kv.put(key, value);
  const options = { prefix: encodeUtf8('app/'), revision: 0 };
  const { file, keys } = await exportKeys(client, options, nothing, NEVER_ABORTED);
  expect(keys).toBe(3);
  await client.kv.delete('app/a');
  await client.kv.put('app/b', 'other');
  const import_ = new File([file], 'app.jsonl');
  const { isSorted } = await validateFile(import_);
  const run = (dryRun: boolean) =>
    importKeys(
      client,
      { file: import_, isSorted },
      { onlyAbsent: false, dryRun },
      nothing,
      NEVER_ABORTED,
    );
  const preview = await run(true);
  expect(preview.examples.map((key) => decodeUtf8(key))).toEqual(['app/a', 'app/b']);
  expect(await keysWithPrefix('')).toEqual(['app/b', 'app/c']);
  expect(await run(false)).toMatchObject({ written: 2, left: 1 });
  for (const [key, value] of values) {
    expect(equalBytes((await entryOf(key)).value, value)).toBe(true);
  }
});

test.each([
  [
    'an export',
    '{"key":"lock","value":"","lease":"694d7a3b1c2e0f01"}\n{"key":"plain","value":"1"}',
  ],
  [
    'etcdctl output',
    '{"kvs":[{"key":"bG9jaw==","lease":7587869753155676000},{"key":"cGxhaW4=","value":"MQ=="}]}',
  ],
])('does not import a key that has a lease in %s', async (_, text) => {
  const source = { file: new File([text], 'keys'), isSorted: true };
  const rules = { onlyAbsent: false, dryRun: false };
  const result = await importKeys(client, source, rules, nothing, NEVER_ABORTED);
  expect(await keysWithPrefix('')).toEqual(['plain']);
  expect(result).toMatchObject({ written: 1, left: 0, leased: 1 });
});

describe('a key that gains a lease just before the transaction of an import', () => {
  const key = encodeUtf8('lock');
  const rules = { onlyAbsent: false, dryRun: false };
  const limits = { txnOps: 128, concurrency: 1 };
  const racing = (): ImportStore => ({
    ...importStore(client),
    commit: async (request) => {
      await client.kv.put(key, 'held', { lease: await client.leases.grant({ ttl: 600 }) });
      return importStore(client).commit(request, []);
    },
  });

  beforeEach(() => client.kv.put(key, 'free'));

  test.each([1, 700_000])('is not overwritten with %i bytes', async (bytes) => {
    const importer = new Importer(racing(), rules, limits, nothing);
    await importer.add({ key, value: new Uint8Array(bytes), hasLease: false });
    await importer.flush();
    expect(decodeUtf8((await entryOf('lock')).value)).toBe('held');
    expect(importer.counts).toEqual({ written: 0, left: 0, leased: 1 });
  });

  test('is not deleted', async () => {
    expect(await deleteUnleased(racing(), [key], rules)).toEqual([]);
    expect(decodeUtf8((await entryOf('lock')).value)).toBe('held');
  });
});

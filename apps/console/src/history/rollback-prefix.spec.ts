import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import { type RollbackRules, leaseToUndo } from '@conclave/diff-export';
import { Client, KvService, prefix } from '@conclave/sdk';
import { ArchivePiece, KeyValue, RangeResponse, type ReadArchiveRequest } from '@conclave/wire';
import { MemoryMember } from '../../../../libs/client/sdk/src/testing/memory-member.js';
import { type RollbackPreview, archivedKey, previewRollback, rollBack } from './rollback-prefix.js';

let member: MemoryMember;
let client: Client;
const NEVER_ABORTED = new AbortController().signal;
const DEFAULTS = { keepNew: false, restoreExpired: false };

beforeEach(async () => {
  member = await MemoryMember.start();
  client = new Client({ channel: member.channel });
});

afterEach(async () => {
  client.close();
  await member.stop();
});

async function currentRevision(): Promise<number> {
  return (await client.kv.list(prefix(''), { limit: 1 })).revision;
}

async function preview(revision: number, rules: Partial<RollbackRules> = {}) {
  const target = { prefix: encodeUtf8('app/'), revision };
  const found = await previewRollback(client, target, { ...DEFAULTS, ...rules }, NEVER_ABORTED);
  if (typeof found === 'string') throw new Error(found);
  return found;
}

const apply = (plan: RollbackPreview) => rollBack(client, plan, () => undefined, NEVER_ABORTED);

async function contents(): Promise<string[]> {
  const { entries } = await client.kv.list(prefix(''));
  return entries.map((one) => `${one.key}=${one.text()}${one.lease === 0n ? '' : ' leased'}`);
}

test('restores, reverts and deletes keys in one revision, and then has nothing to do', async () => {
  for (const key of ['app/changed', 'app/deleted', 'app/same']) await client.kv.put(key, '1');
  const revision = await currentRevision();
  for (const key of ['app/changed', 'app/new', 'other']) await client.kv.put(key, '2');
  await client.kv.put('app/same', '1');
  await client.kv.delete('app/deleted');
  expect((await preview(revision, { keepNew: true })).skipped.first).toMatchObject([
    { skipReason: 'new' },
  ]);
  const plan = await preview(revision);
  expect(await apply(plan)).toMatchObject({ restored: 2, deleted: 1 });
  expect(await contents()).toEqual(['app/changed=1', 'app/deleted=1', 'app/same=1', 'other=2']);
  expect(await currentRevision()).toBe(plan.revision + 1);
  expect((await preview(revision)).steps).toEqual([]);
});

test('keeps and reports the keys that change after the preview, even across a compaction', async () => {
  const keys = Array.from({ length: 300 }, (_, i) => `app/${1_000 + i}`);
  await Promise.all(keys.map((key) => client.kv.put(key, 'old')));
  const revision = await currentRevision();
  await client.kv.delete(prefix('app/'));
  for (const key of ['app/1001', 'app/1002', 'app/new']) await client.kv.put(key, 'bad');
  const plan = await preview(revision);
  for (const key of ['app/1000', 'app/1001', 'app/new']) await client.kv.put(key, 'theirs');
  await client.kv.delete('app/1002');
  await client.request(KvService.compact, { revision: await currentRevision() });
  const { restored, conflict } = await apply(plan);
  expect(restored).toBe(297);
  const conflicts = conflict.first.map((key) => decodeUtf8(key)).sort();
  expect(conflicts).toEqual([...keys.slice(0, 3), 'app/new']);
  expect((await contents()).filter((entry) => !entry.endsWith('=old'))).toEqual([
    'app/1000=theirs',
    'app/1001=theirs',
    'app/new=theirs',
  ]);
  await expect(preview(revision)).rejects.toThrow('compacted');
});

test('restores a key with its lease, and by default only while that lease exists', async () => {
  const grant = () => client.lease({ ttl: 600 });
  const leases = { alive: await grant(), expired: await grant(), expiring: await grant() };
  for (const [name, lease] of Object.entries(leases)) {
    await client.kv.put(`app/${name}`, '1', { lease });
  }
  const revision = await currentRevision();
  await client.kv.delete(prefix('app/'));
  await client.kv.put('app/lock', '1', { lease: leases.alive });
  await leases.expired.revoke();
  const plan = await preview(revision);
  const reasons = plan.skipped.first.map(({ skipReason }) => skipReason);
  expect(reasons).toEqual(['lease-expired', 'new-with-lease']);
  await leases.expiring.revoke();
  expect(await apply(plan)).toMatchObject({ restored: 1, 'lease-expired': { count: 1 } });
  expect(await contents()).toEqual(['app/alive=1 leased', 'app/lock=1 leased']);

  await apply(await preview(revision, { restoreExpired: true }));
  expect((await contents()).slice(1, 3)).toEqual(['app/expired=1', 'app/expiring=1']);
  expect((await preview(revision, { restoreExpired: true })).steps).toEqual([]);
});

test('leaves a key to the owner that has attached it to a lease since the revision', async () => {
  const grant = () => client.lease({ ttl: 600 });
  const [former, expired, owner] = [await grant(), await grant(), await grant()];
  await client.kv.put('app/expired', 'old', { lease: expired });
  await client.kv.put('app/former', 'old', { lease: former });
  await client.kv.put('app/permanent', 'old');
  await client.kv.put('app/same', 'old', { lease: owner });
  const revision = await currentRevision();
  await expired.revoke();
  for (const name of ['expired', 'former', 'permanent', 'same']) {
    await client.kv.put(`app/${name}`, 'new', { lease: owner });
  }
  await apply(await preview(revision, { restoreExpired: true }));
  expect(await contents()).toEqual([
    'app/expired=new leased',
    'app/former=new leased',
    'app/permanent=new leased',
    'app/same=old leased',
  ]);

  const plan = await preview(revision, { restoreExpired: true, deleteLeased: [owner.id] });
  expect(plan.steps.map(leaseToUndo)).toEqual([0n, former.id, 0n]);
  await apply(plan);
  expect((await contents()).slice(0, 3)).toEqual([
    'app/expired=old',
    'app/former=old leased',
    'app/permanent=old',
  ]);
});

test.each([
  ['a short value', ['app', 'app/a', 'app/b'], 60, true, 1],
  ['a value in several chunks', ['app', 'app/a', 'app/b'], 250, true, 3],
  ['a missing key', ['app/a', 'app/b'], 60, false, 1],
  ['an empty prefix', [], 0, false, 1],
])('reads %s from the backup without the later keys', async (_name, keys, size, exists, count) => {
  const value = new Uint8Array(size).fill(7);
  const kvs = keys.map((key) => KeyValue.create({ key: encodeUtf8(key), value }));
  const extract = RangeResponse.encode(RangeResponse.create({ kvs }));
  const request = jest.fn(async (_method: unknown, { offset }: ReadArchiveRequest) =>
    ArchivePiece.create({ isReady: true, bytes: extract.subarray(offset, offset + 100) }),
  );
  const archive = { request } as unknown as Client;
  const found = await archivedKey(archive, { key: encodeUtf8('app'), revision: 5 }, NEVER_ABORTED);
  expect(found && [...found.value]).toEqual(exists ? [...value] : null);
  expect(request).toHaveBeenCalledTimes(count);
});

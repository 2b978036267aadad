import { inspect } from 'node:util';
import { between, Client, ClientError, del, from, get, list, prefix, put, when } from './index.js';
import { MemoryMember } from './testing/memory-member.js';

let member: MemoryMember;
let client: Client;

beforeAll(async () => {
  member = await MemoryMember.start();
  client = new Client({ channel: member.channel });
});

afterAll(() => member.stop());

afterEach(async () => {
  await client.kv.delete(prefix(''));
});

const keys = async (range: Parameters<typeof client.kv.list>[0]): Promise<string[]> =>
  (await client.kv.list(range)).entries.map(({ key }) => key);

test('get returns the value and revisions that put stored', async () => {
  const first = await client.kv.put('a', 'ä1');
  const second = await client.kv.put('a', new Uint8Array([0, 255]), { previous: true });
  expect(second.revision).toBe(first.revision + 1);
  expect(second.previous?.text()).toBe('ä1');
  const entry = await client.kv.get('a');
  expect(entry?.value).toEqual(new Uint8Array([0, 255]));
  expect(entry).toMatchObject({ revision: second.revision, createRevision: first.revision });
  expect(entry).toMatchObject({ key: 'a', version: 2, lease: 0n });
  expect((await client.kv.get('a', { revision: first.revision }))?.text()).toBe('ä1');
});

test('util.inspect prints the key and value of an entry as text', async () => {
  await client.kv.put('a', 'hello');
  expect(inspect(await client.kv.get('a'))).toMatch(
    /^{\s+key: 'a',\s+value: 'hello',\s+revision: /,
  );
});

test('get returns null and delete returns 0 for a missing key', async () => {
  expect(await client.kv.get('nothing')).toBeNull();
  expect((await client.kv.delete('nothing')).deleted).toBe(0);
});

test('selects ranges with prefix, from and between', async () => {
  for (const key of ['a', 'b/1', 'b/2', 'b0', 'c']) await client.kv.put(key, key);
  expect(await keys('b/1')).toEqual(['b/1']);
  expect(await keys(prefix('b/'))).toEqual(['b/1', 'b/2']);
  expect(await keys(from('b/2'))).toEqual(['b/2', 'b0', 'c']);
  expect(await keys(between('a', 'b/2'))).toEqual(['a', 'b/1']);
  expect(await keys(prefix(''))).toEqual(['a', 'b/1', 'b/2', 'b0', 'c']);
  expect(await client.kv.count(from(''))).toBe(5);
  expect(() => between('a', '')).toThrow('end must not be empty');
});

test('prefix accepts a Buffer and does not modify it', async () => {
  await client.kv.put('b/1', '');
  const start = Buffer.from('b/');
  expect(await keys(prefix(start))).toEqual(['b/1']);
  expect(start.toString()).toBe('b/');
});

test('stream reads all pages at one revision', async () => {
  for (let i = 0; i < 7; i++) await client.kv.put(`s/${i}`, 'old');
  const seen: string[] = [];
  for await (const entry of client.kv.stream(prefix('s/'), { limit: 2 })) {
    seen.push(`${entry.key}=${entry.text()}`);
    await client.kv.put(`s/${seen.length}`, 'new');
    await client.kv.put(`s/${seen.length}+`, 'new');
  }
  expect(seen).toEqual([0, 1, 2, 3, 4, 5, 6].map((i) => `s/${i}=old`));
});

test('txn runs one branch and returns typed results', async () => {
  const take = (name: string) =>
    client.kv.txn({
      if: [when('leader').isMissing()],
      do: [put('leader', name), del('absent')],
      else: [get('leader'), list(prefix('lead'))],
    });
  const won = await take('me');
  if (!won.succeeded) throw new Error('expected the do branch');
  expect(won.results[0].revision).toBe(won.revision);
  expect(won.results[1].deleted).toBe(0);
  const lost = await take('you');
  if (lost.succeeded) throw new Error('expected the else branch');
  expect(lost.results[0]?.text()).toBe('me');
  expect(lost.results[1].entries).toHaveLength(1);
});

test('each condition compares its own field', async () => {
  await client.kv.put('k', '5');
  const { revision } = await client.kv.put('k', 'v');
  const isTrue = async (condition: Parameters<typeof client.kv.txn>[0]['if']): Promise<boolean> =>
    (await client.kv.txn({ if: condition ?? [] })).succeeded;
  const key = when('k');
  expect(await isTrue([key.value.is('v'), key.version.is(2), key.revision.is(revision)])).toBe(
    true,
  );
  expect(await isTrue([key.createRevision.isBelow(revision), key.lease.is(0n)])).toBe(true);
  expect(await isTrue([key.exists()])).toBe(true);
  expect(await isTrue([key.isMissing()])).toBe(false);
  expect(await isTrue([key.value.isNot('v')])).toBe(false);
  expect(await isTrue([key.version.isAbove(2)])).toBe(false);
});

test("a rejected request has the server's message and an error code", async () => {
  const failure = client.kv.put('', 'x');
  await expect(failure).rejects.toBeInstanceOf(ClientError);
  await expect(failure).rejects.toMatchObject({
    code: 'invalid-argument',
    message: 'etcdserver: key is not provided',
    outcomeUnknown: false,
  });
});

test('rejects a key or value that is not a string or bytes', async () => {
  const any = (value: unknown): string => value as string;
  const rejection = (kind: string): object => ({
    name: 'ClientError',
    code: 'invalid-argument',
    message: expect.stringMatching(`a string or a Uint8Array, got ${kind};`),
  });
  await expect(client.kv.put('a', any(1))).rejects.toMatchObject(rejection('number'));
  await expect(client.kv.put('a', any({ b: 1 }))).rejects.toMatchObject(rejection('object'));
  await expect(client.kv.get(any(undefined))).rejects.toMatchObject(rejection('undefined'));
  await expect(client.kv.delete(any(null))).rejects.toMatchObject(rejection('null'));
});

test("rejects an unsupported URL scheme and etcd3's hosts option", () => {
  expect(() => new Client('ftp://a:1')).toThrow('invalid endpoint "ftp://a:1"');
  const old = { hosts: 'a:1' } as object;
  expect(() => new Client(old)).toThrow('unknown option "hosts"; use "endpoints"');
});

test('reading a compacted revision fails with code compacted', async () => {
  const { revision } = await client.kv.put('a', '1');
  await client.kv.put('a', '2');
  await client.kv.compact(revision + 1);
  await expect(client.kv.get('a', { revision })).rejects.toMatchObject({ code: 'compacted' });
});

test("an aborted request rejects with the signal's reason", async () => {
  const reason = new Error('enough');
  await expect(client.kv.get('a', { signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
  const control = new AbortController();
  const pending = client.kv.get('a', { signal: control.signal });
  control.abort(reason);
  await expect(pending).rejects.toBe(reason);
});

test('a namespace accesses only the keys under its prefix', async () => {
  await client.kv.put('app', 'outside');
  await client.kv.put('b', 'outside');
  const app = client.namespace('app/');
  await app.kv.put('x', '1');
  await app.namespace('in/').kv.put('y', '2');
  expect(await keys(prefix('app/'))).toEqual(['app/in/y', 'app/x']);
  const all = await app.kv.list(from(''));
  expect(all.entries.map(({ key }) => key)).toEqual(['in/y', 'x']);
  const swap = await app.kv.txn({
    if: [when('x').value.is('1')],
    do: [put('x', '3', { previous: true }), get('x')],
  });
  if (!swap.succeeded) throw new Error('expected the do branch');
  expect(swap.results[0].previous?.key).toBe('x');
  expect(swap.results[1]?.text()).toBe('3');
  expect((await app.kv.delete(prefix(''), { previous: true })).previous).toHaveLength(2);
  expect(await keys(prefix(''))).toEqual(['app', 'b']);
});

test('adds the default port to a host, but not to a URL', () => {
  const endpoints = ['db.internal', 'a:1', 'https://c', '[::1]'];
  expect(new Client({ endpoints }).endpoints).toEqual([
    'http://db.internal:2379',
    'http://a:1',
    'https://c',
    'http://[::1]:2379',
  ]);
});

test('serializes an entry as JSON', async () => {
  const { revision } = await client.kv.put('a', 'x');
  const entry = await client.kv.get('a');
  expect(JSON.parse(JSON.stringify({ entry }))).toEqual({
    entry: { key: 'a', value: 'x', revision, createRevision: expect.any(Number), version: 1 },
  });
});

test('a replacement endpoint without a scheme inherits https', () => {
  const secure = new Client({ endpoints: ['https://a:2379'] });
  secure.setEndpoints(['b:2379', 'https://c:1']);
  expect(secure.endpoints).toEqual(['https://b:2379', 'https://c:1']);
});

test('stores all bytes of a Uint16Array', async () => {
  const wide = new Uint16Array([300, 1]) as unknown as Uint8Array;
  await client.kv.put('a', wide);
  expect([...((await client.kv.get('a'))?.value ?? [])]).toEqual([44, 1, 1, 0]);
});

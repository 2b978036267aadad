/**
 * Every SDK method that takes or returns keys, in each combination of namespace, kind of key and
 * transport. The root client checks the stored keys, and keys next to the namespace must stay untouched.
 */
import {
  Client,
  type Entry,
  type Key,
  between,
  del,
  from,
  get,
  json,
  list,
  prefix,
  put,
  when,
} from '@conclave/sdk';
import { TestCluster } from '../testing/cluster/cluster.js';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, gateways: 1 });
});
afterAll(() => cluster?.stop());

const bytes = (...parts: Key[]): Buffer => Buffer.concat(parts.map((part) => Buffer.from(part)));
const hex = (key: Key): string => bytes(key).toString('hex');
const keysOf = (entries: Iterable<Entry>): string[] => [...entries].map((e) => hex(e.keyBytes));

async function take<T>(items: AsyncIterable<T>, count = Infinity): Promise<T[]> {
  const taken: T[] = [];
  for await (const item of items) if (taken.push(item) === count) break;
  return taken;
}

const ROUTES: [string, () => string][] = [
  ['a member', () => cluster.members[0]!.clientUrl],
  ['a gateway', () => cluster.gateways[0]!.clientUrl],
  ['a gateway over WebSocket', () => cluster.gateways[0]!.clientUrl.replace('http', 'ws')],
];
const NAMESPACES: [string, Key[]][] = [
  ['no namespace', []],
  ['a namespace', ['tenant/']],
  ['nested namespaces with wildcard characters', ['t*?\\/', 'ä/']],
  ['a binary namespace', [Uint8Array.of(0xfe, 0, 0xff)]],
];
/** Two keys in ascending order. The binary ones decode to the same text. */
const KEYS: [string, Key, Key][] = [
  ['text keys', 'k/a', 'k/ä'],
  ['binary keys', bytes('k/', Uint8Array.of(0xfe)), bytes('k/', Uint8Array.of(0xff))],
];
const CASES = ROUTES.flatMap(([route, url]) =>
  NAMESPACES.flatMap(([space, prefixes]) =>
    KEYS.map(([keys, a, b]) => ({ route, url, space, prefixes, keys, a, b })),
  ),
);

describe.each(CASES)('$route, $space, $keys', ({ url, prefixes, a, b }) => {
  const both = [hex(a), hex(b)];
  const stored = (key: Key): Buffer => bytes(...prefixes, key);
  const outside = prefixes.length === 0 ? [] : [a, 'tenant0', 'txy\\/ä/k/a', Uint8Array.of(0xff)];
  let root: Client;
  let client: Client;
  /** The revision of the write of `a`. That of `b` is the next one. */
  let revision: number;

  beforeAll(() => {
    root = new Client(url());
    client = prefixes.reduce((parent, start) => parent.namespace(start), root);
  });
  beforeEach(async () => {
    await root.kv.delete(prefix(''));
    ({ revision } = await root.kv.txn({
      do: [...outside.map((key) => put(key, 'outside')), put(stored(a), '1')],
    }));
    await root.kv.put(stored(b), '2');
  });
  afterEach(async () => {
    const { results } = await root.kv.txn({ do: outside.map((key) => get(key)) });
    expect(results.map((entry) => entry?.revision)).toEqual(outside.map(() => revision));
  });
  afterAll(() => root.close());

  test('reads, writes and transactions', async () => {
    expect((await client.kv.get(b))?.text()).toBe('2');
    for (const range of [prefix(''), prefix('k/'), from(a), between('', 'l')]) {
      expect(keysOf((await client.kv.list(range)).entries)).toEqual(both);
      expect(keysOf(await take(client.kv.stream(range, { limit: 1 })))).toEqual(both);
      expect(await client.kv.count(range)).toBe(2);
    }
    const { previous } = await client.kv.put(a, '3', { previous: true, ttl: 60 });
    expect(keysOf([previous!])).toEqual([hex(a)]);
    const txn = await client.kv.txn({
      if: [when(a).value.is('3'), when(prefix('')).value.isNot('outside')],
      do: [list(prefix('')), del(a), put(b, '4'), get(b)],
    });
    if (!txn.succeeded) throw new Error('the conditions were false');
    expect(keysOf([...txn.results[0].entries, txn.results[3]!])).toEqual([...both, hex(b)]);
    const deleted = await client.kv.delete(prefix(''), { previous: true });
    expect(keysOf(deleted.previous)).toEqual([hex(b)]);
  });

  test('key patterns', async () => {
    const { revision: last } = await client.kv.put('k/x/ü', '');
    const metadata = { 'key-glob': 'k/*' };
    const all = prefix('');
    expect(keysOf((await client.kv.list(all, { metadata })).entries)).toEqual(both);
    expect(keysOf(await take(client.kv.stream(all, { metadata, limit: 1 })))).toEqual(both);
    expect(await client.kv.get(a, { metadata })).not.toBeNull();
    expect(await client.kv.count(all, { metadata: { 'key-glob-relative': '*/*/ü' } })).toBe(1);
    const binary = new Map([['key-glob-bin', bytes(b).toString('latin1')]]);
    expect(keysOf((await client.kv.list(all, { metadata: binary })).entries)).toEqual([hex(b)]);
    const watch = client.watch(all, { revision, metadata: { 'key-glob': 'k/*/?' } });
    expect(await take(watch, 1)).toMatchObject([{ revision: last }]);
    await expect(client.kv.delete(all, { metadata })).rejects.toThrow('supported only by Range');
  });

  test('watches and followed ranges', async () => {
    const events = await take(client.watch(prefix(''), { revision }), 2);
    expect(keysOf(events.map(({ entry }) => entry))).toEqual(both);
    const entries = client.follow(prefix(''));
    const values = client.follow(prefix('k/'), { codec: json() });
    expect(keysOf((await entries.next()).value!.values())).toEqual(both);
    expect([...(await values.next()).value!.values()]).toEqual([1, 2]);
    await client.kv.delete(a);
    expect(keysOf((await take(entries, 1))[0]!.values())).toEqual([hex(b)]);
    expect([...(await take(values, 1))[0]!.values()]).toEqual([2]);
  });

  test('typed keys and transact()', async () => {
    const key = client.key(b, json<number>());
    const values = key.values();
    expect((await values.next()).value).toBe(2);
    await key.update((count = 0) => count + 1);
    expect(await take(values, 1)).toEqual([3]);
    await client.transact(async (tx) => {
      const [first, second] = [await tx.get(a), await tx.get(b)];
      tx.put(a, second!.value);
      tx.put(b, first!.value);
    });
    expect([(await root.kv.get(stored(a)))?.text(), await key.get()]).toEqual(['3', 1]);
    expect(await key.delete()).toBe(true);
  });

  test('leases, registrations and permissions', async () => {
    // The type allows only text, but JavaScript callers can pass bytes.
    const registration = await client.register(b as string, 'up');
    const { lease } = (await root.kv.get(stored(b)))!;
    expect((await client.leases.info(lease))?.keys.map(hex)).toEqual([hex(b)]);
    await registration.unregister();
    expect(keysOf((await client.kv.list(prefix(''))).entries)).toEqual([hex(a)]);
    await client.auth.addRole('reader');
    await client.auth.grantPermission('reader', 'read', b);
    const [permission] = await client.auth.permissionsOf('reader');
    expect(hex(permission!.range.key)).toBe(hex(stored(b)));
    await client.auth.revokePermission('reader', b);
    await client.auth.deleteRole('reader');
  });

  test('locks and elections', async () => {
    const lock = await client.acquire('job');
    expect((await root.kv.get(stored(lock.key)))?.createRevision).toBe(lock.token);
    await expect(client.acquire('job', { wait: false })).rejects.toMatchObject({ code: 'taken' });
    const isHeld = (): Promise<boolean[]> =>
      Promise.all(
        [client, root, root.namespace('other/')].map(
          async ({ kv }) => (await kv.txn({ if: [lock.held] })).succeeded,
        ),
      );
    expect(await isHeld()).toEqual([true, true, true]);
    const next = client.lock('job', ({ token }) => token);
    await lock.release();
    expect(await isHeld()).toEqual([false, false, false]);
    expect(await next).toBeGreaterThan(lock.token);

    const election = client.election('office');
    const leadership = await election.campaign('first');
    const leaders = election.observe();
    expect((await leaders.next()).value?.key).toBe(leadership.key);
    await leadership.proclaim('second');
    expect((await take(leaders, 1))[0]?.text()).toBe('second');
    await leadership.resign();
    expect(await election.leader()).toBeNull();
  });
});

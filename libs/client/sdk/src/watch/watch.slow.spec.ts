import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { Client, prefix, put, type Watch, type WatchEvent } from '../index.js';
import { FlakyChannel } from '../testing/flaky-channel.js';
import { MemoryMember } from '../testing/memory-member.js';

let member: MemoryMember;
let client: Client;

beforeAll(async () => {
  // A small limit, so that a transaction of a few keys is fragmented.
  member = await MemoryMember.start(400);
});

beforeEach(() => {
  client = new Client({ channel: member.channel });
});

afterEach(async () => {
  client.close();
  await new Client({ channel: member.channel }).kv.delete(prefix(''));
});

afterAll(() => member.stop());

async function take(watch: Watch, count: number): Promise<string[]> {
  const seen: string[] = [];
  for await (const event of watch) {
    seen.push(format(event));
    if (seen.length === count) break;
  }
  return seen;
}

function format({ type, entry, previous }: WatchEvent): string {
  const before = previous === null ? '' : ` was ${previous.text()}`;
  return `${type} ${entry.key}=${entry.text()}${before}`;
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('delivers events in order, with previous entries if requested', async () => {
  const watch = client.watch(prefix('a'), { previous: true });
  await watch.started;
  await client.kv.put('a1', 'x');
  await client.kv.put('b', 'x');
  await client.kv.put('a1', 'y');
  await client.kv.delete('a1');
  expect(await take(watch, 3)).toEqual(['put a1=x', 'put a1=y was x', 'delete a1= was y']);
});

test('starts at the requested revision, and resolves started with it', async () => {
  const { revision } = await client.kv.put('a', '1');
  await client.kv.put('a', '2');
  const watch = client.watch('a', { revision });
  expect(await watch.started).toBe(revision);
  expect(await take(watch, 2)).toEqual(['put a=1', 'put a=2']);
  const now = client.watch('a');
  expect(await now.started).toBe(revision + 2);
  now.close();
});

test('filters events by type', async () => {
  const { revision } = await client.kv.put('a', '1');
  await client.kv.delete('a');
  await client.kv.put('a', '2');
  expect(await take(client.watch('a', { revision, only: 'put' }), 2)).toEqual([
    'put a=1',
    'put a=2',
  ]);
  expect(await take(client.watch('a', { revision, only: 'delete' }), 1)).toEqual(['delete a=']);
});

test('a batch contains a whole revision, even if it is fragmented', async () => {
  const keys = Array.from({ length: 50 }, (_, i) => `k/${String(i).padStart(2, '0')}`);
  const { revision } = await client.kv.txn({ do: keys.map((key) => put(key, 'x'.repeat(50))) });
  await client.kv.put('k/end', '');
  const watch = client.watch(prefix('k/'), { revision });
  const batches = watch.batches();
  const first = await batches.next();
  expect(first.value?.events.map(({ entry }) => entry.key)).toEqual(keys);
  expect((await batches.next()).value).toMatchObject({ revision: revision + 1 });
  watch.close();
  expect(await batches.next()).toEqual({ done: true, value: undefined });
});

test('the metadata of one watch does not affect other watches', async () => {
  const metadata = new Map([['key-glob', 'app/*/config']]);
  const [some, all] = [client.watch(prefix(''), { metadata }), client.watch(prefix(''))];
  await Promise.all([some.started, all.started]);
  for (const key of ['app/a', 'app/a/config', 'app/b/config']) await client.kv.put(key, '1');
  expect(await take(some, 2)).toEqual(['put app/a/config=1', 'put app/b/config=1']);
  expect(await take(all, 2)).toEqual(['put app/a=1', 'put app/a/config=1']);
});

test('a watch in a namespace receives only keys under its prefix', async () => {
  const { revision } = await client.kv.put('app/a', '1');
  await client.kv.put('zzz', '1');
  await client.namespace('app/').kv.put('b', '2');
  const watch = client.namespace('app/').watch(prefix(''), { revision });
  expect(await take(watch, 2)).toEqual(['put a=1', 'put b=2']);
});

test('an empty key or range start does not escape the namespace', async () => {
  const app = client.namespace('app/');
  const { revision } = await client.kv.put('a', 'of others');
  await client.kv.put('app/b', '1');
  const range = { key: new Uint8Array(), end: new Uint8Array([0x7a]) };
  expect(await take(app.watch(range, { revision }), 1)).toEqual(['put b=1']);
  expect(() => app.watch('')).toThrow('the key is empty');
});

test('an exception from the metadata callback fails only the current watch', async () => {
  let fails = true;
  const metadata = (): Record<string, string> => {
    if (fails) throw new Error('no trace');
    return {};
  };
  const traced = new Client({ channel: member.channel, metadata });
  await expect(traced.watch('a').batches().next()).rejects.toThrow('no trace');
  fails = false;
  await traced.watch('a').started;
  traced.close();
});

test('fails with code compacted and the oldest available revision', async () => {
  const { revision } = await client.kv.put('a', '1');
  await client.kv.put('a', '2');
  await client.kv.compact(revision + 1);
  const failure = client.watch('a', { revision }).batches().next();
  await expect(failure).rejects.toMatchObject({ code: 'compacted', compactRevision: revision + 1 });
});

test("leaving the loop or closing the watch or the client removes the server's watcher", async () => {
  const one = client.watch('a');
  const two = client.watch('a');
  await Promise.all([one.started, two.started]);
  expect(member.member.watches).toMatchObject({ watcherCount: 2, streamCount: 1 });
  await client.kv.put('a', '1');
  await take(one, 1);
  expect(member.member.watches.watcherCount).toBe(1);
  two.close();
  expect(member.member.watches).toMatchObject({ watcherCount: 0, streamCount: 0 });
  const three = client.watch('a');
  const reader = three.batches().next();
  client.close();
  expect(await reader).toEqual({ done: true, value: undefined });
  expect(member.member.watches.streamCount).toBe(0);
  await expect(client.watch('a').batches().next()).rejects.toMatchObject({ code: 'closed' });
});

test("an aborted watch throws the signal's reason", async () => {
  const control = new AbortController();
  const loop = take(client.watch('a', { signal: control.signal }), 1);
  control.abort(new Error('enough'));
  await expect(loop).rejects.toThrow('enough');
  await expect(take(client.watch('a', { signal: control.signal }), 1)).rejects.toThrow('enough');
});

test('a slow consumer misses no events and does not delay other watches', async () => {
  const bufferBytes = 4_000;
  const { revision } = await client.kv.put('a', '0');
  const slow = client.watch('a', { revision, bufferBytes });
  const quick = take(client.watch('a', { revision }), 201);
  for (let i = 1; i <= 200; i++) await client.kv.put('a', `${i}`.repeat(100));
  expect(await quick).toHaveLength(201);
  // The slow watch has left the shared stream and has not resumed yet.
  expect(member.member.watches.watcherCount).toBe(0);
  const seen: number[] = [];
  for await (const event of slow) {
    seen.push(event.revision - revision);
    if (seen.length === 201) break;
    await settled();
  }
  expect(seen).toEqual(Array.from({ length: 201 }, (_, i) => i));
});

test('delivers whole revisions in order and exactly once despite random stream failures', async () => {
  const seed = testSeed(process.env);
  console.log(`seed ${seed}; repeat with SEED=${seed}`);
  const random = new Random(seed);
  const channel = new FlakyChannel(member.channel, random);
  const clients = [1, 2, 3].map(() => new Client({ channel }));
  const { revision } = await client.kv.put('end/', 'begin');
  const observed = Array.from({ length: 6 }, async (_, i) => {
    const range = prefix(['', 'a', 'b', 'ab', '', 'a'][i] as string);
    const bufferBytes = random.pick([500, 5_000, 1_000_000]);
    const watching = clients[i % 3] as Client;
    const seen: string[] = [];
    for await (const batch of watching.watch(range, { revision, bufferBytes }).batches()) {
      seen.push(`${batch.revision}:${batch.events.map(format).join()}`);
      if (batch.events.some(({ entry }) => entry.text() === 'end')) break;
      if (random.chance(0.2)) await settled();
    }
    return seen;
  });
  const history: { revision: number; events: string[] }[] = [];
  // On a busy machine, streams are disconnected during more writes and so fail less often.
  for (let i = 0; i < 150 || channel.losses <= 10; i++) {
    channel.lossRate = random.pick([0, 0.1, 0.3]);
    const count = random.pick([1, 1, 3, 20]);
    const keys = Array.from(
      { length: count },
      (_, k) => `${random.pick(['a', 'ab', 'b', 'c'])}${k}`,
    );
    const unique = [...new Set(keys)];
    const done = await client.kv.txn({ do: unique.map((key) => put(key, `${i}`.repeat(20))) });
    history.push({
      revision: done.revision,
      events: unique.map((key) => `put ${key}=${`${i}`.repeat(20)}`),
    });
  }
  const last = await client.kv.txn({ do: ['a', 'ab', 'b'].map((key) => put(key, 'end')) });
  channel.lossRate = 0;
  const expected = (start: string): string[] =>
    [
      { revision, events: ['put end/=begin'] },
      ...history,
      { revision: last.revision, events: ['a', 'ab', 'b'].map((key) => `put ${key}=end`) },
    ]
      .map((batch) => ({
        ...batch,
        events: batch.events.filter((event) => event.startsWith(`put ${start}`)),
      }))
      .filter(({ events }) => events.length > 0)
      .map((batch) => `${batch.revision}:${batch.events.join()}`);
  const all = await Promise.all(observed);
  for (const [i, start] of ['', 'a', 'b', 'ab', '', 'a'].entries()) {
    expect(all[i]).toEqual(expected(start));
  }
  expect(channel.losses).toBeGreaterThan(10);
  for (const watching of clients) watching.close();
});

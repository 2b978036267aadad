import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { Client, prefix } from '../index.js';
import { MemoryMember } from '../testing/memory-member.js';

let member: MemoryMember;
let client: Client;

beforeAll(async () => {
  member = await MemoryMember.start();
  client = new Client({ channel: member.channel });
});
afterEach(async () => {
  await client.kv.delete(prefix(''));
});
afterAll(() => member.stop());

const numberAt = async (key: string): Promise<number> =>
  Number((await client.kv.get(key))?.text() ?? 0);

test('buffered writes are visible only to the transaction until it commits', async () => {
  await client.kv.put('old', 'x');
  const result = await client.transact(async (tx) => {
    expect(await tx.get('new')).toBeNull();
    tx.put('new', '1');
    tx.delete('old');
    expect((await tx.get('new'))?.text()).toBe('1');
    expect(await tx.get('old')).toBeNull();
    expect(await client.kv.get('new')).toBeNull();
    return 'done';
  });
  expect(result).toBe('done');
  const [created, deleted] = [await client.kv.get('new'), await client.kv.get('old')];
  expect(created?.text()).toBe('1');
  expect(deleted).toBeNull();
});

test('writes nothing if the function throws', async () => {
  const failed = client.transact(async (tx) => {
    tx.put('a', '1');
    throw new Error('no');
  });
  await expect(failed).rejects.toThrow('no');
  expect(await client.kv.get('a')).toBeNull();
});

test('retries with current values if a key that it read has changed', async () => {
  await client.kv.put('a', '1');
  const seen: (string | undefined)[] = [];
  await client.transact(async (tx) => {
    seen.push((await tx.get('a'))?.text());
    if (seen.length === 1) await client.kv.put('a', '2');
    tx.put('b', 'x');
  });
  expect(seen).toEqual(['1', '2']);
});

test('an attempt reads from one revision despite concurrent writes', async () => {
  await client.kv.put('a', 'old');
  await client.kv.put('b', 'old');
  const seen = await client.transact(async (tx) => {
    const a = (await tx.get('a'))?.text();
    await client.kv.put('a', 'new');
    await client.kv.put('b', 'new');
    return [a, (await tx.get('b'))?.text()];
  });
  expect(seen).toEqual(['old', 'old']);
});

test('rejects with code conflict if every attempt conflicts', async () => {
  const conflicting = client.transact(async (tx) => {
    await tx.get('a');
    await client.kv.put('a', 'theirs');
    tx.put('a', 'mine');
  });
  await expect(conflicting).rejects.toMatchObject({ code: 'conflict' });
});

test('concurrent random transfers lose no update and overdraw no account', async () => {
  const seed = testSeed(process.env);
  console.log(`seed ${seed}; repeat with SEED=${seed}`);
  const random = new Random(seed);
  const accounts = ['a', 'b', 'c', 'd'];
  for (const account of accounts) await client.kv.put(account, '100');
  const clients = [1, 2, 3].map(() => new Client({ channel: member.channel }));
  const transfers = clients.flatMap((each) =>
    Array.from({ length: 10 }, () => {
      const [from, to] = [random.pick(accounts), random.pick(accounts)];
      const amount = 1 + random.below(50);
      return each.transact(async (tx) => {
        const [source, target] = await Promise.all([tx.get(from), tx.get(to)]);
        if (from === to || Number(source?.text()) < amount) return { from, to, moved: 0 };
        tx.put(from, String(Number(source?.text()) - amount));
        tx.put(to, String(Number(target?.text()) + amount));
        return { from, to, moved: amount };
      });
    }),
  );
  const expected = new Map(accounts.map((account) => [account, 100]));
  for (const { from, to, moved } of await Promise.all(transfers)) {
    expected.set(from, (expected.get(from) ?? 0) - moved);
    expected.set(to, (expected.get(to) ?? 0) + moved);
  }
  const left = await Promise.all(accounts.map(numberAt));
  expect(left).toEqual([...expected.values()]);
  expect(Math.min(...left)).toBeGreaterThanOrEqual(0);
  for (const each of clients) each.close();
});

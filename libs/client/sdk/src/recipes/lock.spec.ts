import { getEventListeners } from 'node:events';
import { until } from '@conclave/testkit/until';
import { Client, ClientError, type Lock, prefix, put, when } from '../index.js';
import { MemoryMember } from '../testing/memory-member.js';

let member: MemoryMember;
/** Two clients that represent separate processes. */
let one: Client;
let two: Client;

beforeAll(async () => {
  member = await MemoryMember.start();
});
beforeEach(() => {
  one = new Client({ channel: member.channel });
  two = new Client({ channel: member.channel });
});
afterEach(async () => {
  await one.kv.delete(prefix(''));
  one.close();
  two.close();
});
afterAll(() => member.stop());

const queueKeys = async (name: string): Promise<string[]> =>
  (await one.kv.list(prefix(`${name}/`))).entries.map(({ key }) => key);

/** Resolves when the queue has `count` keys, including the holders. */
const queued = (name: string, count: number): Promise<void> =>
  until(async () => (await queueKeys(name)).length === count);

test('runs the function under the lock and returns its result', async () => {
  const result = await one.lock('jobs/nightly', async ({ token, signal, key }) => {
    expect(signal.aborted).toBe(false);
    expect((await one.kv.get(key))?.createRevision).toBe(token);
    return 'done';
  });
  expect(result).toBe('done');
  expect(await queueKeys('jobs/nightly')).toEqual([]);
});

test('releases the lock if the function throws', async () => {
  const work = one.lock('a', () => Promise.reject(new Error('no')));
  await expect(work).rejects.toThrow('no');
  expect(await queueKeys('a')).toEqual([]);
});

test('acquires a lock even if the pooled lease has been revoked', async () => {
  await one.lock('a', () => {});
  for (const id of await one.leases.list()) await one.leases.revoke(id);
  expect(await one.lock('a', () => 'done')).toBe('done');
});

test('waiters that share a signal add one listener, which is removed afterwards', async () => {
  const { signal } = new AbortController();
  const held = await one.acquire('a');
  const all = Array.from({ length: 12 }, () => one.lock('a', { signal }, () => {}));
  await queued('a', 13);
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  await held.release();
  await Promise.all(all);
  const closed = new Client({ channel: member.channel, signal });
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  closed.close();
  expect(getEventListeners(signal, 'abort')).toHaveLength(0);
});

test('grants the lock exclusively and in request order, with increasing tokens', async () => {
  const order: string[] = [];
  const tokens: number[] = [];
  let holders = 0;
  const work = (name: string) => async (lock: { token: number }) => {
    expect(++holders).toBe(1);
    order.push(name);
    tokens.push(lock.token);
    await new Promise((resolve) => setImmediate(resolve));
    holders--;
  };
  const held = await one.acquire('a');
  const all: Promise<void>[] = [];
  for (const [i, client] of [one, one, two, one, two].entries()) {
    all.push(client.lock('a', work(String(i))));
    await queued('a', i + 2);
  }
  await held.release();
  await Promise.all(all);
  expect(order).toEqual(['0', '1', '2', '3', '4']);
  expect(tokens).toEqual([...tokens].sort((a, b) => a - b));
  expect(new Set(tokens).size).toBe(5);
});

test("deleting the holder's key aborts its signal and fails its guarded writes", async () => {
  const lock = await one.acquire('a');
  const write = () => one.kv.txn({ if: [lock.held], do: [put('report', 'x')] });
  expect((await write()).succeeded).toBe(true);
  const { signal } = lock;
  const aborted = new Promise((resolve) => signal.addEventListener('abort', resolve));
  await two.kv.delete(lock.key);
  await aborted;
  expect(signal.reason).toMatchObject({ code: 'lost' });
  expect((await write()).succeeded).toBe(false);
  await lock.release();
});

test('wait: false rejects immediately, names the holder and leaves no key', async () => {
  const lock = await one.acquire('a', { value: 'host-7' });
  const rejected = two.acquire('a', { wait: false });
  await expect(rejected).rejects.toMatchObject({
    code: 'taken',
    message: 'lock "a" is held by host-7',
  });
  expect(await queueKeys('a')).toEqual([lock.key]);
  await lock.release();
  await (await two.acquire('a', { wait: false })).release();
});

test('a timeout or an abort removes the waiter from the queue', async () => {
  const lock = await one.acquire('a');
  const late = two.acquire('a', { timeoutMs: 20 });
  await expect(late).rejects.toMatchObject({ code: 'timeout' });
  const control = new AbortController();
  const cancelled = two.acquire('a', { signal: control.signal });
  await queued('a', 2);
  control.abort(new Error('enough'));
  await expect(cancelled).rejects.toThrow('enough');
  await queued('a', 1);
  expect(await queueKeys('a')).toEqual([lock.key]);
  await expect(two.acquire('a', { signal: control.signal })).rejects.toThrow('enough');
  await lock.release();
});

test('a waiter queues again if its key is deleted', async () => {
  const lock = await one.acquire('a');
  const next = two.acquire('a');
  await queued('a', 2);
  const waiterKey = (await queueKeys('a')).find((key) => key !== lock.key) as string;
  const { revision } = await one.kv.delete(waiterKey);
  await lock.release();
  const taken = await next;
  expect(taken.token).toBeGreaterThan(revision);
  await taken.release();
});

test('a semaphore limits its holders, and each release admits one waiter', async () => {
  const taken = await Promise.all([1, 2].map(() => one.acquire('s', { holders: 2 })));
  const admitted: string[] = [];
  const waiting = ['x', 'y', 'z'].map(async (name) => {
    const lock = await two.acquire('s', { holders: 2, value: name });
    admitted.push(name);
    return lock;
  });
  await queued('s', 5);
  expect(admitted).toEqual([]);
  await taken[0]?.release();
  await until(async () => admitted.length === 1);
  await taken[1]?.release();
  await until(async () => admitted.length === 2);
  expect(await queueKeys('s')).toHaveLength(3);
  const first = await Promise.race(waiting);
  await first.release();
  for (const lock of await Promise.all(waiting)) await lock.release();
  expect(await queueKeys('s')).toEqual([]);
  await expect(one.acquire('s', { holders: 0 })).rejects.toBeInstanceOf(ClientError);
});

test("rejects a holder's key that has lost its lease, and would block forever", async () => {
  for (const value of ['created', 'overwritten']) await one.kv.put('jobs/694d77aa9e38260f', value);
  await expect(one.acquire('jobs')).rejects.toThrow('key "jobs/694d77aa9e38260f" has no lease');
  expect(await queueKeys('jobs')).toEqual(['jobs/694d77aa9e38260f']);
});

describe.each([1, 2])('with %d holders, data and a held lock under the name', (holders) => {
  const passes = async ({ held }: Lock): Promise<boolean> =>
    (await one.kv.txn({ if: [held] })).succeeded;
  const acquireAll = (wait: boolean): Promise<Lock[]> =>
    Promise.all(Array.from({ length: holders }, () => one.acquire('a', { holders, wait })));
  let nested: Lock;
  beforeEach(async () => {
    await one.kv.txn({ do: [put('a/progress', '1'), put('a/b/c', '2'), put('a/', '3')] });
    nested = await two.acquire('a/b');
  });

  test.each([true, false])('do not delay a contender with wait: %s', async (wait) => {
    const locks = await acquireAll(wait);
    for (const lock of [...locks, nested]) expect(await passes(lock)).toBe(true);
    const [oldest] = locks.toSorted((a, b) => a.token - b.token);
    await expect(two.acquire('a', { holders, wait: false })).rejects.toMatchObject({
      code: 'taken',
      message: `lock "a" is held by ${oldest?.key}`,
    });
  });

  test('do not hide a holder from a waiter, or a loss from a holder', async () => {
    const [first] = (await acquireAll(true)) as [Lock];
    await one.kv.txn({ do: [put('a/x', ''), put('a/y', ''), put('a/z', '')] });
    const watchers = member.member.watches.watcherCount;
    const waiting = two.acquire('a', { holders });
    await until(() => member.member.watches.watcherCount === watchers + holders);
    const { signal } = first;
    await one.kv.delete(first.key);
    const next = await waiting;
    await until(() => signal.aborted);
    expect({ first: await passes(first), next: await passes(next) }).toEqual({
      first: false,
      next: true,
    });
    expect(next.signal.aborted).toBe(false);
  });
});

test('a key with a lease of an unknown recipe is a holder, behind any amount of data', async () => {
  for (let page = 0; page < 11; page++) {
    await one.kv.txn({ do: Array.from({ length: 100 }, (_, i) => put(`a/${page}-${i}`, '')) });
  }
  await one.kv.put('a/other', 'host-7', { ttl: 60 });
  await expect(two.acquire('a', { wait: false })).rejects.toThrow('held by host-7');
});

test('finds the holder behind data on a server that omits leases with keysOnly', async () => {
  await one.kv.put('a/data', '');
  const lease = await one.lease({ ttl: 60 });
  await one.kv.put('a/holder', 'host-7', { lease });
  const stream = two.kv.stream.bind(two.kv);
  two.kv.stream = async function* (range, options) {
    for await (const entry of stream(range, options)) {
      yield options?.keysOnly === true ? Object.assign(entry, { lease: 0n }) : entry;
    }
  };
  expect((await two.election('a').leader())?.text()).toBe('host-7');
});

test('a canceled waiter has left the queue when it rejects', async () => {
  const lock = await one.acquire('a');
  const control = new AbortController();
  const waiting = two.acquire('a', { signal: control.signal });
  await until(() => member.member.watches.watcherCount === 1);
  control.abort();
  await waiting.catch(() => two.close());
  expect(await queueKeys('a')).toEqual([lock.key]);
});

test.each<[string, (signal: AbortSignal) => unknown]>([
  ['aborted', (signal) => signal.aborted],
  ['reason', (signal) => signal.reason !== undefined],
  ['throwIfAborted', (signal) => throws(() => signal.throwIfAborted())],
])('after a blocked event loop, %s shows the loss before any timer runs', async (_, isLost) => {
  const { signal } = await one.acquire('a', { ttl: 60 });
  const start = performance.now();
  const wall = jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 3_600_000);
  const clock = jest.spyOn(performance, 'now').mockReturnValue(start + 30_000);
  const early = isLost(signal);
  clock.mockReturnValue(start + 60_000);
  const late = isLost(signal);
  for (const mock of [wall, clock]) mock.mockRestore();
  expect({ early, late }).toEqual({ early: false, late: true });
  expect(signal.reason).toMatchObject({ code: 'lost' });
});

function throws(action: () => void): boolean {
  try {
    action();
    return false;
  } catch {
    return true;
  }
}

test('locks in different namespaces are independent', async () => {
  const lock = await one.namespace('app/').acquire('a');
  await (await two.acquire('a', { wait: false })).release();
  await expect(two.acquire('app/a', { wait: false })).rejects.toMatchObject({ code: 'taken' });
  expect((await two.kv.txn({ if: [when(`app/${lock.key}`).exists()] })).succeeded).toBe(true);
  await lock.release();
});

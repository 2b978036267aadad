import { getEventListeners } from 'node:events';
import { until } from '@conclave/testkit/until';
import { Client, ClientError, prefix, put, when } from '../index.js';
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

test('rejects a key without a lease that would block the queue forever', async () => {
  await one.kv.put('jobs/report', 'x');
  const blocked = one.acquire('jobs');
  await expect(blocked).rejects.toThrow('key "jobs/report" has no lease');
  expect(await queueKeys('jobs')).toEqual(['jobs/report']);
});

test('locks in different namespaces are independent', async () => {
  const lock = await one.namespace('app/').acquire('a');
  await (await two.acquire('a', { wait: false })).release();
  await expect(two.acquire('app/a', { wait: false })).rejects.toMatchObject({ code: 'taken' });
  expect((await two.kv.txn({ if: [when(`app/${lock.key}`).exists()] })).succeeded).toBe(true);
  await lock.release();
});

/** Tests the recipes after a recovery that loses writes, but not the clients' leases. */
import { type Client, type Lock, json, prefix } from '../index.js';
import { Simulation } from '../testing/simulation.js';

const ttl = 20;
const TTL_MS = ttl * 1_000;

let sim: Simulation;
let one: Client;
let two: Client;

beforeEach(async () => {
  sim = await Simulation.start(1);
  [one, two] = [sim.client(), sim.client()];
});
afterEach(() => sim.close());

const passes = async ({ held }: Lock): Promise<boolean> =>
  (await sim.settle(two.kv.txn({ if: [held] }))).succeeded;
const valueOf = async (key: string): Promise<string | undefined> =>
  (await sim.settle(two.kv.get(key)))?.text();

test('a lock replaces its own earlier key, and gets a higher token', async () => {
  const first = await sim.settle(one.acquire('job', { ttl }));
  const backup = await sim.backup();
  await sim.settle(first.release());
  await sim.recover(backup);
  expect(await passes(first)).toBe(true);
  const second = await sim.settle(one.acquire('job', { ttl, wait: false }));
  expect(second.key).toBe(first.key);
  expect(second.token).toBeGreaterThan(first.token);
  expect([await passes(first), await passes(second)]).toEqual([false, true]);
});

test('a released key does not stay on a lease that now serves another namespace', async () => {
  const first = await sim.settle(one.namespace('a/').acquire('job', { ttl }));
  const backup = await sim.backup();
  await sim.settle(first.release());
  await sim.recover(backup);
  expect(await passes(first)).toBe(true);
  const other = await sim.settle(one.namespace('b/').acquire('job', { ttl }));
  expect(other.key).toBe(first.key);
  await sim.settle(two.acquire('a/job'), TTL_MS + 1_000);
  expect(await passes(other)).toBe(true);
});

test('a waiter queues again if the recovery has lost its key', async () => {
  const holder = await sim.settle(one.acquire('job', { ttl }));
  await sim.settle(two.lock('other', { ttl }, () => {}));
  const backup = await sim.backup();
  const waiting = two.acquire('job', { ttl });
  await sim.run(100);
  await sim.recover(backup);
  await sim.run(3_000);
  expect(await sim.settle(one.kv.count(prefix('job/')))).toBe(2);
  expect([holder.signal.aborted, await passes(holder)]).toEqual([false, true]);
  await sim.settle(holder.release());
  expect(await passes(await sim.settle(waiting))).toBe(true);
});

test.each([
  { holders: 1, data: 'other' },
  { holders: 1, data: 'job/data' },
  { holders: 3, data: 'other' },
])('a holder is lost if its predecessor returns: %j', async ({ holders, data }) => {
  await sim.settle(one.kv.put(data, ''));
  const options = { ttl, holders };
  const before: Lock[] = [];
  while (before.length < holders) before.push(await sim.settle(one.acquire('job', options)));
  const waiting = two.acquire('job', options);
  const backup = await sim.backup();
  await sim.settle((before[0] as Lock).release());
  const last = await sim.settle(waiting);
  expect(await passes(last)).toBe(true);
  await sim.recover(backup);
  for (const lock of before) expect(await passes(lock)).toBe(true);
  expect(await passes(last)).toBe(false);
  const { signal } = last;
  await sim.run(3_000);
  expect(signal.reason).toMatchObject({
    code: 'lost',
    message: expect.stringContaining('recovered'),
  });
  expect(await valueOf(last.key)).toBeUndefined();
});

test('a registration restores a lost update, and a key that it had overwritten', async () => {
  await sim.settle(two.kv.put('service/b', 'static'));
  const registration = await sim.settle(one.register('service/a', 'starting', { ttl }));
  const backup = await sim.backup();
  await sim.settle(registration.update('up'));
  await sim.settle(one.register('service/b', 'up', { ttl }));
  await sim.recover(backup);
  await sim.run(5_000);
  expect([await valueOf('service/a'), await valueOf('service/b')]).toEqual(['up', 'up']);
});

test('follow, values and observe return to the recovered state', async () => {
  await sim.settle(one.kv.put('config/a', '1'));
  const leader = await sim.settle(one.election('office', { ttl }).campaign('alice'));
  const seen: unknown[] = [];
  const keepLast = async <T>(i: number, all: AsyncIterable<T>, read: (value: T) => unknown) => {
    for await (const value of all) seen[i] = read(value);
  };
  void keepLast(0, two.follow(prefix('config/')), (entries) => [...entries.keys()]);
  void keepLast(1, two.key('config/a', json()).values(), (value) => value);
  void keepLast(2, two.election('office').observe(), (entry) => entry?.text());
  const backup = await sim.backup();
  await sim.settle(one.kv.put('config/a', '2'));
  await sim.settle(one.kv.put('config/b', '2'));
  await sim.settle(leader.proclaim('bob'));
  await sim.run(100);
  expect(seen).toEqual([['config/a', 'config/b'], 2, 'bob']);
  await sim.recover(backup);
  await sim.run(3_000);
  expect(seen).toEqual([['config/a'], 1, 'alice']);
});

describe('without a recovery, a registration', () => {
  test('restores a deleted key, and keeps a value that is written on its lease', async () => {
    await sim.settle(one.register('service/a', 'up', { ttl }));
    await sim.settle(two.kv.delete('service/a'));
    await sim.run(500);
    expect(await valueOf('service/a')).toBe('up');
    await sim.settle(one.key('service/a').put('draining'));
    await sim.run(500);
    expect(await valueOf('service/a')).toBe('draining');
  });

  test('that several workers share is not rewritten', async () => {
    for (let i = 0; i < 4; i++) await sim.settle(sim.client().register('web', 'host', { ttl: 2 }));
    await sim.run(6_000);
    expect(await sim.settle(two.kv.get('web'))).toMatchObject({ version: 4 });
  });

  test('yields to a newer instance without writing, and returns after it', async () => {
    const errors: unknown[] = [];
    await sim.settle(one.register('service/a', 'old', { ttl: 2, onError: (e) => errors.push(e) }));
    const newer = await sim.settle(two.register('service/a', 'new', { ttl: 2 }));
    await sim.run(5_000);
    expect(await sim.settle(two.kv.get('service/a'))).toMatchObject({ version: 2 });
    expect(errors).toMatchObject([{ code: 'taken' }]);
    await sim.settle(newer.unregister());
    await sim.run(500);
    expect(await valueOf('service/a')).toBe('old');
  });
});

/** Tests locks during network failures. */
import {
  type Channel,
  type ClientCall,
  type ClientCallEvents,
  type Metadata,
  NO_CALL,
  Status,
} from '@conclave/base';
import { until } from '@conclave/testkit/until';
import { Client, prefix } from '../index.js';
import { GatedChannel } from '../testing/gated-channel.js';
import { MemoryMember } from '../testing/memory-member.js';

let member: MemoryMember;
let other: Client;

beforeAll(async () => {
  member = await MemoryMember.start();
  other = new Client({ channel: member.channel });
});
afterEach(async () => {
  await other.kv.delete(prefix(''));
});
afterAll(async () => {
  other.close();
  await member.stop();
});

const queueKeys = async (name: string): Promise<string[]> =>
  (await other.kv.list(prefix(`${name}/`))).entries.map(({ key }) => key);

/** Forwards all requests, but drops the first `left` responses of one method. */
class ResponseDroppingChannel implements Channel {
  readonly #inner: Channel;
  readonly #method: string;
  left: number;

  constructor(inner: Channel, method: string, left: number) {
    this.#inner = inner;
    this.#method = method;
    this.left = left;
  }

  open(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): ClientCall {
    if (method !== this.#method || this.left === 0) {
      return this.#inner.open(method, metadata, timeoutMs, events);
    }
    this.left--;
    return this.#inner.open(method, metadata, timeoutMs, {
      message() {},
      drained() {},
      ended: () => events.ended(Status.UNAVAILABLE, 'connection reset', 'lost'),
    });
  }
}

test('revokes the lease and queues again if the response to the enqueue is lost', async () => {
  const channel = new ResponseDroppingChannel(member.channel, '/etcdserverpb.KV/Txn', 1);
  const client = new Client({ channel });
  const lock = await client.acquire('a');
  expect(channel.left).toBe(0);
  await until(async () => (await queueKeys('a')).length === 1);
  expect(await queueKeys('a')).toEqual([lock.key]);
  await lock.release();
  client.close();
});

test('a try-lock does not take the key of its own earlier attempt for another holder', async () => {
  const txn = new ResponseDroppingChannel(member.channel, '/etcdserverpb.KV/Txn', 1);
  let revocations = 0;
  const channel: Channel = {
    open(method, metadata, timeoutMs, events) {
      // The first revocation never arrives.
      const isLost = method.endsWith('/LeaseRevoke') && revocations++ === 0;
      return isLost ? NO_CALL : txn.open(method, metadata, timeoutMs, events);
    },
  };
  const client = new Client({ channel });
  const lock = await client.acquire('a', { wait: false });
  expect(await queueKeys('a')).toEqual([lock.key]);
  client.close();
});

test('releases the lock even if the response to the delete is lost', async () => {
  const client = new Client({
    channel: new ResponseDroppingChannel(member.channel, '/etcdserverpb.KV/DeleteRange', 1),
  });
  await client.lock('a', () => undefined);
  await (await other.acquire('a', { wait: false })).release();
  client.close();
});

test('release, resign and unregister resolve if the cluster is unreachable', async () => {
  const gate = new GatedChannel(member.channel);
  const client = new Client({ channel: gate });
  const lock = await client.acquire('a/lock');
  const leadership = await client.election('a/office').campaign('');
  const registration = await client.register('a/service', '');
  gate.isBlocked = true;
  // Only the calls that must fail get a short timeout.
  Object.assign(client.caller.settings, { timeoutMs: 100 });
  await Promise.all([lock.release(), leadership.resign(), registration.unregister()]);
  expect(await queueKeys('a')).toHaveLength(3);
  client.close();
});

test("a partitioned holder's signal aborts before another client can acquire the lock", async () => {
  const gate = new GatedChannel(member.channel);
  const client = new Client({ channel: gate, timeoutMs: 500 });
  const lock = await client.acquire('a', { ttl: 2 });
  const { signal } = lock;
  const aborted = new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
  gate.isBlocked = true;
  await aborted;
  expect(signal.reason).toMatchObject({ code: 'lost' });
  expect(lock.remainingMs).toBe(0);
  expect(await queueKeys('a')).toEqual([lock.key]);
  const next = await other.acquire('a');
  expect(next.token).toBeGreaterThan(lock.token);
  await next.release();
  client.close();
});

test('a waiter keeps its queue position through an outage shorter than its TTL', async () => {
  const gate = new GatedChannel(member.channel);
  const client = new Client({ channel: gate, timeoutMs: 200 });
  const first = await other.acquire('a');
  const next = client.acquire('a');
  await until(async () => (await queueKeys('a')).length === 2);
  const [, waiterKey] = await queueKeys('a').then((keys) =>
    keys[0] === first.key ? keys : keys.reverse(),
  );
  const third = other.acquire('a');
  await until(async () => (await queueKeys('a')).length === 3);
  gate.isBlocked = true;
  await first.release();
  await until(async () => (await queueKeys('a')).length === 2);
  gate.isBlocked = false;
  const lock = await next;
  expect(lock.key).toBe(waiterKey);
  await lock.release();
  await (await third).release();
  client.close();
});

test('consecutive locks reuse one lease', async () => {
  const client = new Client({ channel: member.channel });
  const before = (await other.leases.list()).length;
  for (let i = 0; i < 10; i++) await client.lock(`a${i % 3}`, () => undefined);
  expect(await other.leases.list()).toHaveLength(before + 1);
  client.close();
});

test('a timeout names the holder, or the outage if the cluster has become unreachable', async () => {
  const gate = new GatedChannel(member.channel);
  const client = new Client({ channel: gate });
  const lock = await other.acquire('a', { value: 'host-7' });
  // Fire the timeout manually, once the waiter is in the queue.
  const timeOut = async (before: () => unknown): Promise<unknown> => {
    const timers = jest.spyOn(globalThis, 'setTimeout');
    const waiting = client.acquire('a', { timeoutMs: 60_000 }).catch((error: unknown) => error);
    const [expire] = timers.mock.calls.find(([, ms]) => ms === 60_000) as unknown as [() => void];
    timers.mockRestore();
    await until(() => member.member.watches.watcherCount === 1);
    await before();
    expire();
    return waiting;
  };
  expect(await timeOut(() => {})).toMatchObject({
    code: 'timeout',
    message: expect.stringContaining('it was held by host-7'),
  });
  const outage = async (): Promise<void> => {
    gate.isBlocked = true;
    await client.kv.get('a', { timeoutMs: 1 }).catch(() => {});
  };
  expect(await timeOut(outage)).toMatchObject({
    code: 'timeout',
    message: expect.stringContaining('the cluster is unavailable: the channel is blocked'),
  });
  await lock.release();
  client.close();
});

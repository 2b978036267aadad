import { Client, LeaseService, prefix } from '../index.js';
import { GatedChannel } from '../testing/gated-channel.js';
import { MemoryMember } from '../testing/memory-member.js';
import { ScriptedEndpoints } from '../testing/scripted-channel.js';

let member: MemoryMember;
let gate: GatedChannel;
let client: Client;

beforeAll(async () => {
  member = await MemoryMember.start();
});

beforeEach(() => {
  gate = new GatedChannel(member.channel);
  client = new Client({ channel: gate });
});

afterEach(async () => {
  client.close();
  await new Client({ channel: member.channel }).kv.delete(prefix(''));
});

afterAll(() => member.stop());

test('a renewed lease keeps its keys beyond the TTL, and revoke deletes them', async () => {
  const lease = await client.lease({ ttl: 2 });
  await client.kv.put('a', 'x', { lease });
  await client.namespace('ns/').kv.put('b', 'x', { lease: lease.id });
  const beats = 4;
  await gate.waitForCalls('/etcdserverpb.Lease/LeaseKeepAlive', beats);
  expect(gate.lastCompletedAt - gate.createdAt).toBeGreaterThan(lease.ttl * 1000);
  expect(lease.signal.aborted).toBe(false);
  expect(lease.remainingMs).toBeGreaterThan(0);
  expect((await client.kv.get('a'))?.lease).toBe(lease.id);
  const info = await client.namespace('ns/').leases.info(lease.id);
  expect(info?.keys.map((key) => Buffer.from(key).toString())).toEqual(['b']);
  expect(await client.leases.list()).toContain(lease.id);
  await lease.revoke();
  expect(await client.kv.get('a')).toBeNull();
  expect(await client.leases.info(lease.id)).toBeNull();
  expect(lease.signal.reason).toMatchObject({ code: 'lost' });
  await lease.revoke();
});

test('reports a lease as lost before the server expires it', async () => {
  const lease = await client.lease({ ttl: 2 });
  await client.kv.put('a', 'x', { lease });
  gate.isBlocked = true;
  const error = await lease.lost;
  const entry = await new Client({ channel: member.channel }).kv.get('a');
  expect(entry?.text()).toBe('x');
  expect(lease.remainingMs).toBe(0);
  expect(lease.signal.reason).toBe(error);
  expect(error).toMatchObject({ code: 'lost' });
  expect(error.message).toContain(`could not be renewed for ${lease.ttl} s`);
});

test('the next renewal detects that the lease was revoked', async () => {
  const lease = await client.lease({ ttl: 2 });
  await client.leases.revoke(lease.id);
  expect((await lease.lost).message).toContain('it has expired or was revoked');
});

test('closing the client aborts the signals of its leases', async () => {
  const lease = await client.lease({ ttl: 2 });
  client.close();
  expect(lease.signal.reason).toMatchObject({ code: 'closed' });
});

test('does not renew a lease that is granted while the client closes', async () => {
  const closing = new ScriptedEndpoints();
  const late = new Client({ endpoints: 'a', dial: closing.dial });
  closing.reply = () => {
    // Close after the response arrives, but before the `Lease` is constructed.
    queueMicrotask(() => queueMicrotask(() => late.close()));
    return { response: { ID: 1n, TTL: 60 } };
  };
  expect((await late.lease({ ttl: 60 })).signal.reason).toMatchObject({ code: 'closed' });
});

test('a forward clock jump does not shorten the timeout of a renewal', async () => {
  jest.useFakeTimers({ doNotFake: ['queueMicrotask', 'nextTick'] });
  const endpoints = new ScriptedEndpoints();
  endpoints.reply = () => ({ response: { ID: 1n, TTL: 30 } });
  const clocked = new Client({ endpoints: 'a', dial: endpoints.dial });
  try {
    const lease = await clocked.lease({ ttl: 30 });
    jest.setSystemTime(Date.now() + 3_600_000);
    expect(lease.remainingMs).toBe(0);
    await jest.advanceTimersByTimeAsync(10_000);
    expect(endpoints.calls.at(-1)?.timeoutMs).toBe(10_000);
    expect(lease.remainingMs).toBe(30_000);
  } finally {
    clocked.close();
    jest.useRealTimers();
  }
});

test('rejects a TTL of 0', async () => {
  await expect(client.lease({ ttl: 0 })).rejects.toMatchObject({ code: 'invalid-argument' });
});

test('keepAlive renews an existing lease and reports each renewal', async () => {
  const { ID } = await client.request(LeaseService.leaseGrant, { TTL: 2 });
  const renewed: bigint[] = [];
  const lease = await client.leases.keepAlive(ID, {
    onRenewal(response) {
      if (renewed.push(response.ID) === 2) void client.leases.revoke(ID);
    },
  });
  expect(await lease.lost).toMatchObject({ code: 'lost' });
  expect(renewed).toEqual([ID, ID]);
  await expect(client.leases.keepAlive(ID)).rejects.toMatchObject({ code: 'not-found' });
});

import type { Channel } from '@conclave/base';
import { until } from '@conclave/testkit/until';
import { Client, json, prefix } from '../index.js';
import { GatedChannel } from '../testing/gated-channel.js';
import { MemoryMember } from '../testing/memory-member.js';

let member: MemoryMember;
/** `client` registers the service, and `other` looks it up. */
let client: Client;
let other: Client;

beforeAll(async () => {
  member = await MemoryMember.start();
});
beforeEach(() => {
  client = new Client({ channel: member.channel });
  other = new Client({ channel: member.channel });
});
afterEach(async () => {
  await other.kv.delete(prefix(''));
  client.close();
  other.close();
});
afterAll(() => member.stop());

const registeredValue = async (): Promise<string | undefined> =>
  (await other.kv.get('service/api/1'))?.text();

test('the key exists until it is unregistered', async () => {
  const address = '10.0.0.7:8080';
  const registration = await client.register('service/api/1', address, { ttl: 15 });
  expect(await registeredValue()).toBe(address);
  await registration.update('10.0.0.8:8080');
  expect(await registeredValue()).toBe('10.0.0.8:8080');
  expect((await other.kv.get('service/api/1'))?.lease).toBeGreaterThan(0n);
  await registration.unregister();
  expect(await registeredValue()).toBeUndefined();
});

test('restores the key with the latest value after its lease is lost', async () => {
  const registration = await client.register('service/api/1', 'old', { ttl: 2 });
  const { lease = 0n } = (await other.kv.get('service/api/1')) ?? {};
  await other.leases.revoke(lease);
  expect(await registeredValue()).toBeUndefined();
  await registration.update('new');
  await until(async () => (await registeredValue()) === 'new');
  expect((await other.kv.get('service/api/1'))?.lease).not.toBe(lease);
  await registration.unregister();
  expect(await registeredValue()).toBeUndefined();
});

test('applies an update that is made while the key is being restored', async () => {
  const held: (() => void)[] = [];
  let holds = false;
  const slow: Channel = {
    open: (method, metadata, timeoutMs, events) =>
      member.channel.open(method, metadata, timeoutMs, {
        message: (bytes) => events.message(bytes),
        drained: () => events.drained(),
        ended: (...end) => {
          if (holds && method.endsWith('/Txn')) held.push(() => events.ended(...end));
          else events.ended(...end);
        },
      }),
  };
  const service = new Client({ channel: slow });
  const registration = await service.register('service/api/1', 'old', { ttl: 2 });
  const { lease = 0n } = (await other.kv.get('service/api/1')) ?? {};
  holds = true;
  await other.leases.revoke(lease);
  await until(() => held.length === 1);
  await registration.update('new');
  holds = false;
  held[0]?.();
  await until(async () => (await registeredValue()) === 'new');
  await registration.unregister();
  service.close();
});

test('calls onError during an outage longer than the TTL, and then restores the key', async () => {
  const gate = new GatedChannel(member.channel);
  const service = new Client({ channel: gate, timeoutMs: 500 });
  const errors: unknown[] = [];
  const onError = (error: unknown): void => void errors.push(error);
  await service.register('service/api/1', 'here', { ttl: 2, onError });
  gate.isBlocked = true;
  await until(async () => errors.length > 0 && (await registeredValue()) === undefined);
  expect(errors[0]).toMatchObject({ code: 'unavailable' });
  gate.isBlocked = false;
  await until(async () => (await registeredValue()) === 'here');
  service.close();
});

test('an abort unregisters, but keeps a key that another client has overwritten', async () => {
  const control = new AbortController();
  await client.register('service/api/1', 'old', { signal: control.signal });
  const next = await other.register('service/api/1', 'new');
  const { lease = 0n } = (await other.kv.get('service/api/1')) ?? {};
  control.abort();
  await until(async () => (await other.leases.list()).length === 1);
  expect(await other.leases.list()).toEqual([lease]);
  expect(await registeredValue()).toBe('new');
  await next.unregister();
  await expect(client.register('a', '', { signal: control.signal })).rejects.toThrow('aborted');
});

test('a codec encodes the initial value and updates, and a rejected value changes nothing', async () => {
  const codec = json<object | undefined>();
  const registration = await client.register('service/api/1', { port: 1 }, { codec });
  expect(await registeredValue()).toBe('{"port":1}');
  await registration.update({ port: 2 });
  await expect(registration.update(undefined)).rejects.toMatchObject({ code: 'invalid-value' });
  expect(await registeredValue()).toBe('{"port":2}');
  await registration.unregister();
});

test('the latest update wins even if an earlier one is encoded later', async () => {
  const codec = { encode: (value: string | Promise<string>) => value };
  const registration = await client.register('service/api/1', 'first', { codec });
  let finish: (value: string) => void = () => {};
  const slow = registration.update(new Promise((resolve) => (finish = resolve)));
  await registration.update('latest');
  finish('earlier');
  await slow;
  expect(await registeredValue()).toBe('latest');
  await registration.unregister();
});

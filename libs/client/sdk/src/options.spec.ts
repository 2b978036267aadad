import { inspect } from 'node:util';
import { Status } from '@conclave/base';
import { until } from '@conclave/testkit/until';
import { dispose } from './disposal.js';
import { Client, type PutOptions, type TlsOptions, json, prefix, put, when } from './index.js';
import { MemoryMember } from './testing/memory-member.js';
import { ScriptedEndpoints } from './testing/scripted-channel.js';

let member: MemoryMember;
let client: Client;
let warnings: string[];

beforeAll(async () => {
  member = await MemoryMember.start();
  client = new Client({ channel: member.channel });
});
beforeEach(() => {
  warnings = [];
  jest.spyOn(console, 'warn').mockImplementation((message: string) => void warnings.push(message));
});
afterEach(async () => {
  jest.restoreAllMocks();
  await client.kv.delete(prefix(''));
  for (const id of await client.leases.list()) await client.leases.revoke(id);
});
afterAll(() => {
  client.close();
  return member.stop();
});

async function ttlOf(key: string): Promise<number | undefined> {
  const entry = await client.kv.get(key);
  return (await client.leases.info(entry?.lease ?? 0n))?.grantedTtl;
}

describe('ttl', () => {
  test('the key expires although the client is still open', async () => {
    await client.kv.put('a', '1', { ttl: 1 });
    const deletions = client.watch('a', { only: 'delete' });
    expect((await deletions.batches().next()).value?.events[0]?.entry.key).toBe('a');
    deletions.close();
  });

  test('applies to every method that writes a key', async () => {
    await client.kv.put('a', '1', { ttl: 29.5 });
    await client.kv.txn({ do: [put('b', '1', { ttl: 40 })] });
    await client.key('c', json()).put(1, { ttl: 50 });
    await client.key('d', json()).update(() => 1, { ttl: 60, timeoutMs: 5_000 });
    await client.transact((tx) => tx.put('e', '1', { ttl: 70 }));
    expect(await Promise.all([...'abcde'].map(ttlOf))).toEqual([30, 40, 50, 60, 70]);
    expect(warnings).toEqual([]);
  });

  test('a transaction keeps one lease per TTL, and none for the branch that did not run', async () => {
    await client.kv.txn({
      if: [when('a').exists()],
      do: [put('a', '1', { ttl: 30 }), put('b', '1', { ttl: 40 })],
      else: [put('a', '2', { ttl: 40 }), put('b', '2', { ttl: 40 })],
    });
    await until(async () => (await client.leases.list()).length === 1);
    expect([await ttlOf('a'), await ttlOf('b')]).toEqual([40, 40]);
  });

  test('a rejected put leaves no lease', async () => {
    await expect(client.kv.put('', '1', { ttl: 30 })).rejects.toThrow('key is not provided');
    await until(async () => (await client.leases.list()).length === 0);
  });

  test('0 means no expiry, a lease takes precedence, and other values are rejected', async () => {
    await client.kv.put('a', '1', { ttl: 0 });
    expect((await client.kv.get('a'))?.lease).toBe(0n);
    await client.kv.put('a', '1', { ttl: 30, lease: await client.lease({ ttl: 90 }) });
    expect(await ttlOf('a')).toBe(90);
    expect(warnings).toEqual([expect.stringContaining('put() ignores "ttl"')]);
    for (const ttl of [-1, NaN, Infinity, '30' as never]) {
      await expect(client.kv.put('a', '1', { ttl })).rejects.toThrow('ttl must be a positive');
    }
  });
});

describe('a read-modify-write of a leased key', () => {
  test('update() keeps the lease of a registration, so unregister() deletes the key', async () => {
    const registration = await client.register('a', '1');
    await client.key('a').update((value) => `${value}2`);
    expect(await client.key('a').get()).toBe('12');
    await registration.unregister();
    expect(await client.kv.get('a')).toBeNull();
  });

  test('put() keeps the lease of a registration in any namespace, until it is unregistered', async () => {
    const registration = await client.namespace('app/').register('a', '1');
    await client.key('app/a').put('2');
    expect([await client.key('app/a').get(), await ttlOf('app/a')]).toEqual(['2', 15]);
    await registration.unregister();
    expect(await client.kv.get('app/a')).toBeNull();
    await client.key('app/a').put('3');
    expect([await ttlOf('app/a'), warnings]).toEqual([undefined, []]);
  });

  test('put() keeps the lease of a lock, unless an option says otherwise', async () => {
    const lock = await client.acquire('lock', { ttl: 20 });
    await client.key(lock.key).put('owner');
    expect(await ttlOf(lock.key)).toBe(20);
    await client.key(lock.key).put('owner', { keepLease: false });
    expect([await ttlOf(lock.key), warnings]).toEqual([undefined, []]);
    await lock.release();
  });

  test('kv.put() and a transaction detach a registration, with a warning that names the key', async () => {
    const registrations = [await client.register('r1', ''), await client.register('r2', '')];
    await client.kv.put('r1', '', { keepLease: true });
    expect(warnings).toEqual([]);
    await client.kv.put('r1', '');
    await client.kv.txn({ do: [put('r2', '')] });
    expect(warnings).toEqual([
      expect.stringContaining('key "r1": put() detaches'),
      expect.stringContaining('key "r2": put() detaches'),
    ]);
    for (const registration of registrations) await registration.unregister();
  });

  test.each([
    [{ ttl: 60 }, 60],
    [{ ttl: 0 }, undefined],
    [{ lease: 0n }, undefined],
    [{ keepLease: false }, undefined],
    [{ keepLease: true }, 30],
  ])('update() follows the option %p, and creates a missing key', async (options, ttl) => {
    await client.kv.put('a', '1', { ttl: 30 });
    for (const key of ['a', 'b']) await client.key(key).update(() => '2', options);
    expect([await ttlOf('a'), await client.key('b').get()]).toEqual([ttl, '2']);
    expect(warnings).toEqual([]);
  });

  test('update() keeps any lease, and put() detaches it', async () => {
    await client.kv.put('a', 'pending', { ttl: 30 });
    await client.key('a').update(() => 'done');
    expect(await ttlOf('a')).toBe(30);
    await client.key('a').put('kept');
    expect(await ttlOf('a')).toBeUndefined();
    expect(warnings).toEqual([]);
  });

  test.each<[PutOptions | undefined, number | undefined]>([
    [undefined, 30],
    [{ ttl: 60 }, 60],
    [{ keepLease: false }, undefined],
  ])(
    'transact() rewrites a leased key with %p, and creates a missing key',
    async (options, ttl) => {
      await client.kv.put('a', '1', { ttl: 30 });
      await client.kv.delete('b');
      await client.transact(async (tx) => {
        for (const key of ['a', 'b']) tx.put(key, `${(await tx.get(key))?.text() ?? ''}2`, options);
      });
      expect(await ttlOf('a')).toBe(ttl);
      expect(await client.key('b').get()).toBe('2');
      expect(warnings).toEqual([]);
    },
  );

  test('transact() detaches a key that it has not read, like a plain put', async () => {
    await client.kv.put('a', '1', { ttl: 30 });
    await client.transact((tx) => tx.put('a', '2'));
    expect(await ttlOf('a')).toBeUndefined();
  });
});

test('disposing a namespace leaves the client open, and close() warns that it does not', async () => {
  const root = new Client({ channel: member.channel });
  root.namespace('app/')[dispose]();
  await root.kv.put('a', '1');
  expect(warnings).toEqual([]);
  root.namespace('app/').close();
  expect(warnings).toEqual([expect.stringContaining('also closes its root client')]);
  await expect(root.kv.get('a')).rejects.toMatchObject({ code: 'closed' });
});

test.each<[string, number, (root: Client) => Promise<unknown>]>([
  ['a watch', 1, (root) => root.watch('a').started],
  ['a lock', 1, (root) => root.acquire('held')],
  ['only a released lock', 0, (root) => root.lock('released', () => undefined)],
  ['been closed', 0, (root) => root.watch('a').started.then(() => root.close())],
])('if the root client has %s, disposing namespaces logs %d warnings', async (_, count, use) => {
  const logger = { info() {}, warn: jest.fn() };
  const root = new Client({ channel: member.channel, logger });
  await use(root);
  jest.useFakeTimers();
  for (const name of ['a/', 'b/']) {
    root.namespace(name)[dispose]();
    jest.advanceTimersByTime(1_000);
  }
  jest.useRealTimers();
  root.close();
  const warning = [expect.stringContaining('close the root client')];
  expect(logger.warn.mock.calls).toEqual(Array.from({ length: count }, () => warning));
});

test('the logger receives usage warnings, for at most 10 keys each', async () => {
  const logger = { info() {}, warn: jest.fn() };
  const root = new Client({ channel: member.channel, logger });
  const app = root.namespace('app/');
  await app.kv.txn({ do: [put('a', '', { typo: 1 } as object)] });
  const lease = await app.lease({ ttl: 60 });
  for (let i = 0; i < 24; i++) await app.kv.put(`k${i >> 1}`, '', { lease, ttl: 5 });
  root.close();
  expect(logger.warn.mock.calls.flat()).toEqual([
    expect.stringContaining('put() ignores the option "typo"'),
    ...[...'0123456789'].map((i) => expect.stringContaining(`key "k${i}": put() ignores "ttl"`)),
  ]);
  expect(warnings).toEqual([]);
});

test('the logger receives invalid values and lost leases', async () => {
  const logged: string[] = [];
  const logger = { info() {}, warn: (message: string) => void logged.push(message) };
  const logging = new Client({ channel: member.channel, logger });
  await client.kv.put('a', 'not JSON');
  await logging.follow('a', { codec: json() }).next();
  const lease = await logging.lease({ ttl: 1 });
  await client.leases.revoke(lease.id);
  await lease.lost;
  logging.close();
  expect(logged).toEqual([
    expect.stringContaining('invalid value in key "a"'),
    expect.stringContaining('lost lease'),
  ]);
  expect(warnings).toEqual([]);
});

test('disposing a namespace ends only its own leases and watches', async () => {
  // Disposal schedules a check, which would warn about the shared client during a later test.
  const root = new Client({ channel: member.channel });
  const app = root.namespace('app/');
  // Each lock reuses a lease that the other client has released.
  await app.lock('first', () => undefined);
  const kept = await root.acquire('kept');
  await root.lock('second', () => undefined);
  const owned = [await app.acquire('owned'), await app.namespace('nested/').lease({ ttl: 60 })];
  const watch = app.watch('a');
  await watch.started;
  app[dispose]();
  expect([kept, ...owned].map(({ signal }) => signal.aborted)).toEqual([false, true, true]);
  expect(await watch.batches().next()).toMatchObject({ done: true });
  await expect(app.kv.get('a')).rejects.toMatchObject({ code: 'closed' });
  await kept.release();
  root.close();
});

test('an unsupported option is logged once, and the call still succeeds', async () => {
  const options = { prefix: true, unset: undefined } as object;
  for (let i = 0; i < 2; i++) expect((await client.kv.delete('a', options)).deleted).toBe(0);
  expect(warnings).toEqual([
    '@conclave/client: kv.delete() ignores the option "prefix"; it supports previous, signal, timeoutMs, endpoint, metadata',
  ]);
});

test.each<[string, (options: object) => unknown]>([
  ['new Client()', (options) => new Client(options).close()],
  ['kv.get()', (options) => client.kv.get('a', options)],
  ['kv.put()', (options) => client.kv.put('a', '', options)],
  ['kv.list()', (options) => client.kv.list('a', options)],
  ['kv.txn()', (options) => client.kv.txn(options)],
  ['put()', (options) => client.kv.txn({ do: [put('a', '', options)] })],
  ['watch()', (options) => client.watch('a', options).close()],
  ['lease()', async (options) => (await client.lease({ ttl: 5, ...options })).revoke()],
  ['lock()', (options) => client.lock('a', options, () => {})],
  ['campaign()', async (options) => (await client.election('a').campaign('', options)).resign()],
  ['register()', async (options) => (await client.register('a', '', options)).unregister()],
])('%s names an unsupported option', async (method, call) => {
  await call({ typo: 1 });
  expect(warnings).toEqual([expect.stringContaining(`: ${method} ignores the option "typo"`)]);
});

test('a lease that was not awaited is named in the error', async () => {
  const lease = Promise.resolve() as never;
  await expect(client.kv.put('a', '', { lease })).rejects.toThrow('got a promise; await it first');
});

test('maxAttemptsPerEndpoint limits retries', async () => {
  const endpoints = new ScriptedEndpoints();
  endpoints.reply = () => ({ end: Status.UNAVAILABLE, origin: 'lost' });
  const limited = new Client({ endpoints: 'a:1', dial: endpoints.dial, maxAttemptsPerEndpoint: 2 });
  await expect(limited.kv.get('a')).rejects.toMatchObject({ code: 'unavailable' });
  expect(endpoints.calls).toHaveLength(2);
  expect(warnings).toEqual([]);
});

describe('with the option "tls"', () => {
  const [tls, user] = [{}, { name: 'ann', password: 'secret' }];

  test.each([{ user }, { token: 'token' }])('%j is sent only over TLS', async (login) => {
    const refusal = 'would receive the credentials without TLS';
    for (const url of ['http://a:1', 'ws://a:1']) {
      expect(() => new Client({ endpoints: ['a:1', url], tls, ...login })).toThrow(refusal);
    }
    const secure = new Client({ endpoints: ['a:1', 'wss://a:1'], tls, ...login });
    expect(() => secure.setEndpoints(['http://a:1'])).toThrow(refusal);
    secure.close();
  });

  const pem = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';

  test.each<[TlsOptions, string]>([
    [
      { ca: '/etc/ca.crt' },
      "tls.ca is not in PEM format; if it is a path, pass the file's contents",
    ],
    [{ ca: [pem, 'ca.crt'] }, 'tls.ca is not in PEM format; if it is a path'],
    [{ cert: 'client.crt', key: pem }, 'tls.cert is not in PEM format; if it is a path'],
    [
      { cert: pem, key: new URL('file:///client.key') as never },
      'tls.key is not in PEM format; if it is a path',
    ],
    [{ key: JSON.stringify(pem) }, 'restore its line breaks'],
    [{ ca: Buffer.from(pem, 'utf16le') }, 'convert the file to PEM'],
  ])('a value that is not PEM is rejected with a remedy: %#', (given, message) => {
    expect(() => new Client({ endpoints: 'a:1', tls: given })).toThrow(message);
  });

  test('PEM is accepted as text or bytes, with a byte order mark and CRLF', () => {
    const saved = `\ufeff${pem.replaceAll('\n', '\r\n')}`;
    const given = { ca: [pem, saved], cert: Buffer.from(saved), key: '' };
    expect(() => new Client({ endpoints: 'a:1', tls: given }).close()).not.toThrow();
  });

  test('inspecting a client reveals no secret', async () => {
    const endpoints = new ScriptedEndpoints();
    endpoints.reply = () => ({ response: { token: 'secret token' } });
    const secrets = { user, tls: { key: `${pem}secret`, passphrase: 'secret' } };
    const secure = new Client({ endpoints: 'a:1', dial: endpoints.dial, ...secrets });
    await secure.credentials();
    const parts = [secure, secure.namespace('a'), secure.election('a')];
    const options = { depth: Infinity, showHidden: true };
    expect(inspect(parts, options)).not.toContain('secret');
    secure.close();
  });

  test('a request cannot name an endpoint without TLS', async () => {
    const secure = new Client({ endpoints: ['127.0.0.1:0'], tls, token: 'token' });
    await expect(secure.kv.get('a', { endpoint: 'http://127.0.0.1:0' })).rejects.toThrow(
      'without TLS',
    );
    secure.close();
  });

  test('an anonymous client may use an http endpoint, as may a user without the option', () => {
    new Client({ endpoints: 'http://a:1', tls }).close();
    new Client({ endpoints: 'http://a:1', user }).close();
  });
});

test.each(['revision', 'createRevision', 'version', 'lease'] as const)(
  'a condition on the %s of a missing entry is an error, and writes nothing',
  async (field) => {
    const entry = await client.kv.get('run');
    const claim = { if: [when('run')[field].is(entry?.[field] as never)], do: [put('run', '')] };
    await expect(client.kv.txn(claim)).rejects.toMatchObject({
      code: 'invalid-argument',
      message: expect.stringContaining('use isMissing()'),
    });
    expect(await client.kv.get('run')).toBeNull();
  },
);

test('the path of a WebSocket endpoint may contain an @', () => {
  expect(() => new Client('wss://a/@team/calls,wss://[::1]:1/@team/calls').close()).not.toThrow();
  const endpoints = ['wss://a/calls,wss://ann:secret@b/calls'];
  expect(() => new Client({ endpoints })).toThrow('must not contain credentials');
});

test.each(['http', 'wss', 'unix'])(
  'a %s endpoint with a password is rejected without printing it',
  (scheme) => {
    expect(() => new Client(`${scheme}://ann:secret@a:1`)).toThrow(
      /^an endpoint must not contain credentials; use the option "user"$/,
    );
  },
);

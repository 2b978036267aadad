/** Locks in the plain HTTP API, beside etcd's recipe. */
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import {
  AlarmAction,
  AlarmType,
  AuthService,
  ElectionService,
  KvService,
  LeaseService,
  LockService,
  MaintenanceService,
  PermissionType,
  prefixRange,
  putOp,
} from '@conclave/wire';
import { PlainBench, type Reply, SERVERS, basic } from '../testing/plain-bench.js';

const [A, B, C] = ['a', 'b', 'c'].map((letter) => letter.repeat(20)) as [string, string, string];
const JOB = encodeUtf8('job');
const HELD = '423 lock-held';
const LOST = '409 lock-lost';

describe.each(SERVERS)('on a %s', (server) => {
  let bench: PlainBench;
  beforeEach(async () => (bench = await PlainBench.start(server)));
  afterEach(() => bench.close());

  const url = (id: string, query = ''): string => `/api/locks/job?id=${id}${query}`;
  const send = (method: string, id: string, query = ''): Promise<string> =>
    bench.outcome(`${method} ${url(id, query)}`);
  const keys = (): string[] => {
    const range = { key: JOB, rangeEnd: encodeUtf8('joc') };
    return bench.cluster.ok(KvService.range, range).kvs.map(({ key }) => decodeUtf8(key));
  };
  const leases = (): number => bench.machine.leases.size;
  const watches = (): number => bench.calls.filter((call) => call === 'Watch').length;
  const tokenOf = ({ headers }: Reply): number => Number(headers['conclave-fencing-token']);
  const guardedWrite = ({ headers }: Reply): Promise<string> =>
    bench.outcome(`PUT /api/keys/state?lock=${String(headers['conclave-lock'])}`);

  /** Starts a request, and resolves once it waits. */
  async function waiting(line: string, headers = {}): Promise<{ reply: Promise<Reply> }> {
    const before = watches();
    const reply = bench.begin(line, headers);
    await bench.until(() => watches() > before);
    return { reply };
  }

  test('one request each acquires, renews and releases a lock', async () => {
    const held = await bench.send(`PUT ${url(A)}`, {}, 'worker-1');
    expect(held.outcome).toBe('204');
    expect(held.headers['conclave-ttl']).toBe('30');
    expect(await guardedWrite(held)).toBe('204');
    expect(await bench.send('GET /api/locks/job')).toMatchObject({
      text: 'worker-1',
      headers: { 'conclave-lock': `job/${A}@${tokenOf(held)}` },
    });
    const renewed = await bench.send(`POST ${url(A, `&token=${tokenOf(held)}`)}`);
    expect(renewed.outcome).toBe('204');
    expect(tokenOf(renewed)).toBe(tokenOf(held));
    expect(await send('PUT', B)).toBe(HELD);
    expect(keys()).toEqual([`job/${A}`]);
    expect([await send('DELETE', A), await send('DELETE', A)]).toEqual(['204', '204']);
    expect(await send('POST', A)).toBe(LOST);
    expect(await guardedWrite(held)).toBe(LOST);
    expect(await bench.outcome('GET /api/locks/job')).toBe('404 key-not-found');
    expect({ keys: keys(), leases: leases() }).toEqual({ keys: [], leases: 0 });
  });

  test("the value is the client's address by default, and any name has a usable token", async () => {
    const name = 'key=/a%20b%26%FF%2B@';
    const held = await bench.send(`PUT /api/locks?${name}&id=${A}`);
    expect(await guardedWrite(held)).toBe('204');
    expect((await bench.send(`GET /api/locks?${name}`)).text).toBe('127.0.0.1');
  });

  test('waiters are served in order, and keep their place after a timeout', async () => {
    const first = await bench.send(`PUT ${url(A, '&ttl=3000')}`);
    const timedOut = await bench.send(`PUT ${url(B, '&wait=1&ttl=3000')}`);
    expect(timedOut.outcome).toBe(HELD);
    expect(Object.keys(timedOut.headers).filter((name) => name.startsWith('conclave'))).toEqual([]);
    expect(await send('POST', B)).toBe(LOST);
    const third = await waiting(`PUT ${url(C, '&wait=60&ttl=3000')}`);
    await send('DELETE', A);
    const second = await bench.send(`PUT ${url(B, '&wait=60')}`);
    expect(second.outcome).toBe('204');
    expect(await guardedWrite(second)).toBe('204');
    await send('DELETE', B);
    const tokens = [first, second, await bench.settle(third.reply)].map(tokenOf);
    expect(tokens).toEqual([tokens[0], tokens[0]! + 1, tokens[0]! + 2]);
  });

  test('concurrent and later repetitions share one ticket and one lease', async () => {
    const attempts = Array.from({ length: 8 }, () => bench.begin(`PUT ${url(A, '&wait=60')}`));
    const replies = await bench.settle(Promise.all(attempts));
    replies.push(await bench.send(`PUT ${url(A)}`));
    expect(new Set(replies.map((one) => `${one.outcome} ${tokenOf(one)}`)).size).toBe(1);
    expect({ keys: keys(), leases: leases() }).toEqual({ keys: [`job/${A}`], leases: 1 });
  });

  test('of many clients that do not wait, one acquires the lock and none is queued', async () => {
    const attempts = Array.from({ length: 8 }, (_, i) => bench.begin(`PUT ${url(A + i)}`));
    const replies = await bench.settle(Promise.all(attempts));
    expect(replies.map(({ outcome }) => outcome).sort()).toEqual(['204', ...Array(7).fill(HELD)]);
    expect({ keys: keys().length, leases: leases() }).toEqual({ keys: 1, leases: 1 });
  });

  test('a late request with an old token does not affect the next acquisition', async () => {
    const old = `&token=${tokenOf(await bench.send(`PUT ${url(A)}`))}`;
    await send('DELETE', A);
    await send('PUT', A);
    expect(await send('POST', A, old)).toBe(LOST);
    expect(await send('DELETE', A, old)).toBe('204');
    expect(await send('POST', A)).toBe('204');
  });

  test('an expired lock passes to the next waiter, whose TTL includes its wait', async () => {
    await send('PUT', A, '&ttl=60');
    await send('PUT', B, '&ttl=3000&wait=1');
    const { reply } = await waiting(`PUT ${url(B, '&wait=60')}`);
    // This request takes a second of real time, and less than a minute of virtual time.
    await send('PUT', C, '&wait=1');
    bench.links.advance(61_000);
    expect(Number((await bench.settle(reply)).headers['conclave-ttl'])).toBeGreaterThan(3_000);
    expect(await send('POST', A)).toBe(LOST);
  });

  test('a waiter learns that its place is gone, although the holder stays', async () => {
    await send('PUT', A, '&ttl=3000');
    const { reply } = await waiting(`PUT ${url(B, '&wait=300&ttl=4')}`);
    await send('DELETE', B);
    expect((await bench.settle(reply)).outcome).toBe(LOST);
  });

  test("it excludes etcd's locks and elections, which see its value", async () => {
    const { cluster } = bench;
    const { ID: lease } = cluster.ok(LeaseService.leaseGrant, { TTL: 3_000 });
    const value = encodeUtf8('etcd');
    const { leader } = cluster.ok(ElectionService.campaign, { name: JOB, lease, value });
    expect(await send('PUT', A)).toBe(HELD);
    expect((await bench.send('GET /api/locks/job')).text).toBe('etcd');
    const { reply } = await waiting(`PUT ${url(A, '&wait=60&ttl=3000')}`);
    cluster.ok(LockService.unlock, { key: leader!.key });
    expect((await bench.settle(reply)).outcome).toBe('204');
    const { kv } = cluster.ok(ElectionService.leader, { name: JOB });
    expect([kv!.key, kv!.value].map((bytes) => decodeUtf8(bytes))).toEqual([
      `job/${A}`,
      '127.0.0.1',
    ]);
  });

  test('a key with the name of the lock is unrelated to it', async () => {
    bench.put('job', 'data');
    expect(await send('PUT', A)).toBe('204');
    expect(await bench.outcome('DELETE /api/keys/job')).toBe('204');
    expect(await send('POST', A)).toBe('204');
  });

  test('a waiter takes over while the cluster has no space', async () => {
    await send('PUT', A, '&ttl=3000');
    const { reply } = await waiting(`PUT ${url(B, '&wait=60&ttl=3000')}`);
    const raise = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberID: 1n };
    bench.cluster.ok(MaintenanceService.alarm, raise);
    expect(await send('PUT', C, '&wait=1')).toBe('507 quota-exceeded');
    await send('DELETE', A);
    expect((await bench.settle(reply)).outcome).toBe('204');
    expect([await send('PUT', B), await send('POST', B)]).toEqual(['204', '204']);
  });

  test('a try succeeds while other keys are being created under the name', async () => {
    let count = 0;
    const reply = bench.begin(`PUT ${url(A, '&ttl=3000')}`);
    bench.beforeCall = () => bench.put(`job/${count++}/nested`, '');
    expect((await bench.settle(reply)).outcome).toBe('204');
    expect(leases()).toBe(1);
  });

  test('a try that then finds a holder leaves the queue', async () => {
    const { ID: lease } = bench.cluster.ok(LeaseService.leaseGrant, { TTL: 3_000 });
    const created = ['job/data/1', `job/${lease.toString(16)}`];
    bench.beforeCall = (method) => {
      const key = method === 'LeaseGrant' ? created.shift() : undefined;
      if (key) bench.cluster.ok(KvService.put, { key: encodeUtf8(key), lease });
    };
    expect(await send('PUT', A, '&ttl=3000')).toBe(HELD);
    expect({ created, keys: keys().length, leases: leases() }).toEqual({
      created: [],
      keys: 2,
      leases: 1,
    });
  });

  test('a waiter whose ticket was deleted does not delay the lock', async () => {
    await send('PUT', A, '&ttl=3000');
    await send('PUT', B, '&wait=1&ttl=3000');
    await bench.send(`DELETE /api/keys/job/${B}`);
    await send('DELETE', A);
    expect(await send('PUT', B)).toBe('204');
  });

  test("an etcd client's key that has lost its lease is an error, not a wait", async () => {
    const key = encodeUtf8('job/694d8c1f2b3a4e05');
    const { ID: lease } = bench.cluster.ok(LeaseService.leaseGrant, { TTL: 3_000 });
    bench.cluster.ok(KvService.put, { key, lease });
    const { reply } = await waiting(`PUT ${url(B, '&wait=60&ttl=3000')}`);
    bench.cluster.ok(KvService.put, { key });
    expect((await bench.settle(reply)).outcome).toBe('409 no-ttl');
    expect(await send('PUT', C, '&wait=60')).toBe('409 no-ttl');
    expect(await bench.outcome('GET /api/locks/job')).toBe('409 no-ttl');
    expect({ keys: keys().length, leases: leases() }).toEqual({ keys: 1, leases: 1 });
  });

  test.each([
    ['data', 'PUT /api/keys/job/N'],
    ['a registration', `PUT /api/keys/job/${C}N?ttl=3000`],
    ['another lock', `PUT /api/locks/job/N?id=${C}&ttl=3000`],
  ])('%s under the name neither blocks the lock nor hides its holder', async (_name, line) => {
    await bench.send(line.replace('N', '1'));
    expect(await bench.outcome('GET /api/locks/job')).toBe('404 key-not-found');
    expect(await bench.outcome(`PUT ${url(A, '&ttl=3000')}`, {}, 'one')).toBe('204');
    await bench.send(line.replace('N', '2'));
    expect(await send('PUT', B)).toBe(HELD);
    expect((await bench.send('GET /api/locks/job')).text).toBe('one');
    const { reply } = await waiting(`PUT ${url(B, '&wait=60&ttl=3000')}`);
    await send('DELETE', A);
    expect((await bench.settle(reply)).outcome).toBe('204');
  });

  test("behind data, it still waits for etcd's ticket and for any unknown key with a lease", async () => {
    bench.put('job/data', '');
    for (const name of [(lease: bigint) => lease.toString(16), () => 'unknown']) {
      const { ID: lease } = bench.cluster.ok(LeaseService.leaseGrant, { TTL: 3_000 });
      bench.cluster.ok(KvService.put, { key: encodeUtf8(`job/${name(lease)}`), lease });
      bench.put(`job/${lease}.data`, '');
      const { reply } = await waiting(`PUT ${url(A, '&wait=60&ttl=3000')}`);
      expect(await send('POST', A)).toBe(LOST);
      bench.cluster.ok(LeaseService.leaseRevoke, { ID: lease });
      expect((await bench.settle(reply)).outcome).toBe('204');
      await send('DELETE', A);
    }
  });

  test('it refuses the lock if a ticket may be hidden behind too much data', async () => {
    for (let i = 0; i < 100; i++) {
      const success = Array.from({ length: 100 }, (_, j) =>
        putOp(encodeUtf8(`job/${i}.${j}`), JOB, 0n),
      );
      bench.cluster.ok(KvService.txn, { success });
    }
    expect(await bench.outcome('GET /api/locks/job')).toBe('404 key-not-found');
    const { ID: lease } = bench.cluster.ok(LeaseService.leaseGrant, { TTL: 3_000 });
    bench.cluster.ok(KvService.put, { key: encodeUtf8(`job/${lease.toString(16)}`), lease });
    expect(await send('PUT', A)).toBe('400 invalid-request');
  });

  test("after a wait, the ETag is the queue's token, and is valid with the name", async () => {
    const first = await bench.send(`PUT ${url(A, '&ttl=3000')}`);
    const { reply } = await waiting(`PUT ${url(B, '&wait=60&ttl=3000')}`);
    await send('DELETE', A);
    const second = await bench.settle(reply);
    const { kvs } = bench.cluster.ok(KvService.range, { key: encodeUtf8(`job/${B}`) });
    const token = kvs[0]!.createRevision;
    for (const one of [
      second,
      await bench.send(`POST ${url(B)}`),
      await bench.send(`PUT ${url(B)}`),
    ])
      expect({ etag: one.headers.etag, token: tokenOf(one) }).toEqual({
        etag: `"${token}"`,
        token,
      });
    expect(await bench.outcome(`PUT /api/keys/state?lock=job@${token}`)).toBe('204');
    expect(await bench.outcome(`PUT /api/keys/state?lock=job@${tokenOf(first)}`)).toBe(LOST);
    await send('DELETE', B);
    expect(await bench.outcome(`PUT /api/keys/state?lock=job@${token}`)).toBe(LOST);
  });

  test("permission for the prefix NAME/ suffices, with the holder's key in a write", async () => {
    const { cluster } = bench;
    cluster.ok(AuthService.roleAdd, { name: 'app' });
    for (const prefix of ['job/', 'state']) {
      const perm = { ...prefixRange(prefix), permType: PermissionType.READWRITE };
      cluster.ok(AuthService.roleGrantPermission, { name: 'app', perm });
    }
    cluster.addUser('app', 'app');
    cluster.enableAuthentication();
    const held = await bench.send(`PUT ${url(A, '&ttl=3000')}`, basic('app'));
    const write = (lock: unknown): Promise<Reply> =>
      bench.send(`PUT /api/keys/state?lock=${String(lock)}`, basic('app'));
    expect((await write(held.headers['conclave-lock'])).outcome).toBe('204');
    expect(await write(`job@${tokenOf(held)}`)).toMatchObject({
      outcome: '403 permission-denied',
      text: expect.stringContaining('needs to read NAME and the prefix NAME/'),
    });
    expect(await bench.outcome(`POST ${url(A)}`, basic('app'))).toBe('204');
  });

  test("deleting the holder's ticket passes the lock on at once", async () => {
    await send('PUT', A, '&ttl=3000');
    const { reply } = await waiting(`PUT ${url(B, '&wait=60&ttl=3000')}`);
    await bench.send(`DELETE /api/keys/job/${A}`);
    expect((await bench.settle(reply)).outcome).toBe('204');
    expect(await send('POST', A)).toBe(LOST);
    await bench.send(`DELETE /api/keys/job/${B}`);
    expect(await send('PUT', C)).toBe('204');
  });

  test('a follower sees each holder, and is not woken by waiters', async () => {
    const follow = 'GET /api/locks/job?wait=60';
    const first = await waiting(follow);
    await bench.send(`PUT ${url(A, '&ttl=3000')}`, {}, 'one');
    const { text, headers } = await bench.settle(first.reply);
    expect(text).toBe('one');
    const known = { 'if-none-match': headers.etag! };
    const next = await waiting(follow, known);
    // The waiter shares the follower's watch.
    const waiter = bench.begin(`PUT ${url(B, '&wait=60&ttl=3000')}`);
    await bench.until(() => bench.calls.includes('LeaseKeepAlive'));
    expect(await bench.outcome('GET /api/locks/job', known)).toBe('304');
    await send('DELETE', A);
    await bench.settle(waiter);
    expect((await bench.settle(next.reply)).text).toBe('127.0.0.1');
    expect((await bench.send(follow, known)).text).toBe('127.0.0.1');
  });

  test('a release wakes one of 200 waiters', async () => {
    await send('PUT', A, '&ttl=3000');
    const replies = Array.from({ length: 200 }, (_, i) =>
      bench.begin(`PUT ${url(B + i, '&wait=300&ttl=3000')}`),
    );
    await bench.until(() => watches() === 200);
    bench.calls.length = 0;
    await send('DELETE', A);
    expect((await bench.settle(Promise.any(replies))).outcome).toBe('204');
    expect(bench.calls.join()).toBe('Range,LeaseRevoke,Range,Range,LeaseKeepAlive');
  });

  test('a stopping server sends its waiters elsewhere, and leaves their places', async () => {
    await send('PUT', A, '&ttl=3000');
    const { reply } = await waiting(`PUT ${url(B, '&wait=60&ttl=3000')}`);
    void bench.shutdown();
    expect((await bench.settle(reply)).outcome).toBe('503 unavailable');
    expect(keys()).toContain(`job/${B}`);
  });

  test.each(['', 'id=worker-1', `id=${A}/b`, `id=${A}&ttl=0`, `id=${A}&wait=301`])(
    'the query "%s" is rejected',
    async (query) => {
      expect(await bench.outcome(`PUT /api/locks/job?${query}`)).toBe('400 invalid-request');
      expect(leases()).toBe(0);
    },
  );

  test('a user needs permission to see a lock, and write permission to take or release it', async () => {
    const { cluster } = bench;
    for (const [name, key, permType] of [
      ['writer', 'job', PermissionType.READWRITE],
      ['reader', 'job', PermissionType.READ],
      ['stranger', 'jo', PermissionType.READWRITE],
    ] as const) {
      const rangeEnd = encodeUtf8(key === 'job' ? 'joc' : 'job');
      const perm = { key: encodeUtf8(key), rangeEnd, permType };
      cluster.ok(AuthService.roleAdd, { name });
      cluster.ok(AuthService.roleGrantPermission, { name, perm });
      cluster.addUser(name, name);
    }
    cluster.enableAuthentication();
    const lines = [`PUT ${url(B, '&wait=1')}`, `DELETE ${url(A)}`, 'GET /api/locks/job'];
    const outcomes = async (user: string): Promise<string[]> =>
      bench.settle(
        Promise.all(lines.map(async (one) => (await bench.begin(one, basic(user))).outcome)),
      );
    const denied = '403 permission-denied';
    expect(await bench.outcome(`PUT ${url(A, '&ttl=3000')}`, basic('writer'))).toBe('204');
    expect(await outcomes('stranger')).toEqual([denied, denied, denied]);
    expect(await outcomes('reader')).toEqual([denied, denied, '200']);
    expect(await bench.outcome(`DELETE ${url(A)}`, basic('writer'))).toBe('204');
    expect(bench.machine.leases.size).toBe(0);
  });
});

/** Locks in the plain HTTP API, beside etcd's recipe and the single key of earlier clients. */
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import {
  AuthService,
  ElectionService,
  KvService,
  LeaseService,
  LockService,
  PermissionType,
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
    expect(keys()).toEqual(['job', `job/${A}`]);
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
    expect({ keys: keys(), leases: leases() }).toEqual({ keys: ['job', `job/${A}`], leases: 1 });
  });

  test('of many clients that do not wait, one acquires the lock and none is queued', async () => {
    const attempts = Array.from({ length: 8 }, (_, i) => bench.begin(`PUT ${url(A + i)}`));
    const replies = await bench.settle(Promise.all(attempts));
    expect(replies.map(({ outcome }) => outcome).sort()).toEqual(['204', ...Array(7).fill(HELD)]);
    expect({ keys: keys().length, leases: leases() }).toEqual({ keys: 2, leases: 1 });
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

  test('it excludes the clients that create only the key of the name', async () => {
    const create = (): Promise<string> =>
      bench.outcome('PUT /api/keys/job?ttl=3000', { 'if-none-match': '*' }, 'earlier');
    expect(await create()).toBe('201');
    expect(await send('PUT', A)).toBe(HELD);
    const { reply } = await waiting(`PUT ${url(A, '&wait=60&ttl=3000')}`);
    expect(await send('POST', A)).toBe(LOST);
    expect((await bench.send('GET /api/locks/job')).text).toBe('earlier');
    await bench.send('DELETE /api/keys/job');
    expect((await bench.settle(reply)).outcome).toBe('204');
    expect(await create()).toBe('412 precondition-failed');
    await bench.send('DELETE /api/keys/job');
    expect(await send('POST', A)).toBe(LOST);
  });

  test('it lets older waiters of those clients go first, but not newer ones', async () => {
    await bench.send('PUT /api/keys/job.queue/older?ttl=3000');
    expect(await send('PUT', A)).toBe(HELD);
    const { reply } = await waiting(`PUT ${url(A, '&wait=60&ttl=3000')}`);
    await bench.send('PUT /api/keys/job.queue/newer?ttl=3000');
    expect(keys()).not.toContain('job');
    await bench.send('DELETE /api/keys/job.queue/older');
    expect((await bench.settle(reply)).outcome).toBe('204');
  });

  test('a ticket is listed with the waiters of those clients until it holds the lock', async () => {
    const listed = (): string[] => keys().filter((key) => key.startsWith('job.queue/'));
    await send('PUT', A, '&ttl=3000');
    const { reply } = await waiting(`PUT ${url(B, '&wait=60&ttl=3000')}`);
    await send('PUT', C, '&wait=1&ttl=3000');
    expect(listed()).toEqual([`job.queue/${B}`, `job.queue/${C}`]);
    await send('DELETE', A);
    expect((await bench.settle(reply)).outcome).toBe('204');
    expect(listed()).toEqual([`job.queue/${C}`]);
    await send('DELETE', C);
    expect(listed()).toEqual([]);
  });

  test('a waiter whose ticket was deleted does not delay the lock', async () => {
    await send('PUT', A, '&ttl=3000');
    await send('PUT', B, '&wait=1&ttl=3000');
    await bench.send(`DELETE /api/keys/job/${B}`);
    await send('DELETE', A);
    expect(await send('PUT', B)).toBe('204');
  });

  test('it stops waiting for such a waiter if that writes its key again', async () => {
    await bench.send('PUT /api/keys/job.queue/older?ttl=3000');
    const { reply } = await waiting(`PUT ${url(A, '&wait=5&ttl=3000')}`);
    await bench.send('PUT /api/keys/job.queue/older?ttl=3000');
    expect((await bench.settle(reply)).outcome).toBe('204');
  });

  test('it still waits for the next such waiter if the first writes its key again', async () => {
    for (const name of ['first', 'second'])
      await bench.send(`PUT /api/keys/job.queue/${name}?ttl=3000`);
    expect(await send('PUT', A, '&wait=1&ttl=3000')).toBe(HELD);
    await bench.send('PUT /api/keys/job.queue/first?ttl=3000');
    expect(await send('PUT', A)).toBe(HELD);
    await bench.send('DELETE /api/keys/job.queue/second');
    expect(await send('PUT', A)).toBe('204');
  });

  test('a permanent key with the name of the lock is an error, not a wait', async () => {
    await send('PUT', A, '&ttl=3000');
    const { reply } = await waiting(`PUT ${url(B, '&wait=60&ttl=3000')}`);
    bench.put('job', 'data');
    await send('DELETE', A);
    expect((await bench.settle(reply)).outcome).toBe('409 no-ttl');
    expect(await send('PUT', C, '&wait=60')).toBe('409 no-ttl');
    expect(await bench.outcome('GET /api/locks/job')).toBe('409 no-ttl');
    expect({ keys: keys(), leases: leases() }).toEqual({ keys: ['job'], leases: 0 });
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
      expect(keys()).not.toContain('job');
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

  test('after a wait, the ETag is the token for the key of the name', async () => {
    await send('PUT', A, '&ttl=3000');
    const { reply } = await waiting(`PUT ${url(B, '&wait=60&ttl=3000')}`);
    await send('DELETE', A);
    const { etag } = (await bench.settle(reply)).headers;
    for (const method of ['POST', 'PUT'])
      expect((await bench.send(`${method} ${url(B)}`)).headers.etag).toBe(etag);
    expect(await bench.outcome(`PUT /api/keys/state?lock=job@${etag?.slice(1, -1)}`)).toBe('204');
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

  test('an old key that gets a lease does not end the lock of the holder', async () => {
    bench.put('job/data', '');
    await send('PUT', A, '&ttl=3000');
    const { ID: lease } = bench.cluster.ok(LeaseService.leaseGrant, { TTL: 3_000 });
    bench.cluster.ok(KvService.put, { key: encodeUtf8('job/data'), lease });
    expect(await send('PUT', B)).toBe(HELD);
    expect(await send('POST', A)).toBe('204');
  });

  test('a follower sees each holder, and is not woken by waiters', async () => {
    const follow = 'GET /api/locks/job?wait=60';
    const first = await waiting(follow);
    await bench.send(`PUT ${url(A, '&ttl=3000')}`, {}, 'one');
    const { text, headers } = await bench.settle(first.reply);
    expect(text).toBe('one');
    const known = { 'if-none-match': headers.etag! };
    const next = await waiting(follow, known);
    const waiter = await waiting(`PUT ${url(B, '&wait=60&ttl=3000')}`);
    expect(await bench.outcome('GET /api/locks/job', known)).toBe('304');
    await send('DELETE', A);
    await bench.settle(waiter.reply);
    // The follower may read between the release and the next acquisition.
    expect((await bench.settle(next.reply)).outcome).toMatch(/^200|^404/);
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
    expect(bench.calls.join()).toBe('Range,LeaseRevoke,Txn,LeaseKeepAlive,Range,Txn');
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

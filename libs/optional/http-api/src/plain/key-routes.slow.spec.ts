/** Keys, TTLs, lists and credentials in the plain HTTP API, on a member and on a gateway. */
import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';
import { encodeUtf8, formatSessionUuid } from '@conclave/base';
import { RequestScheduler } from '@conclave/overload';
import { AuthService, KvService, LeaseService, PermissionType, QuotaService } from '@conclave/wire';
import { leaseIdOf } from './key-leases.js';
import { LISTED_ORIGIN, PlainBench, SERVERS, basic } from '../testing/plain-bench.js';

const CREATE = { 'if-none-match': '*' };

interface ListPage {
  revision: number;
  keys: { key: string; value: string }[];
  next?: string;
}

describe.each(SERVERS)('on a %s', (server) => {
  let bench: PlainBench;
  beforeEach(async () => (bench = await PlainBench.start(server)));
  afterEach(() => bench.close());

  const list = async (query: string): Promise<ListPage> =>
    JSON.parse((await bench.send(`GET /api/list?${query}`)).text) as ListPage;

  test('a value is stored as it is, and is never rendered or cached', async () => {
    const value = Buffer.concat([Buffer.from('<script>'), randomBytes(300_000)]);
    const put = await bench.send('PUT /api/keys/a/b.html', { 'content-type': 'text/html' }, value);
    expect([put.status, put.headers.etag]).toEqual([204, `"${bench.machine.store.revision}"`]);
    const got = await bench.send('GET /api/keys/a/b.html', { accept: 'text/html' });
    expect(got.bytes.equals(value)).toBe(true);
    expect(got.headers).toMatchObject({
      etag: put.headers.etag,
      'content-type': 'application/octet-stream',
      'x-content-type-options': 'nosniff',
      'cache-control': 'no-store',
    });
    const head = await bench.send('HEAD /api/keys/a/b.html');
    expect([head.headers['content-length'], head.text]).toEqual([String(value.length), '']);
    expect(await bench.outcome('DELETE /api/keys/a/b.html')).toBe('204');
    expect(await bench.outcome('DELETE /api/keys/a/b.html')).toBe('404 key-not-found');
    expect(await bench.outcome('GET /api/keys/a/b.html')).toBe('404 key-not-found');
  });

  test('every key is addressable, and lists report it exactly', async () => {
    const keys = [
      ['?key=/a//../b', { key: '/a//../b' }],
      ['?key=%00%FF', { keyBase64: 'AP8=' }],
      ['?key=a+b%2B%26=', { key: 'a b+&=' }],
      ['/c+%20%3F%25/', { key: 'c+ ?%/' }],
      ['/%EF%BB%BF%C3%A9', { key: '\ufeffé' }],
    ] as const;
    for (const [target] of keys) await bench.send(`PUT /api/keys${target}`, {}, Buffer.of(0xfe));
    for (const [target] of keys) expect(await bench.outcome(`GET /api/keys${target}`)).toBe('200');
    const expected = keys.map(([, key], i) => ({ ...key, valueBase64: '/g==', revision: 2 + i }));
    expect(new Set((await list('prefix=')).keys)).toEqual(new Set(expected));
    expect((await list('prefix=%00')).keys).toEqual([expected[1]]);
  });

  test('a condition decides whether a request is served', async () => {
    const steps = [
      ['PUT', { 'if-match': '*' }, '412 precondition-failed'],
      ['PUT', CREATE, '201'],
      ['PUT', CREATE, '412 precondition-failed'],
      ['GET', { 'if-none-match': 'W/"2"' }, '304'],
      ['PUT', { 'if-match': '"2"' }, '204'],
      ['PUT', { 'if-match': '"2"' }, '412 precondition-failed'],
      ['GET', { 'if-none-match': '"2"' }, '200'],
      ['GET', { 'if-match': '"2"' }, '412 precondition-failed'],
      ['PUT', { 'if-none-match': '"3"' }, '412 precondition-failed'],
      ['DELETE', { 'if-match': '2' }, '412 precondition-failed'],
      ['DELETE', { 'if-match': '3' }, '204'],
      ['DELETE', { 'if-match': '3' }, '412 precondition-failed'],
      ['PUT', { 'if-match': '"0"' }, '412 precondition-failed'],
      ['PUT', { 'if-none-match': '"3", W/"4"' }, '204'],
      ['PUT', { 'if-none-match': '""' }, '400 invalid-request'],
      ['PUT', { 'if-none-match': '"0"' }, '400 invalid-request'],
      ['PUT', { 'if-none-match': '"4", "5-gzip"' }, '400 invalid-request'],
      ['DELETE', { 'if-none-match': '"5-gzip"' }, '400 invalid-request'],
      ['GET', { 'if-none-match': '""' }, '200'],
      ['GET', { 'if-none-match': '' }, '200'],
      ['GET', { 'if-none-match': '"05", "4,5,6"' }, '200'],
      ['GET', { 'if-none-match': ', ,' }, '200'],
      ['PUT', { 'if-match': ', ,' }, '400 invalid-request'],
      ['GET', { 'if-none-match': ', "x",, W/"5" ,' }, '304'],
      ['PUT', { 'if-match': '"4", "6"' }, '412 precondition-failed'],
      ['PUT', { 'if-match': '"4", "5"', 'if-none-match': '"9", "5"' }, '412 precondition-failed'],
      ['PUT', { 'if-match': '"4", "5"', 'if-none-match': '"9"' }, '204'],
      ['DELETE', { 'if-match': '"6", "7"' }, '204'],
    ] as const;
    for (const [method, headers, expected] of steps) {
      const outcome = await bench.outcome(`${method} /api/keys/k`, headers);
      expect([method, headers, outcome]).toEqual([method, headers, expected]);
    }
  });

  test('an invalid request has no effect, and gets a JSON error', async () => {
    const requests = [
      ['PUT /api/keys/k?tll=5', {}, '400 invalid-request'],
      ['PUT /api/keys/k', { 'conclave-ttl': '5' }, '400 invalid-request'],
      ['DELETE /api/keys/k?recurse', {}, '400 invalid-request'],
      ['PUT /api/keys/k?ttl=0', {}, '400 invalid-request'],
      ['PUT /api/keys/k?ttl=', {}, '400 invalid-request'],
      ['PUT /api/keys/k?ttl=5&ttl=6', {}, '400 invalid-request'],
      ['PUT /api/keys/k?key=other', {}, '400 invalid-request'],
      ['PUT /api/keys?key=100%', {}, '400 invalid-request'],
      ['PUT /api/keys/', {}, '400 invalid-request'],
      ['PUT /api/keys/k', { 'if-match': '' }, '400 invalid-request'],
      ['PUT /api/keys/k', { 'if-match': '0' }, '400 invalid-request'],
      ['PUT /api/keys/k', { 'if-none-match': '' }, '400 invalid-request'],
      ['PUT /api/keys/k', { 'if-none-match': '"*"' }, '400 invalid-request'],
      ['PUT /api/keys/k', { 'if-none-match': '*, "2"' }, '400 invalid-request'],
      ['PUT /api/keys/k', { 'if-match': '2,'.repeat(33) }, '400 invalid-request'],
      ['PUT /api/keys/k?lock=l', {}, '400 invalid-request'],
      ['PUT /api/keys/k?lock=l@0', {}, '400 invalid-request'],
      ['DELETE /api/keys/k?lock=@2', {}, '400 invalid-request'],
      ['GET /api/list?prefix=&delimiter=', {}, '400 invalid-request'],
      ['PUT /api/keys/k?ttl=5', { 'write-id': 'abc' }, '400 invalid-request'],
      [
        'PUT /api/keys/k',
        { 'write-id': formatSessionUuid(0, '0'.repeat(19)) },
        '409 write-id-rejected',
      ],
      ['POST /api/keys/k', {}, '405 method-not-allowed'],
      ['PUT /api/keysk', {}, '404 route-not-found'],
      ['GET /api/list', {}, '400 invalid-request'],
      ['GET /api/list?prefix=&page=x', {}, '400 invalid-request'],
      ['GET /api/events?prefix=a&key=a', {}, '400 invalid-request'],
    ] as const;
    for (const [line, headers, expected] of requests) {
      expect([line, await bench.outcome(line, headers)]).toEqual([line, expected]);
    }
    for (const headers of [{}, { 'transfer-encoding': 'chunked' }]) {
      const outcome = await bench.outcome('PUT /api/keys/k', headers, Buffer.alloc(3 << 20));
      expect(outcome).toBe('413 too-large');
    }
    const socket = connect(bench.port, '127.0.0.1');
    socket.write('PUT /api/keys/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\nhalf');
    await bench.until(() => bench.endpoints.callCount === 1);
    socket.destroy();
    await bench.until(() => bench.endpoints.callCount === 0);
    expect(bench.calls).toEqual([]);
  });

  test('a renewal restarts the TTL without a revision or a lease', async () => {
    const { headers } = await bench.send('PUT /api/keys/service?ttl=600', {}, 'address');
    expect(headers['conclave-ttl']).toBe('600');
    const { leases, store } = bench.machine;
    const [id = 0n] = leases.ids();
    const deadline = (): number => {
      const { nowMs } = bench.cluster.currentLeader.running;
      return nowMs / 1_000 + (leases.view(id, nowMs)?.remaining ?? 0);
    };
    const before = deadline();
    bench.links.advance(10_000);
    const owner = { 'if-match': headers.etag ?? '' };
    expect(await bench.outcome('POST /api/renew?key=service', owner)).toBe('204');
    expect(deadline()).toBeGreaterThan(before + 8);
    expect(await bench.outcome('POST /api/renew/service', { ...owner, ...CREATE })).toBe('204');
    expect([store.revision, leases.ids()]).toEqual([2, [id]]);
    for (const unproven of [{}, { 'if-match': '*' }]) {
      const outcome = await bench.outcome('POST /api/renew/service', unproven);
      expect(outcome).toBe('428 precondition-required');
    }
    const permanent = { 'if-match': String(bench.put('service', '')) };
    expect(await bench.outcome('POST /api/renew/service', permanent)).toBe('409 no-ttl');
  });

  test('a renewal succeeds while all queues reject, and a client cannot claim that priority', async () => {
    const { headers } = await bench.send('PUT /api/keys/service?ttl=600');
    const submit = jest
      .spyOn(RequestScheduler.prototype, 'submit')
      .mockImplementation((request, runner, _timeoutMs, nowMs) =>
        'task' in request ? runner.start(request, nowMs) : runner.reject(request),
      );
    try {
      const get = await bench.send('GET /api/keys/service', { 'conclave-urgent': 'true' });
      const renewal = await bench.send('POST /api/renew/service', {
        'if-match': headers.etag ?? '',
      });
      expect([get.status, renewal.status]).toEqual([429, 204]);
    } finally {
      submit.mockRestore();
    }
  });

  test('a lock has one holder, and an expired holder cannot renew or release its successor', async () => {
    const first = await bench.send('PUT /api/keys/lock?ttl=2', CREATE);
    await bench.until(() => bench.machine.store.revision === 3);
    const attempts = Array.from({ length: 8 }, () =>
      bench.begin('PUT /api/keys/lock?ttl=600', CREATE),
    );
    const replies = await bench.settle(Promise.all(attempts));
    expect(replies.map(({ status }) => status).sort()).toEqual([201, ...Array(7).fill(412)]);
    const second = replies.find(({ status }) => status === 201);
    const tokens = [first, second].map((reply) => reply?.headers['conclave-fencing-token']);
    expect([tokens, bench.machine.leases.size]).toEqual([['2', '4'], 1]);
    const expired = { 'if-match': first.headers.etag ?? '' };
    for (const line of ['POST /api/renew/lock', 'DELETE /api/keys/lock']) {
      expect(await bench.outcome(line, expired)).toBe('412 precondition-failed');
    }
    bench.calls.length = 0;
    await bench.send('PUT /api/keys/lock?ttl=600', CREATE);
    expect(bench.calls).toEqual(['Range']);
  });

  test('a write under a lock is applied only while it is held, and a repetition gets the first result', async () => {
    await bench.send('PUT /api/keys?key=/l%FF&ttl=600', CREATE);
    const target = '/api/keys/k?lock=/l%FF@2';
    const writes = [
      [`DELETE ${target}`, bench.newWriteId(), '404 key-not-found'],
      [`PUT ${target}`, { ...CREATE, ...bench.newWriteId() }, '201'],
      [`PUT ${target}&ttl=600`, { ...CREATE, ...bench.newWriteId() }, '412 precondition-failed'],
      [`DELETE ${target}`, { 'if-match': '1, 3', ...bench.newWriteId() }, '204'],
      [`PUT ${target}&ttl=600`, bench.newWriteId(), '204'],
    ] as const;
    const expectFirstResults = async (): Promise<void> => {
      for (const [line, headers, expected] of writes)
        expect([line, await bench.outcome(line, headers)]).toEqual([line, expected]);
    };
    await expectFirstResults();
    for (const method of ['DELETE', 'PUT']) {
      await bench.send(`${method} /api/keys?key=/l%FF`);
      // The lock's lease is removed after the response, with a read that a compaction would fail.
      await bench.until(() => bench.machine.leases.size === 1);
      const { revision } = bench.machine.store;
      bench.compact();
      await expectFirstResults();
      for (const line of new Set(writes.map(([one]) => one))) {
        for (const headers of [{}, CREATE, bench.newWriteId()])
          expect([line, await bench.outcome(line, headers)]).toEqual([line, '409 lock-lost']);
      }
      expect([bench.machine.store.revision, bench.machine.leases.size]).toEqual([revision, 1]);
    }
  });

  test('one level has keys and folders, in pages of one revision', async () => {
    for (const key of ['a', 'b/1', 'b/2', '%FF/1']) await bench.send(`PUT /api/keys?key=p/${key}`);
    const query = 'prefix=p/&delimiter=/&limit=2';
    const first = await list(query);
    expect(first).toMatchObject({ keys: [{ key: 'p/a' }], folders: [{ key: 'p/b/' }] });
    bench.put('p/c/1', '');
    const folders = [{ keyBase64: btoa('p/\xff/') }];
    expect(await list(`${query}&page=${first.next}`)).toEqual({ revision: 5, keys: [], folders });
    bench.compact();
    expect(await bench.outcome(`GET /api/list?${query}&page=${first.next}`)).toBe(
      '410 page-expired',
    );
  });

  test('all attempts with one Write-Id return the first result', async () => {
    const [lock, loser, release] = [bench.newWriteId(), bench.newWriteId(), bench.newWriteId()];
    for (let attempt = 0; attempt < 2; attempt++) {
      const { status, headers } = await bench.send('PUT /api/keys/l?ttl=600', {
        ...CREATE,
        ...lock,
      });
      expect([status, headers.etag, headers['conclave-ttl']]).toEqual([201, '"2"', '600']);
      const outcome = await bench.outcome('PUT /api/keys/l?ttl=600', { ...CREATE, ...loser });
      expect([outcome, bench.machine.leases.size]).toEqual(['412 precondition-failed', 1]);
    }
    const reused = await bench.outcome('PUT /api/keys/l?ttl=600', { ...CREATE, ...lock }, 'other');
    expect([reused, bench.machine.store.revision]).toEqual(['409 write-id-rejected', 2]);
    for (let attempt = 0; attempt < 2; attempt++) {
      expect(await bench.outcome('DELETE /api/keys/l', { 'if-match': '2', ...release })).toBe(
        '204',
      );
    }
  });

  test('a put whose lease has expired asks for a new ID', async () => {
    const late = bench.newWriteId();
    const key = encodeUtf8('k');
    const attempt = (headers: Record<string, string>, lease: bigint): Promise<string> =>
      bench.outcome('POST /v3/kv/put', headers, `{"key":"${btoa('k')}","lease":"${lease}"}`);
    expect(await attempt(late, leaseIdOf(key, 600, late['write-id'] ?? ''))).toBe('404 5');
    expect(await bench.outcome('PUT /api/keys/k?ttl=600', late)).toBe('409 not-applied');
  });

  test('a condition applies after any number of other headers', async () => {
    const others = Object.fromEntries(Array.from({ length: 150 }, (_, i) => [`x-${i}`, '1']));
    expect(await bench.outcome('PUT /api/keys/k', { ...others, 'if-match': '9' })).toBe(
      '412 precondition-failed',
    );
  });

  test('a quota rejects a put, which leaves no lease', async () => {
    bench.cluster.ok(QuotaService.set, { prefix: encodeUtf8('q/'), maxKeys: 1 });
    expect(await bench.outcome('PUT /api/keys/q/1')).toBe('204');
    expect(await bench.outcome('PUT /api/keys/q/2?ttl=600')).toBe('507 quota-exceeded');
    expect(bench.cluster.ok(LeaseService.leaseLeases).leases).toEqual([]);
  });

  test('all pages of a list have one revision, until it is compacted', async () => {
    for (const key of ['p', 'p/1', 'p/2', 'p/3', 'p0']) bench.put(key, 'old');
    const first = await list('prefix=p/&limit=2');
    bench.put('p/3', 'new');
    bench.put('p/4', 'new');
    const second = await list(`prefix=p/&limit=2&page=${first.next}`);
    expect(first.keys.map(({ key }) => key)).toEqual(['p/1', 'p/2']);
    expect(second).toEqual({ revision: 6, keys: [{ key: 'p/3', value: 'old', revision: 5 }] });
    const otherTimeline = first.next?.replace(/-\d+-/, '-999-');
    for (const query of [`prefix=q/&page=${first.next}`, `prefix=p/&page=${otherTimeline}`]) {
      expect(await bench.outcome(`GET /api/list?${query}`)).toBe('410 page-expired');
    }
    bench.compact();
    const outcome = await bench.outcome(`GET /api/list?prefix=p/&page=${first.next}`);
    expect(outcome).toBe('410 page-expired');
  });

  test.each(['', '&delimiter=/'])('a page of large values is limited in bytes%s', async (level) => {
    for (let i = 10; i < 40; i++) bench.put(`big/${i}`, 'x'.repeat(200_000));
    const pages: string[][] = [];
    for (let next: string | undefined = ''; next !== undefined;) {
      const page: ListPage = await list(`prefix=big/${level}&page=${next}`);
      pages.push(page.keys.map(({ key, value }) => `${key} ${value.length}`));
      next = page.next;
    }
    expect(pages.map(({ length }) => length)).toEqual(Array(10).fill(3));
    expect(pages.flat()).toEqual(Array.from({ length: 30 }, (_, i) => `big/${10 + i} 200000`));
  });

  test('other websites are rejected, unless --cors lists them', async () => {
    const cases = [
      [{ origin: 'https://other.example' }, '403 origin-not-allowed'],
      [{ origin: 'null' }, '403 origin-not-allowed'],
      [{ 'sec-fetch-site': 'cross-site' }, '403 origin-not-allowed'],
      [{ origin: LISTED_ORIGIN, 'sec-fetch-site': 'cross-site' }, '204'],
      [{ origin: `http://127.0.0.1:${bench.port}` }, '204'],
    ] as const;
    for (const [headers, expected] of cases) {
      expect([headers, await bench.outcome('PUT /api/keys/k', headers)]).toEqual([
        headers,
        expected,
      ]);
    }
    expect(bench.machine.store.revision).toBe(3);
  });

  test('a password is checked once, and a revocation applies to the next request', async () => {
    const { cluster } = bench;
    const get = (headers: Record<string, string>) => bench.outcome('GET /api/keys/app/k', headers);
    bench.put('app/k', 'v');
    expect(await get(basic('ann', 'wrong'))).toBe('200');
    const range = { key: encodeUtf8('app/'), rangeEnd: encodeUtf8('app0') };
    const perm = { ...range, permType: PermissionType.READWRITE };
    cluster.ok(AuthService.roleAdd, { name: 'app' });
    cluster.ok(AuthService.roleGrantPermission, { name: 'app', perm });
    cluster.addUser('ann', 'app');
    cluster.enableAuthentication();
    for (const headers of [{}, basic('ann', 'wrong'), { authorization: 'Bearer wrong' }]) {
      expect(await get(headers)).toBe('401 unauthenticated');
    }
    const token = { authorization: `bearer ${cluster.login('ann').get('token')}` };
    expect(await get(token)).toBe('200');

    bench.calls.length = 0;
    const gets = Array.from({ length: 10 }, () => bench.begin('GET /api/keys/app/k', basic('ann')));
    const replies = await bench.settle(Promise.all(gets));
    expect([...replies.map(({ text }) => text), await get(basic('ann'))].join('')).toBe(
      'vvvvvvvvvv200',
    );
    expect(bench.calls.filter((call) => call === 'Authenticate')).toHaveLength(1);
    for (const line of [
      'PUT /api/keys/other',
      'PUT /api/keys/app/k?lock=other@2',
      'GET /api/list?prefix=&delimiter=/',
    ])
      expect(await bench.outcome(line, basic('ann'))).toBe('403 permission-denied');
    expect(await bench.outcome('GET /api/list?prefix=app/&delimiter=/', basic('ann'))).toBe('200');

    // The same password gets a new token without an error.
    cluster.ok(AuthService.userChangePassword, { name: 'ann', password: 'ann' });
    expect([await get(basic('ann')), await get(token)]).toEqual(['200', '401 unauthenticated']);
    const stream = await bench.subscribe('prefix=app/', basic('ann'));
    cluster.ok(AuthService.userRevokeRole, { name: 'ann', role: 'app' });
    expect(await get(basic('ann'))).toBe('403 permission-denied');
    cluster.ok(KvService.put, { key: encodeUtf8('app/k'), value: encodeUtf8('secret') });
    await bench.until(() => stream.isEnded);
    expect(stream.types).toBe('reset put sync error');
    expect(stream.events.at(-1)?.data.code).toBe('permission-denied');
    cluster.ok(AuthService.userChangePassword, { name: 'ann', password: 'new' });
    expect(await get(basic('ann'))).toBe('401 unauthenticated');
  });
});

/** Transactions in the plain HTTP API. */
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import { KvService, LeaseService, prefixRange } from '@conclave/wire';
import { PlainBench, type Reply, SERVERS } from '../testing/plain-bench.js';

const FAILED = '412 precondition-failed';
const LOCK = `/api/locks/job?id=${'a'.repeat(20)}`;
const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));

describe.each(SERVERS)('on a %s', (server) => {
  let bench: PlainBench;
  beforeEach(async () => (bench = await PlainBench.start(server)));
  afterEach(() => bench.close());

  const txn = (body: object, query = '', headers = {}): Promise<Reply> =>
    bench.send(`POST /api/txn${query}`, headers, JSON.stringify(body));
  const failedOf = ({ text }: Reply): number[] => (JSON.parse(text) as { failed: number[] }).failed;
  const stored = (): Record<string, string> => {
    const { kvs } = bench.cluster.ok(KvService.range, prefixRange('k/'));
    return Object.fromEntries(kvs.map(({ key, value }) => [decodeUtf8(key), decodeUtf8(value)]));
  };

  test('it puts and deletes in one revision, if all conditions hold', async () => {
    const [revision] = ['k/a', 'k/c', 'k/old/1', 'k/old/2', 'k/older'].map((key) =>
      bench.put(key, '1'),
    );
    const before = bench.machine.store.revision;
    const reply = await txn({
      if: [
        { key: 'k/a', revision },
        { key: 'k/a', revision: String(revision) },
        { key: 'k/b', revision: null },
      ],
      put: [
        { key: 'k/a', value: 'Zürich \u{1f512}\r\n' },
        { key: 'k/b', value: '' },
      ],
      delete: [{ key: 'k/c' }, { key: 'k/missing' }, { prefix: 'k/old/' }],
    });
    expect(reply).toMatchObject({ outcome: '204', headers: { etag: `"${before + 1}"` } });
    expect(stored()).toEqual({ 'k/a': 'Zürich \u{1f512}\r\n', 'k/b': '', 'k/older': '1' });
  });

  test('it names every condition that has failed, and writes nothing', async () => {
    const revision = bench.put('k/a', '1');
    const reply = await txn({
      if: [
        { key: 'k/a', revision: null },
        { key: 'k/a', revision },
        { key: 'k/b', revision },
        { key: 'k/b', revision: null },
        { key: 'k/a', revision: revision - 1 },
      ],
      delete: [{ key: 'k/a' }],
    });
    expect(reply.outcome).toBe(FAILED);
    expect(failedOf(reply)).toEqual([0, 2, 4]);
    expect(stored()).toEqual({ 'k/a': '1' });
  });

  test('conditions alone are a check, with or without a Write-Id', async () => {
    const revision = bench.put('k/a', '1');
    for (const headers of [() => ({}), () => bench.newWriteId()]) {
      expect((await txn({ if: [{ key: 'k/a', revision }] }, '', headers())).outcome).toBe('204');
      expect((await txn({ if: [{ key: 'k/b', revision }] }, '', headers())).outcome).toBe(FAILED);
    }
  });

  test('bytes that are not UTF-8 are in the base64 fields, and a byte order mark is ignored', async () => {
    const body = JSON.stringify({ put: [{ keyBase64: '/w==', valueBase64: '/gA=' }] }, null, 2);
    const saved = `\ufeff${body.replaceAll('\n', '\r\n')}\r\n`;
    expect(await bench.outcome('POST /api/txn', {}, saved)).toBe('204');
    expect([...(await bench.send('GET /api/keys?key=%FF')).bytes]).toEqual([0xfe, 0]);
    expect((await txn({ delete: [{ prefixBase64: '/w==' }] })).outcome).toBe('204');
    expect(await bench.outcome('GET /api/keys?key=%FF')).toBe('404 key-not-found');
  });

  test('all attempts with one Write-Id return the first result', async () => {
    const claim = (value: string): object => ({
      if: [
        { key: 'k/other', revision: null },
        { key: 'k/a', revision: null },
      ],
      put: [{ key: 'k/a', value }],
    });
    const [winner, loser] = [bench.newWriteId(), bench.newWriteId()];
    const { etag } = (await txn(claim('first'), '', winner)).headers;
    expect(failedOf(await txn(claim('second'), '', loser))).toEqual([1]);
    await bench.send('DELETE /api/keys/k/a');
    bench.put('k/other', '');
    bench.compact();
    expect(await txn(claim('first'), '', winner)).toMatchObject({
      outcome: '204',
      headers: { etag },
    });
    expect(failedOf(await txn(claim('second'), '', loser))).toEqual([1]);
    expect(stored()).toEqual({ 'k/other': '' });
  });

  test('it is applied only while its lock is held', async () => {
    const held = await bench.send(`PUT ${LOCK}&ttl=3000`);
    const lock = `?lock=${String(held.headers['conclave-lock'])}`;
    const create = { if: [{ key: 'k/a', revision: null }], put: [{ key: 'k/a', value: '1' }] };
    expect((await txn(create, lock)).outcome).toBe('204');
    expect(failedOf(await txn(create, lock))).toEqual([0]);
    await bench.send(`DELETE ${LOCK}`);
    expect((await txn(create, lock)).outcome).toBe('409 lock-lost');
    expect((await txn({ delete: [{ key: 'k/a' }] }, lock)).outcome).toBe('409 lock-lost');
    expect(stored()).toEqual({ 'k/a': '1' });
  });

  test("keys that it replaces lose their TTLs and their leases, but an etcd client's lease remains", async () => {
    for (const key of ['k/a', 'k/b', 'k/old/1', 'k/old/2', 'k/kept'])
      await bench.send(`PUT /api/keys/${key}?ttl=3000`);
    const { ID: lease } = bench.cluster.ok(LeaseService.leaseGrant, { TTL: 3_000 });
    bench.cluster.ok(KvService.put, { key: encodeUtf8('k/old/3'), lease });
    await txn({
      put: [{ key: 'k/a', value: '1' }],
      delete: [{ key: 'k/b' }, { prefix: 'k/old/' }],
    });
    await bench.settle(bench.shutdown());
    expect(bench.machine.leases.size).toBe(2);
    expect(stored()).toEqual({ 'k/a': '1', 'k/kept': '' });
  });

  test('it may have 127 conditions and 127 writes', async () => {
    const wide = (count: number): object => ({
      if: times(count, (i) => ({ key: `k/${i}`, revision: null })),
      put: times(count, (i) => ({ key: `k/${i}`, value: '' })),
    });
    expect((await txn(wide(128))).outcome).toBe('400 invalid-request');
    expect((await txn(wide(127))).outcome).toBe('204');
    expect(failedOf(await txn(wide(127), '', bench.newWriteId()))).toHaveLength(127);
  });

  test('a request with anything that would be ignored or altered writes nothing', async () => {
    const put = '"put":[{"key":"k/a","value":"1"}]';
    const cases: [body: string | Buffer, message: string][] = [
      [`{${put},"iff":[]}`, 'a field of the body must be if or put or delete, got "iff"'],
      [`{${put},"__proto__":[]}`, 'got "__proto__"'],
      [`{${put},"if":[{"key":"k/b","revison":1}]}`, 'a field of if[0] must be'],
      [`{${put},"if":[{"key":"k/b"}]}`, 'if[0].revision must be'],
      [`{${put},"if":[{"key":"k/b","revision":0}]}`, 'or null if the key must not exist, got "0"'],
      [`{${put},"if":[{"key":"k/b","revision":""}]}`, 'if[0].revision must be'],
      [`{${put},"if":[{"key":"k/b","revision":1.5}]}`, 'got "1.5"'],
      [`{${put},"if":{"key":"k/b","revision":1}}`, 'if must be an array'],
      [`{${put},"if":null}`, 'if must be an array'],
      [`{${put},"if":[null]}`, 'if[0] must be an object'],
      [`{"if":[{"key":"k/b","revision":1}],${put},"if":[]}`, 'the same field twice'],
      [`{${put},"delete":[{"prefix":""}]}`, 'delete[0].prefix must not be empty'],
      [`{${put},"delete":[{"key":"a","prefix":"b"}]}`, 'either a key or a prefix'],
      [`{${put},"delete":[{"prefix":"k/"}]}`, 'duplicate key'],
      ['{"put":[{"key":"k/a","value":"1","ttl":5}]}', 'got "ttl"'],
      ['{"put":[{"key":"k/a"}]}', 'put[0] must have either value or valueBase64'],
      ['{"put":[{"key":"k/a","value":{"a":1}}]}', 'put[0].value must be a string'],
      ['{"put":[{"key":"k/a","value":"\\ud800"}]}', 'lone surrogate'],
      ['{"put":[{"key":"k/a","valueBase64":"!"}]}', 'must be base64'],
      [Buffer.from('{"put":[{"key":"k/a","value":"\xfc"}]}', 'latin1'), 'JSON in UTF-8'],
      [`{${put}`, 'JSON in UTF-8'],
      ['', 'JSON in UTF-8'],
      ['['.repeat(1_000_000), 'too many fields'],
    ];
    for (const [body, message] of cases) {
      const { text } = await bench.send('POST /api/txn', {}, body);
      expect((JSON.parse(text) as Error).message).toContain(message);
    }
    expect(await bench.outcome('POST /api/txn', { 'if-match': '1' }, `{${put}}`)).toBe(
      '400 invalid-request',
    );
    expect(stored()).toEqual({});
  });

  test('the text of a value does not count as structure', async () => {
    const value = '\\"{"a":[,'.repeat(70_000) + '\\';
    expect((await txn({ put: [{ key: 'k/a', value }] })).outcome).toBe('204');
    expect(stored()['k/a'] === value).toBe(true);
  });
});

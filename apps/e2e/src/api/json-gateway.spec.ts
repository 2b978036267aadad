/**
 * Sends the same JSON gateway requests to a member, a gateway and etcd. Responses must equal those of etcd
 * 3.7 except for the declared differences. They must also keep their released format, which is that of etcd
 * 3.4 byte by byte unless a row specifies a response.
 */
import { encodeUtf8 } from '@conclave/base';
import { postHttp2 } from '../testing/clients/http2-request.js';
import {
  type HttpResult,
  type HttpRequestSpec,
  sendHttp,
  comparable,
  sendRawBytes,
} from '../testing/clients/json-client.js';
import { until } from '../testing/process.js';
import { type Target, DifferentialTargets } from '../testing/etcd/differential-targets.js';
import { inNewestFormat } from '../testing/etcd/json-formats.js';
import {
  BAD,
  GOOD,
  type Row,
  SINCE_3_6,
  type Short,
  WRONG,
  nestedTxn,
} from '../testing/etcd/json-requests.js';
import { ETCD_3_4, NEWEST_ETCD } from '../testing/etcd/releases.js';

/** Allowed memory growth after large requests. */
const EXTRA_BYTES = 256 << 20;

let targets: DifferentialTargets;
let older: Target;

beforeAll(async () => {
  targets = await DifferentialTargets.start([], [NEWEST_ETCD, ETCD_3_4]);
  older = targets.etcds[1] as Target;
});

afterAll(() => targets.stop());

/** Returns the compared parts of a response. Only Debian's etcd maps FAILED_PRECONDITION to 412. */
function short({ status, headers, body }: HttpResult): Short {
  const type = headers['content-type'] ?? '';
  // The remaining TTL of a 100-second lease depends on when the request arrives.
  const text = comparable(body).replace(/"TTL":"\d\d"(?=,"grantedTTL":"100")/, '"TTL":"99"');
  return { status: status === 412 ? 400 : status, type, body: text };
}

/** Converts rows to objects, because Jest passes `done` for a parameter that a row omits. */
function named(rows: readonly Row[]) {
  return rows.map(([path, body, ours]) => ({ path, body, ours, what: body.slice(0, 80) }));
}

const UNDECODABLE = { status: 400, body: expect.stringContaining('"message":"proto:') };

/** The responses of etcd 3.7 that are declared differences, by path and body. Null means no response. */
const NEWEST_DIFFERS = new Map<string, Partial<Short> | null>([
  ['kv/range {"key":[97]}', UNDECODABLE],
  ['kv/range {"key":"YQ==","limit":" 1 ","sort_order":1,"unknown":{"x":[1,2,{}]}}', UNDECODABLE],
  ['kv/range {"key":"YQ==","limit":"null","sort_order":null}', UNDECODABLE],
  ['kv/range {"key":"YQ==","key":"Yg=="}', UNDECODABLE],
  ['kv/range {"key":"Y\\nQ=="}', UNDECODABLE],
  ['kv/txn null', UNDECODABLE],
  ['kv/range {"limit":"1 2"}', { body: expect.stringContaining('key is not provided') }],
  [
    `kv/txn ${nestedTxn(3000)}`,
    { status: 400, body: expect.stringContaining('too many operations') },
  ],
  ['watch {', null],
  ['watch []', null],
  ['watch {"create_request":5}', null],
  ['lease/keepalive {"ID":"x"}', { status: 200, body: '' }],
]);

/** `differs` is the response of etcd 3.7 if that is a declared difference, or null if it sends none. */
async function compare(
  request: HttpRequestSpec,
  ours?: Partial<Short>,
  differs?: Partial<Short> | null,
): Promise<void> {
  const wanted = ours ?? short(await sendHttp(older.client.endpoint, request));
  const responses: Short[] = [];
  for (const target of targets.ours) {
    const response = await sendHttp(target.client.endpoint, request);
    expect({ target: target.name, ...short(response) }).toMatchObject({
      target: target.name,
      ...wanted,
    });
    responses.push(converted(response));
  }
  if (differs === null) return;
  const newest = converted(await sendHttp(targets.etcd.client.endpoint, request));
  // The text of a decoding error comes from the JSON library, which etcd replaced in 3.6.
  const body = newest.body.startsWith('{"code":3,"message":"proto:')
    ? expect.stringMatching(/^\{"code":3,/)
    : newest.body;
  if (differs === undefined) expect(responses).toEqual(responses.map(() => ({ ...newest, body })));
  else expect(newest).toMatchObject(differs);
}

function converted(response: HttpResult): Short {
  return short({ ...response, body: inNewestFormat(response.body) });
}

test.each(named(GOOD))('$path $what returns the same response as etcd', ({ path, body, ours }) => {
  return compare({ path: `/v3/${path}`, body }, ours, NEWEST_DIFFERS.get(`${path} ${body}`));
});

test.each(named(BAD))('$path $what is rejected as by etcd', ({ path, body, ours }) => {
  return compare({ path: `/v3/${path}`, body }, ours, NEWEST_DIFFERS.get(`${path} ${body}`));
});

test('data written through JSON is the same in all stores', async () => {
  const hashes = await targets.hashes();
  expect(hashes).toEqual(hashes.map(() => hashes[0]));
});

test.each(SINCE_3_6)('%s %s is read as %s', async (path, body, same) => {
  const response = async (target: Target, text: string): Promise<Short> =>
    short(await sendHttp(target.client.endpoint, { path: `/v3/${path}`, body: text }));
  for (const target of targets.ours) {
    expect(await response(target, body)).toEqual(await response(target, same));
  }
  await compare({ path: `/v3/${path}`, body }, {});
});

const P = '/v3/kv/range';
const K = '{"key":"YQ=="}';

/** The response since etcd 3.6. Earlier versions return 405 with plain text. */
const NO_METHOD = { status: 501, type: 'application/json', body: WRONG('Method Not Allowed', 12) };
const NO_PATH = { status: 404, type: 'application/json', body: WRONG('Not Found', 5) };

test.each<[string, HttpRequestSpec, Partial<Short>?, Partial<Short>?]>([
  ['GET', { path: P, method: 'GET' }, NO_METHOD],
  ['PUT', { path: P, method: 'PUT', body: K }, NO_METHOD],
  ['HEAD', { path: P, method: 'HEAD' }, { ...NO_METHOD, body: '' }],
  ['OPTIONS', { path: P, method: 'OPTIONS' }],
  ['an unknown path', { path: '/v3/kv/nothing', body: K }, NO_PATH],
  ['a trailing slash', { path: '/v3/kv/range/', body: K }, NO_PATH],
  ['a path with a custom method', { path: '/v3/kv/range:x', body: K }, NO_PATH],
  // Not 301, which makes clients retry with GET and without the body.
  ['nothing below /v3', { path: '/v3', body: K }, { status: 307 }],
  ['nothing below /v3/', { path: '/v3/', body: K }, NO_PATH],
  ['/v3beta', { path: '/v3beta/kv/range', body: K }],
  ['/v3alpha', { path: '/v3alpha/kv/range', body: K }],
  ['an unclean path', { path: '/v3//kv/range', body: K }, { status: 307 }],
  ['a query', { path: '/v3/kv/range?x=1', body: K }],
  ['an escaped letter', { path: '/v3/kv/r%61nge', body: K }],
  ['an escaped slash', { path: '/v3/kv%2Frange', body: K }],
  ['another content type', { path: P, body: K, headers: { 'Content-Type': 'text/xml' } }],
  ['a content encoding', { path: P, body: K, headers: { 'Content-Encoding': 'gzip' } }],
  ['chunks', { path: P, body: K, headers: { 'Transfer-Encoding': 'chunked' } }],
  ['100-continue', { path: P, body: K, headers: { Expect: '100-continue' } }],
  ['h2c offered', { path: P, body: K, headers: { Upgrade: 'h2c', Connection: 'Upgrade' } }],
  ['an override', { path: P, body: K, headers: { 'X-HTTP-Method-Override': 'GET' } }],
  ['an expired timeout', { path: P, body: K, headers: { 'Grpc-Timeout': '1n' } }],
  // This overflows Go's duration type, so it expires immediately in etcd.
  [
    'a long timeout',
    { path: P, body: K, headers: { 'Grpc-Timeout': '99999999H' } },
    { status: 200 },
    { status: 504 },
  ],
  ['a bad timeout', { path: P, body: K, headers: { 'Grpc-Timeout': 'xx' } }],
  ['hasleader', { path: P, body: K, headers: { 'Grpc-Metadata-hasleader': 'true' } }],
  ['bad binary metadata', { path: P, body: K, headers: { 'Grpc-Metadata-foo-bin': '%%%' } }],
  ['binary metadata', { path: P, body: K, headers: { 'Grpc-Metadata-foo-bin': 'YWJjZA' } }],
  [
    'a reserved name in the metadata',
    { path: P, body: K, headers: { 'Grpc-Metadata-conclave-session': '1' } },
  ],
  // etcd 3.4 lacks these routes.
  [
    'hashkv',
    { path: '/v3/maintenance/hashkv', body: '{"revision":"3"}' },
    { status: 200, type: 'application/json' },
  ],
])('%s returns the same response as etcd', (...row) => compare(row[1], row[2], row[3]));

test('response headers match those of etcd', async () => {
  const names = [
    'content-type',
    'grpc-metadata-content-type',
    'content-length',
    'access-control-allow-origin',
    'access-control-allow-methods',
    'access-control-allow-headers',
  ];
  const headersOf = async (target: Target, path: string): Promise<unknown[]> => {
    const request = { path, body: '{"physical":true' };
    const { headers } = await sendHttp(target.client.endpoint, request);
    return names.map((name) => headers[name]);
  };
  for (const path of ['/v3/kv/compaction', '/v3/watch']) {
    const wanted = await headersOf(older, path);
    for (const target of targets.ours) expect(await headersOf(target, path)).toEqual(wanted);
  }
  // The error body of etcd 3.7 is shorter.
  const newest = await headersOf(targets.etcd, '/v3/kv/compaction');
  const own = await headersOf(targets.ours[0] as Target, '/v3/kv/compaction');
  expect(own).toEqual(newest.with(names.indexOf('content-length'), expect.any(String)));
  const good = await sendHttp(targets.ours[0]?.client.endpoint as string, { path: P, body: K });
  expect(good.headers).toMatchObject({
    'content-type': 'application/json',
    'grpc-metadata-content-type': 'application/grpc',
    'access-control-allow-origin': '*',
  });
});

test('the status has the same fields as in etcd, and members are listed', async () => {
  const fields = async (target: Target, path: string): Promise<string[]> => {
    const { status, body } = await sendHttp(target.client.endpoint, {
      path: `/v3/${path}`,
      body: '{}',
    });
    expect(status).toBe(200);
    return [...body.matchAll(/"(\w+)":("\d+"|\d+|"[^"]*"|\[|\{)/g)].map(([, name, value = '']) => {
      return `${name} ${value.replace(/\d/, '0')[0]}`;
    });
  };
  for (const etcd of targets.etcds) {
    for (const path of ['maintenance/hash', 'cluster/member/list']) {
      const wanted = await fields(etcd, path);
      for (const target of targets.ours) expect(await fields(target, path)).toEqual(wanted);
    }
    const status = await fields(etcd, 'maintenance/status');
    for (const target of targets.ours) {
      expect(await fields(target, 'maintenance/status')).toEqual(expect.arrayContaining(status));
    }
  }
});

test('a large value is accepted, and one above the limits is rejected, as by etcd', async () => {
  const value = (bytes: number): string => Buffer.alloc(bytes, 7).toString('base64');
  for (const bytes of [1_500_000, 1_600_000, 2_200_000, 7_500_000]) {
    const body = `{"key":"YmlnL2tleQ==","value":"${value(bytes)}"}`;
    await compare({ path: '/v3/kv/put', body });
  }
  await compare({ path: '/v3/kv/range', body: '{"key":"YmlnL2tleQ=="}' });
  const many = Array.from({ length: 20_000 }, () => '{"request_range":{}}').join(',');
  await compare({ path: '/v3/kv/txn', body: `{"success":[${many}]}` });
  await targets.expectHealthy('after-large');
});

test('a 20 MB body is rejected without retaining memory', async () => {
  const body = Buffer.alloc(20_000_000, 0x20);
  for (const target of targets.ours) {
    const response = await sendHttp(target.client.endpoint, { path: '/v3/kv/put', body });
    expect(short(response)).toEqual({
      status: 429,
      type: 'application/json',
      body: WRONG('the JSON message exceeds the limit of 16777216 bytes', 8),
    });
  }
  await targets.waitForMemoryRelease(EXTRA_BYTES);
});

const post = (path: string, body: string, more = '', version = '1.1'): string =>
  `POST ${path} HTTP/${version}\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n${more}\r\n${body}`;

/** Returns the status lines and JSON bodies of all responses on a connection. */
function shown(text: string): string[] {
  const found =
    text.match(/HTTP\/1\.[01] \d+|\{"(header|error|result|code)".*?\}(?=\r?\n|HTTP|$)/g) ?? [];
  return found.map((part) =>
    comparable(part.replaceAll(', "', ',"')).replace('HTTP/1.0', 'HTTP/1.1'),
  );
}

test.each([
  [
    'requests in a row run in their order',
    [
      post('/v3/kv/put', '{"key":"cGlwZQ==","value":"MQ=="}') +
        post(P, '{"key":"cGlwZQ=="}') +
        `POST ${P} HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n7\r\n{"key":\r\n`,
      '7\r\n"YQ=="}\r\n0\r\n\r\n',
    ],
    false,
  ],
  ['HTTP/1.0', [post(P, K, '', '1.0')], true],
  ['HTTP/1.0 with keep-alive', [post(P, K, 'Connection: keep-alive\r\n', '1.0')], false],
  ['Connection: close', [post(P, K, 'Connection: close\r\n')], true],
  ['no body at all', [`POST ${P} HTTP/1.1\r\nHost: localhost\r\n\r\n`], false],
  [
    'an invalid length',
    [`POST ${P} HTTP/1.1\r\nHost: localhost\r\nContent-Length: x\r\n\r\n{}`],
    true,
  ],
])('%s is handled as by etcd', async (_, parts, isClosed) => {
  const requests = parts.join('').split('POST ').length - 1;
  // Each response has a status line and a body.
  const isComplete = (text: string): boolean => !isClosed && shown(text).length >= 2 * requests;
  const wanted = await sendRawBytes(older.client.endpoint, parts, { isComplete });
  const newest = await sendRawBytes(targets.etcd.client.endpoint, parts, { isComplete });
  expect(shown(newest.text).map(inNewestFormat)).toEqual(shown(wanted.text).map(inNewestFormat));
  expect(newest.isClosed).toBe(isClosed);
  expect(wanted.isClosed).toBe(isClosed);
  for (const target of targets.ours) {
    const got = await sendRawBytes(target.client.endpoint, parts, { isComplete });
    expect(shown(got.text)).toEqual(shown(wanted.text));
    expect(got.isClosed).toBe(isClosed);
  }
});

test('an incomplete body is awaited, and released when its connection closes', async () => {
  const half = `POST ${P} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\n{"key":"YQ=`;
  for (const target of targets.ours) {
    expect(await sendRawBytes(target.client.endpoint, [half], { isComplete: () => true })).toEqual({
      text: '',
      isClosed: false,
    });
    const cut = await sendRawBytes(target.client.endpoint, [half], { halfClose: true });
    expect(cut.isClosed).toBe(true);
    expect(cut.text).toMatch(/^HTTP\/1.1 400/);
  }
  await targets.expectHealthy('after-half');
});

test('JSON is served over plaintext HTTP/2, where etcd accepts only gRPC', async () => {
  expect(await postHttp2(targets.etcd.client.endpoint, P, K)).toMatchObject({ status: 415 });
  for (const target of targets.ours) {
    const response = await postHttp2(target.client.endpoint, P, K);
    expect(response).toMatchObject({ status: 200 });
  }
});

test('a JSON call is counted in the gRPC metrics', async () => {
  const started = async (target: Target): Promise<number> => {
    const request = { path: '/metrics', method: 'GET' };
    const { body } = await sendHttp(target.client.endpoint, request);
    const line = /grpc_server_started_total\{grpc_method="Hash",.*\} (\d+)/.exec(body);
    return Number(line?.[1]);
  };
  for (const target of targets.all) {
    const before = await started(target);
    await sendHttp(target.client.endpoint, { path: '/v3/maintenance/hash', body: '{}' });
    expect(await started(target)).toBe(before + 1);
  }
});

test('all processes are healthy afterwards, and memory is released', async () => {
  await targets.expectHealthy('at-the-end');
  await targets.waitForMemoryRelease(EXTRA_BYTES);
  for (const target of targets.ours) {
    const value = await target.client.range({ key: encodeUtf8('at-the-end') });
    expect(value.count).toBe(1);
  }
  await until('no error was logged', () => {
    return targets.ours.every((target) => !target.output().includes('internal error: '));
  });
});

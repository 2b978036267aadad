/**
 * Sends the same JSON gateway requests to a member, a gateway and etcd. Unless a row specifies a
 * response, etcd's is the expected one. Conclave uses the formats of etcd 3.4 and 3.5, so only 3.4 is
 * compared byte by byte.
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
import { ETCD_3_4 } from '../testing/etcd/releases.js';

/** Allowed memory growth after large requests. */
const EXTRA_BYTES = 256 << 20;

let targets: DifferentialTargets;

beforeAll(async () => {
  targets = await DifferentialTargets.start([], ETCD_3_4);
});

afterAll(() => targets.stop());

interface Short {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

/** Returns the compared parts of a response. Only Debian's etcd maps FAILED_PRECONDITION to 412. */
function short({ status, headers, body }: HttpResult): Short {
  const type = headers['content-type'] ?? '';
  // The remaining TTL of a 100-second lease depends on when the request arrives.
  const text = comparable(body).replace(/"TTL":"\d\d"(?=,"grantedTTL":"100")/, '"TTL":"99"');
  return { status: status === 412 ? 400 : status, type, body: text };
}

/**
 * A path below `/v3/`, a body, and the expected response if it differs from etcd's, which is then
 * skipped.
 */
type Row = readonly [string, string, Partial<Short>?];

/** Converts rows to objects, because Jest passes `done` for a parameter that a row omits. */
function named(rows: readonly Row[]) {
  return rows.map(([path, body, ours]) => ({ path, body, ours, what: body.slice(0, 80) }));
}

const WRONG = (text: string, code = 3): string => {
  const quoted = JSON.stringify(text);
  return `{"error":${quoted},"message":${quoted},"code":${code}}`;
};

async function compare(request: HttpRequestSpec, ours?: Partial<Short>): Promise<void> {
  const wanted = ours ?? short(await sendHttp(targets.etcd.client.endpoint, request));
  for (const target of targets.ours) {
    const got = short(await sendHttp(target.client.endpoint, request));
    expect({ target: target.name, ...got }).toMatchObject({ target: target.name, ...wanted });
  }
}

const GOOD: readonly Row[] = [
  ['kv/put', '{"key":"YQ==","value":"MQ=="}'],
  ['kv/put', '{"key":"YQ==","value":"Mg==","prev_kv":true}'],
  ['kv/put', '{"key":"YQ==","value":"Mw==","prevKv":true}'],
  ['kv/range', '{"key":"YQ=="}'],
  ['kv/range', '{"key":"bm9uZQ=="}'],
  [
    'kv/range',
    '{"key":"YQ==","range_end":"eg==","limit":"2","sort_order":"DESCEND","sort_target":"MOD"}',
  ],
  ['kv/range', '{"key":"YQ==","rangeEnd":"eg==","countOnly":true}'],
  ['kv/range', '{"key":"YQ==","revision":2}'],
  ['kv/range', '{"key":[97]}'],
  ['kv/range', '{"key":"YQ==","limit":" 1 ","sort_order":1,"unknown":{"x":[1,2,{}]}}'],
  ['kv/range', '{"key":"YQ==","limit":"null","sort_order":null}'],
  ['kv/range', '{"key":"YQ=="} trailing'],
  ['kv/range', '{"key":"YQ=="}}}'],
  ['kv/range', '{"key":"YQ==","key":"Yg=="}'],
  ['kv/range', '{"key":"Y\\nQ=="}'],
  ['kv/range', '{"key":"YR=="}'],
  ['kv/range', '{"key":"Y\\u0051=="}'],
  ['kv/txn', '{}'],
  ['kv/txn', ''],
  ['kv/txn', 'null'],
  [
    'kv/txn',
    '{"compare":[{"key":"YQ==","target":"VERSION","version":"3"},{"key":"YQ==","target":3,"value":"Mw=="}],' +
      '"success":[{"request_put":{"key":"dA==","value":"MQ=="}},{"requestRange":{"key":"dA=="}},' +
      '{"request_delete_range":{"key":"dA=="}},{"request_txn":{"success":[{"request_range":{"key":"YQ=="}}]}}]}',
  ],
  [
    'kv/txn',
    '{"compare":[{"key":"YQ==","target":"CREATE","create_revision":"0"}],"failure":[{"request_range":{"key":"YQ=="}}]}',
  ],
  [
    'kv/txn',
    '{"compare":[{"key":"YQ==","result":"NOT_EQUAL","target":"MOD","mod_revision":null}]}',
  ],
  ['kv/deleterange', '{"key":"YQ==","prev_kv":true}'],
  ['kv/deleterange', '{"key":"YQ=="}'],
  ['kv/compaction', '{"revision":"3"}'],
  ['lease/grant', '{"TTL":"100","ID":1234}'],
  ['lease/grant', '{"TTL":100,"ID":"1235"}'],
  ['kv/put', '{"key":"bA==","lease":"1234"}'],
  ['lease/timetolive', '{"ID":1234,"keys":true}'],
  ['kv/lease/timetolive', '{"ID":"1234"}'],
  ['lease/timetolive', '{"ID":777}'],
  ['lease/revoke', '{"ID":1235}'],
  ['lease/leases', ''],
  ['kv/lease/leases', '{}'],
  ['kv/lease/revoke', '{"ID":1234}'],
  // This lease expires within seconds, so no later row may depend on it.
  ['lease/grant', '{"TTL":1,"ID":"1236"}'],
  ['lease/grant', '{"TTL":100,"ID":51}'],
  ['lock/lock', '{"name":"bG9jaw==","lease":51}'],
  ['lock/unlock', '{"key":"bG9jay8zMw=="}'],
  ['election/campaign', '{"name":"ZQ==","lease":51,"value":"PD4="}'],
  ['election/leader', '{"name":"ZQ=="}'],
  [
    'election/proclaim',
    '{"leader":{"name":"ZQ==","key":"ZS8zMw==","rev":"13","lease":"51"},"value":"Mg=="}',
  ],
  ['election/resign', '{"leader":{"name":"ZQ==","key":"ZS8zMw==","rev":"13","lease":"51"}}'],
  // Up to etcd 3.5, this response has no header.
  ['maintenance/alarm', '{"action":"GET","alarm":"CORRUPT"}', { status: 200 }],
  ['maintenance/alarm', '{"action":0}', { status: 200 }],
  ['maintenance/defragment', ''],
];

const BAD: readonly Row[] = [
  ['kv/range', ''],
  ['kv/range', '   '],
  ['kv/range', 'null'],
  ['kv/range', '{'],
  ['kv/range', '{"key"'],
  ['kv/range', '{"key":"YQ==" "x"'],
  ['kv/range', '{"key":tru3}'],
  ['kv/range', '{"key":"\\x"}'],
  ['kv/range', '{"key":"\u0001"}'],
  ['kv/range', '{"key":01}'],
  ['kv/range', '[]'],
  ['kv/range', '"x"'],
  ['kv/range', '5'],
  ['kv/range', '\u00e9'],
  ['kv/range', '{"key":"YQ==YQ=="}'],
  ['kv/range', '{"key":"Y\\nQ="}'],
  ['kv/range', '{"key":1}'],
  ['kv/range', '{"key":{}}'],
  ['kv/range', '{"key":true}'],
  ['kv/range', '{"key":[97,300]}'],
  ['kv/range', '{"key":["a"]}'],
  ['kv/range', '{"key":[1.5]}'],
  ['kv/range', '{"key":[[]]}'],
  ['kv/range', '{"limit":"x"}'],
  ['kv/range', '{"limit":""}'],
  ['kv/range', '{"limit":"1 2"}'],
  ['kv/range', '{"limit":"\\""}'],
  ['kv/range', '{"limit":1.5}'],
  ['kv/range', '{"limit":"9223372036854775808"}'],
  ['kv/range', `{"limit":${'9'.repeat(300)}}`],
  ['kv/range', '{"limit":true}'],
  ['kv/range', '{"limit":{}}'],
  ['kv/range', '{"limit":[1]}'],
  ['kv/range', '{"serializable":"true"}'],
  ['kv/range', '{"serializable":1}'],
  ['kv/range', '{"sort_order":1.5}'],
  ['kv/range', '{"sort_order":99999999999}'],
  ['kv/range', '{"sort_order":["NONE"]}'],
  ['kv/range', '{"key":"YQ==","revision":"99999"}'],
  ['kv/range', '{"key":"YQ==","revision":"1"}'],
  ['kv/put', '{}'],
  ['kv/put', '{"key":"YQ==","lease":"-9223372036854775808"}'],
  ['kv/put', '{"key":"YQ==","lease":9223372036854775807}'],
  ['kv/txn', '{"success":{}}'],
  ['kv/txn', '{"success":[{}]}'],
  ['kv/txn', '{"success":[1]}'],
  ['kv/txn', '{"success":[{"request_put":null}]}'],
  // etcd drops the connection.
  [
    'kv/txn',
    '{"success":[null]}',
    { status: 400, body: WRONG('null is not a valid element of success') },
  ],
  ['kv/txn', `${'{"success":[{"request_txn":'.repeat(200)}{}${'}]}'.repeat(200)}`],
  [
    'kv/txn',
    `${'{"success":[{"request_txn":'.repeat(3000)}{}${'}]}'.repeat(3000)}`,
    { status: 400, body: WRONG('messages nested too deeply') },
  ],
  ['kv/txn', `{"x":${'['.repeat(9998)}${']'.repeat(9998)}}`],
  ['kv/txn', `{"x":${'['.repeat(10001)}${']'.repeat(10001)}}`],
  ['kv/compaction', '{"revision":"9999"}'],
  ['lease/grant', '{"TTL":100,"ID":51}'],
  ['lease/grant', '{"TTL":"9000000001"}'],
  ['lease/revoke', '{"ID":77}'],
  ['lock/lock', '{"name":5}'],
  ['election/leader', '{"name":"bm9ib2R5"}'],
  ['election/resign', '{}'],
  ['election/campaign', '{"name":"ZQ==","lease":"99"}'],
  ['cluster/member/add', '{"peerURLs":["http://x:1",2]}'],
  ['cluster/member/add', '{"peerURLs":"http://x:1"}'],
  ['cluster/member/add', '{"peerURLs":[null]}'],
  ['cluster/member/remove', '{"ID":"-1"}'],
  ['cluster/member/remove', '{"ID":18446744073709551615}'],
  ['cluster/member/remove', '{"ID":18446744073709551616}'],
  ['cluster/member/remove', '{"id":5}'],
  ['cluster/member/update', '{"ID":5,"peerURLs":["http://127.0.0.1:1"]}'],
  ['cluster/member/promote', '{"ID":5}'],
  ['maintenance/transfer-leadership', '{"targetID":"1"}'],
  ['auth/authenticate', '{"name":"a","password":"b"}'],
  ['auth/user/add', '{"name":1}'],
  ['maintenance/snapshot', '{'],
  ['election/observe', '{"name":5}'],
  ['watch', '{'],
  ['watch', '[]'],
  ['watch', '{"create_request":5}'],
  ['lease/keepalive', '{"ID":"x"}'],
];

/** Bodies that etcd accepts only since 3.6, each with an equivalent that 3.4 accepts. */
const SINCE_3_6: readonly (readonly [string, string, string])[] = [
  ['kv/range', '{"key":"YQ"}', '{"key":[97]}'],
  ['kv/range', '{"key":"bmU","range_end":"bm__"}', '{"key":"bmU=","range_end":"bm//"}'],
  [
    'kv/range',
    '{"key":"AA","range_end":"AA","limit":2.0}',
    '{"key":"AA==","range_end":"AA==","limit":2}',
  ],
  ['kv/range', '{"key":"YQ==","revision":"1e1"}', '{"key":"YQ==","revision":10}'],
  ['kv/range', '{"key":"YQ==","sort_target":"FOO"}', '{"key":"YQ=="}'],
  ['kv/range', '{"key":"YQ==","sort_order":"\\u0041SCEND"}', '{"key":"YQ==","sort_order":1}'],
  ['kv/put', '{"key":"YQ==","lease":1.0}', '{"key":"YQ==","lease":1}'],
  ['kv/txn', '{"compare":[{"key":"YQ==","target":"BAD"}]}', '{"compare":[{"key":"YQ=="}]}'],
  ['maintenance/alarm', '{"action":"GETX"}', '{}'],
];

test.each(named(GOOD))('$path $what returns the same response as etcd', ({ path, body, ours }) => {
  return compare({ path: `/v3/${path}`, body }, ours);
});

test.each(named(BAD))('$path $what is rejected as by etcd', ({ path, body, ours }) => {
  return compare({ path: `/v3/${path}`, body }, ours);
});

test('a request that the newest etcd can parse has the same result there', async () => {
  const newest = await DifferentialTargets.start();
  const result = async ({ client }: Target, path: string, body: string) => {
    const response = await sendHttp(client.endpoint, { path: `/v3/${path}`, body });
    // Newer releases add spaces at random, and omit the `error` field.
    const text = JSON.stringify({ ...(JSON.parse(response.body) as object), error: undefined });
    const { status, body: compared } = short({ ...response, body: text });
    return { path, body, status, response: JSON.parse(compared) as { message?: string } };
  };
  let compared = 0;
  try {
    for (const [path, body, ours] of GOOD) {
      if (ours !== undefined) continue;
      const wanted = await result(newest.etcd, path, body);
      if (wanted.response.message?.startsWith('proto:') === true) continue;
      for (const target of newest.ours) expect(await result(target, path, body)).toEqual(wanted);
      compared++;
    }
  } finally {
    await newest.stop();
  }
  expect(compared).toBeGreaterThan(GOOD.length / 2);
});

test('data written through JSON is the same in all three stores', async () => {
  const [member, gateway, etcd] = await targets.hashes();
  expect([member, gateway]).toEqual([etcd, etcd]);
});

test.each(SINCE_3_6)('%s %s is read as %s', async (path, body, same) => {
  const response = async (target: Target, text: string): Promise<Short> =>
    short(await sendHttp(target.client.endpoint, { path: `/v3/${path}`, body: text }));
  for (const target of targets.ours) {
    expect(await response(target, body)).toEqual(await response(target, same));
  }
});

const P = '/v3/kv/range';
const K = '{"key":"YQ=="}';

/** The response since etcd 3.6. Earlier versions return 405 with plain text. */
const NO_METHOD = { status: 501, type: 'application/json', body: WRONG('Method Not Allowed', 12) };
const NO_PATH = { status: 404, type: 'application/json', body: WRONG('Not Found', 5) };

test.each<[string, HttpRequestSpec, Partial<Short>?]>([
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
])('%s returns the same response as etcd', (...row) => compare(row[1], row[2]));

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
    const request = { path, body: '{"physical":true', headers: { Origin: 'http://x' } };
    const { headers } = await sendHttp(target.client.endpoint, request);
    return names.map((name) => headers[name]);
  };
  for (const path of ['/v3/kv/compaction', '/v3/watch']) {
    const wanted = await headersOf(targets.etcd, path);
    for (const target of targets.ours) expect(await headersOf(target, path)).toEqual(wanted);
  }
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
  for (const path of ['maintenance/hash', 'cluster/member/list']) {
    const wanted = await fields(targets.etcd, path);
    for (const target of targets.ours) expect(await fields(target, path)).toEqual(wanted);
  }
  const etcd = await fields(targets.etcd, 'maintenance/status');
  for (const target of targets.ours) {
    expect(await fields(target, 'maintenance/status')).toEqual(expect.arrayContaining(etcd));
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
  `POST ${path} HTTP/${version}\r\nHost: a\r\nContent-Length: ${body.length}\r\n${more}\r\n${body}`;

/** Returns the status lines and JSON bodies of all responses on a connection. */
function shown(text: string): string[] {
  const found =
    text.match(/HTTP\/1\.[01] \d+|\{"(header|error|result)".*?\}(?=\r?\n|HTTP|$)/g) ?? [];
  return found.map((part) => comparable(part).replace('HTTP/1.0', 'HTTP/1.1'));
}

test.each([
  [
    'requests in a row run in their order',
    [
      post('/v3/kv/put', '{"key":"cGlwZQ==","value":"MQ=="}') +
        post(P, '{"key":"cGlwZQ=="}') +
        `POST ${P} HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n7\r\n{"key":\r\n`,
      '7\r\n"YQ=="}\r\n0\r\n\r\n',
    ],
    false,
  ],
  ['HTTP/1.0', [post(P, K, '', '1.0')], true],
  ['HTTP/1.0 with keep-alive', [post(P, K, 'Connection: keep-alive\r\n', '1.0')], false],
  ['Connection: close', [post(P, K, 'Connection: close\r\n')], true],
  ['no body at all', [`POST ${P} HTTP/1.1\r\nHost: a\r\n\r\n`], false],
  ['an invalid length', [`POST ${P} HTTP/1.1\r\nHost: a\r\nContent-Length: x\r\n\r\n{}`], true],
])('%s is handled as by etcd', async (_, parts, isClosed) => {
  const requests = parts.join('').split('POST ').length - 1;
  // Each response has a status line and a body.
  const isComplete = (text: string): boolean => !isClosed && shown(text).length >= 2 * requests;
  const wanted = await sendRawBytes(targets.etcd.client.endpoint, parts, { isComplete });
  expect(wanted.isClosed).toBe(isClosed);
  for (const target of targets.ours) {
    const got = await sendRawBytes(target.client.endpoint, parts, { isComplete });
    expect(shown(got.text)).toEqual(shown(wanted.text));
    expect(got.isClosed).toBe(isClosed);
  }
});

test('an incomplete body is awaited, and released when its connection closes', async () => {
  const half = `POST ${P} HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\n{"key":"YQ=`;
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
  await expect(postHttp2(targets.etcd.client.endpoint, P, K)).rejects.toThrow(/PROTOCOL_ERROR/);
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

/** Non-gRPC requests must get the same response over HTTP/2 as over HTTP/1.1. */
import { request as httpRequest } from 'node:http';
import { type ClientHttp2Session, type IncomingHttpHeaders, connect } from 'node:http2';

import { NO_PROBE, Random } from '@conclave/base';
import { seedOf } from '@conclave/testkit';

import { ClientEdge } from './client-edge.js';
import { Member } from './testing/member.js';

interface Asked {
  readonly path: string;
  readonly method?: string;
  readonly headers?: Record<string, string>;
  readonly body?: string;
}

interface Reply {
  readonly status: number;
  readonly headers: Record<string, unknown>;
  readonly body: string;
}

let member: Member;
let edge: ClientEdge;
let port: number;
let session: ClientHttp2Session;
let metrics = '# HELP a b\na 1\n';

beforeEach(async () => {
  member = new Member();
  const exposition = (): string => metrics;
  edge = new ClientEdge({}, { handler: member, view: member, probe: NO_PROBE, exposition });
  port = (await edge.listen('http://127.0.0.1:0')).port;
  session = connect(`http://127.0.0.1:${port}`);
});
afterEach(async () => {
  session.destroy();
  await new Promise<void>((done) => edge.shutdown(0, done));
});

/** Removes the hop-by-hop headers and the date. */
function comparable(status: number, all: IncomingHttpHeaders, body: string): Reply {
  const own = [':status', 'date', 'connection', 'keep-alive', 'transfer-encoding'];
  const headers = Object.fromEntries(Object.entries(all).filter(([name]) => !own.includes(name)));
  return { status, headers, body };
}

function overHttp2({ path, method = 'GET', headers = {}, body = '' }: Asked): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const fields = { ...headers, ':path': path, ':method': method };
    const stream = session.request(fields, { endStream: body === '' });
    let head: IncomingHttpHeaders = {};
    let text = '';
    stream.on('response', (fields) => (head = fields as IncomingHttpHeaders));
    stream.setEncoding('utf8').on('data', (piece: string) => (text += piece));
    stream.on('error', reject);
    stream.on('end', () => resolve(comparable(Number(head[':status']), head, text)));
    if (body !== '') stream.end(body);
  });
}

function overHttp1({ path, method = 'GET', headers = {}, body = '' }: Asked): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const options = { host: '127.0.0.1', port, path, method, headers, agent: false };
    const request = httpRequest(options, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (piece: string) => (text += piece));
      response.on('end', () => {
        resolve(comparable(response.statusCode ?? 0, response.headers, text));
      });
    });
    request.on('error', reject);
    request.end(body);
  });
}

test.each<[string, Asked]>([
  ['health', { path: '/health' }],
  ['metrics', { path: '/metrics' }],
  ['a head alone', { path: '/metrics', method: 'HEAD' }],
  ['a path that is not clean', { path: '//health?serializable=true' }],
  ['a path that nobody knows', { path: '/nothing' }],
  ['a method that is not allowed', { path: '/health', method: 'POST', body: 'x' }],
  ['a question of another origin', { path: '/version', method: 'OPTIONS' }],
  ['JSON', { path: '/v3/kv/range', method: 'POST', body: '{"key":"YQ=="}' }],
  ['JSON that is none', { path: '/v3/kv/range', method: 'POST', body: '{"key":' }],
])('%s', async (_what, asked) => {
  const reply = await overHttp2(asked);
  expect(reply).toEqual(await overHttp1(asked));
  expect(reply.status).toBeGreaterThan(0);
});

test.each<[string, Asked]>([
  ['a path with a space', { path: '/a b' }],
  ['a path that is none', { path: '' }],
  ['a path with other letters', { path: '/\u00e9' }],
  ['a method of small letters', { path: '/health', method: 'get' }],
])('rejects %s and serves the next request', async (_what, asked) => {
  expect(await overHttp2(asked)).toMatchObject({ status: 400, body: '' });
  expect((await overHttp2({ path: '/health' })).status).toBe(200);
});

test('keeps serving after requests whose headers contradict their body', async () => {
  const path = '/v3/kv/range';
  for (const headers of [{ 'content-length': '3' }, { expect: '100-continue' }, { trailer: 'x' }]) {
    const asked = { path, method: 'POST', body: '{"key":"YQ=="}', headers };
    await overHttp2(asked as Asked).catch(() => null);
  }
  expect((await overHttp2({ path: '/health' })).status).toBe(200);
});

test('keeps serving after requests with random headers', async () => {
  const seed = seedOf(process.env);
  const random = new Random(seed);
  const names = ['accept', 'content-length', 'expect', 'trailer', 'range', 'cookie', 'te', 'host'];
  const values = ['', '-1', 'abc', '100-continue', 'trailers', 'a=b; c', '\u00ff', '9'.repeat(30)];
  const methods = ['GET', 'POST', 'HEAD', 'OPTIONS', 'DELETE', 'TRACE', 'M-SEARCH'];
  const paths = [
    '/',
    '/health',
    '/v3/kv/range',
    '*',
    '/%zz',
    `/${'a'.repeat(5_000)}`,
    'http://x/y',
  ];
  for (let i = 0; i < 300; i++) {
    const headers: Record<string, string> = {};
    for (let n = random.below(4); n > 0; n--) headers[random.pick(names)] = random.pick(values);
    const body = random.chance(0.5) ? '{"key":"YQ=="}' : '';
    const asked = { path: random.pick(paths), method: random.pick(methods), headers, body };
    // Node's client rejects some of these itself.
    const reply = await overHttp2(asked).catch(() => null);
    if (reply !== null)
      expect({ seed, asked, status: reply.status }).not.toMatchObject({ status: 0 });
  }
  expect((await overHttp2({ path: '/health' })).status).toBe(200);
});

test('delivers a large response completely under flow control', async () => {
  metrics = `# HELP a ${'b'.repeat(3_000_000)}\n`;
  expect((await overHttp2({ path: '/metrics' })).body).toBe(metrics);
});

test('cancels the call when the client closes the stream', async () => {
  const body = '{"create_request":{"key":"YQ=="}}';
  const stream = session.request({ ':path': '/v3/watch', ':method': 'POST' });
  stream.on('error', () => undefined).end(body);
  await until(() => member.heads.length === 1);
  stream.close();
  await until(() => member.cancelled === 1);
});

test('a gRPC-only port rejects plain HTTP/2 requests', async () => {
  const only = (await edge.listen('http://127.0.0.1:0', 'grpc')).port;
  session.destroy();
  session = connect(`http://127.0.0.1:${only}`);
  expect(await overHttp2({ path: '/health' })).toMatchObject({ status: 405, body: '' });
});

async function until(test: () => boolean): Promise<void> {
  const end = performance.now() + 50_000;
  while (!test()) {
    if (performance.now() > end) throw new Error('it never came true');
    await new Promise((next) => setImmediate(next));
  }
}

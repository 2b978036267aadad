/** Non-gRPC requests must get the same response over HTTP/2 as over HTTP/1.1. */
import { request as httpRequest } from 'node:http';
import { type ClientHttp2Session, type IncomingHttpHeaders, connect } from 'node:http2';
import { NO_PROBE, Random } from '@conclave/base';
import { jsonEndpoint, socketEndpoint } from '@conclave/http-api';
import { testSeed } from '@conclave/testkit';
import { until } from '@conclave/testkit/until';
import { ClientEndpoints } from '../client-endpoints.js';
import { StubMember } from '../testing/stub-member.js';

interface TestRequest {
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

let member: StubMember;
let endpoints: ClientEndpoints;
let port: number;
let session: ClientHttp2Session;
let metrics = '# HELP a b\na 1\n';

beforeEach(async () => {
  member = new StubMember();
  const exposition = (): string => metrics;
  endpoints = new ClientEndpoints(
    {},
    { handler: member, view: member, probe: NO_PROBE, exposition },
    [socketEndpoint, jsonEndpoint],
  );
  port = (await endpoints.listen('http://127.0.0.1:0')).port;
  session = connect(`http://127.0.0.1:${port}`);
});
afterEach(async () => {
  session.destroy();
  await new Promise<void>((done) => endpoints.shutdown(0, done));
});

/** Removes the hop-by-hop headers and the date. */
function comparable(status: number, all: IncomingHttpHeaders, body: string): Reply {
  const own = [':status', 'date', 'connection', 'keep-alive', 'transfer-encoding'];
  const headers = Object.fromEntries(Object.entries(all).filter(([name]) => !own.includes(name)));
  return { status, headers, body };
}

function overHttp2({ path, method = 'GET', headers = {}, body = '' }: TestRequest): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const fields = { ...headers, ':path': path, ':method': method };
    const stream = session.request(fields, { endStream: body === '' });
    let responseHeaders: IncomingHttpHeaders = {};
    let text = '';
    stream.on('response', (fields) => (responseHeaders = fields as IncomingHttpHeaders));
    stream.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
    stream.on('error', reject);
    stream.on('end', () =>
      resolve(comparable(Number(responseHeaders[':status']), responseHeaders, text)),
    );
    if (body !== '') stream.end(body);
  });
}

function overHttp1({ path, method = 'GET', headers = {}, body = '' }: TestRequest): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const options = { host: '127.0.0.1', port, path, method, headers, agent: false };
    const request = httpRequest(options, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
      response.on('end', () => {
        resolve(comparable(response.statusCode ?? 0, response.headers, text));
      });
    });
    request.on('error', reject);
    request.end(body);
  });
}

test.each<[string, TestRequest]>([
  ['health', { path: '/health' }],
  ['metrics', { path: '/metrics' }],
  ['a HEAD request', { path: '/metrics', method: 'HEAD' }],
  ['a non-canonical path', { path: '//health?serializable=true' }],
  ['an unknown path', { path: '/nothing' }],
  ['a method that is not allowed', { path: '/health', method: 'POST', body: 'x' }],
  ['a CORS preflight request', { path: '/version', method: 'OPTIONS' }],
  ['JSON', { path: '/v3/kv/range', method: 'POST', body: '{"key":"YQ=="}' }],
  ['invalid JSON', { path: '/v3/kv/range', method: 'POST', body: '{"key":' }],
])('%s', async (_what, sent) => {
  const reply = await overHttp2(sent);
  expect(reply).toEqual(await overHttp1(sent));
  expect(reply.status).toBeGreaterThan(0);
});

test.each<[string, TestRequest]>([
  ['a path with a space', { path: '/a b' }],
  ['a non-ASCII path', { path: '/\u00e9' }],
  ['a lower-case method', { path: '/health', method: 'get' }],
])('rejects %s and serves the next request', async (_what, sent) => {
  expect(await overHttp2(sent)).toMatchObject({ status: 400, body: '' });
  expect((await overHttp2({ path: '/health' })).status).toBe(200);
});

test('resets a request with an empty path, which is malformed, and serves the next', async () => {
  await expect(overHttp2({ path: '' })).rejects.toThrow('PROTOCOL_ERROR');
  expect((await overHttp2({ path: '/health' })).status).toBe(200);
});

test('sends 100 (Continue) to a client that waits for it', async () => {
  const sent = { path: '/v3/kv/range', method: 'POST', body: '{"key":"YQ=="}' };
  const stream = session.request({ ':path': sent.path, ':method': 'POST', expect: '100-continue' });
  stream.on('continue', () => stream.end(sent.body));
  expect((await stream.toArray()).join('')).toBe((await overHttp1(sent)).body);
});

test('keeps serving after requests whose headers contradict their body', async () => {
  const path = '/v3/kv/range';
  for (const headers of [{ 'content-length': '3' }, { expect: '100-continue' }, { trailer: 'x' }]) {
    const sent = { path, method: 'POST', body: '{"key":"YQ=="}', headers };
    await overHttp2(sent as TestRequest).catch(() => null);
  }
  expect((await overHttp2({ path: '/health' })).status).toBe(200);
});

test('keeps serving after requests with random headers', async () => {
  const seed = testSeed(process.env);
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
    const sent = { path: random.pick(paths), method: random.pick(methods), headers, body };
    // Node's client rejects some of these itself.
    const reply = await overHttp2(sent).catch(() => null);
    if (reply !== null)
      expect({ seed, sent, status: reply.status }).not.toMatchObject({ status: 0 });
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
  await until(() => member.requestHeaders.length === 1);
  stream.close();
  await until(() => member.cancelled === 1);
});

test('a gRPC-only port rejects plain HTTP/2 requests', async () => {
  const only = (await endpoints.listen('http://127.0.0.1:0', 'grpc')).port;
  session.destroy();
  session = connect(`http://127.0.0.1:${only}`);
  expect(await overHttp2({ path: '/health' })).toMatchObject({ status: 405, body: '' });
});

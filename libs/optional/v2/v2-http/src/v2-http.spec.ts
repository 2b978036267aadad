/** Tests the v2 API on a real port, with a fake store. */
import {
  type IncomingHttpHeaders,
  type IncomingMessage,
  type Server,
  createServer,
  request as httpRequest,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import {
  type CallHandler,
  type ServerCall,
  type ServerCallEvents,
  Status,
  StreamedMessage,
  encodeUtf8,
  UNCOUNTED_REQUESTS,
} from '@conclave/base';
import { until } from '@conclave/testkit/until';
import {
  AuthenticateResponse,
  AuthService,
  AuthStatusResponse,
  METHODS,
  MemberListResponse,
  V2Request,
  V2Response,
  V2Service,
} from '@conclave/wire';

import { V2Http } from './v2-http.js';
import { type V2Limits, v2Limits } from './v2-limits.js';

type Responder = (call: ServerCall, bytes: Uint8Array) => void;

/** Records its calls and requests. */
class FakeV2Store implements CallHandler {
  readonly requests: V2Request[] = [];
  readonly calls: ServerCall[] = [];
  cancelled = 0;
  respond: Responder = (call) => reply(call, { event: GOT });

  open(call: ServerCall): ServerCallEvents {
    this.calls.push(call);
    return {
      message: (bytes) => {
        if (call.headers.method.startsWith('/conclave.V2/'))
          this.requests.push(V2Request.decode(bytes));
        if (call.headers.method !== AuthService.authStatus.path) return this.respond(call, bytes);
        call.send(AuthStatusResponse.encode(AuthStatusResponse.create({ enabled: true })));
        call.end(Status.OK, '');
      },
      halfClosed() {},
      cancelled: () => void this.cancelled++,
      drained() {},
    };
  }
}

const GOT = '{"action":"get","node":{"dir":true}}';

function message(fields: Partial<Omit<V2Response, 'event'>> & { event?: string }): Uint8Array {
  const event = encodeUtf8(fields.event ?? '');
  return V2Response.encode(
    V2Response.create({ etcdIndex: 7, raftIndex: 8, raftTerm: 2, ...fields, event }),
  );
}

function reply(call: ServerCall, fields: Parameters<typeof message>[0]): void {
  call.send(message(fields));
  call.end(Status.OK, '');
}

let store: FakeV2Store;
let v2: V2Http;
let server: Server;

async function start(limits: Partial<V2Limits> = {}): Promise<void> {
  store = new FakeV2Store();
  const services = new Map(METHODS.map((method) => [method.service, store]));
  v2 = new V2Http(
    { ...v2Limits(1_000), ...limits },
    { services, requests: UNCOUNTED_REQUESTS, clusterId: () => 'c1a5' },
  );
  server = createServer((request, response) => {
    const path = decodeURIComponent((request.url ?? '').split('?', 1)[0] ?? '');
    if (!v2.handle(request, response, path)) response.end('unhandled');
  });
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
}

beforeEach(() => start());
afterEach(async () => {
  server.closeAllConnections();
  await new Promise((done) => server.close(done));
});

interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

const FORM = { 'content-type': 'application/x-www-form-urlencoded' };

function send(
  method: string,
  path: string,
  body: string | null = null,
  headers: Record<string, string> = FORM,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const { port } = server.address() as AddressInfo;
    const options = { host: '127.0.0.1', port, method, path, headers, agent: false };
    const outgoing = httpRequest(options, resolve);
    outgoing.on('error', reject);
    outgoing.end(body ?? undefined);
  });
}

async function fetchReply(...args: Parameters<typeof send>): Promise<Reply> {
  const response = await send(...args);
  let body = '';
  for await (const chunk of response) body += String(chunk);
  return { status: response.statusCode ?? 0, headers: response.headers, body };
}

test.each(['/v2/keys/a', '/v2/members'])('cancels %s if its client disconnects', async (path) => {
  store.respond = () => server.closeAllConnections();
  await expect(send('GET', path)).rejects.toThrow('socket hang up');
  await until(() => store.cancelled === 1);
});

test.each([
  ['ttl=5&refresh=true', 0],
  ['ttl=5&value=a', 0],
  ['value=a', 1],
])('a disconnection cancels a write only if it has no TTL: %s', async (form, cancelled) => {
  const closed = new Promise((done) =>
    server.once('request', (_request, response) => response.once('close', done)),
  );
  store.respond = () => server.closeAllConnections();
  await expect(send('PUT', '/v2/keys/a', form)).rejects.toThrow('socket hang up');
  await closed;
  store.calls[0]?.end(Status.OK, '');
  expect(store.cancelled).toBe(cancelled);
});

describe('keys', () => {
  test('sends a streamed listing, and cancels it if the client disconnects', async () => {
    const event = `"${'a'.repeat(300_000)}"`;
    const bytes = message({ event });
    let cancel = (): void => undefined;
    const respondWith = (pushed: number): void => {
      store.respond = (call) => {
        const stream = new StreamedMessage(bytes.length, { consumed() {}, cancel });
        call.endWithStreamed?.(stream);
        for (const [lo, hi] of [
          [0, 3],
          [3, 20],
          [20, pushed],
        ])
          stream.push(bytes.subarray(lo, hi));
      };
    };
    respondWith(bytes.length);
    const { headers, body } = await fetchReply('GET', '/v2/keys/');
    expect(headers).toMatchObject({ 'x-etcd-index': '7', 'content-length': '300003' });
    expect(body).toBe(`${event}\n`);
    const cancelled = new Promise<void>((resolve) => (cancel = resolve));
    respondWith(100_000);
    (await send('GET', '/v2/keys/')).destroy();
    await cancelled;
  });

  test('converts a request to a V2Request, and prefers body values to query values', async () => {
    const before = BigInt(Date.now()) * 1_000_000n;
    await fetchReply(
      'PUT',
      '/v2/keys/a/%C3%A9/?value=q&dir=0',
      'value=a+b%26%C3%A9&ttl=5&prevIndex=9&prevExist=t',
    );
    const [request] = store.requests;
    expect(request).toMatchObject({
      method: 'PUT',
      path: '/a/é',
      val: 'a b&é',
      prevIndex: 9,
      prevExist: true,
      refresh: null,
      wait: false,
    });
    const ttl = (request as V2Request).expiration - before;
    expect(ttl).toBeGreaterThanOrEqual(5_000_000_000n);
    expect(ttl).toBeLessThan(60_000_000_000n);
  });

  test.each<[string, string, string | null, number, string]>([
    ['GET', '?waitIndex=', null, 203, 'invalid value for "waitIndex"'],
    ['GET', '?prevIndex=-1', null, 203, 'invalid value for "prevIndex"'],
    ['GET', '?waitIndex=18446744073709551616', null, 203, 'invalid value for "waitIndex"'],
    ['GET', '?recursive=yes', null, 209, 'invalid value for "recursive"'],
    ['GET', '?sorted=', null, 209, 'invalid value for "sorted"'],
    ['GET', '?wait=2&recursive=true', null, 209, 'invalid value for "wait"'],
    ['PUT', '?wait=true', null, 209, '"wait" can only be used with GET requests'],
    ['PUT', '?prevExist=x', null, 209, 'invalid value for prevExist'],
    ['PUT', '?refresh=x', null, 209, 'invalid value for refresh'],
    ['DELETE', '?prevValue=', null, 201, '"prevValue" cannot be empty'],
    ['PUT', '', 'ttl=%2B5', 202, 'invalid value for "ttl"'],
    ['PUT', '', 'refresh=true&value=a&ttl=5', 211, 'A value was provided on a refresh'],
    ['PUT', '', 'refresh=true&ttl=', 212, 'No TTL value set'],
    ['PUT', '', 'value=%zz&ttl=x', 210, 'invalid URL escape "%zz"'],
    ['PUT', '?value=1;2', null, 210, 'invalid semicolon separator in query'],
  ])('rejects %s %s %j with %i', async (method, query, body, code, cause) => {
    const { status, headers, body: text } = await fetchReply(method, `/v2/keys/a${query}`, body);
    expect(status).toBe(400);
    expect(headers).toMatchObject({ 'x-etcd-index': '0', 'x-etcd-cluster-id': 'c1a5' });
    expect(JSON.parse(text)).toMatchObject({ errorCode: code, cause, index: 0 });
    expect(store.requests).toEqual([]);
  });

  test('ignores a body that is not a form, and rejects a malformed content type', async () => {
    await fetchReply('PUT', '/v2/keys/a', 'value=1', { 'content-type': 'text/plain' });
    expect(store.requests[0]?.val).toBe('');
    for (const [type, cause] of [
      ['application/x-www-form-urlencoded; q', 'mime: invalid media parameter'],
      ['/', 'mime: no media type'],
      ['a b', 'mime: expected slash after first token'],
      ['a/', 'mime: expected token after slash'],
      ['a/b/c', 'mime: unexpected content after media subtype'],
    ] as const) {
      const { body } = await fetchReply('PUT', '/v2/keys/a', 'value=1', { 'content-type': type });
      expect(JSON.parse(body)).toMatchObject({ errorCode: 210, cause });
    }
  });

  test('returns the indexes as headers, 201 for a new key and no body for HEAD', async () => {
    store.respond = (call) => reply(call, { event: GOT, created: true });
    const got = await fetchReply('POST', '/v2/keys/a', 'value=1');
    expect(got).toMatchObject({ status: 201, body: `${GOT}\n` });
    expect(got.headers).toMatchObject({
      'content-type': 'application/json',
      'x-etcd-index': '7',
      'x-raft-index': '8',
      'x-raft-term': '2',
      'x-etcd-cluster-id': 'c1a5',
    });
    const head = await fetchReply('HEAD', '/v2/keys/a');
    expect([head.body, head.headers['content-length']]).toEqual(['', String(GOT.length + 1)]);
  });

  test('noValueOnSuccess omits the node of a write, but not of a deletion', async () => {
    const node = '"node":{"key":"/a","value":"1","modifiedIndex":4,"createdIndex":4}';
    for (const [action, short] of [
      ['set', true],
      ['compareAndSwap', true],
      ['create', true],
      ['update', true],
      ['delete', false],
      ['compareAndDelete', false],
    ] as const) {
      store.respond = (call) => reply(call, { event: `{"action":"${action}",${node}}` });
      const { body } = await fetchReply('PUT', '/v2/keys/a?noValueOnSuccess=true', 'value=1');
      expect(body).toBe(short ? `{"action":"${action}"}\n` : `{"action":"${action}",${node}}\n`);
    }
  });

  test('maps store errors to their text and HTTP status', async () => {
    const error = { code: 101, cause: '[1 != 2]', index: 9 };
    store.respond = (call) => reply(call, { error });
    const failed = await fetchReply('PUT', '/v2/keys/a?prevIndex=1', 'value=1');
    expect([failed.status, failed.headers['x-etcd-index']]).toEqual([412, '9']);
    const { code, ...rest } = error;
    expect(JSON.parse(failed.body)).toEqual({
      errorCode: code,
      message: 'Compare failed',
      ...rest,
    });
    store.respond = (call) => call.end(Status.UNAVAILABLE, 'etcdserver: no leader');
    const lost = await fetchReply('GET', '/v2/keys/a');
    expect(lost.status).toBe(500);
    expect(JSON.parse(lost.body)).toMatchObject({ errorCode: 300, cause: 'etcdserver: no leader' });
  });

  test('returns 405 with the allowed methods', async () => {
    const { status, headers } = await fetchReply('PATCH', '/v2/keys/a');
    expect([status, headers.allow]).toEqual([405, 'HEAD,GET,PUT,POST,DELETE']);
  });

  test('rejects an oversized body, and keeps serving', async () => {
    await new Promise((done) => server.close(done));
    await start({ bodyBytesMax: 100 });
    for (let i = 0; i < 3; i++) {
      const { body } = await fetchReply('PUT', '/v2/keys/a', `value=${'x'.repeat(100)}`);
      expect(JSON.parse(body)).toMatchObject({ errorCode: 210, cause: 'http: POST too large' });
    }
    expect((await fetchReply('PUT', '/v2/keys/a', `value=${'x'.repeat(90)}`)).status).toBe(200);
  });
});

describe('waits', () => {
  const EVENT = '{"action":"set","node":{"key":"/a","value":"1","modifiedIndex":12}}';

  test('sends the headers on registration, then one event', async () => {
    store.respond = (call) => void call.send(message({}));
    const response = await send('GET', '/v2/keys/a?wait=true');
    expect(response.headers).toMatchObject({ 'x-etcd-index': '7', 'transfer-encoding': 'chunked' });
    const [call] = store.calls as [ServerCall];
    call.send(message({ event: EVENT }));
    call.end(Status.OK, '');
    let body = '';
    for await (const chunk of response) body += String(chunk);
    expect(body).toBe(`${EVENT}\n`);
  });

  test('ignores wait if quorum is set, like etcd', async () => {
    expect((await fetchReply('GET', '/v2/keys/a?wait=true&quorum=true')).body).toBe(`${GOT}\n`);
    expect(store.calls[0]?.headers.method).toBe(V2Service.do.path);
  });

  test('resumes after the last index sent if the member becomes unavailable', async () => {
    store.respond = (call) => {
      call.send(message({}));
      if (store.calls.length === 1) call.end(Status.UNAVAILABLE, 'lost');
      if (store.calls.length !== 2) return;
      call.send(message({ event: EVENT, etcdIndex: 12 }));
      call.end(Status.UNAVAILABLE, 'lost');
    };
    const response = await send('GET', '/v2/keys/a?wait=true&stream=true&waitIndex=5');
    while (store.requests.length < 3) await new Promise((next) => setImmediate(next));
    expect(store.requests.map(({ since, resumed }) => [since, resumed])).toEqual([
      [5, false],
      [8, true],
      [13, true],
    ]);
    response.destroy();
    while (store.cancelled === 0) await new Promise((next) => setImmediate(next));
  });

  test('returns an error for an index that has been cleared', async () => {
    store.respond = (call) => reply(call, { error: { code: 401, cause: '[5/1]', index: 1_004 } });
    const { status, body } = await fetchReply('GET', '/v2/keys/a?wait=true&waitIndex=1');
    expect([status, (JSON.parse(body) as { errorCode: number }).errorCode]).toEqual([400, 401]);
  });

  test('rejects waits above the limit until one ends', async () => {
    await new Promise((done) => server.close(done));
    await start({ waitsMax: 1 });
    store.respond = (call) => void call.send(message({}));
    const first = await send('GET', '/v2/keys/a?wait=true');
    const { status, body } = await fetchReply('GET', '/v2/keys/a?wait=true');
    expect([status, JSON.parse(body)]).toMatchObject([
      500,
      { cause: 'etcdserver: too many requests' },
    ]);
    first.destroy();
    while (store.cancelled === 0) await new Promise((next) => setImmediate(next));
    const next = await send('GET', '/v2/keys/a?wait=true');
    expect(next.statusCode).toBe(200);
  });

  test('ends open waits at shutdown', async () => {
    store.respond = (call) => void call.send(message({}));
    const response = await send('GET', '/v2/keys/a?wait=true');
    v2.endWaits();
    let body = '';
    for await (const chunk of response) body += String(chunk);
    expect(body).toBe('');
  });
});

describe('authentication', () => {
  const basic = (text: string): Record<string, string> => ({
    authorization: `Basic ${Buffer.from(text).toString('base64')}`,
  });

  test('caches the token, and logs in again when it expires', async () => {
    let logins = 0;
    let isStale = false;
    store.respond = (call) => {
      const { method, metadata } = call.headers;
      if (method === AuthService.authenticate.path) {
        call.send(
          AuthenticateResponse.encode(AuthenticateResponse.create({ token: `t${++logins}` })),
        );
        call.end(Status.OK, '');
      } else if (isStale && metadata.get('authorization') === 't1') {
        call.end(Status.UNAUTHENTICATED, 'etcdserver: invalid auth token');
      } else reply(call, { event: `{"token":"${metadata.get('authorization')}"}` });
    };
    expect((await fetchReply('GET', '/v2/keys', null, basic('root:a:b'))).body).toBe(
      '{"token":"t1"}\n',
    );
    expect((await fetchReply('GET', '/v2/keys', null, basic('root:a:b'))).body).toBe(
      '{"token":"t1"}\n',
    );
    isStale = true;
    expect((await fetchReply('GET', '/v2/keys', null, basic('root:a:b'))).body).toBe(
      '{"token":"t2"}\n',
    );
    expect(logins).toBe(2);
  });

  test('retries a wait whose token has expired', async () => {
    let logins = 0;
    store.respond = (call) => {
      const { method, metadata } = call.headers;
      if (method === AuthService.authenticate.path) {
        const token = `t${++logins}`;
        call.send(AuthenticateResponse.encode(AuthenticateResponse.create({ token })));
        call.end(Status.OK, '');
      } else if (metadata.get('authorization') === 't1') {
        call.end(Status.UNAUTHENTICATED, 'etcdserver: invalid auth token');
      } else {
        call.send(message({}));
        reply(call, { event: GOT });
      }
    };
    const { status, body } = await fetchReply('GET', '/v2/keys?wait=true', null, basic('root:a'));
    expect([status, body]).toEqual([200, `${GOT}\n`]);
  });

  test('evicts a token that /v2/members rejected', async () => {
    let logins = 0;
    const tokens: (string | undefined)[] = [];
    store.respond = (call) => {
      const { method, metadata } = call.headers;
      if (method === AuthService.authenticate.path) {
        const token = `t${++logins}`;
        call.send(AuthenticateResponse.encode(AuthenticateResponse.create({ token })));
        call.end(Status.OK, '');
        return;
      }
      tokens.push(metadata.get('authorization'));
      call.end(Status.UNAUTHENTICATED, 'etcdserver: invalid auth token');
    };
    for (let i = 0; i < 2; i++) {
      expect((await fetchReply('GET', '/v2/members', null, basic('root:a'))).status).toBe(401);
    }
    expect(tokens).toEqual(['t1', 't2']);
  });

  test('returns code 110 for a wrong password or missing credentials', async () => {
    store.respond = (call) => {
      const isLogin = call.headers.method === AuthService.authenticate.path;
      const text = isLogin
        ? 'authentication failed, invalid user ID or password'
        : 'user name is empty';
      call.end(Status.INVALID_ARGUMENT, `etcdserver: ${text}`);
    };
    for (const headers of [basic('root:no'), {}]) {
      const { status, body } = await fetchReply('GET', '/v2/keys', null, headers);
      expect(status).toBe(401);
      expect(JSON.parse(body)).toMatchObject({ errorCode: 110, cause: 'Insufficient credentials' });
    }
  });

  test('does not report a password as wrong if it cannot be checked', async () => {
    store.respond = (call) => call.end(Status.UNAVAILABLE, 'etcdserver: no leader');
    expect((await fetchReply('GET', '/v2/keys', null, basic('root:a'))).status).toBe(500);
  });

  test('ignores credentials while authentication is disabled', async () => {
    store.respond = (call) => {
      if (call.headers.method !== AuthService.authenticate.path) reply(call, { event: GOT });
      else call.end(Status.FAILED_PRECONDITION, 'etcdserver: authentication is not enabled');
    };
    expect((await fetchReply('GET', '/v2/keys', null, basic('a:b'))).status).toBe(200);
    expect(store.calls.at(-1)?.headers.metadata.get('authorization')).toBe('none');
  });
});

describe('members', () => {
  const MEMBER = {
    ID: 0xabcn,
    name: 'm',
    peerURLs: ['http://a:1'],
    clientURLs: ['http://b:2', 'http://a:2'],
  };

  beforeEach(() => {
    store.respond = (call) => {
      const members = [{ ...MEMBER, isLearner: false }];
      call.send(MemberListResponse.encode(MemberListResponse.create({ members })));
      call.end(Status.OK, '');
    };
  });

  test('lists members and client URLs', async () => {
    expect((await fetchReply('GET', '/v2/members')).body).toBe(
      '{"members":[{"id":"abc","name":"m","peerURLs":["http://a:1"],"clientURLs":["http://b:2","http://a:2"]}]}\n',
    );
    expect((await fetchReply('GET', '/v2/machines')).body).toBe('http://a:2, http://b:2');
  });

  test.each<[string, string, string, string, number, string]>([
    ['GET', '/x', '', '', 404, 'Not found'],
    ['POST', '', 'text/x; a=b', '{}', 415, 'Bad Content-Type text/x, accept application/json'],
    ['POST', '', 'application/json', '{}', 400, 'no valid URLs given'],
    [
      'POST',
      '',
      'application/json',
      '{"peerURLs":["x"]}',
      400,
      'URL scheme must be http, https, unix, or unixs: x',
    ],
    ['DELETE', '/xyz', '', '', 404, 'No such member: xyz'],
  ])('%s /v2/members%s (%s) %s: %i %s', async (method, path, type, body, status, text) => {
    const reply = await fetchReply(method, `/v2/members${path}`, body, { 'content-type': type });
    expect([reply.status, JSON.parse(reply.body)]).toEqual([status, { message: text }]);
  });

  test('maps Cluster errors to v2 texts', async () => {
    const json = { 'content-type': 'application/json' };
    const urls = '{"peerURLs":["http://a:1"]}';
    const failing = (code: 5 | 9, text: string) => (call: ServerCall) => call.end(code, text);
    store.respond = failing(5, 'etcdserver: member not found');
    const gone = await fetchReply('PUT', '/v2/members/12', urls, json);
    expect([gone.status, gone.body]).toEqual([404, '{"message":"No such member: 12"}']);
    store.respond = failing(9, 'etcdserver: Peer URLs already exists');
    const there = await fetchReply('POST', '/v2/members', urls, json);
    expect([there.status, there.body]).toEqual([409, '{"message":"membership: peerURL exists"}']);
    store.respond = failing(9, 'etcdserver: unhealthy cluster');
    expect((await fetchReply('POST', '/v2/members', urls, json)).status).toBe(500);
  });
});

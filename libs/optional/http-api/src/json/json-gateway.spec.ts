/** Tests the JSON gateway on a real port, with a fake handler and small limits. */
import { type IncomingMessage, type Server, createServer, request } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import {
  type CallHandler,
  SMALL_REQUEST_BYTES,
  type ServerCall,
  type ServerCallEvents,
  Status,
  encodeUtf8,
  UNCOUNTED_REQUESTS,
  UNCOUNTED_TICKET,
} from '@conclave/base';
import { grpcLimits } from '@conclave/grpc';
import { until } from '@conclave/testkit/until';
import { METHODS, PutRequest, PutResponse, WatchResponse } from '@conclave/wire';
import { JsonGateway } from './json-gateway.js';
import {
  type JsonGatewayLimits,
  errorLine,
  jsonGatewayLimits,
  readJsonHeaders,
} from './json-protocol.js';

/** Records its events. The test decides when it responds. */
class Handler implements CallHandler {
  readonly calls: ServerCall[] = [];
  readonly events: string[] = [];
  onMessage: (call: ServerCall, bytes: Uint8Array) => void = () => undefined;

  open(call: ServerCall): ServerCallEvents {
    this.calls.push(call);
    return {
      message: (bytes) => {
        this.events.push('message');
        this.onMessage(call, bytes);
      },
      halfClosed: () => void this.events.push('half closed'),
      cancelled: () => void this.events.push('cancelled'),
      drained: () => void this.events.push('drained'),
    };
  }
}

let handler: Handler;
let gateway: JsonGateway;
let server: Server | null = null;

async function start(limits: Partial<JsonGatewayLimits> = {}, memory = UNCOUNTED_REQUESTS) {
  handler = new Handler();
  const services = new Map(METHODS.map((method) => [method.service, handler]));
  gateway = new JsonGateway(
    { ...jsonGatewayLimits(grpcLimits({ messageBytesMax: 1 << 20 })), ...limits },
    services,
    memory,
  );
  const created = createServer((q, a) => {
    a.on('error', () => undefined);
    if (!gateway.handle(q, a, q.url ?? '')) a.end('unhandled');
  });
  server = created;
  await new Promise<void>((done) => created.listen(0, '127.0.0.1', done));
}

afterEach(async () => {
  const open = server;
  server = null;
  open?.closeAllConnections();
  await new Promise((done) => (open === null ? done(null) : open.close(done)));
});

const port = (): number => ((server as Server).address() as AddressInfo).port;

interface Reply {
  readonly status: number;
  readonly body: string;
}

/** Without `body` the request stays open. */
function post(path: string, body?: string, headers = {}): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const options = {
      host: '127.0.0.1',
      port: port(),
      method: 'POST',
      path,
      headers,
      agent: false,
    };
    const outgoing = request(options, (response: IncomingMessage) => {
      let text = '';
      response.on('data', (part) => (text += String(part)));
      response.on('close', () => resolve({ status: response.statusCode ?? 0, body: text }));
    });
    outgoing.on('error', reject);
    if (body === undefined) outgoing.write('{"key":');
    else outgoing.end(body);
  });
}

const failed = (text: string, code: number): string =>
  `{"error":"${text}","message":"${text}","code":${code}}`;

test('rejects an unknown method or path with a JSON error and the status of etcd 3.6', async () => {
  await start();
  const send = async (path: string, method: string): Promise<unknown[]> => {
    const reply = await fetch(`http://127.0.0.1:${port()}${path}`, { method, redirect: 'manual' });
    return [reply.status, reply.headers.get('content-type'), await reply.text()];
  };
  const json = 'application/json';
  for (const method of ['GET', 'PUT', 'DELETE']) {
    const wanted = [501, json, failed('Method Not Allowed', 12)];
    expect(await send('/v3/kv/range', method)).toEqual(wanted);
  }
  expect(await send('/v3/kv/range', 'HEAD')).toEqual([501, json, '']);
  for (const path of ['/v3/', '/v3/kv', '/v3/kv/range/']) {
    expect(await send(path, 'POST')).toEqual([404, json, failed('Not Found', 5)]);
  }
  expect(await send('/v3', 'POST')).toEqual([307, null, '']);
  expect(handler.calls).toEqual([]);
});

test('converts headers to metadata, and prefers the unprefixed trace context', () => {
  const headers = readJsonHeaders([
    'Authorization',
    'token',
    'authorization',
    'second',
    'X-Other',
    'x',
    'Grpc-Metadata-hasleader',
    'true',
    'Grpc-Metadata-Hasleader',
    'false',
    'Grpc-Metadata-Traceparent',
    'theirs',
    'traceparent',
    'ours',
    'tracestate',
    'a=1',
    'TraceState',
    'b=2',
    'Grpc-Metadata-x-bin',
    '/wA=',
    'Grpc-Metadata-grpc-timeout',
    '1S',
    'Grpc-Timeout',
    '1500m',
  ]);
  expect(headers).toEqual({
    ok: true,
    timeoutMs: 1500,
    metadata: new Map([
      ['authorization', 'token'],
      ['traceparent', 'ours'],
      ['tracestate', 'a=1,b=2'],
      ['hasleader', 'true'],
      ['x-bin', '\xff\x00'],
    ]),
  });
});

test('converts a request to a call that carries its route and timeout', async () => {
  await start();
  handler.onMessage = (call, bytes) => {
    expect(PutRequest.decode(bytes).key).toEqual(encodeUtf8('a'));
    call.send(PutResponse.encode(PutResponse.create({})));
    call.end(Status.OK, '');
    call.end(Status.INTERNAL, 'twice');
  };
  const reply = await post('/v3beta/kv/put', '{"key":"YQ=="}', { 'Grpc-Timeout': '5S' });
  expect(reply).toEqual({ status: 200, body: '{}' });
  expect(handler.calls[0]?.headers).toMatchObject({
    method: '/etcdserverpb.KV/Put',
    timeoutMs: 5000,
    http: { method: 'POST', route: '/v3/kv/put' },
  });
  await until('the call ends', () => gateway.callCount === 0);
  expect(handler.events).toEqual(['message']);
});

test('returns 408 without opening a call if the body times out', async () => {
  await start({ bodyMs: 30 });
  const reply = await post('/v3/kv/put');
  const text = 'timed out after 30 ms while reading the request body';
  expect(reply).toEqual({ status: 408, body: failed(text, 1) });
  expect(handler.calls).toHaveLength(0);
});

test('limits concurrent requests', async () => {
  await start({ callsMax: 1 });
  const first = post('/v3/kv/put', '{}');
  await until('the call opens', () => handler.calls.length === 1);
  const second = await post('/v3/kv/put', '{}');
  expect(second).toEqual({ status: 429, body: failed('too many concurrent requests', 8) });
  handler.calls[0]?.end(Status.NOT_FOUND, 'gone "1"');
  expect((await first).status).toBe(404);
});

test('rejects an oversized message before it reaches the handler', async () => {
  await start({ messageBytesMax: 10 });
  const reply = await post('/v3/kv/put', `{"key":"${'AAAA'.repeat(5)}"}`);
  const text = 'grpc: received message larger than max (17 vs. 10)';
  expect(reply).toEqual({ status: 429, body: failed(text, 8) });
  expect(handler.calls).toHaveLength(0);
});

test('cancels the handler when the deadline expires', async () => {
  await start();
  const reply = await post('/v3/kv/put', '{}', { 'Grpc-Timeout': '20m' });
  expect(reply).toEqual({ status: 504, body: failed('context deadline exceeded', 4) });
  expect(handler.events).toEqual(['message', 'half closed', 'cancelled']);
});

test('streams one line per message, followed by the error', async () => {
  await start();
  handler.onMessage = (call) => {
    call.send(WatchResponse.encode(WatchResponse.create({ created: true })));
    call.end(Status.UNAVAILABLE, 'etcdserver: no leader');
  };
  const reply = await post('/v3/watch', '{}');
  expect(reply.status).toBe(200);
  expect(reply.body).toBe(
    '{"result":{"created":true}}\n{"error":{"grpc_code":14,"http_code":503,' +
      '"message":"etcdserver: no leader","http_status":"Service Unavailable"}}\n',
  );
});

test('delivers no messages while input is paused', async () => {
  await start();
  handler.onMessage = (call) => call.pauseInput();
  const reply = post('/v3/lease/keepalive', '{"ID":1}{"ID":2}');
  await until('the first message arrives', () => handler.events.length === 1);
  await new Promise(setImmediate);
  expect(handler.events).toEqual(['message']);
  const [call] = handler.calls;
  call?.resumeInput();
  call?.resumeInput();
  await until('all events arrive', () => handler.events.length === 3);
  expect(handler.events).toEqual(['message', 'message', 'half closed']);
  call?.end(Status.OK, '');
  expect(await reply).toEqual({ status: 200, body: '' });
});

const LINE = WatchResponse.encode(WatchResponse.create({ cancelReason: 'x'.repeat(100_000) }));

describe('the body of a stream', () => {
  const reasons = ['a', 'é'.repeat(100_000), 'b', 'c', 'd'];
  const lines = [
    ...reasons.map((reason) => `{"result":{"cancel_reason":"${reason}"}}\n`),
    errorLine(Status.UNAVAILABLE, 'stopped'),
  ];

  async function rawBody(version: string): Promise<string> {
    await start();
    handler.onMessage = (call) => {
      for (const cancelReason of reasons) {
        call.send(WatchResponse.encode(WatchResponse.create({ cancelReason })));
      }
      call.end(Status.UNAVAILABLE, 'stopped');
    };
    const socket = connect(port(), '127.0.0.1').setEncoding('utf8');
    const headers = 'Host: a\r\nConnection: close\r\nContent-Length: 2';
    socket.write(`POST /v3/watch HTTP/${version}\r\n${headers}\r\n\r\n{}`);
    const text = (await socket.toArray()).join('');
    return text.slice(text.indexOf('\r\n\r\n') + 4);
  }

  test('has one HTTP chunk per message, for large messages and in a burst', async () => {
    const chunks = lines.map((line) => `${Buffer.byteLength(line).toString(16)}\r\n${line}\r\n`);
    expect(await rawBody('1.1')).toBe(`${chunks.join('')}0\r\n\r\n`);
  });

  test('has no chunks in HTTP/1.0', async () => {
    expect(await rawBody('1.0')).toBe(lines.join(''));
  });
});

/** Opens a watch from a client that never reads, and returns its call. */
async function stalledWatch(): Promise<ServerCall> {
  const socket = connect(port(), '127.0.0.1');
  socket.on('error', () => undefined);
  socket.pause();
  socket.write('POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}');
  await until('the call opens', () => handler.calls.length === 1);
  return handler.calls[0] as ServerCall;
}

test('applies backpressure for a stalled client, then disconnects it', async () => {
  await start({ callCreditBytes: 300_000, stalledMs: 50 });
  const call = await stalledWatch();
  let sent = 0;
  while (call.send(LINE)) {
    sent++;
    // Until the kernel's buffers are full.
    await new Promise((done) => setImmediate(done));
    if (sent > 1_000) break;
  }
  expect(sent).toBeLessThan(1_000);
  await until('the call is cancelled', () => handler.events.includes('cancelled'));
  await until('the call is released', () => gateway.callCount === 0);
});

test('keeps the watch of a stalled client until the queues of all calls exceed their budget', async () => {
  const pausableMethods = ['/etcdserverpb.Watch/Watch'];
  await start({
    callCreditBytes: 300_000,
    stalledMs: 10,
    pausableMethods,
    pausedBytesMax: 2_000_000,
  });
  const mayPause = jest.spyOn(gateway, 'mayPause');
  const call = await stalledWatch();
  await until('three timeouts', () => {
    if (mayPause.mock.calls.length === 0) while (call.send(LINE));
    return mayPause.mock.calls.length >= 3;
  });
  expect(handler.events).not.toContain('cancelled');
  for (let i = 0; i < 200; i++) call.send(LINE);
  await until('the call is cancelled', () => handler.events.includes('cancelled'));
});

test('cancels a handler that ignores backpressure at the queue limit', async () => {
  await start({ callCreditBytes: 100_000, callQueueBytesMax: 1_000_000 });
  const call = await stalledWatch();
  for (let i = 0; i < 30; i++) call.send(LINE);
  expect(handler.events.at(-1)).toBe('cancelled');
});

test('notifies a blocked handler once half of its credit has drained', async () => {
  await start({ callCreditBytes: 100_000 });
  let all = 0;
  handler.onMessage = (call) => {
    while (all < 100 && call.send(LINE)) all++;
    all++;
  };
  const reply = post('/v3/watch', '{}');
  await until('the output drains', () => handler.events.includes('drained'));
  handler.calls[0]?.end(Status.OK, '');
  expect((await reply).body).toHaveLength(
    all * ('{"result":{"cancel_reason":""}}\n'.length + 100_000),
  );
});

test('cancels the handler when the client disconnects', async () => {
  await start();
  const socket = connect(port(), '127.0.0.1');
  socket.write('POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}');
  await until('the call opens', () => handler.calls.length === 1);
  socket.destroy();
  await until('the call is cancelled', () => handler.events.includes('cancelled'));
  expect(gateway.callCount).toBe(0);
});

test.each([
  ['known', {}],
  ['unknown', { 'transfer-encoding': 'chunked' }],
])('a body of %s length takes its memory during the login, and waits', async (_, headers) => {
  const admits = jest.fn((_received: number) => true);
  const account = {
    ...UNCOUNTED_REQUESTS.account(),
    ticket: () => ({ ...UNCOUNTED_TICKET, admits }),
  };
  await start({}, { isPlentiful: false, unreadBytesMax: 0, account: () => account });
  const body = JSON.stringify({ key: 'YQ==', value: 'A'.repeat(800_000) });
  const reply = post('/v3/kv/put', body, { ...headers, authorization: 'Basic YTpi' });
  const received = (): number => admits.mock.lastCall?.[0] ?? 0;
  await until(() => received() > SMALL_REQUEST_BYTES);
  await post('/v3/unknown', '');
  expect(received()).toBeLessThan(100_000);
  expect(handler.calls).toHaveLength(1);
  handler.onMessage = (call) => {
    call.send(PutResponse.encode(PutResponse.create()));
    call.end(Status.OK, '');
  };
  // An empty response reports that authentication is disabled.
  handler.onMessage(handler.calls[0] as ServerCall, new Uint8Array());
  expect(await reply).toMatchObject({ status: 200 });
  expect(handler.calls.map(({ headers }) => headers.method)).toEqual([
    '/etcdserverpb.Auth/AuthStatus',
    '/etcdserverpb.KV/Put',
  ]);
});

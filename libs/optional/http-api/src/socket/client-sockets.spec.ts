/** Tests the client WebSocket endpoint on a real port, with a fake member. */
import { request as httpRequest } from 'node:http';

import {
  type ClientCallEvents,
  EMPTY_METADATA,
  NO_PROBE,
  type Probe,
  Status,
} from '@conclave/base';
import { MuxClient } from '@conclave/call-mux';
import { FrameSocket } from '@conclave/peer-links';
import {
  decodeLinkFrames,
  encodeLinkFrames,
  KvService,
  type LinkFrame,
  RangeRequest,
  RangeResponse,
  SessionService,
  WatchService,
} from '@conclave/wire';
import { WebSocket } from 'ws';

import { ClientEndpoints } from '@conclave/client-endpoints';
import type { ClientEndpointsOptions } from '../../../../core/transport/client-endpoints/src/client-endpoints.js';
import { StubMember } from '../../../../core/transport/client-endpoints/src/testing/stub-member.js';
import { CLIENT_SOCKET_PATH } from './client-sockets.js';
import { socketEndpoint } from '../endpoints.js';

let member: StubMember;
let endpoints: ClientEndpoints;
let port: number;
let counts: Map<string, number>;
let logs: string[];
const sockets: WebSocket[] = [];

const probe: Probe = {
  ...NO_PROBE,
  count(name, by = 1, labels = {}) {
    const key = [name, ...Object.values(labels)].join(' ');
    counts.set(key, (counts.get(key) ?? 0) + by);
  },
  log: (_level, message, fields) => void logs.push(`${message} ${fields?.['reason'] ?? ''}`),
};

async function start(options: ClientEndpointsOptions = {}): Promise<void> {
  member = new StubMember();
  counts = new Map();
  logs = [];
  endpoints = new ClientEndpoints(
    options,
    {
      handler: member,
      view: member,
      probe,
      exposition: String,
    },
    [socketEndpoint],
  );
  port = (await endpoints.listen('http://127.0.0.1:0')).port;
}

afterEach(async () => {
  for (const ws of sockets.splice(0)) ws.terminate();
  await new Promise<void>((done) => endpoints.shutdown(0, done));
});

function dial(headers: Record<string, string> = {}): WebSocket {
  const ws = new WebSocket(`ws://127.0.0.1:${port}${CLIENT_SOCKET_PATH}`, { headers });
  ws.on('error', () => undefined);
  sockets.push(ws);
  return ws;
}

const opened = (ws: WebSocket): Promise<unknown> => new Promise((done) => ws.once('open', done));
const HELLO: LinkFrame = { type: 'client-hello', frames: 9, name: 'test' };

/** Returns the status and body of a rejected upgrade. */
function rejectedUpgrade(headers: Record<string, string>): Promise<[number, string]> {
  return new Promise((resolve) => {
    dial(headers).on('unexpected-response', (_request, response) => {
      let text = '';
      response.on('data', (chunk) => (text += String(chunk)));
      response.on('end', () => resolve([response.statusCode ?? 0, text]));
    });
  });
}

async function connect(): Promise<MuxClient> {
  const ws = dial();
  await opened(ws);
  const clock = { monotonicMs: () => performance.now(), wallMs: () => 0 };
  const times = { pingMs: 1_000, livenessMs: 10_000, closeMs: 100 };
  return new Promise((resolve) => {
    const socket = new FrameSocket(
      ws,
      { clock, ...times },
      {
        message(bytes) {
          const [welcome] = decodeLinkFrames(bytes);
          if (welcome?.type !== 'welcome')
            throw new Error(`expected a welcome frame, got ${welcome?.type}`);
          expect(welcome).toEqual({
            type: 'welcome',
            frames: 2,
            callsMax: 16_384,
            version: '3.6.9',
          });
          const options = {
            callBufferedBytesMax: 1e6,
            callBatchBytes: 1e5,
            callCreditBytes: 262_144,
            requestBytesMax: 1e6,
            responseBytesMax: 1e6,
            callsMax: 1e5,
            linkBytesMax: 1e9,
          };
          const scheduler = { yieldTo: (task: () => void) => void setImmediate(task) };
          const owner = { members() {}, closed() {} };
          const opener = new MuxClient(socket, options, owner, { scheduler, deadlines: null });
          socket.setEvents(opener);
          opener.welcomed(welcome);
          resolve(opener);
        },
        drained() {},
        closed() {},
      },
    );
    socket.send(encodeLinkFrames([HELLO]));
  });
}

interface Ended {
  readonly messages: Uint8Array[];
  readonly status: number;
  readonly text: string;
}

function unaryCall(
  opener: MuxClient,
  method: string,
  message: Uint8Array,
  metadata = EMPTY_METADATA,
): Promise<Ended> {
  return new Promise((resolve) => {
    const messages: Uint8Array[] = [];
    const events: ClientCallEvents = {
      message: (bytes) => void messages.push(bytes),
      ended: (status, text) => resolve({ messages, status, text }),
      drained() {},
    };
    const call = opener.open(method, metadata, 30_000, events);
    call.send(message);
    call.halfClose();
  });
}

const RANGE = RangeRequest.encode(RangeRequest.create({ key: Uint8Array.of(97) }));

test('serves and counts a call like gRPC, and blocks internal metadata and services', async () => {
  await start();
  const opener = await connect();
  const metadata = new Map([
    ['token', 't.1'],
    ['conclave-session', 'x'],
    ['conclave-common-name', 'root'],
  ]);
  const { messages, status } = await unaryCall(opener, KvService.range.path, RANGE, metadata);
  expect(status).toBe(Status.OK);
  expect(RangeResponse.decode(messages[0] as Uint8Array).count).toBe(7);
  expect(member.requestHeaders.at(-1)?.metadata).toEqual(new Map([['token', 't.1']]));
  expect(member.requestHeaders.at(-1)?.peer.address).toMatch(/^127\.0\.0\.1:\d+$/);
  expect(counts.get('grpc_server_handled_total Range etcdserverpb.KV unary OK')).toBe(1);
  const session = await unaryCall(opener, SessionService.open.path, new Uint8Array(0));
  expect(session).toMatchObject({
    status: Status.UNIMPLEMENTED,
    text: 'unknown service conclave.Session',
  });
});

test('cancels a stream when its client disconnects', async () => {
  await start();
  const opener = await connect();
  const events = { message() {}, ended() {}, drained() {} };
  opener.open(WatchService.watch.path, EMPTY_METADATA, null, events).send(Uint8Array.of());
  await unaryCall(opener, KvService.range.path, RANGE);
  expect([endpoints.callCount, endpoints.connectionCount]).toEqual([1, 1]);
  sockets[0]?.terminate();
  while (member.cancelled === 0) await new Promise((done) => setImmediate(done));
  expect([endpoints.callCount, endpoints.connectionCount]).toEqual([0, 0]);
});

test('accepts another origin only if --cors lists it', async () => {
  await start({ cors: ['https://console.example'] });
  expect(await rejectedUpgrade({ origin: 'https://evil.example' })).toEqual([
    403,
    'Origin "https://evil.example" is not allowed to connect; list it explicitly in --cors (* is not sufficient).\n',
  ]);
  expect(await rejectedUpgrade({ origin: 'null' })).toMatchObject([403, expect.any(String)]);
  await opened(dial({ origin: 'https://console.example' }));
  await opened(dial({ origin: `http://127.0.0.1:${port}` }));
});

test('rejects other origins with the default --cors of *', async () => {
  await start();
  expect(await rejectedUpgrade({ origin: 'https://any.example' })).toMatchObject([
    403,
    expect.any(String),
  ]);
  await opened(dial({ origin: `http://127.0.0.1:${port}` }));
  await opened(dial());
});

test('rejects a host that is not in the whitelist', async () => {
  await start({ hostWhitelist: ['db.example'] });
  const [status, text] = await rejectedUpgrade({ host: 'rebound.example' });
  expect(status).toBe(421);
  expect(text).toContain('--host-whitelist "rebound.example"');
  await opened(dial({ host: 'db.example:2379' }));
});

test('rejects a handshake that is not a client hello', async () => {
  await start();
  const ids = { clusterId: 0n, from: 0n, to: 0n, incarnation: 0n, session: 0n };
  const gateway: LinkFrame = {
    type: 'hello',
    role: 'gateway',
    ...ids,
    feature: 1,
    name: 'g',
    peerURLs: [],
  };
  const ws = dial();
  await opened(ws);
  const reply = new Promise<Buffer>((done) => ws.once('message', done));
  ws.send(encodeLinkFrames([gateway]));
  expect(decodeLinkFrames(new Uint8Array(await reply))).toEqual([
    {
      type: 'refusal',
      code: 'bad-hello',
      text: 'expected a client handshake, got a hello frame',
    },
  ]);
  await new Promise((done) => ws.once('close', done));
  expect(logs).toContain('rejected connection expected a client handshake, got a hello frame');
});

test.each([
  ['a text message', 'hello'],
  ['an unknown frame type', Uint8Array.of(1, 99)],
  ['an oversized batch', new Uint8Array(600 * 1024)],
])('%s closes only that connection', async (_name, sent) => {
  await start();
  const ws = dial();
  await opened(ws);
  ws.send(encodeLinkFrames([HELLO]));
  await new Promise((done) => ws.once('message', done));
  const closed = new Promise((done) => ws.once('close', done));
  ws.send(sent);
  await closed;
  expect((await unaryCall(await connect(), KvService.range.path, RANGE)).status).toBe(Status.OK);
  expect(logs).toHaveLength(1);
});

test('returns 426 for a request that is not an upgrade', async () => {
  await start();
  const status = await new Promise((resolve) => {
    const path = CLIENT_SOCKET_PATH;
    httpRequest({ host: '127.0.0.1', port, path, agent: false }, (response) => {
      response.resume();
      resolve([response.statusCode, response.headers.upgrade]);
    }).end();
  });
  expect(status).toEqual([426, 'websocket']);
});

test('shutdown aborts calls that outlast the grace period', async () => {
  await start();
  const opener = await connect();
  member.isStuck = true;
  const stuck = unaryCall(opener, KvService.range.path, RANGE);
  while (member.requestHeaders.length === 0) await new Promise((done) => setImmediate(done));
  await new Promise<void>((done) => endpoints.shutdown(50, done));
  expect(await stuck).toMatchObject({
    status: Status.UNAVAILABLE,
    text: 'etcdserver: server stopped',
  });
  expect(member.cancelled).toBe(1);
});

/**
 * Tests WebSocket calls on real ports, against an in-memory member and against misbehaving servers.
 */
import { type Server, createServer } from 'node:http';
import * as net from 'node:net';
import { EMPTY_METADATA, type EndOrigin, NO_PROBE, type ServerCall, Status } from '@conclave/base';
import { ClientEndpoints } from '@conclave/client-endpoints';
import { socketEndpoint } from '@conclave/http-api';
import { freePorts } from '@conclave/testkit/ports';
import { KvService, WatchService } from '@conclave/wire';
import { WebSocketServer } from 'ws';
import { Client, prefix } from '../index.js';
import { MemoryMember } from '../testing/memory-member.js';
import { openWebSocket } from './platform.js';
import { SocketChannel, socketUrl } from './socket-channel.js';
import type { WebSocketLike } from './web-socket.js';

const VIEW = {
  clusterId: () => '7',
  versions: () => ({ server: '3.6.9', cluster: null, storage: null }),
  alarms: () => [],
  hasLeader: () => true,
  isLearner: () => false,
};

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  jest.restoreAllMocks();
  for (const clean of cleanups.splice(0).reverse()) await clean();
});

async function createEndpoints(
  handler: MemoryMember['member']['api'] | FloodHandler,
): Promise<ClientEndpoints> {
  const endpoints = new ClientEndpoints(
    {},
    { handler, view: VIEW, probe: NO_PROBE, exposition: String },
    [socketEndpoint],
  );
  cleanups.push(() => new Promise<void>((done) => endpoints.shutdown(0, done)));
  return endpoints;
}

async function urlOf(endpoints: ClientEndpoints): Promise<string> {
  return `ws://127.0.0.1:${(await endpoints.listen('http://127.0.0.1:0')).port}`;
}

function channelTo(url: string, connectTimeoutMs = 20_000): SocketChannel {
  const channel = new SocketChannel(url, openWebSocket(undefined), connectTimeoutMs);
  cleanups.push(() => channel.close());
  return channel;
}

/**
 * Sends as many responses as the first request byte specifies, with backpressure. Never responds to
 * Watch.
 */
class FloodHandler {
  sent = 0;
  calls = 0;

  open(call: ServerCall): ReturnType<MemoryMember['member']['api']['open']> {
    this.calls++;
    let left = 0;
    const sendResponses = (): void => {
      while (left > 0) {
        left--;
        this.sent++;
        if (!call.send(new Uint8Array(50_000).fill(left))) return;
      }
      call.end(Status.OK, '');
    };
    return {
      message: (bytes) => {
        if (call.headers.method === WatchService.watch.path) return;
        left = bytes[0] ?? 0;
        sendResponses();
      },
      halfClosed() {},
      cancelled() {},
      drained: sendResponses,
    };
  }
}

interface CallResult {
  readonly status: number;
  readonly text: string;
  readonly origin: EndOrigin;
}

function callOnce(
  channel: SocketChannel,
  method: string,
  timeoutMs: number | null = 20_000,
): Promise<CallResult> {
  return new Promise((resolve) => {
    const call = channel.open(method, EMPTY_METADATA, timeoutMs, {
      message() {},
      ended: (status, text, origin = 'handler') => resolve({ status, text, origin }),
      drained() {},
    });
    call.send(Uint8Array.of(1));
    call.halfClose();
  });
}

const RANGE = KvService.range.path;

async function listen(server: Server | net.Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => new Promise((resolve) => server.close(resolve)));
  return `ws://127.0.0.1:${(server.address() as net.AddressInfo).port}`;
}

test('serves client requests over WebSocket', async () => {
  const member = await MemoryMember.start();
  cleanups.push(() => member.stop());
  const client = new Client(await urlOf(await createEndpoints(member.member.api)));
  cleanups.push(() => client.close());
  const large = 'x'.repeat(300_000);
  await Promise.all([
    client.kv.put('a/1', large),
    ...Array.from({ length: 500 }, (_, i) => client.kv.put(`b/${i}`, `${i}`)),
  ]);
  expect((await client.kv.get('a/1'))?.text()).toBe(large);
  expect(await client.kv.count(prefix('b/'))).toBe(500);
  await expect(client.kv.put('', '1')).rejects.toMatchObject({
    message: 'etcdserver: key is not provided',
  });
});

test('reports a refused connection as unsent, with the address', async () => {
  const url = `ws://127.0.0.1:${(await freePorts(1))[0]}`;
  expect(await callOnce(channelTo(url), RANGE)).toEqual({
    status: Status.UNAVAILABLE,
    text: `dial ${url}: connect ECONNREFUSED ${url.slice(5)}`,
    origin: 'unsent',
  });
});

test('explains a 404 response to the upgrade request', async () => {
  const url = await listen(createServer((_request, response) => response.writeHead(404).end()));
  expect(await callOnce(channelTo(url), RANGE)).toMatchObject({
    text: `dial ${url}: the server has no WebSocket API at this path; for etcd, use http:// or https://`,
    origin: 'unsent',
  });
});

test('suggests checking the client certificate after a reset during the handshake', async () => {
  const url = await listen(
    net.createServer((socket) => socket.once('data', () => socket.resetAndDestroy())),
  );
  const { text, origin } = await callOnce(channelTo(url), RANGE);
  expect(text).toMatch(/closed the connection during the handshake.* certificate/);
  expect(origin).toBe('unsent');
});

test('includes a TLS error or the HTTP response body in the error', async () => {
  const endpoints = await createEndpoints(new FloodHandler());
  const url = await urlOf(endpoints);
  const tls = await callOnce(channelTo(url.replace('ws:', 'wss:')), RANGE);
  expect(tls.origin).toBe('unsent');
  expect(tls.text).toMatch(/^dial wss:\/\/127\.0\.0\.1:\d+: .*SSL/);
  const busy = await listen(
    createServer((_request, response) => response.writeHead(403).end('not from here\n')),
  );
  expect((await callOnce(channelTo(busy), RANGE)).text).toBe(`dial ${busy}: not from here`);
});

test('suggests likely causes if a browser reports none', async () => {
  const open = (): WebSocketLike => {
    const ws = { close() {}, send() {} } as unknown as WebSocketLike;
    setImmediate(() => ws.onclose?.({ code: 1006, reason: '' }));
    return ws;
  };
  const channel = new SocketChannel('ws://member', open, 1_000);
  cleanups.push(() => channel.close());
  expect((await callOnce(channel, RANGE)).text).toBe(
    "dial ws://member: closed, code 1006; check that the server is running and that its --cors flag allows this page's origin",
  );
});

test('times out if the server never completes the handshake', async () => {
  const sockets = new Set<net.Socket>();
  const url = await listen(net.createServer((socket) => void sockets.add(socket)));
  cleanups.push(() => sockets.forEach((socket) => socket.destroy()));
  expect(await callOnce(channelTo(url, 50), RANGE)).toMatchObject({
    text: `dial ${url}: connection timed out`,
    origin: 'unsent',
  });
});

test('ends calls as lost if the connection breaks, and reconnects for the next call', async () => {
  const flood = new FloodHandler();
  const to = new URL(await urlOf(await createEndpoints(flood)));
  const sockets: net.Socket[] = [];
  const proxy = net.createServer((socket) => {
    const on = net.connect(Number(to.port), '127.0.0.1');
    sockets.push(socket, on);
    for (const one of [socket, on]) one.on('error', () => undefined);
    socket.pipe(on).pipe(socket);
  });
  const url = await listen(proxy);
  const channel = channelTo(url);
  const pending = callOnce(channel, WatchService.watch.path, null);
  expect((await callOnce(channel, RANGE)).status).toBe(Status.OK);
  for (const socket of sockets) socket.destroy();
  expect(await pending).toMatchObject({ status: Status.UNAVAILABLE, origin: 'lost' });
  expect((await callOnce(channel, RANGE)).status).toBe(Status.OK);
  channel.close();
  expect(await callOnce(channel, RANGE)).toMatchObject({
    text: 'the channel is closed',
    origin: 'unsent',
  });
});

test('reports a call as unsent after the server has shut down', async () => {
  const url = await urlOf(await createEndpoints(new FloodHandler()));
  const channel = channelTo(url);
  expect((await callOnce(channel, RANGE)).status).toBe(Status.OK);
  const endpoints = cleanups.shift() as () => Promise<void>;
  await endpoints();
  expect(await callOnce(channel, RANGE)).toMatchObject({
    status: Status.UNAVAILABLE,
    origin: 'unsent',
  });
});

test('close() also ends calls on a draining connection', async () => {
  const flood = new FloodHandler();
  const endpoints = new ClientEndpoints(
    {},
    { handler: flood, view: VIEW, probe: NO_PROBE, exposition: String },
    [socketEndpoint],
  );
  const channel = channelTo(await urlOf(endpoints));
  const pending = callOnce(channel, WatchService.watch.path, null);
  expect((await callOnce(channel, RANGE)).status).toBe(Status.OK);
  const left = new Promise<void>((done) => endpoints.shutdown(600_000, done));
  // Wait until the first connection is draining and a new one is refused.
  while ((await callOnce(channel, RANGE)).origin !== 'unsent');
  channel.close();
  expect(await pending).toMatchObject({ text: expect.stringContaining('channel is closed') });
  await left;
});

test('applies backpressure for a slow consumer without losing responses', async () => {
  // The window grows if credit takes several milliseconds to be used, as on a busy machine.
  jest.spyOn(performance, 'now').mockReturnValue(0);
  const flood = new FloodHandler();
  const channel = channelTo(await urlOf(await createEndpoints(flood)));
  let read = 0;
  let others = 0;
  /** Gives the server time to send more, if flow control allowed it. */
  const roundTrips = async (): Promise<void> => {
    for (; others < 30; others++) await callOnce(channel, RANGE);
  };
  const ended = new Promise<number>((resolve) => {
    const call = channel.open(KvService.rangeStream.path, EMPTY_METADATA, null, {
      message: () => {
        read++;
        call.pauseInput();
        if (read === 5) void roundTrips().then(() => call.resumeInput());
        else setImmediate(() => call.resumeInput());
        // The 256 KiB flow-control window keeps the server far below all 200 responses.
        expect(flood.sent - others - read).toBeLessThan(20);
      },
      ended: resolve,
      drained() {},
    });
    call.send(Uint8Array.of(200));
    call.halfClose();
  });
  expect(await ended).toBe(Status.OK);
  expect(read).toBe(200);
});

test('ends a call at its deadline', async () => {
  const channel = channelTo(await urlOf(await createEndpoints(new FloodHandler())));
  expect(await callOnce(channel, WatchService.watch.path, 50)).toMatchObject({
    status: Status.DEADLINE_EXCEEDED,
    text: 'context deadline exceeded',
  });
});

test('rejects a server that sends text frames', async () => {
  const http = createServer();
  const server = new WebSocketServer({ server: http });
  server.on('connection', (ws) => ws.on('message', () => ws.send('hi')));
  const url = await listen(http);
  cleanups.push(() => server.clients.forEach((ws) => ws.terminate()));
  expect(await callOnce(channelTo(url), RANGE)).toMatchObject({
    text: `dial ${url}: received a text frame, expected binary`,
    origin: 'unsent',
  });
});

test('adds the default path to a URL without one', () => {
  expect(socketUrl('https://a:2379')).toBe('wss://a:2379/conclave/calls');
  expect(socketUrl('ws://a/store')).toBe('ws://a/store');
});

test('accepts an endpoint with an explicit path', async () => {
  const member = await MemoryMember.start();
  cleanups.push(() => member.stop());
  const client = new Client(
    `${await urlOf(await createEndpoints(member.member.api))}/conclave/calls`,
  );
  cleanups.push(() => client.close());
  expect((await client.kv.put('a', '1')).revision).toBe(2);
});

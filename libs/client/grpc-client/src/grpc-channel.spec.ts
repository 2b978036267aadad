import { EventEmitter } from 'node:events';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import * as net from 'node:net';

import { decodeUtf8, encodeUtf8, Status } from '@conclave/base';
import { freePorts } from '@conclave/testkit/ports';

import { type Rig, startRig } from '../../../core/transport/grpc/src/testing/echo.js';
import { GrpcCallError } from './grpc-stream.js';
import { GrpcChannel } from './grpc-channel.js';

/** The timer functions that sockets need, which must not be faked. */
const REAL = [
  ...(['setTimeout', 'clearTimeout', 'setImmediate', 'clearImmediate', 'nextTick'] as const),
  ...(['queueMicrotask', 'performance', 'hrtime', 'Date'] as const),
];

describe('GrpcChannel', () => {
  let rig: Rig;
  let channel: GrpcChannel;

  beforeEach(async () => {
    rig = await startRig();
    channel = new GrpcChannel(`127.0.0.1:${rig.port}`, { connectTimeoutMs: 2000 });
  });

  afterEach(async () => {
    channel.close();
    await rig.close();
  });

  test('returns the responses of concurrent unary calls', async () => {
    const responses = await Promise.all(
      ['one', 'two', 'three'].map((text) => channel.unary('/test.Echo/Unary', encodeUtf8(text))),
    );
    expect(responses.map((bytes) => decodeUtf8(bytes))).toEqual(['one', 'two', 'three']);
  });

  test('does not add a socket listener for each call', async () => {
    await channel.unary('/test.Echo/Unary', encodeUtf8('first'));
    const once = jest.spyOn(EventEmitter.prototype, 'once');
    for (let i = 0; i < 3; i++) await channel.unary('/test.Echo/Unary', encodeUtf8('x'));
    const waiting = once.mock.calls.filter(([name]) => name === 'connect');
    once.mockRestore();
    expect(waiting).toEqual([]);
  });

  test('preserves the status code and decodes the message', async () => {
    const failure = channel.unary('/test.Echo/Fail', encodeUtf8('50% of Zürich'));
    await expect(failure).rejects.toMatchObject({
      code: Status.FAILED_PRECONDITION,
      message: '50% of Zürich',
      origin: 'handler',
    });
  });

  test('sends text and binary metadata', async () => {
    const metadata = new Map([
      ['token', 'abc'],
      ['raw-bin', '\u0000\u00ff'],
    ]);
    await channel.unary('/test.Echo/Unary', encodeUtf8('x'), { metadata });
    const seen = rig.calls[0]?.call.headers.metadata;
    expect(seen?.get('token')).toBe('abc');
    expect(seen?.get('raw-bin')).toBe('\u0000\u00ff');
  });

  test('ends a call at its deadline', async () => {
    const failure = channel.unary('/test.Echo/Hang', encodeUtf8('x'), { timeoutMs: 50 });
    await expect(failure).rejects.toMatchObject({ code: Status.DEADLINE_EXCEEDED });
  });

  test('streams in both directions and ends with OK', async () => {
    const stream = channel.stream('/test.Echo/Bidi');
    await stream.send(encodeUtf8('a'));
    await stream.send(encodeUtf8('b'));
    stream.end();
    const read: string[] = [];
    for await (const bytes of stream) read.push(decodeUtf8(bytes));
    expect(read).toEqual(['a', 'b']);
  });

  test('a slow reader applies backpressure and loses no messages', async () => {
    const stream = channel.stream('/test.Echo/Pour');
    await stream.send(encodeUtf8('200'));
    stream.end();
    let bytes = 0;
    for await (const message of stream) {
      bytes += message.length;
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(bytes).toBe(200 * 64 * 1024);
    expect(rig.calls[0]?.drains).toBeGreaterThan(0);
  });

  test('reports a refused connection as unsent, with the address', async () => {
    const [port] = await freePorts(1);
    const dead = new GrpcChannel(`http://127.0.0.1:${port}`);
    const failure = await dead.unary('/test.Echo/Unary', encodeUtf8('x')).catch((error) => error);
    dead.close();
    expect(failure).toBeInstanceOf(GrpcCallError);
    expect(failure).toMatchObject({ code: Status.UNAVAILABLE, origin: 'unsent' });
    expect(failure.message).toBe(
      `dial http://127.0.0.1:${port}: connect ECONNREFUSED 127.0.0.1:${port}`,
    );
  });

  test('suggests http:// if an https:// port is plaintext', async () => {
    const server = http.createServer().listen(0, '127.0.0.1');
    await new Promise((resolve) => server.once('listening', resolve));
    const url = `https://127.0.0.1:${(server.address() as net.AddressInfo).port}`;
    const secure = new GrpcChannel(url);
    const failure = await secure.unary('/test.Echo/Unary', encodeUtf8('x')).catch((error) => error);
    secure.close();
    await new Promise((resolve) => server.close(resolve));
    expect(failure.message).toBe(`dial ${url}: the server does not use TLS; try http://`);
  });

  test('ends calls as lost when the connection breaks, and reconnects for the next call', async () => {
    const sockets: net.Socket[] = [];
    const proxy = net.createServer((socket) => {
      const on = net.connect(rig.port, '127.0.0.1');
      sockets.push(socket, on);
      for (const one of [socket, on]) one.on('error', () => {});
      socket.pipe(on).pipe(socket);
    });
    await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
    const port = (proxy.address() as net.AddressInfo).port;
    const through = new GrpcChannel(`http://127.0.0.1:${port}`);
    await through.unary('/test.Echo/Unary', encodeUtf8('x'));
    const hanging = through.unary('/test.Echo/Hang', encodeUtf8('x')).catch((error) => error);
    await through.unary('/test.Echo/Unary', encodeUtf8('x'));
    for (const socket of sockets) socket.destroy();
    expect(await hanging).toMatchObject({ code: Status.UNAVAILABLE, origin: 'lost' });
    expect(decodeUtf8(await through.unary('/test.Echo/Unary', encodeUtf8('y')))).toBe('y');
    through.close();
    for (const socket of sockets) socket.destroy();
    await new Promise((resolve) => proxy.close(resolve));
  });

  test('a connection timeout ends the calls and closes the socket', async () => {
    jest.useFakeTimers({ doNotFake: REAL.filter((name) => name !== 'setTimeout') });
    const late = channel.unary('/test.Echo/Unary', encodeUtf8('x')).catch((error) => error);
    jest.advanceTimersByTime(2000);
    jest.useRealTimers();
    expect(await late).toMatchObject({
      code: Status.UNAVAILABLE,
      message: `dial http://127.0.0.1:${rig.port}: connection timed out`,
      origin: 'unsent',
    });
    // The abandoned socket would have connected by the time this response arrives.
    expect(decodeUtf8(await channel.unary('/test.Echo/Unary', encodeUtf8('y')))).toBe('y');
    expect(rig.grpc.connectionCount).toBe(1);
  });

  test('accepts timeouts that exceed the range of a timer', async () => {
    const ages = 2 ** 40;
    const patient = new GrpcChannel(`127.0.0.1:${rig.port}`, { connectTimeoutMs: ages });
    const response = await patient.unary('/test.Echo/Unary', encodeUtf8('x'), { timeoutMs: ages });
    expect(decodeUtf8(response)).toBe('x');
    patient.close();
  });

  test('maps the HTTP status of a response that is not gRPC', async () => {
    const server = http2.createServer((_request, response) => {
      response.writeHead(503);
      response.end('busy');
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const port = (server.address() as net.AddressInfo).port;
    const odd = new GrpcChannel(`http://127.0.0.1:${port}`);
    const failure = odd.unary('/a.B/C', encodeUtf8('x'));
    await expect(failure).rejects.toMatchObject({
      code: Status.UNAVAILABLE,
      message: 'unexpected HTTP status code received from server: 503',
    });
    odd.close();
    await new Promise((resolve) => server.close(resolve));
  });
});

test('pings at most every 10 s, and only while a call is open', async () => {
  jest.useFakeTimers({ doNotFake: REAL });
  let pings = 0;
  let pinged = (): void => {};
  const server = http2.createServer();
  server.on('session', (session) => {
    session.on('ping', () => {
      pings++;
      pinged();
    });
  });
  server.on('stream', (stream, headers) => {
    stream.respond({ ':status': 200, 'content-type': 'application/grpc', 'grpc-status': '0' });
    if (headers[':path'] !== '/a.B/Hang') stream.end();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const port = (server.address() as net.AddressInfo).port;
  const channel = new GrpcChannel(`127.0.0.1:${port}`, { pingIntervalMs: 2_000 });
  try {
    const once = (): Promise<void> => channel.unary('/a.B/C', encodeUtf8('x')).then(ignore, ignore);
    await once();
    jest.advanceTimersByTime(60_000);
    // A ping would have arrived before this response.
    await once();
    expect(pings).toBe(0);
    const hanging = channel.stream('/a.B/Hang');
    await hanging.send(encodeUtf8('x'));
    const first = new Promise<void>((resolve) => (pinged = resolve));
    jest.advanceTimersByTime(10_000);
    await first;
    jest.advanceTimersByTime(9_000);
    await once();
    expect(pings).toBe(1);
    hanging.cancel();
  } finally {
    channel.close();
    jest.useRealTimers();
    await new Promise((resolve) => server.close(resolve));
  }
});

function ignore(): void {}

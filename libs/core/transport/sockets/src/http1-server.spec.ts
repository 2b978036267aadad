import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { NO_PROBE } from '@conclave/base';
import type { InputTask } from '@conclave/overload';
import { Http1Server } from './http1-server.js';
import { createInputScheduler } from './system-input.js';

test.each([
  ['POST', '/api/renew/a', 0, ['handled']],
  ['PUT', '/api/keys/a', 16_384, ['queued', 'handled']],
  ['PUT', '/api/keys/a', 16_385, ['handled']],
])(
  '%s %s with %d bytes is reported to the overload control as %j',
  async (method, path, bytes, expected) => {
    const events: string[] = [];
    const input = createInputScheduler(NO_PROBE);
    jest.spyOn(input, 'submit').mockImplementation((_address, _kind, task) => {
      events.push('queued');
      task.run();
      return false;
    });
    const http = new Http1Server({
      input,
      handler(_request, response) {
        events.push('handled');
        response.end();
      },
    });
    const server = createServer((socket) => http.accept(socket)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, {
      method,
      body: new Uint8Array(bytes),
    });
    await new Promise<void>((resolve) => http.shutdown(0, resolve));
    server.close();
    expect(events).toEqual(expected);
  },
);

test.each([
  [10, 'later', ['turn', 'handled']],
  [20_000, 'at once', ['handled', 'turn']],
  [200_000, 'later', ['handled', 'turn']],
])('a queued request whose chunked %d bytes arrive %s: %j', async (bytes, when, expected) => {
  const events: string[] = [];
  const input = createInputScheduler(NO_PROBE);
  const queued = new Promise<InputTask>((resolve) => {
    jest.spyOn(input, 'submit').mockImplementation((_address, _kind, task) => {
      resolve(task);
      return true;
    });
  });
  const http = new Http1Server({
    input,
    handler(request, response) {
      events.push('handled');
      request.resume().on('end', () => response.end());
    },
  });
  const server = createServer((socket) => http.accept(socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const response = once(client, 'data');
  const body = `${bytes.toString(16)}\r\n${'v'.repeat(bytes)}\r\n0\r\n\r\n`;
  const [first, rest] = when === 'later' ? ['', body] : [body, ''];
  client.write(`PUT / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n${first}`);
  const task = await queued;
  await new Promise(setImmediate);
  client.write(rest);
  if (bytes > 10) await response;
  events.push('turn');
  expect(task.hasLeft()).toBe(false);
  task.run();
  await response;
  client.destroy();
  await new Promise<void>((resolve) => http.shutdown(0, resolve));
  server.close();
  expect(events).toEqual(expected);
});

test('a socket that is paused right after it was resumed is not read', async () => {
  let isReading: unknown;
  const http = new Http1Server({
    handler({ socket }, response) {
      socket.pause().resume().pause();
      setImmediate(() => {
        isReading = (socket as unknown as { _handle: { reading: boolean } })['_handle'].reading;
        response.end();
      });
    },
  });
  const server = createServer((socket) => http.accept(socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  client.write('PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n');
  await once(client, 'data');
  client.destroy();
  await new Promise<void>((resolve) => http.shutdown(0, resolve));
  server.close();
  expect(isReading).toBe(false);
});

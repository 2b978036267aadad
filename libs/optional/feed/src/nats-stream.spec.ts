import { once } from 'node:events';
import { type AddressInfo, type Socket, createServer } from 'node:net';
import { NatsStream } from './nats-stream.js';
import type { FeedOptions } from './options.js';

test('reports why NATS rejects an attempt to reconnect', async () => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    const isFirst = sockets.push(socket) === 1;
    socket.on('error', () => undefined);
    socket.write('INFO {"version":"2.15.0","headers":true,"max_payload":1024}\r\n');
    socket.on('data', (data) => {
      if (!String(data).includes('PING')) return;
      if (isFirst) socket.write('PONG\r\n');
      else socket.end("-ERR 'Authorization Violation'\r\n");
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const servers = [`nats://127.0.0.1:${(server.address() as AddressInfo).port}`];
  const options = { servers, stream: 'S', credsFile: '', tokenFile: '', caFile: '', certFile: '' };
  const rejection = once(server, 'rejected');
  const stream = await NatsStream.open(options as unknown as FeedOptions, 'm1', 1_000, {
    connected: () => undefined,
    disconnected: () => undefined,
    rejected: (text) => server.emit('rejected', text),
    closed: () => undefined,
  });
  sockets[0]?.destroy();
  const [text] = await rejection;
  await stream.close();
  for (const socket of sockets) socket.destroy();
  server.close();
  expect(text).toContain('Authorization Violation');
});

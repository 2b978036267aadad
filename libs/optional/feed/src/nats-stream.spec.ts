import { once } from 'node:events';
import { type AddressInfo, type Socket, createServer } from 'node:net';
import { NatsStream } from './nats-stream.js';
import type { FeedOptions } from './options.js';

test.each([
  ['credentials', false, /Authorization Violation/],
  ['TLS', true, /TLS|SSL/],
])('reports an attempt to reconnect that fails because of %s', async (_name, needsTls, error) => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    const isFirst = sockets.push(socket) === 1;
    socket.on('error', () => undefined);
    const isTls = needsTls && !isFirst;
    socket.write(`INFO {"version":"2.15.0","max_payload":1024,"tls_required":${isTls}}\r\n`);
    socket.on('data', (data) => {
      if (isTls) return void socket.end('not a handshake');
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
  expect(text).toMatch(error);
});

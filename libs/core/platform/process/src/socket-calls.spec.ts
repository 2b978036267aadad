import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, type Socket, createServer } from 'node:net';
import { PortListener } from '@conclave/sockets';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { loadSocketCalls } from './socket-calls.js';

const CONNECT = `for (let i = 0; i < 48; i++) {
  const socket = require('node:net').connect(process.argv[1], '127.0.0.1');
  socket.write('PRI * HTTP/2.0\\r\\n\\r\\nSM\\r\\n\\r\\n', () => socket.unref());
}`;

/** Returns the seconds until the keepalive timers of the port's connections fire. */
function keepaliveTimers(port: number): number[] {
  const local = `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const rows = readFileSync('/proc/net/tcp', 'latin1')
    .split('\n')
    .map((row) => row.trim().split(/\s+/));
  const timers = rows.filter((row) => row[1] === local && row[5]?.startsWith('02:'));
  return timers.map((row) => parseInt(row[5]?.slice(3) ?? '', 16) / 100);
}

linuxOnly(test)(
  'a listener accepts many connections per iteration with TCP keepalive, and releases its port',
  async () => {
    const sockets: Socket[] = [];
    const timers: number[] = [];
    const http2 = (socket: Socket): void => {
      if (sockets.push(socket) === 1) timers.push(...keepaliveTimers(port));
    };
    const protocols = { http1: null, http2 };
    const listener = new PortListener({ protocols, socketCalls: loadSocketCalls() });
    const { url, port } = await listener.listen('http://127.0.0.1:0');
    execFileSync(process.execPath, ['-e', CONNECT, String(port)]);
    let iterations = 0;
    for (; sockets.length < 48; iterations++) await new Promise(setImmediate);
    listener.close();
    for (const socket of sockets) socket.destroy();
    expect(iterations).toBeLessThan(10);
    expect(timers.length).toBeGreaterThan(0);
    expect(Math.max(...timers)).toBeLessThanOrEqual(30);
    expect(await listener.listen(url).finally(() => listener.close())).toEqual({ url, port });
  },
);

linuxOnly(test)('waiting connections are discarded until none is left', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  execFileSync(process.execPath, ['-e', CONNECT, String((server.address() as AddressInfo).port)]);
  const { fd } = (server as unknown as { _handle: { fd: number } })._handle;
  const calls = loadSocketCalls();
  const results = Array.from({ length: 50 }, () => calls?.discardConnection(fd));
  server.close();
  expect(results.indexOf(false)).toBe(48);
});

/** Imitates versions of Node.js that report the end of a handshake differently. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { type TLSSocket, createServer } from 'node:tls';
import { withOpenSsl } from '@conclave/testkit/prerequisites';
import { dialTls } from '../dial-socket.js';
import { TestAuthority } from '../testing/authority.js';

let trusted: TestAuthority, untrusted: TestAuthority;
beforeAll(() => {
  [trusted, untrusted] = [new TestAuthority('trusted'), new TestAuthority('untrusted')];
});

const bypassEmit = (socket: TLSSocket): void => void Reflect.deleteProperty(socket, 'emit');
const omitEvent = (socket: TLSSocket): void =>
  bypassEmit(socket.removeAllListeners('secureConnect'));

/** Both sides write as early as they can. Returns what they received, and the client's error. */
async function exchange(issuer: TestAuthority, change: (socket: TLSSocket) => void) {
  const seen: string[] = [];
  const { cert, key } = issuer.sign('server');
  const server = createServer({ cert: readFileSync(cert), key: readFileSync(key) }, (socket) => {
    socket.on('error', () => socket.destroy()).on('data', (data) => seen.push(String(data)));
    socket.end('response');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const socket = dialTls({ host: '127.0.0.1', port, ca: readFileSync(trusted.cert) });
  change(socket);
  socket
    .on('data', (data) => seen.push(String(data)))
    .on('error', ({ message }) => seen.push(message));
  const secret = Buffer.from('secret');
  const written = new Promise((done) => socket.write(secret, done));
  secret.fill(0);
  await Promise.all([written, new Promise((closed) => socket.once('close', closed))]);
  await once(server.close(), 'close');
  return seen.sort();
}

const testWithOpenSsl = withOpenSsl(test);

testWithOpenSsl('verifies the server if Node.js does not use the replaced emit', async () => {
  expect(await exchange(trusted, bypassEmit)).toEqual(['response', 'secret']);
  expect(await exchange(untrusted, bypassEmit)).toEqual([
    expect.stringContaining('unknown authority'),
  ]);
});

testWithOpenSsl("sends and receives nothing if Node.js does not emit 'secureConnect'", async () => {
  expect(await exchange(untrusted, omitEvent)).toEqual([
    'tls: received data before the server was verified',
  ]);
});

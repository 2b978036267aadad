/**
 * Checks the undocumented parts of Node's TLS sockets that this package uses. If a test fails on a
 * new version of Node.js, adapt the file that its name mentions.
 */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { type AddressInfo, type Socket, connect, createServer } from 'node:net';
import * as tls from 'node:tls';
import { withOpenSsl } from '@conclave/testkit/prerequisites';
import { dialTls } from '../dial-socket.js';
import { TestAuthority } from '../testing/authority.js';
import { nativeTls, peerLeaf } from './peer-chain.js';

let ca: Buffer;
let serverPair: KeyPair, clientPair: KeyPair;
beforeAll(() => {
  const authority = new TestAuthority();
  ca = readFileSync(authority.cert);
  [serverPair, clientPair] = ['server', 'client'].map((name) => {
    const { cert, key } = authority.sign(name);
    return { cert: readFileSync(cert), key: readFileSync(key) };
  }) as [KeyPair, KeyPair];
});

interface KeyPair {
  readonly cert: Buffer;
  readonly key: Buffer;
}

const sockets: Socket[] = [];
afterEach(() => sockets.splice(0).forEach((socket) => socket.destroy()));

/** Completes a handshake with a `TLSSocket` that has no `tls.Server`, as in handshakes.ts. */
async function handshake(clientOptions: tls.ConnectionOptions = { ca }) {
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const plain = connect((listener.address() as AddressInfo).port, '127.0.0.1');
  const [accepted] = (await once(listener, 'connection')) as [Socket];
  listener.close();
  const secureContext = tls.createSecureContext(serverPair);
  const server = new tls.TLSSocket(accepted, { isServer: true, secureContext, requestCert: true });
  const options = { ...clientPair, ...clientOptions, servername: 'localhost' };
  const client = tls.connect({ ...options, socket: plain, rejectUnauthorized: false });
  sockets.push(server, client);
  await Promise.all([once(server, 'secure'), once(client, 'secure')]);
  for (const socket of [server, client]) socket.on('error', () => {});
  return { server, client, plain };
}

const testWithOpenSsl = withOpenSsl(test);

testWithOpenSsl(
  "peer-chain.ts: socket.ssl.getSession() returns DER with the peer's certificate",
  async () => {
    const { server, client } = await handshake();
    expect(peerLeaf(server)).toEqual(new X509Certificate(clientPair.cert).raw);
    expect(peerLeaf(client)).toEqual(new X509Certificate(serverPair.cert).raw);
  },
);

testWithOpenSsl(
  "peer-chain.ts: socket.ssl.verifyError() returns OpenSSL's result on both sides",
  async () => {
    const trusting = await handshake();
    expect(nativeTls(trusting.client).verifyError()).toBeNull();
    const { server, client } = await handshake({});
    for (const socket of [server, client]) {
      expect(nativeTls(socket).verifyError()?.code).toBe('UNABLE_TO_VERIFY_LEAF_SIGNATURE');
    }
  },
);

testWithOpenSsl(
  "handshakes.ts: a corrupt record after the handshake emits '_tlsError'",
  async () => {
    const { server, plain } = await handshake();
    const events = ['_tlsError', 'error', 'close'].map(
      (event) => new Promise((resolve) => server.once(event, () => resolve(event))),
    );
    server.resume();
    plain.end(Buffer.concat([Buffer.from('1703030020', 'hex'), Buffer.alloc(32)]));
    expect(await Promise.race(events)).toBe('_tlsError');
  },
);

testWithOpenSsl(
  'handshakes.ts: socket.servername is the name that the client requested',
  async () => {
    expect(Reflect.get((await handshake()).server, 'servername')).toBe('localhost');
  },
);

testWithOpenSsl(
  'dial-socket.ts: an HTTP request reads a handshake record that has already arrived',
  async () => {
    const listener = createServer().listen(0, '127.0.0.1');
    await once(listener, 'listening');
    const plain = connect((listener.address() as AddressInfo).port, '127.0.0.1');
    const [[accepted]] = (await Promise.all([
      once(listener, 'connection'),
      once(plain, 'connect'),
    ])) as [[Socket], []];
    listener.close();
    const socket = dialTls({ socket: plain, ca });
    sockets.push(accepted, socket);
    // An alert is the only record that a server can send without reading the ClientHello.
    accepted.write(Buffer.from('15030300020228', 'hex'));
    const sent = request({ createConnection: () => socket }).end();
    await expect(once(sent, 'response')).rejects.toThrow('alert handshake failure');
  },
);

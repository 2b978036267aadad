import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { connect, TLSSocket } from 'node:tls';
import { brotliCompressSync, deflateSync } from 'node:zlib';

import { NO_TLS_FILES } from '@conclave/base';

import { dialTls } from '../dial-socket.js';
import { buildChain, type Chain, HOST, MUTATIONS } from '../testing/chain-cases.js';
import { dialChain, isServed, presenting } from '../testing/chain-probes.js';
import { TestPort } from '../testing/port.js';
import type { Purpose } from '../x509/verify-chain.js';
import { PresentedChains } from './peer-chain.js';
import { certificatesIn } from './recorded-handshake.js';

const MINUTE_MS = 60_000;
const directory = mkdtempSync(join(tmpdir(), 'peer-chain-'));
const own = buildChain('own', 'server', []);
const valid = buildChain('valid', 'client', []);
const files = {
  ...NO_TLS_FILES,
  certFile: file('cert', own.cert),
  keyFile: file('key', own.key),
  trustedCaFile: file('ca', valid.trusted),
};

let port: TestPort;
/** The calls of Node's method that leaks the chain. */
let leaks: jest.SpyInstance;
beforeEach(() => {
  port = new TestPort();
  leaks = jest.spyOn(TLSSocket.prototype, 'getPeerX509Certificate');
});
afterEach(() => jest.restoreAllMocks());
afterEach(() => port.close());
afterAll(() => rmSync(directory, { recursive: true }));

function file(name: string, content: string): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

/** An untrusted chain that spans several TLS records. Two of them leak more than one step. */
function longChain(purpose: Purpose): Chain {
  const chain = buildChain('untrusted', purpose, []);
  return { ...chain, cert: chain.cert + own.trusted.repeat(130) };
}

test('rejected clients stop leaking memory, and a client with a new intermediate CA is served', async () => {
  const at = await port.open(files);
  for (let i = 0; i < 6; i++) expect(await isServed(at, longChain('client'))).toBe(false);
  expect(await isServed(at, valid)).toBe(true);
  expect(leaks).toHaveBeenCalledTimes(2);
  expect(port.reasons).toEqual(Array(6).fill(expect.stringContaining('unknown authority')));
});

test('rejected servers stop leaking memory, and a server with a new intermediate CA is accepted', async () => {
  const options = { ca: own.trusted, servername: HOST };
  for (let i = 0; i < 4; i++) {
    const { error, hasCommunicated } = await dialChain(longChain('server'), options);
    expect([error?.code, hasCommunicated]).toEqual(['SELF_SIGNED_CERT_IN_CHAIN', false]);
  }
  expect(await dialChain(own, options)).toEqual({ error: null, hasCommunicated: true });
  expect(leaks).toHaveBeenCalledTimes(2);
});

test('an accepted chain is read once', async () => {
  const at = await port.open(files);
  expect([await isServed(at, valid), await isServed(at, valid)]).toEqual([true, true]);
  expect(leaks).toHaveBeenCalledTimes(1);
});

test('recording ends, and lasts twice as long the next time', async () => {
  const at = await port.open(files);
  const chain = longChain('client');
  const clock = jest.spyOn(performance, 'now');
  const leaksAt = async (minutes: number): Promise<number> => {
    clock.mockReturnValue(minutes * MINUTE_MS);
    leaks.mockClear();
    for (let i = 0; i < 3; i++) await isServed(at, chain);
    return leaks.mock.calls.length;
  };
  const counts = [];
  for (const minutes of [0, 9, 10, 29, 30]) counts.push(await leaksAt(minutes));
  expect(counts).toEqual([2, 0, 2, 0, 2]);
});

test('handshakes that started before the recording leak at most one more step', async () => {
  jest.spyOn(PresentedChains.prototype, 'mustRecord').mockReturnValue(false);
  const at = await port.open(files);
  for (let i = 0; i < 6; i++) await isServed(at, longChain('client'));
  expect(leaks).toHaveBeenCalledTimes(4);
});

describe('a recorded connection', () => {
  beforeEach(() => void jest.spyOn(PresentedChains.prototype, 'mustRecord').mockReturnValue(true));

  test.each([
    'TLS_AES_128_GCM_SHA256',
    'TLS_AES_256_GCM_SHA384',
    'TLS_CHACHA20_POLY1305_SHA256',
    'ECDHE-ECDSA-AES128-GCM-SHA256',
  ])('with %s has its addresses, and carries all data in both directions', async (ciphers) => {
    const addresses: unknown[] = [];
    const at = await port.open(files, {
      protocols: {
        http2: null,
        http1: (socket) => {
          addresses.push(socket.remoteAddress);
          socket.pipe(socket);
        },
      },
    });
    const socket = dialTls({
      ...presenting(valid),
      ciphers,
      maxVersion: ciphers.startsWith('TLS') ? 'TLSv1.3' : 'TLSv1.2',
      ca: own.trusted,
      servername: HOST,
      host: '127.0.0.1',
      port: at,
    });
    await once(socket, 'connect');
    addresses.push(socket.remoteAddress);
    const data = Buffer.concat([Buffer.from('GET '), randomBytes(2 * 1024 * 1024)]);
    expect((await buffer(socket.end(data))).equals(data)).toBe(true);
    expect(addresses).toEqual(['127.0.0.1', '127.0.0.1']);
    expect(leaks).not.toHaveBeenCalled();
  });

  test('without a client certificate receives the alert', async () => {
    const at = await port.open(files);
    const socket = connect({ host: '127.0.0.1', port: at, rejectUnauthorized: false }).resume();
    expect(String(await once(socket, 'error'))).toContain('certificate required');
  });

  // A forged signature leaves an error in OpenSSL, which fails the handshake at the end of that read.
  test('that fails in the middle of a chunk does not deliver the rest of it', async () => {
    const at = await port.open(files);
    const forgery = MUTATIONS.filter(({ name }) => name === 'leaf: forged signature');
    // Node splits a chunk into reads at multiples of its buffer size, so the flight's length is varied.
    for (let padding = 0; padding < 60; padding++) {
      const chain = buildChain('x'.repeat(1 + 8 * padding), 'client', forgery);
      const plain = createConnection(at, '127.0.0.1').on('error', () => plain.destroy());
      // The client's Finished message and its request leave as one chunk.
      const coalescing = new Duplex({
        read() {},
        write(chunk, _encoding, done) {
          plain.write(chunk);
          done();
        },
      });
      plain.once('data', () => plain.cork()).on('data', (chunk) => coalescing.push(chunk));
      connect({ socket: coalescing, ...presenting(chain), rejectUnauthorized: false })
        .on('error', () => plain.destroy())
        .write('GET / HTTP/1.1\r\n\r\n', () => plain.uncork());
      await new Promise((closed) => plain.once('close', closed));
    }
    expect(port.reasons).toHaveLength(60);
    expect(await isServed(at, valid)).toBe(true);
  });

  test('reports a failure to connect', async () => {
    const socket = dialTls({ path: join(directory, 'missing'), ca: own.trusted });
    expect(await once(socket, 'error')).toMatchObject([{ code: 'ENOENT' }]);
  });
});

test.each([
  [1, deflateSync],
  [2, brotliCompressSync],
])(
  'a Certificate message that is compressed with algorithm %d is parsed',
  (algorithm, compress) => {
    const body = Buffer.from([0, 0, 0, 6, 0, 0, 1, 7, 0, 0]);
    const compressed = compress(body);
    const { length } = compressed;
    const header = Buffer.from([
      25,
      0,
      0,
      length + 8,
      0,
      algorithm,
      0,
      0,
      body.length,
      0,
      0,
      length,
    ]);
    const message = Buffer.concat([header, compressed]);
    expect(certificatesIn(message, true)).toEqual([Buffer.from([7])]);
    expect(() => certificatesIn(message.subarray(0, -1), true)).toThrow('too long');
  },
);

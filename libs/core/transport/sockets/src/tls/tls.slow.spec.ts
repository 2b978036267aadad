import { X509Certificate, createPrivateKey } from 'node:crypto';
import { appendFileSync, copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { get } from 'node:https';
import { type Socket, connect } from 'node:net';
import { type ConnectionOptions, type TLSSocket, connect as connectTls } from 'node:tls';
import { NO_TLS_FILES, type TlsFiles } from '@conclave/base';
import { until } from '@conclave/testkit/until';
import { dialTls } from '../dial-socket.js';
import { type Signed, TestAuthority } from '../testing/authority.js';
import { TestPort } from '../testing/port.js';
import { AddressRule } from './address-rule.js';
import { Tls } from './tls.js';

const authority = new TestAuthority();
const other = new TestAuthority('other');
const server = authority.sign('server');
const client = authority.sign('client', { names: 'DNS:client.example' });

/** Requires a client certificate from `authority`. */
const MUTUAL: TlsFiles = {
  ...NO_TLS_FILES,
  certFile: server.cert,
  keyFile: server.key,
  trustedCaFile: authority.cert,
};
const SERVER_ONLY: TlsFiles = { ...MUTUAL, trustedCaFile: '' };

const DER = new X509Certificate(readFileSync(server.cert)).raw;
const KEY = createPrivateKey(readFileSync(server.key));
const ENCRYPTED = KEY.export({
  type: 'pkcs8',
  format: 'pem',
  cipher: 'aes-128-cbc',
  passphrase: 'word',
});

function utf16(file: string): Buffer {
  return Buffer.from(`\ufeff${readFileSync(file, 'utf8')}`, 'utf16le');
}

function saved(name: string, content: string | Buffer): string {
  const file = `${server.cert}.${name}`;
  writeFileSync(file, content);
  return file;
}

let port: TestPort;
const sockets: Socket[] = [];
beforeEach(() => {
  port = new TestPort();
});
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await port.close();
});

const REQUEST = 'GET /x HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n';

interface Reply {
  readonly status: number;
  readonly body: string;
}

function presenting({ cert, key }: Signed): ConnectionOptions {
  return { cert: readFileSync(cert), key: readFileSync(key) };
}

function httpsGet(at: number, options: ConnectionOptions = {}): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const ca = readFileSync(authority.cert);
    const request = get({ host: '127.0.0.1', port: at, path: '/x', agent: false, ca, ...options });
    request.on('error', reject);
    request.on('response', (response) => {
      let body = '';
      response.on('data', (chunk: Buffer) => (body += chunk.toString()));
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body }));
    });
  });
}

function readAll(socket: Socket): Promise<string> {
  sockets.push(socket);
  return new Promise((resolve) => {
    let all = '';
    socket.on('data', (chunk: Buffer) => (all += chunk.toString('latin1')));
    socket.on('error', () => undefined);
    socket.on('close', () => resolve(all));
  });
}

/** Classifies a failed handshake as the client sees it. */
function ending({ message }: Error): string {
  return message.includes('certificate required') ? 'certificate required' : 'closed';
}

test('serves a client with a certificate and reports its names', async () => {
  const at = await port.open(MUTUAL);
  expect(await httpsGet(at, presenting(client))).toEqual({ status: 200, body: 'GET /x' });
  expect(port.peers).toMatchObject([
    { certificate: { commonName: 'client', hostnames: ['client.example'] } },
  ]);
  expect(port.lines).toEqual([]);
});

test('ignores client certificates if no CA is configured', async () => {
  const at = await port.open(SERVER_ONLY);
  expect((await httpsGet(at, presenting(client))).status).toBe(200);
  expect(port.peers).toMatchObject([{ certificate: null }]);
});

describe('rejects a client certificate and logs the reason', () => {
  const revoked = authority.sign('revoked');
  const refused: readonly (readonly [string, TlsFiles, Signed | null, string])[] = [
    ['missing', MUTUAL, null, "client didn't provide a certificate"],
    ['untrusted CA', MUTUAL, other.sign('client'), 'signed by unknown authority'],
    ['expired', MUTUAL, authority.sign('old', { days: -1 }), 'certificate has expired'],
    [
      'valid for servers only',
      MUTUAL,
      authority.sign('server', { usage: 'serverAuth' }),
      'incompatible key usage',
    ],
    ['revoked', { ...MUTUAL, crlFile: authority.revoke([revoked]) }, revoked, 'revoked'],
    [
      'another common name',
      { ...MUTUAL, allowedCommonNames: ['member'] },
      client,
      'CommonName "client" is not allowed',
    ],
    [
      'another host name',
      { ...MUTUAL, allowedHostnames: ['member.example'] },
      client,
      'does not match any allowed host name',
    ],
    [
      'a common name that looks like the host',
      { ...MUTUAL, allowedHostnames: ['member.example'] },
      authority.sign('member.example', { names: '' }),
      'does not match any allowed host name',
    ],
  ];
  test.each(refused)('%s', async (_name, files, certificate, reason) => {
    const at = await port.open(files);
    const reply = await httpsGet(at, certificate === null ? {} : presenting(certificate)).catch(
      ending,
    );
    // An untrusted client is disconnected. A client without a certificate receives an alert.
    const forbidden = { status: 403, body: expect.stringContaining(reason) };
    expect([forbidden, 'certificate required', 'closed']).toContainEqual(reply);
    await until(() => port.reasons.length > 0);
    expect(port.reasons).toEqual([expect.stringContaining(reason)]);
    expect(port.lines[0]?.fields['remote-addr']).toMatch(/^127\.0\.0\.1:\d+$/);
    expect(port.peers).toEqual([]);
  });
});

test('reports a missing certificate after earlier connections', async () => {
  const at = await port.open(MUTUAL);
  expect((await httpsGet(at, presenting(client))).status).toBe(200);
  for (const count of [1, 2]) {
    expect(await httpsGet(at, {}).catch(ending)).toBe('certificate required');
    await until(() => port.reasons.length === count);
  }
  expect(new Set(port.reasons)).toEqual(new Set(["tls: client didn't provide a certificate"]));
});

test('accepts allowed names', async () => {
  const allowedHostnames = ['x.example', 'client.example'];
  const named = await port.open({ ...MUTUAL, allowedHostnames });
  expect((await httpsGet(named, presenting(client))).status).toBe(200);
  const common = await port.open({ ...MUTUAL, allowedCommonNames: ['x', 'client'] });
  expect((await httpsGet(common, presenting(client))).status).toBe(200);
});

test.each(['PEM', 'DER'] as const)(
  'applies a %s revocation list on every port (GHSA-3wh4)',
  async (form) => {
    const gone = authority.sign('gone');
    const tls = new Tls(
      { ...MUTUAL, crlFile: authority.revoke([gone], form) },
      { probe: port.probe },
    );
    for (const at of [await port.open(tls), await port.open(tls)]) {
      expect((await httpsGet(at, presenting(gone))).status).toBe(403);
      expect((await httpsGet(at, presenting(client))).status).toBe(200);
    }
  },
);

test('a rejected client cannot connect by resuming its session', async () => {
  const at = await port.open(MUTUAL);
  const ca = readFileSync(authority.cert);
  const sessions: Buffer[] = [];
  const exchange = (session?: Buffer): Promise<string> => {
    const options = { host: '127.0.0.1', port: at, ca, ...(session ? { session } : {}) };
    const socket = connectTls(options, () => socket.write(REQUEST));
    socket.on('session', (each) => sessions.push(each));
    return readAll(socket);
  };
  expect(await exchange()).toBe('');
  for (const session of sessions.splice(0)) expect(await exchange(session)).toBe('');
  expect(port.peers).toEqual([]);
});

describe('TLS files', () => {
  const files = {
    ...SERVER_ONLY,
    certFile: authority.file('live.crt'),
    keyFile: authority.file('live.key'),
  };
  const install = ({ cert, key }: Signed): void => {
    copyFileSync(cert, files.certFile);
    copyFileSync(key, files.keyFile);
  };
  const serial = (at: number): Promise<string> =>
    new Promise((resolve, reject) => {
      const ca = readFileSync(authority.cert);
      const socket: TLSSocket = connectTls({ host: '127.0.0.1', port: at, ca }, () => {
        resolve(socket.getPeerCertificate().serialNumber);
        socket.destroy();
      });
      socket.on('error', reject);
    });

  // A client that disconnects right after the handshake may be logged as rejected.
  const logged = (): string[] =>
    port.lines.map(({ message }) => message).filter((each) => each !== 'rejected connection');

  test('are reloaded once both the certificate and the key have been replaced', async () => {
    install(server);
    const at = await port.open(files);
    const first = await serial(at);
    const next = authority.sign('next');
    copyFileSync(next.cert, files.certFile);
    expect(await serial(at)).toBe(first);
    copyFileSync(next.key, files.keyFile);
    expect(await serial(at)).not.toBe(first);
    expect(logged()).toEqual([]);
  });

  test.each<[string, (file: string) => void]>([
    ['invalid', (file) => writeFileSync(file, 'no certificate')],
    ['too large', (file) => appendFileSync(file, '\n'.repeat(2 ** 24))],
  ])('fail handshakes while they are %s, which is logged once', async (_, spoil) => {
    install(server);
    const at = await port.open(files);
    spoil(files.certFile);
    for (let i = 0; i < 3; i++) await expect(serial(at)).rejects.toThrow('disconnected');
    install(server);
    await serial(at);
    expect(logged()).toEqual([
      'cannot load TLS files; handshakes will fail until the files are fixed',
      'TLS files loaded successfully after an earlier failure',
    ]);
  });

  test.each<[string, Partial<TlsFiles>, string]>([
    [
      'a CA file',
      { trustedCaFile: server.key },
      `${server.key} does not contain a PEM certificate`,
    ],
    ['a certificate', { certFile: server.key }, `${server.key} does not contain a PEM certificate`],
    ['a key', { keyFile: server.cert }, `${server.cert} does not contain a PEM key`],
    ['a DER certificate', { certFile: saved('der.crt', DER) }, 'der.crt is DER or PKCS #12'],
    ['a DER CA file', { trustedCaFile: saved('der.ca', DER) }, 'der.ca is DER or PKCS #12'],
    [
      'a DER key',
      { keyFile: saved('der.key', KEY.export({ type: 'pkcs8', format: 'der' })) },
      'der.key is DER or PKCS #12',
    ],
    ['a UTF-16 certificate', { certFile: saved('16.crt', utf16(server.cert)) }, '16.crt is UTF-16'],
    ['a UTF-16 key', { keyFile: saved('16.key', utf16(server.key)) }, '16.key is UTF-16'],
    [
      'a UTF-16 revocation list',
      { crlFile: saved('16.crl', Buffer.from('-----BEGIN X509 CRL-----', 'utf16le')) },
      'is UTF-16',
    ],
    ['an encrypted key', { keyFile: saved('secret.key', ENCRYPTED) }, 'secret.key is encrypted'],
    [
      'a mismatched pair',
      { keyFile: client.key },
      `the private key ${client.key} does not match the certificate ${server.cert}`,
    ],
    ['a missing file', { keyFile: '/nowhere' }, "open '/nowhere'"],
  ])('are named in the error if they are invalid at startup: %s', (_what, files, text) => {
    expect(() => new Tls({ ...MUTUAL, ...files })).toThrow(text);
  });

  test('cause a warning if the local certificate has expired', () => {
    const old = authority.sign('old', { days: -1 });
    void new Tls({ ...SERVER_ONLY, certFile: old.cert, keyFile: old.key }, { probe: port.probe });
    expect(logged()).toEqual([
      'the local certificate has expired or is not yet valid; clients will reject it',
    ]);
  });
});

describe('reports a protocol mismatch', () => {
  test('plain HTTP to a TLS port', async () => {
    const at = await port.open(SERVER_ONLY);
    const socket = connect(at, '127.0.0.1');
    socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
    expect(await readAll(socket)).toMatch(/^HTTP\/1.1 400 [^]*this port requires TLS; use https/);
  });

  test('plaintext HTTP/2 to a TLS port fails with a protocol error', async () => {
    const at = await port.open(SERVER_ONLY);
    const session = connectHttp2(`http://127.0.0.1:${at}`);
    const error = await new Promise<Error>((resolve) => session.on('error', resolve));
    expect(error.message).toContain('Protocol error');
    expect(port.reasons).toEqual([expect.stringContaining('this port requires TLS')]);
  });

  test('TLS to a plain port', async () => {
    const at = await port.open(null);
    const socket = connect(at, '127.0.0.1');
    socket.write(Buffer.from([0x16, 3, 1, 2, 0, 1]));
    expect(await readAll(socket)).toContain('this port serves plain HTTP');
    await expect(httpsGet(at)).rejects.toThrow('wrong version');
    expect(port.reasons).toHaveLength(2);
  });
});

test('closes a stalled TLS handshake (GHSA-6vch)', async () => {
  const at = await port.open(SERVER_ONLY, { handshakeMs: 50 });
  const socket = connect(at, '127.0.0.1');
  socket.write(Buffer.from([0x16, 3, 1, 2, 0, 1]));
  expect(await readAll(socket)).toBe('');
  expect(port.reasons).toEqual(['the TLS handshake timed out']);
});

test('evicts stalled handshakes at the limit', async () => {
  const at = await port.open(SERVER_ONLY, { handshakesMax: 2, handshakeMs: 1_000_000 });
  const stalled = [1, 2].map(() => {
    const socket = connect(at, '127.0.0.1');
    socket.write(Buffer.from([0x16, 3, 1, 2, 0, 1]));
    return readAll(socket);
  });
  let served = 0;
  // New connections are rejected until a stalled handshake is one second old.
  while (served === 0)
    served = await httpsGet(at).then(
      (reply) => reply.status,
      () => 0,
    );
  expect(served).toBe(200);
  expect(await Promise.race(stalled)).toBe('');
});

test('an https URL without a certificate reports the missing flag', async () => {
  await expect(port.open(null, {}, 'https://127.0.0.1:0')).rejects.toThrow('--cert-file');
});

test.each([[['h2']], [['http/1.1', 'h2']], [[]]])(
  'detects HTTP/2 by its preface, regardless of ALPN: %j',
  async (ALPNProtocols) => {
    const begun: string[] = [];
    const http2 = (socket: Socket): void => {
      sockets.push(socket);
      socket.once('data', (bytes: Buffer) => begun.push(bytes.toString('latin1', 0, 14)));
      socket.resume();
    };
    const at = await port.open(SERVER_ONLY, { protocols: { http2, http1: null } });
    const ca = readFileSync(authority.cert);
    const socket = connectTls({ host: '127.0.0.1', port: at, ca, ALPNProtocols });
    sockets.push(socket);
    socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    await until(() => begun.length > 0);
    expect(begun).toEqual(['PRI * HTTP/2.0']);
    expect(socket.alpnProtocol).toBe(ALPNProtocols.length > 0 && 'h2');
  },
);

test('applies the configured cipher suites and TLS versions', async () => {
  const suite = 'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384';
  const old = await port.open({ ...SERVER_ONLY, cipherSuites: [suite], maxVersion: 'TLS1.2' });
  const ca = readFileSync(authority.cert);
  const negotiated = await new Promise((resolve) => {
    const socket = connectTls({ host: '127.0.0.1', port: old, ca }, () => {
      resolve([socket.getProtocol(), socket.getCipher().standardName]);
      socket.destroy();
    });
  });
  expect(negotiated).toEqual(['TLSv1.2', suite]);
  const current = await port.open({ ...SERVER_ONLY, minVersion: 'TLS1.3' });
  await expect(httpsGet(current, { maxVersion: 'TLSv1.2' })).rejects.toThrow('alert');
  await until(() => port.reasons.some((reason) => reason.includes('protocol')));
});

describe('peer address check', () => {
  const checkAddress = (names: string, known: readonly string[] = []): Promise<string | null> => {
    const lookUp = async (host: string): Promise<string[]> => {
      if (host === 'member.a.example') return ['10.0.0.1', '127.0.0.1'];
      if (host === 'nowhere.example') throw new Error('ENOTFOUND');
      return ['10.0.0.9'];
    };
    const rule = new AddressRule(() => known, lookUp, [
      () => Promise.reject(new Error('ENOTFOUND')),
      async (address) => (address === '127.0.0.1' ? ['x.test', 'pod.ns.pods.example.'] : []),
    ]);
    return port
      .open(MUTUAL, { addressRule: rule })
      .then((at) => httpsGet(at, presenting(authority.sign('peer', { names }))))
      .then(({ status, body }) => (status === 200 ? null : body));
  };
  test.each([
    ['its own address', 'IP:127.0.0.1', []],
    [
      'a name that resolves to the address',
      'IP:10.1.1.1,DNS:nowhere.example,DNS:member.a.example',
      [],
    ],
    ['no name at all', '', []],
    ['its reverse DNS name', 'DNS:pod.ns.pods.example', []],
    ['a wildcard that covers its reverse DNS name', 'DNS:*.pods.example', []],
    [
      'a wildcard that covers a member at that address',
      'DNS:*.a.example',
      ['a.test', 'member.a.example'],
    ],
  ])('accepts %s', async (_name, names, known) => {
    expect(await checkAddress(names, known)).toBeNull();
  });
  test.each([
    ['another address', 'IP:10.0.0.1', []],
    ['a suffix of its reverse DNS name', 'DNS:pods.example,DNS:*.ods.example,DNS:*example', []],
    ['a name that resolves to another address', 'DNS:else.example,DNS:nowhere.example', []],
    ['a wildcard that covers no known member', 'DNS:*.a.example', ['member.test']],
  ])('rejects %s', async (_name, names, known) => {
    expect(await checkAddress(names, known)).toContain('"127.0.0.1" does not match');
  });
});

describe('dialing', () => {
  const dial = (files: TlsFiles, at: number, host = '127.0.0.1'): Promise<string> => {
    const options = new Tls(files).dialOptions(host);
    return new Promise((resolve, reject) => {
      const socket = dialTls({ ...options, host: '127.0.0.1', port: at });
      socket.once('secureConnect', () => {
        resolve('secure');
        socket.destroy();
      });
      socket.on('error', reject);
    });
  };
  const served = (names: string, days = 2): TlsFiles => {
    const { cert, key } = authority.sign('server', { names, days });
    return { ...MUTUAL, certFile: cert, keyFile: key };
  };

  test('presents the client certificate and accepts a server of the trusted CA', async () => {
    expect(await dial(MUTUAL, await port.open(MUTUAL))).toBe('secure');
    expect(await dial(MUTUAL, await port.open(MUTUAL), 'localhost')).toBe('secure');
  });

  test.each([
    ['for another host', 'IP:10.0.0.1', 2, 'certificate is valid for IP Address:10.0.0.1'],
    ['with only a common name', '', 2, 'valid for no host'],
    ['that has expired', 'IP:127.0.0.1', -1, 'expired'],
  ])('rejects a certificate %s (CVE-2020-15136)', async (_name, names, days, reason) => {
    const at = await port.open(served(names, days));
    await expect(dial(MUTUAL, at)).rejects.toThrow(reason);
  });

  test('rejects an untrusted or revoked server', async () => {
    const at = await port.open(MUTUAL);
    const untrusting = { ...MUTUAL, trustedCaFile: other.cert };
    await expect(dial(untrusting, at)).rejects.toThrow('self-signed');
    const crlFile = authority.revoke([server]);
    await expect(dial({ ...MUTUAL, crlFile }, at)).rejects.toThrow('revoked');
  });

  test('accepts any server if anyServer is set', async () => {
    const at = await port.open(served('IP:10.0.0.1'));
    const options = new Tls(SERVER_ONLY, { anyServer: true }).dialOptions('127.0.0.1');
    const socket = dialTls({ ...options, host: '127.0.0.1', port: at });
    sockets.push(socket);
    await new Promise((done) => socket.once('secureConnect', done));
  });
});

import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { NO_TLS_FILES, type TlsFiles } from '@conclave/base';
import { linuxOnly, withOpenSsl } from '@conclave/testkit/prerequisites';
import { type DialTlsOptions, httpDialOptions } from '../dial-socket.js';
import { type Signed, TestAuthority } from '../testing/authority.js';
import { TestPort } from '../testing/port.js';
import { defaultCertificates, hostAnchors, trustHostStore } from './host-store.js';
import { Tls } from './tls.js';

const NO_STORE = { SSL_CERT_FILE: '/nonexistent', SSL_CERT_DIR: '/nonexistent' };
const UNKNOWN = 'certificate signed by unknown authority';

let host: TestAuthority, other: TestAuthority;
let byHost: Signed, byOther: Signed;
let store: typeof NO_STORE;
beforeAll(() => {
  [host, other] = [new TestAuthority('host'), new TestAuthority('other')];
  [byHost, byOther] = [host.sign('a'), other.sign('b')];
  store = { ...NO_STORE, SSL_CERT_FILE: host.cert };
});

let server: TestPort;
beforeEach(() => {
  server = new TestPort();
  trustHostStore(store);
});
afterEach(async () => {
  trustHostStore(NO_STORE);
  await server.close();
});

function files({ cert, key }: Signed, more: Partial<TlsFiles> = {}): TlsFiles {
  return { ...NO_TLS_FILES, certFile: cert, keyFile: key, ...more };
}

/** Returns 'served' or the error. */
async function request(listener: TlsFiles, options: DialTlsOptions): Promise<string> {
  const url = new URL(`https://127.0.0.1:${await server.open(listener)}`);
  return once(get(httpDialOptions(url, options)), 'response').then(
    () => 'served',
    (error: Error) => error.message,
  );
}

linuxOnly(withOpenSsl(describe))("the host's store", () => {
  test('is extended for servers by a CA that NODE_EXTRA_CA_CERTS gets later', async () => {
    const extra = `${host.cert}.rotated`;
    copyFileSync(host.cert, extra);
    trustHostStore({ ...NO_STORE, NODE_EXTRA_CA_CERTS: extra });
    expect(await request(files(byOther), {})).not.toBe('served');
    copyFileSync(other.cert, extra);
    expect(await request(files(byOther), {})).toBe('served');
  });

  test('vouches for a server only if no CA is configured', async () => {
    const dialer = (more = {}) => new Tls(files(byHost, more)).dialOptions('127.0.0.1');
    expect(await request(files(byHost), {})).toBe('served');
    expect(await request(files(byHost), dialer())).toBe('served');
    expect(await request(files(byOther), {})).toContain(UNKNOWN);
    expect(await request(files(byHost), { ca: readFileSync(other.cert) })).toContain(UNKNOWN);
    expect(await request(files(byHost), dialer({ trustedCaFile: other.cert }))).toContain(UNKNOWN);
    const crl = readFileSync(other.revoke([]));
    expect(await request(files(byHost), { ca: readFileSync(other.cert), crl })).toContain('x509');
  });

  test('vouches for a client only if no CA is configured', async () => {
    const as = (own: Signed) => new Tls(files(own)).dialOptions('127.0.0.1');
    const withoutCa = files(byHost, { clientCertAuth: true });
    expect(await request(withoutCa, as(byHost))).toBe('served');
    expect(await request(withoutCa, as(byOther))).not.toBe('served');
    expect(await request({ ...withoutCa, trustedCaFile: other.cert }, as(byHost))).not.toBe(
      'served',
    );
    expect(server.peers.map(({ certificate }) => certificate?.commonName)).toEqual(['a']);
  });

  test('vouches for a server from SRV records only if its certificate has the domain', async () => {
    const dialer = new Tls(files(byHost), { srvDomain: 'example.test' }).dialOptions('127.0.0.1');
    const inDomain = host.sign('c', { names: 'IP:127.0.0.1,DNS:example.test' });
    expect(await request(files(inDomain), dialer)).toBe('served');
    expect(await request(files(byHost), dialer)).toContain('example.test');
  });

  test("is read from a bundle and directories, and does not include Node's CAs", () => {
    const names = (env: NodeJS.ProcessEnv): string[] => {
      trustHostStore(env);
      return hostAnchors().map(({ commonName }) => commonName);
    };
    const directory = host.file('certs');
    mkdirSync(join(directory, 'nested'), { recursive: true });
    copyFileSync(host.cert, join(directory, 'host.pem'));
    const distrusted = readFileSync(other.cert, 'latin1').replaceAll(' CERT', ' TRUSTED CERT');
    writeFileSync(join(directory, 'ca-bundle.trust.crt'), distrusted);
    expect(names({ ...store, SSL_CERT_DIR: directory })).toEqual(['host']);
    expect(names({ ...NO_STORE, SSL_CERT_DIR: `${host.file('none')}:${directory}` })).toEqual([
      'host',
    ]);
    expect(names({ ...store, NODE_EXTRA_CA_CERTS: other.cert })).toEqual(['host', 'other']);
    expect(names({ ...NO_STORE, NODE_EXTRA_CA_CERTS: other.cert })).toEqual([]);
  });

  test("is combined with Node's CAs for other libraries", () => {
    expect(defaultCertificates(store)).toHaveLength(new Set(rootCertificates).size + 1);
    expect(defaultCertificates(store)).toContain(readFileSync(host.cert, 'latin1'));
    expect(defaultCertificates(NO_STORE)).toBeUndefined();
  });
});

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, createSecureContext, createServer, rootCertificates } from 'node:tls';

import { NO_TLS_FILES, type TlsFiles } from '@conclave/base';

import { namePlaceholders, withIssuers } from './context-certificates.js';
import { encodePem } from '../x509/der.js';
import { dialTls } from '../dial-socket.js';
import { PresentedChains } from './peer-chain.js';
import { revocationList } from '../testing/certificate-builder.js';
import { buildChain, type Chain, HOST, MUTATIONS, REVOKED_SERIAL } from '../testing/chain-cases.js';
import { dialChain, isServed, presenting } from '../testing/chain-probes.js';
import { TestPort } from '../testing/port.js';
import { Tls } from './tls.js';
import { parseAnchors, type Purpose, verifyIssuers } from '../x509/verify-chain.js';
import type { Certificate } from '../x509/certificate.js';

const directory = mkdtempSync(join(tmpdir(), 'verify-peer-'));
let port: TestPort;
beforeEach(() => void (port = new TestPort()));
afterEach(() => port.close());
afterAll(() => rmSync(directory, { recursive: true }));

let fileCount = 0;
function file(content: string | Buffer): string {
  const path = join(directory, String(fileCount++));
  writeFileSync(path, content);
  return path;
}

function chainWith(purpose: Purpose, ...names: string[]): Chain {
  const mutations = MUTATIONS.filter(({ name }) => names.includes(name));
  expect(mutations).toHaveLength(names.length);
  return buildChain('a', purpose, mutations);
}

const own = buildChain('own', 'server', []);
const crlFile = file(revocationList([REVOKED_SERIAL]));
const LISTENER: TlsFiles = { ...NO_TLS_FILES, certFile: file(own.cert), keyFile: file(own.key) };

describe.each([false, true])('with recorded handshakes: %s', (isRecorded) => {
  beforeEach(
    () => void jest.spyOn(PresentedChains.prototype, 'mustRecord').mockReturnValue(isRecorded),
  );
  afterEach(() => jest.restoreAllMocks());

  test('a listener accepts the same client chains as Go', async () => {
    const chains = MUTATIONS.map((mutation, i) => buildChain(`n${i}`, 'client', [mutation]));
    const trustedCaFile = file(chains.map(({ trusted }) => trusted).join(''));
    const at = await port.open({ ...LISTENER, trustedCaFile, crlFile, allowedHostnames: [HOST] });
    const wrong: string[] = [];
    for (const [i, { name, isAccepted }] of MUTATIONS.entries()) {
      if ((await isServed(at, chains[i] as Chain)) !== isAccepted) wrong.push(name);
    }
    expect(wrong).toEqual([]);
  });

  describe.each(['TLSv1.2', 'TLSv1.3'] as const)('a dialer with %s', (maxVersion) => {
    test.each([
      ['only the issuing CA is trusted', undefined],
      ['a CA with the same name is listed first', undefined],
      ['an expired issuer is presented first', undefined],
      ['only a CA with the same name is trusted', 'SELF_SIGNED_CERT_IN_CHAIN'],
      ['an intermediate is missing', 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'],
      ['secp256k1', 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'],
      ['leaf: expired', 'CERT_HAS_EXPIRED'],
      ['lower: other extended key usage', 'INVALID_PURPOSE'],
      ['the host is only the common name', 'ERR_TLS_CERT_ALTNAME_INVALID'],
    ])('%s: %s', async (name, code) => {
      const chain = chainWith('server', name);
      const dialed = await dialChain(chain, { ca: chain.trusted, servername: HOST, maxVersion });
      expect([dialed.error?.code, dialed.hasCommunicated]).toEqual([code, code === undefined]);
    });
  });
});

describe('without a CA file', () => {
  test('a dialer rejects a private CA', async () => {
    const { error, hasCommunicated } = await dialChain(own, { servername: HOST });
    expect([error?.code, hasCommunicated]).toEqual(['UNABLE_TO_GET_ISSUER_CERT_LOCALLY', false]);
  });

  test('a listener rejects a private CA', async () => {
    const at = await port.open({ ...LISTENER, clientCertAuth: true });
    expect(await isServed(at, chainWith('client', 'the root is presented'))).toBe(false);
  });

  test.each([
    ['valid chain', undefined],
    ['SHA-224', 'CERT_REJECTED'],
  ])("both the context's trust store and Go's rules apply: %s", async (name, code) => {
    const chain = chainWith('server', name);
    const secureContext = createSecureContext({ ca: chain.trusted });
    expect((await dialChain(chain, { secureContext, servername: HOST })).error?.code).toBe(code);
  });

  test("all of Node's root certificates can be parsed", () => {
    expect(parseAnchors(rootCertificates)).toHaveLength(rootCertificates.length);
  });
});

test("a dialer applies Node's checkServerIdentity and crl options", async () => {
  const options = { ca: own.trusted, servername: HOST };
  const pinned = await dialChain(own, { ...options, checkServerIdentity: () => new Error('pin') });
  expect([pinned.error?.message, pinned.hasCommunicated]).toEqual(['pin', false]);
  const crl = encodePem('X509 CRL', revocationList([1]));
  expect((await dialChain(own, { ...options, crl })).error?.code).toBe('UNABLE_TO_GET_CRL');
});

test('a leaf without a chain is completed with the CAs that signed it', () => {
  const chain = chainWith('server', 'every CA is trusted');
  const [root, upper, lower] = parseAnchors([chain.trusted]);
  // Another chain with the same names comes first.
  const anchors = parseAnchors([chainWith('server', 'every CA is trusted').trusted, chain.trusted]);
  const completed = parseAnchors([withIssuers(chain.cert, anchors)]);
  expect(completed.slice(1)).toEqual([lower, upper, root]);
  expect(withIssuers(own.cert, parseAnchors([own.trusted]))).toBe(own.cert);
});

test('the CA names that a listener sends are those of its anchors', () => {
  const anchors = parseAnchors([chainWith('client', 'every CA is trusted').trusted]);
  const placeholders = parseAnchors(namePlaceholders(anchors));
  expect(placeholders.map(({ subject }) => subject)).toEqual(anchors.map(({ subject }) => subject));
});

test('the search for a path is bounded', () => {
  const [leaf = '', ...issuers] = own.cert.split(/(?=-----BEGIN)/);
  const decoy = buildChain('own', 'server', []).cert.split(/(?=-----BEGIN)/)[1] ?? '';
  const verify = (decoys: number) => (): void => {
    const [first, ...rest] = parseAnchors([leaf, decoy.repeat(decoys), ...issuers]);
    verifyIssuers(first as Certificate, rest, parseAnchors([own.trusted]), 'server', Date.now());
  };
  expect(verify(10)).not.toThrow();
  expect(verify(20)).toThrow('too many candidate issuers');
});

test('a certificate that is commented out is not trusted', () => {
  expect(parseAnchors([`# ${own.trusted}`])).toEqual([]);
  expect(parseAnchors([`# root\n${own.trusted}`.replaceAll('\n', '\r\n')])).toHaveLength(1);
});

test('a revoked serial that equals that of a trusted CA does not separate two members', async () => {
  const chain = chainWith('server', 'only the issuing CA is trusted', 'a presented CA is revoked');
  const [certFile, keyFile, trustedCaFile] = [
    file(chain.cert),
    file(chain.key),
    file(chain.trusted),
  ];
  const tls = new Tls({ ...NO_TLS_FILES, certFile, keyFile, trustedCaFile, crlFile });
  const at = await port.open(tls);
  const socket = dialTls({ ...tls.dialOptions(HOST), host: '127.0.0.1', port: at });
  socket.write('GET / HTTP/1.0\r\n\r\n');
  expect(String(await once(socket, 'data'))).toContain('200 OK');
  socket.destroy();
  // The same leaf is rejected if the client does present that CA.
  expect(await isServed(at, { ...chain, cert: chain.cert + chain.trusted })).toBe(false);
});

describe.each(['TLSv1.2', 'TLSv1.3'] as const)('sessions with %s', (maxVersion) => {
  test('a listener does not resume the session of a client that was revoked since', async () => {
    const chain = chainWith('client', 'the leaf is revoked');
    const list = file(revocationList([7]));
    const at = await port.open({ ...LISTENER, trustedCaFile: file(chain.trusted), crlFile: list });
    let session: Buffer | undefined;
    const request = async (): Promise<[string, boolean]> => {
      const options = { ...presenting(chain), rejectUnauthorized: false, maxVersion, session };
      const socket = connect({ ...options, host: '127.0.0.1', port: at });
      socket.on('session', (each) => (session = each)).write('GET / HTTP/1.0\r\n\r\n');
      const status = String(await once(socket, 'data')).slice(9, 12);
      const isResumed = socket.isSessionReused();
      socket.destroy();
      return [status, isResumed];
    };
    expect(await request()).toEqual(['200', false]);
    expect(session).toBeDefined();
    writeFileSync(list, revocationList([7, REVOKED_SERIAL]));
    expect(await request()).toEqual(['403', false]);
  });

  test('a dialer verifies the server even if it is given a session', async () => {
    const server = createServer(presenting(own), (socket) =>
      socket.on('error', () => undefined).end('response'),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port: at } = server.address() as AddressInfo;
    const options = { host: '127.0.0.1', port: at, ca: own.trusted, servername: HOST, maxVersion };
    const [session] = await once(dialTls(options).resume(), 'session');
    const second = dialTls({ ...options, session, ca: chainWith('server').trusted });
    await expect(once(second, 'secureConnect')).rejects.toThrow('unknown authority');
    server.close();
  });
});

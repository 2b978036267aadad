/** Verifies generated certificates with OpenSSL and Node.js. */
import { execFileSync } from 'node:child_process';
import { X509Certificate, createPrivateKey } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withOpenSsl } from '@conclave/testkit/prerequisites';
import { type CertificatePair, createCa, createCertificate } from './certificate.js';

const SERVER = {
  subject: { commonName: '', organization: 'conclave member' },
  hosts: ['m1.example.org', '10.0.0.1', '::1'],
  isServer: true,
  isClient: true,
  days: 30,
} as const;

let ca: CertificatePair;
let caFile: string;

beforeAll(async () => {
  ca = await createCa({ commonName: 'conclave CA', organization: 'conclave' }, 365);
  caFile = join(mkdtempSync(join(tmpdir(), 'conclave-certs-')), 'ca.crt');
  writeFileSync(caFile, ca.certificate);
});

/** Throws with OpenSSL's message if verification fails. */
function verify(pair: CertificatePair, ...args: readonly string[]): string {
  return execFileSync('openssl', ['verify', '-x509_strict', '-CAfile', caFile, ...args], {
    input: pair.certificate,
    encoding: 'utf8',
    stdio: 'pipe',
  });
}

const testWithOpenSsl = withOpenSsl(test);

testWithOpenSsl(
  'a server certificate is valid for its hosts only, and for client authentication',
  async () => {
    const made = await createCertificate(SERVER, ca);
    expect(verify(made, '-purpose', 'sslserver', '-verify_hostname', 'm1.example.org')).toBe(
      'stdin: OK\n',
    );
    expect(verify(made, '-purpose', 'sslserver', '-verify_ip', '10.0.0.1')).toBe('stdin: OK\n');
    expect(verify(made, '-purpose', 'sslclient', '-verify_ip', '::1')).toBe('stdin: OK\n');
    expect(() => verify(made, '-verify_hostname', 'm2.example.org')).toThrow('hostname mismatch');
    const read = new X509Certificate(made.certificate);
    expect(read.checkPrivateKey(createPrivateKey(made.key))).toBe(true);
    expect(read.subject).toBe('O=conclave member');
    const days = (Date.parse(read.validTo) - Date.now()) / 86_400_000;
    expect(days).toBeGreaterThan(29.9);
    expect(days).toBeLessThanOrEqual(30);
  },
);

testWithOpenSsl(
  'a client certificate is not valid for a server, and keeps its common name',
  async () => {
    const subject = { commonName: 'Zoë, "of" the=team', organization: 'conclave' };
    const spec = { ...SERVER, subject, hosts: [], isServer: false };
    const made = await createCertificate(spec, ca);
    expect(verify(made, '-purpose', 'sslclient')).toBe('stdin: OK\n');
    expect(() => verify(made, '-purpose', 'sslserver')).toThrow('purpose');
    const { subject: name } = new X509Certificate(made.certificate).toLegacyObject();
    expect(name.CN).toBe(subject.commonName);
  },
);

testWithOpenSsl('creates self-signed certificates with unique serial numbers', async () => {
  const own = await createCertificate(SERVER, null);
  const read = new X509Certificate(own.certificate);
  expect(read.verify(read.publicKey)).toBe(true);
  expect(() => verify(own)).toThrow('self-signed');
  const other = new X509Certificate((await createCertificate(SERVER, null)).certificate);
  expect(other.serialNumber).not.toBe(read.serialNumber);
});

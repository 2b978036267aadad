import { execFileSync, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readCertificate } from '@conclave/certs';
import { withOpenSsl } from '@conclave/testkit/prerequisites';
import {
  CertificateError,
  initCertificates,
  renewCertificates,
  renewRevocations,
  revokeCertificates,
} from './certificate-directory.js';
import { readCerts } from './certs-command.js';

test('parses the directory, hosts, users and validity', () => {
  const args = ['init', '/x/certs', '--hosts', 'a.example.org, 10.0.0.1,::1', '--users=ann,bob'];
  expect(readCerts([...args, '--days', '30'])).toEqual({
    subcommand: 'init',
    options: {
      directory: '/x/certs',
      hosts: ['a.example.org', '10.0.0.1', '::1'],
      users: ['ann', 'bob'],
      days: 30,
    },
  });
  expect(readCerts(['init', 'd', '--hosts', 'a'])).toMatchObject({ options: { users: ['root'] } });
  expect(readCerts(['renew', 'd'])).toMatchObject({ options: { hosts: null, users: [] } });
});

test.each([
  [[], 'unknown command: certs'],
  [['make', 'd'], 'unknown command: certs make'],
  [['init'], 'certs init requires a DIR argument'],
  [['init', 'd'], '--hosts must list the hosts of the members and gateways'],
  [['renew', 'd', '--hosts', ','], '--hosts must list the hosts of the members and gateways'],
  [['init', 'd', 'e', '--hosts', 'a'], 'unexpected argument: e'],
  [['init', 'd', '--hosts', 'https://a:2379'], '--hosts: https://a:2379 is not a valid hostname'],
  [['init', 'd', '--hosts', '300.1.1.1'], '--hosts: 300.1.1.1 is not a valid hostname'],
  [['init', 'd', '--hosts', 'a', '--users', '../x'], '--users: "../x" is not a valid user name'],
  [['init', 'd', '--hosts', 'a', '--days', '0'], '--days must be an integer from 1 to 3650, got 0'],
])('rejects %j', (args, text) => {
  expect(readCerts(args)).toContain(text);
});

test('renew keeps hosts and users by default, and server certificates have no common name', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'conclave-certs-'));
  const read = (name: string): ReturnType<typeof readCertificate> =>
    readCertificate(readFileSync(join(directory, `${name}.crt`), 'utf8'));
  try {
    await initCertificates({ directory, hosts: ['a', '10.0.0.1'], users: ['ann'], days: 3 });
    const local = ['localhost', '127.0.0.1', '::1', 'peer.conclave'];
    expect(read('member').hosts).toEqual(['a', '10.0.0.1', ...local]);
    const none = { directory, hosts: null, users: ['bob'], days: 3 };
    expect(await renewCertificates(none)).toMatchObject({ users: ['ann', 'bob'] });
    expect(read('gateway')).toMatchObject({
      subject: { commonName: '' },
      hosts: ['a', '10.0.0.1', ...local],
    });
    await renewCertificates({ ...none, hosts: ['b'] });
    expect(read('member').hosts).toEqual(['b', ...local]);
    expect(read('user-ann')).toMatchObject({
      subject: { commonName: 'ann' },
      hosts: [],
      isServer: false,
      isClient: true,
    });
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test('renew signs with the CA that matches the key, and rejects a key that matches none', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'conclave-certs-'));
  const at = (name: string, file: string): string => join(directory, name, file);
  const text = (name: string, file: string): string => readFileSync(at(name, file), 'utf8');
  const none = { hosts: null, users: [], days: 3 };
  try {
    for (const name of ['old', 'new']) {
      const options = { directory: join(directory, name), hosts: ['a'], users: ['ann'], days: 3 };
      await initCertificates(options);
    }
    const own = text('old', 'ca.crt');
    writeFileSync(at('old', 'ca.crt'), text('new', 'ca.crt') + own);
    await renewCertificates({ ...none, directory: join(directory, 'old') });
    const member = new X509Certificate(text('old', 'member.crt'));
    expect(member.verify(new X509Certificate(own).publicKey)).toBe(true);
    writeFileSync(at('old', 'ca.crt'), text('new', 'ca.crt'));
    const before = text('old', 'member.crt');
    const renewing = renewCertificates({ ...none, directory: join(directory, 'old') });
    await expect(renewing).rejects.toThrow('ca.key does not match any certificate in');
    expect(text('old', 'member.crt')).toBe(before);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

describe('certs revoke', () => {
  let directory: string;
  const at = (file: string): string => join(directory, file);
  const revoke = (...names: string[]): ReturnType<typeof revokeCertificates> =>
    revokeCertificates({ directory, names, days: 3 });
  const listed = (): string =>
    execFileSync('openssl', ['crl', '-in', at('revoked.crl'), '-noout', '-text'], {
      encoding: 'utf8',
    });

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'conclave-certs-'));
    await initCertificates({ directory, hosts: ['a'], users: ['ann', 'bob', 'eve'], days: 3 });
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  withOpenSsl(test)(
    'the revocation list grows, survives a renewal, and is enforced by OpenSSL',
    async () => {
      cpSync(at('user-ann.crt'), at('ann-before'));
      cpSync(at('user-bob.crt'), at('bob-before'));
      expect(await revoke('ann')).toEqual({ file: at('revoked.crl'), count: 1 });
      expect(existsSync(at('user-ann.key'))).toBe(false);
      await renewCertificates({ directory, hosts: null, users: [], days: 3 });
      await renewRevocations(directory, 30);
      expect(existsSync(at('user-ann.crt'))).toBe(false);
      // This certificate has since been replaced by the renewal.
      expect(await revoke(at('bob-before'))).toMatchObject({ count: 2 });
      expect(await revoke(at('bob-before'))).toMatchObject({ count: 2 });
      for (const file of ['ann-before', 'bob-before']) {
        expect(listed()).toContain(new X509Certificate(readFileSync(at(file))).serialNumber);
      }
      const files = ['-CAfile', at('ca.crt'), '-CRLfile', at('revoked.crl')];
      const verify = (file: string): string =>
        spawnSync('openssl', ['verify', '-crl_check', ...files, at(file)], { encoding: 'utf8' })
          .stderr;
      expect(verify('ann-before')).toContain('certificate revoked');
      expect(verify('bob-before')).toContain('certificate revoked');
      expect(verify('user-bob.crt')).toBe('');
    },
  );

  test('rejects unknown, foreign and current server certificates, and a corrupt list', async () => {
    const other = mkdtempSync(join(tmpdir(), 'conclave-certs-'));
    await initCertificates({ directory: other, hosts: ['a'], users: ['mal'], days: 3 });
    await expect(revoke('mal')).rejects.toThrow('mal has no certificate in');
    await expect(revoke(join(other, 'user-mal.crt'))).rejects.toThrow('was not issued by the CA');
    await expect(revoke(at('member.crt'))).rejects.toThrow('is the current member certificate');
    await expect(revoke('eve', 'mal')).rejects.toThrow(CertificateError);
    expect(existsSync(at('user-eve.crt'))).toBe(true);
    expect(existsSync(at('revoked.crl'))).toBe(false);
    writeFileSync(at('revoked.crl'), 'no list');
    await expect(revoke('eve')).rejects.toThrow(at('revoked.crl'));
    expect(readFileSync(at('revoked.crl'), 'utf8')).toBe('no list');
    rmSync(other, { recursive: true });
  });
});

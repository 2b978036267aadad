/** Runs `compose init`, and the setup and `credentials` of a host, with directories in place of volumes. */
import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { renewCertificates, revokeCertificates } from '../certs/certificate-directory.js';
import { compareHosts } from './host-findings.js';
import { checkMounted, initDeployment, readInit } from './init.js';
import { DEPLOY, INIT_FLAGS as ARGS, TestHost } from './testing/test-host.js';

let directory = '';
const at = (...names: string[]): string => path.join(directory, ...names);
const read = (...names: string[]): string => fs.readFileSync(at(...names), 'utf8');

beforeEach(async () => {
  directory = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-hosts-'));
  await initDeployment(readInit([at('project'), ...ARGS]), DEPLOY);
});
afterEach(() => fs.rmSync(directory, { recursive: true }));

const setUp = (address: string, more = {}) => new TestHost(directory).setUp(address, more);
const credentials = (...args: string[]) => new TestHost(directory).credentials('service', ...args);

test.each([
  ['10.0.0.1,10.0.0.2', 'must list 3 different hosts'],
  ['10.0.0.1,10.0.0.2,10.0.0.2', 'must list 3 different hosts'],
  ['10.0.0.1,10.0.0.2,localhost', 'that other hosts can reach'],
  ['10.0.0.1,10.0.0.2,10.0.0.3:2379', 'omit the scheme and port'],
])('init rejects the hosts %s', (hosts, message) => {
  expect(() => readInit(['dir', '--hosts', hosts, '--image', 'a'])).toThrow(message);
});

test('init refuses a directory that is removed with the container', () => {
  const check = (target: string, source: string) => () =>
    checkMounted(
      target,
      `1 0 0:1 / / rw - overlay overlay rw\n2 1 8:1 ${source} /data rw - ext4 /dev/sda1 rw\n`,
    );
  const volume = (name: string): string => `/var/lib/docker/volumes/${name}/_data`;
  expect(check('/data/conclave', volume('a1'.repeat(32)))).toThrow('add -v "$PWD:/data"');
  expect(check('/database/conclave', '/home/me')).toThrow('would be removed');
  expect(check('/data/conclave', '/home/me')).not.toThrow();
  expect(check('/data/conclave', volume('named'))).not.toThrow();
});

test('init never replaces a directory', async () => {
  const key = read('project', 'pki', 'ca.key');
  await expect(initDeployment(readInit([at('project'), ...ARGS]), DEPLOY)).rejects.toThrow(
    'already exists',
  );
  expect(read('project', 'pki', 'ca.key')).toBe(key);
  expect(fs.readdirSync(directory)).toEqual(['project']);
});

test('a host at a new address issues its certificates, and no server receives the key of the CA or of root', async () => {
  expect(await setUp('10.0.0.9')).toBe('This host runs member-10-0-0-9 at 10.0.0.9');
  const certificate = (volume: string) => new X509Certificate(read('volumes', volume, 'own.crt'));
  for (const volume of ['member', 'gateway', 'discovery', 'nats']) {
    expect(certificate(volume).checkIP('10.0.0.9')).toBe('10.0.0.9');
    expect(certificate(volume).checkHost('peer.conclave') !== undefined).toBe(
      /member|gateway/.test(volume),
    );
    const files = fs
      .readdirSync(at('volumes', volume), { recursive: true, encoding: 'utf8' })
      .filter((name) => fs.statSync(at('volumes', volume, name)).isFile())
      .map((name) => read('volumes', volume, name));
    for (const key of ['ca.key', 'user-root.key'])
      expect(files).not.toContain(read('project', 'pki', key));
  }
  const { cluster } = JSON.parse(read('volumes', 'nats', 'nats.conf'));
  expect([cluster.advertise, cluster.routes.length]).toEqual(['10.0.0.9:6222', 3]);
});

test("without the CA's key, a host and a user need certificates that were issued beforehand", async () => {
  const pki = at('project', 'pki');
  await renewCertificates({ directory: pki, hosts: null, users: ['app'], days: 1 });
  fs.rmSync(path.join(pki, 'ca.key'));
  await expect(setUp('10.0.0.9')).rejects.toThrow(/certs renew pki --hosts 10.0.0.1,.*,10.0.0.9`/);
  await setUp('10.0.0.2');
  expect(read('volumes', 'member', 'own.crt')).toBe(read('project', 'pki', 'member.crt'));
  fs.mkdirSync(at('service'));
  await expect(credentials('other')).rejects.toThrow('--users other');
  await credentials('app');
  expect(read('service', 'user.key')).toBe(read('project', 'pki', 'user-app.key'));
});

test('a backup directory must be shared', async () => {
  const backup = { CONCLAVE_BACKUP_URL: 'file:///backup' };
  await expect(setUp('10.0.0.1', backup)).rejects.toThrow('would be split among the hosts');
  await setUp('10.0.0.1', { ...backup, CONCLAVE_BACKUP_VOLUME: '/mnt/shared' });
});

test("a service receives only its own user's files, and the NATS secret only on request", async () => {
  await expect(credentials('app')).rejects.toThrow('nothing is mounted');
  fs.mkdirSync(at('service'));
  await credentials('app', '--feed', '--uid', '4321');
  expect(read('service', 'nats-secret')).toBe(read('project', 'secrets', 'nats-feed').trim());
  const { uid, mode } = fs.statSync(at('service', 'user.key'));
  expect([uid, mode & 0o777]).toEqual([process.getuid?.() || 4321, 0o600]);
  await credentials('app');
  expect(fs.readdirSync(at('service'))).toEqual(['ca.crt', 'user.crt', 'user.key']);
  expect(new X509Certificate(read('service', 'user.crt')).subject).toContain('CN=app');
});

test("a mistyped user gets a warning, and does not replace a service's credentials", async () => {
  fs.mkdirSync(at('service'));
  expect(await credentials('ap')).toContain('does not declare the user ap');
  expect(await credentials('ap')).toContain('Wrote');
  expect(await credentials('app')).not.toContain('warning');
  const key = read('service', 'user.key');
  await expect(credentials('ap')).rejects.toThrow('has the credentials of app');
  expect(read('service', 'user.key')).toBe(key);
});

const revoke = (name: string) =>
  revokeCertificates({ directory: at('project/pki'), names: [name], days: 1 });

test.each([
  ['a merge key', 'x-team: &team { ann: }\nusers: { <<: *team }'],
  ['an alias', 'x-team: &team { ann: }\nusers: *team'],
  ['UTF-16', Buffer.from('\ufeffusers: { ann: }', 'utf16le')],
  ['invalid fields', 'users: { ann: { passwordFile: missing, role: app } }'],
])('revoke and credentials find a user in an access.yml with %s', async (_, content) => {
  fs.writeFileSync(at('project/access.yml'), content);
  await revoke('ann');
  await expect(revoke('an')).rejects.toThrow('has no certificate');
  fs.mkdirSync(at('service'));
  expect(await credentials('ann')).not.toContain('warning');
});

test('a syntax error in access.yml neither prevents a revocation nor hides a mistyped name', async () => {
  fs.writeFileSync(at('project/access.yml'), 'users: { ann: {}, "bob":{ roles: [app');
  for (const name of ['ann', 'bob']) await revoke(name);
  for (const name of ['an', 'nn', 'app'])
    await expect(revoke(name)).rejects.toThrow('access.yml: line 1');
  fs.mkdirSync(at('service'));
  expect(await credentials('ann')).toContain('warning: cannot look up');
  await revoke(at('service/user.crt'));
});

test("the member receives the password files and the backup's key, but not the CA's key", async () => {
  fs.writeFileSync(at('project/secrets/ann'), 'password');
  fs.appendFileSync(
    at('project/access.yml'),
    '  ann: { roles: [app], passwordFile: secrets/ann }\n',
  );
  await expect(setUp('10.0.0.1', { BACKUP_KEY: 'secrets/ann' })).rejects.toThrow('secrets/ann');
  const BACKUP_KEY = /^BACKUP_KEY=(.*)$/m.exec(read('project', '.env'))?.[1] ?? '';
  await setUp('10.0.0.1', { BACKUP_KEY });
  expect(
    fs
      .readdirSync(at('volumes/member/access'), { recursive: true, encoding: 'utf8' })
      .sort()
      .join(' '),
  ).toBe(
    'access.yml pki pki/ca.crt pki/revoked.crl pki/user-root.crt pki/user-root.key secrets secrets/ann',
  );
  expect(read('volumes/member/backup-key')).toBe(read('project/secrets/backup-key'));
});

test('doctor compares the listed hosts with the members by address', async () => {
  const members = [1, 2, 3].map((n) => ({
    name: `m${n}`,
    peerURLs: [`https://${n === 1 ? '127' : '10'}.0.0.${n}:2380`],
  }));
  const findings = await compareHosts(['localhost', '10.0.0.2', '10.0.0.4'], members);
  expect(findings.map(({ what }) => what)).toEqual([
    '.env lists the host 10.0.0.4, which has no member in the cluster',
    '.env does not list the host of m3, 10.0.0.3',
  ]);
});

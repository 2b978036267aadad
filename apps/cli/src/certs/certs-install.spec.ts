import { spawnSync } from 'node:child_process';
import { createPrivateKey } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { TestCli } from '../testing/cli.js';

/** Only root can give a file to another user. */
const OWNER = process.getuid?.() || 54_321;

let cli: TestCli;
let root: string;
const at = (file: string): string => join(root, file);
const read = (file: string): string => fs.readFileSync(at(file), 'utf8');
const access = (file: string): number[] => {
  const { uid, mode } = fs.statSync(at(file));
  return [uid, mode & 0o777];
};
const certs = (command: string, ...args: string[]): ReturnType<TestCli['run']> =>
  cli.run(['certs', command, at('pki'), ...args]);
const install = (...args: string[]): ReturnType<TestCli['run']> =>
  certs('install', '--dest', at('etc'), '--owner', String(OWNER), ...args);

beforeEach(async () => {
  root = fs.mkdtempSync(join(tmpdir(), 'conclave-certs-'));
  await (cli = new TestCli()).start();
  await certs('init', '--hosts', 'a', '--users', 'root,ann');
});
afterEach(() => {
  cli.stop();
  fs.rmSync(root, { recursive: true });
});

test("install gives only the server's key to the service user, and omits the CA's key", async () => {
  const umask = process.umask(0o077);
  const result = await install('member', 'user-root').finally(() => process.umask(umask));
  expect(result).toMatchObject({ code: 0, err: '' });
  const own = process.getuid?.();
  expect(Object.fromEntries(fs.readdirSync(at('etc')).map((f) => [f, access(`etc/${f}`)]))).toEqual(
    {
      'ca.crt': [own, 0o644],
      'member.crt': [own, 0o644],
      'member.env': [own, 0o644],
      'member.key': [OWNER, 0o600],
      'user-root.crt': [own, 0o644],
      'user-root.env': [own, 0o644],
      'user-root.key': [own, 0o600],
    },
  );
  expect(access('etc')).toEqual([own, 0o755]);
  expect(read('etc/member.env')).toContain('\nETCD_PEER_CERT_ALLOWED_HOSTNAME=peer.conclave\n');
  expect(read('etc/member.env')).not.toContain('CRL');
  expect(read('etc/user-root.env')).toContain(`\nexport ETCDCTL_KEY=${at('etc/user-root.key')}\n`);
});

test('install adds the revocation list once there is one', async () => {
  await certs('revoke', 'ann');
  await install('gateway');
  expect(read('etc/revoked.crl')).toBe(read('pki/revoked.crl'));
  expect(read('etc/gateway.env')).toContain(
    `CONCLAVE_GATEWAY_CLIENT_CRL_FILE=${at('etc/revoked.crl')}`,
  );
});

test.each([
  [[], 'certs install requires DIR and one or more of member'],
  [['ca'], 'certs install requires DIR and one or more of member'],
  [['user-../ca'], 'certs install requires DIR and one or more of member'],
  [['member', 'user-bob'], 'user-bob.crt'],
  [['member', 'gateway'], 'gateway.key does not match'],
  [['member', '--owner', 'no-such-user'], 'user "no-such-user" does not exist'],
])('install rejects %j, and writes nothing', async (args, text) => {
  fs.copyFileSync(at('pki/member.key'), at('pki/gateway.key'));
  const { code, err } = await install(...args);
  expect(err).toContain(text);
  expect([code === 0, fs.existsSync(at('etc'))]).toEqual([false, false]);
});

test('a renewed key keeps its owner', async () => {
  const before = read('pki/member.key');
  fs.chownSync(at('pki/member.key'), OWNER, -1);
  await certs('renew');
  expect(read('pki/member.key')).not.toBe(before);
  expect(access('pki/member.key')).toEqual([OWNER, 0o600]);
});

test('OpenSSL reads an exported certificate with the printed password, until it is revoked', async () => {
  const { out } = await certs('export', 'ann');
  const passphrase = /password (\w{32})\n/.exec(out)?.[1] ?? '';
  const file = at('pki/user-ann.p12');
  const args = ['pkcs12', '-in', file, '-nodes', '-passin', `pass:${passphrase}`];
  const { stdout } = spawnSync('openssl', args, { encoding: 'utf8' });
  expect(stdout).toContain('friendlyName: Conclave ann');
  expect(stdout).toContain(read('pki/user-ann.crt'));
  expect(createPrivateKey(stdout).equals(createPrivateKey(read('pki/user-ann.key')))).toBe(true);
  const pfx = fs.readFileSync(file);
  expect(() => createSecureContext({ pfx, passphrase: 'wrong' })).toThrow('mac verify failure');
  expect(access('pki/user-ann.p12')[1]).toBe(0o600);
  await certs('revoke', 'ann');
  expect(fs.existsSync(file)).toBe(false);
});

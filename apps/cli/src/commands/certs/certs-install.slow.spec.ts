import { spawnSync } from 'node:child_process';
import { createPrivateKey } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { TestCli } from '../../testing/cli.js';
import { requireTraversable } from './install-checks.js';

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
  fs.chmodSync(root, 0o755);
  await (cli = new TestCli()).start();
  await certs('init', '--hosts', 'a', '--users', 'root,ann');
});
afterEach(() => {
  jest.restoreAllMocks();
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
  await certs('revoke', '--list-only', 'ann');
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
  [['member', 'user-bob'], 'lacks user-bob.crt, user-bob.key; check the path, or copy them'],
  [['member', 'gateway'], 'gateway.key does not match'],
  [['member', '--owner', 'no-such-user'], 'user "no-such-user" does not exist'],
])('install rejects %j, and writes nothing', async (args, text) => {
  fs.copyFileSync(at('pki/member.key'), at('pki/gateway.key'));
  const { code, err } = await install(...args);
  expect(err).toContain(text);
  expect([code === 0, fs.existsSync(at('etc'))]).toEqual([false, false]);
});

const installFrom = (source: string, ...args: string[]): ReturnType<TestCli['run']> =>
  cli.run([
    'certs',
    'install',
    at(source),
    'member',
    '--dest',
    at('etc'),
    '--owner',
    String(OWNER),
    ...args,
  ]);

async function expectRejected(source: string, text: string): Promise<void> {
  const installed = (): string[] => fs.readdirSync(at('etc')).map((file) => read(`etc/${file}`));
  const before = installed();
  expect(await installFrom(source)).toMatchObject({ code: 1, err: expect.stringContaining(text) });
  expect(installed()).toEqual(before);
}

test('a CA rotation retains the old CA and its revocations until --replace-ca', async () => {
  await certs('revoke', '--list-only', 'ann');
  await installFrom('pki');
  await cli.run(['certs', 'init', at('new'), '--hosts', 'a', '--users', 'bob']);
  const newCa = read('new/ca.crt');
  fs.appendFileSync(at('pki/ca.crt'), newCa);
  expect((await installFrom('pki')).out).toContain('Added a CA');
  await expectRejected('new', 'pass --replace-ca');

  fs.copyFileSync(at('pki/ca.crt'), at('new/ca.crt'));
  expect((await installFrom('new')).out).toMatch(/^Installed /);
  await cli.run(['certs', 'revoke', '--list-only', at('new'), 'bob']);
  await expectRejected('new', 'concatenate the lists');
  const newList = read('new/revoked.crl');
  fs.appendFileSync(at('new/revoked.crl'), read('pki/revoked.crl'));
  expect((await installFrom('new')).code).toBe(0);

  fs.writeFileSync(at('new/ca.crt'), newCa);
  fs.writeFileSync(at('new/revoked.crl'), newList);
  expect((await installFrom('new', '--replace-ca')).out).toContain('Removed a CA');
  expect([read('etc/ca.crt'), read('etc/revoked.crl')]).toEqual([newCa, newList]);
  await expectRejected('pki', `${at('etc/ca.crt')} does not verify`);
});

test('install updates every role on the host, or reports those that it leaves', async () => {
  await install('member', 'gateway', 'user-root');
  await certs('revoke', '--list-only', 'ann');
  await certs('rotate-ca', '--stage', 'trust');
  const { out } = await install('member');
  expect(out).toContain('gateway.env has changed; restart');
  expect(out).not.toContain('Did not replace');
  expect(read('etc/gateway.env')).toContain('CRL_FILE');

  await certs('rotate-ca', '--stage', 'issue');
  expect((await install('member')).out).toContain(`Did not replace ${at('etc/gateway.crt')}`);
  await certs('rotate-ca', '--stage', 'retire');
  expect((await install('member', '--replace-ca')).err).toContain('copy the new gateway.crt');
  expect(read('etc/ca.crt')).not.toBe(read('pki/ca.crt'));
  expect((await install('--replace-ca')).code).toBe(0);
  for (const file of ['ca.crt', 'gateway.crt', 'gateway.key', 'user-root.crt'])
    expect(read(`etc/${file}`)).toBe(read(`pki/${file}`));
  expect(fs.existsSync(at('etc/discovery.key'))).toBe(false);
});

test('the certificates of another cluster require --replace-ca, even with both CAs', async () => {
  await installFrom('pki');
  await cli.run(['certs', 'init', at('other'), '--hosts', 'a']);
  const advice = `check that ${at('other')} has this cluster's current certificates. To rotate`;
  await expectRejected('other', advice);
  fs.appendFileSync(at('other/ca.crt'), read('pki/ca.crt'));
  await expectRejected('other', advice);
  expect((await installFrom('other', '--replace-ca')).code).toBe(0);
});

test('no flag installs a certificate that has expired, or that DIR/ca.crt did not sign', async () => {
  await cli.run(['certs', 'init', at('other'), '--hosts', 'a']);
  fs.copyFileSync(at('pki/ca.crt'), at('other/ca.crt'));
  expect((await installFrom('other', '--replace-ca')).err).toContain('unknown authority');
  jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 3_000 * 86_400_000);
  expect((await installFrom('pki', '--replace-ca')).err).toMatch(/has expired.*renew/);
  expect(fs.existsSync(at('etc'))).toBe(false);
});

test('an expired CA is dropped without a flag', async () => {
  await installFrom('pki');
  jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 3_651 * 86_400_000);
  await cli.run(['certs', 'init', at('new'), '--hosts', 'a']);
  expect((await installFrom('new')).code).toBe(0);
  expect(read('etc/ca.crt')).toBe(read('new/ca.crt'));
});

test('install replaces a revocation list only with a complete one', async () => {
  await certs('revoke', '--list-only', 'ann');
  const older = read('pki/revoked.crl');
  expect((await installFrom('pki')).out).toContain('Installed the revocation list');
  await certs('revoke', '--list-only', 'root');
  expect((await installFrom('pki')).out).toContain('Replaced the revocation list');
  fs.writeFileSync(at('pki/revoked.crl'), older);
  await expectRejected('pki', 'lacks serial');
  fs.writeFileSync(at('pki/revoked.crl'), older.slice(0, 100));
  await expectRejected('pki', 'cannot compare');
});

test('install creates every missing directory with mode 0755', async () => {
  const umask = process.umask(0o077);
  await install('member', '--dest', at('a/b')).finally(() => process.umask(umask));
  expect([access('a')[1], access('a/b')[1]]).toEqual([0o755, 0o755]);
});

test('the directories that a service user cannot traverse are named in a chmod command', () => {
  fs.mkdirSync(at('a/b'), { recursive: true, mode: 0o700 });
  fs.symlinkSync(at('a/b'), at('link'));
  const check = (): void => requireTraversable(at('link/new'), '54322', 54_322);
  const closed = ['a', 'a/b'].map((name) => fs.realpathSync(at(name)));
  expect(check).toThrow(closed.join(' '));
  for (const directory of closed) fs.chmodSync(directory, 0o711);
  expect(check).not.toThrow();
});

test("install writes no server's files to a directory that the server cannot traverse", async () => {
  fs.mkdirSync(at('etc'), { mode: 0o700 });
  jest.spyOn(process, 'getuid').mockReturnValue(0);
  const { err } = await install('member', '--owner', '54322');
  expect(err).toContain(`run: chmod a+x ${fs.realpathSync(at('etc'))}\n`);
  expect(fs.readdirSync(at('etc'))).toEqual([]);
  expect((await install('user-root')).code).toBe(0);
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
  await certs('revoke', '--list-only', 'ann');
  expect(fs.existsSync(file)).toBe(false);
});

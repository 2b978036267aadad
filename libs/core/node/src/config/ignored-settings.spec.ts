/** A member refuses a security setting that it would ignore, and prints no secret. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FLAG_GROUPS, loadConfig } from '../../../../../apps/node/src/features.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-ignored-'));
// The default data directory is relative, and `npm start` leaves one in the repository.
const workingDirectory = process.cwd();
beforeAll(() => process.chdir(directory));
afterAll(() => process.chdir(workingDirectory));
afterAll(() => rmSync(directory, { recursive: true }));

interface Input {
  readonly file?: string;
  readonly args?: readonly string[];
  readonly env?: Record<string, string>;
}

function load({ file, args = [], env = {} }: Input) {
  if (file === undefined) return loadConfig(args, env);
  writeFileSync(join(directory, 'conf.yml'), file);
  return loadConfig([...args, '--config-file', join(directory, 'conf.yml')], env);
}

function refusal(input: Input): string {
  const result = load(input);
  return result.type === 'error' ? result.text : 'starts';
}

const FLAGS = FLAG_GROUPS.flatMap(([, flags]) => flags);
const NUMBERS: Readonly<Record<string, string>> = { 'auth-token-ttl': '5', 'bcrypt-cost': '12' };
const TLS = `listen-client-urls: https://127.0.0.1:1
client-transport-security:
  cert-file: c
  key-file: k
`;

describe.each(FLAGS.filter((flag) => flag.security))('--$name', ({ name, type }) => {
  const value = NUMBERS[name] ?? (type === 'bool' ? 'true' : 'value');
  const variable = name.toUpperCase().replaceAll('-', '_');
  const file = 'name: default\n';

  test.each<[string, Input]>([
    ['a flag beside a file', { file, args: [`--${name}=${value}`] }],
    ['a flag with a separate value beside a file', { file, args: [`-${name}`, value] }],
    ['ETCD_ beside a file', { file, env: { [`ETCD_${variable}`]: value } }],
    ['CONCLAVE_ beside a file', { file, env: { [`CONCLAVE_${variable}`]: value } }],
    ['a key with underscores', { file: `${name.replaceAll('-', '_')}: ${value}` }],
    ['a key in an unknown section', { file: `etcd:\n  ${name}: ${value}` }],
    ['a repeated key', { file: `${name}: ${value}\n${name}:` }],
    ['a second document', { file: `${file}---\n${name}: ${value}` }],
    ['a variable with a typing error', { env: { [`ETCD_${variable}S`]: value } }],
    ['a variable in lower case', { env: { [`etcd_${variable.toLowerCase()}`]: value } }],
  ])('is refused as %s', (_way, input) => {
    expect(refusal(input)).toMatch(/would protect nothing; (set|write) /);
  });

  test('may be off beside a file', () => {
    const env = { [`ETCD_${variable}`]: type === 'bool' ? 'false' : '' };
    expect(refusal({ file, env })).toBe('starts');
  });
});

test.each<[Input, string]>([
  [
    { file: `${TLS}  client_cert_auth: true` },
    'line 5 is unknown, and would protect nothing; write client-cert-auth in the section client-transport-security',
  ],
  [
    { file: `${TLS}  ca-file: ca` },
    'write trusted-ca-file in the section client-transport-security',
  ],
  [{ file: `${TLS}  allowed_hostname: a` }, 'write allowed-hostname in the section client-'],
  [{ file: `${TLS}  allowed-cn: a` }, 'allowed-cn is not supported'],
  [{ file: `${TLS}  crl-file: a` }, 'write client-crl-file instead'],
  [{ file: `${TLS}  client-certificate-auth: yes` }, 'write client-cert-auth'],
  [{ file: `${TLS}\u00a0\u00a0trusted-ca-file: ca` }, 'write trusted-ca-file'],
  [{ file: `client-transport-security: {trusted-ca-file: ca}\n${TLS}` }, 'line 1 is replaced'],
  [{ file: 'peer_transport_security: {trusted-ca-file: ca}' }, 'section peer-transport-security'],
  [
    { file: 'peer-transport-security: {peer-client-cert-auth: true}' },
    'section peer-transport-security',
  ],
  [
    { file: `${TLS}  trusted-ca-file: a`, env: { ETCD_TRUSTED_CA_FILE: 'b' } },
    'ETCD_TRUSTED_CA_FILE is ignored',
  ],
  [{ env: { CONCLAVE_ROOT_PASSWORD: 'a' } }, 'set CONCLAVE_ROOT_PASSWORD_FILE instead'],
  [{ env: { ETCD_MIN_TLS_VERSION: 'TLS1.3' } }, 'set ETCD_TLS_MIN_VERSION instead'],
  [{ args: ['--backup-key-file=k', '--backup-dir=d'] }, 'remove --backup-dir'],
  [{ args: ['--discovery=https://d/token', '--discovery-cacert=ca'] }, 'set NODE_EXTRA_CA_CERTS'],
  [
    { args: ['--discovery-token=t', '--discovery-endpoints=http://d:1', '--discovery-cacert=ca'] },
    'require https URLs',
  ],
])('refuses %j with its remedy', (input, remedy) => {
  expect(refusal(input)).toContain(remedy);
});

test.each<Input>([
  {
    file: `${TLS}  trusted-ca-file: ca`,
    env: { ETCD_TRUSTED_CA_FILE: './ca', ETCD_CLIENT_CERT_AUTH: '1' },
  },
  { file: TLS, args: ['--cert-file', 'other', '--auto-tls', '--undefined', '--name', 'ignored'] },
  {
    file: 'name: default',
    env: { ETCD_AUTH_TOKEN_TTL: '3600', ETCD_BCRYPT_COST: '4', ETCD_HOST_WHITELIST: '*' },
  },
  {
    file: 'name: default',
    args: ['--peer-skip-client-san-verification', '--tls-min-version=TLS1.2'],
  },
  { file: 'x: &tls {cert-file: c, key-file: k}\npeer-transport-security: *tls' },
  { args: ['--backup-key-file=k', '--backup-url=file:///b'] },
  { args: ['--backup-dir=d', '--backup-url=file:///b'] },
  { args: ['--discovery-token=t', '--discovery-endpoints=d:1', '--discovery-cacert=ca'] },
])('starts with %j, which loses no protection', (input) => {
  expect(refusal(input)).toBe('starts');
});

test('on a member with data, an ignored root password is refused only if authentication is off', () => {
  mkdirSync(join(directory, 'data/member'), { recursive: true });
  writeFileSync(join(directory, 'data/member/identity'), '');
  expect(
    load({ file: `data-dir: ${directory}/data`, args: ['--root-password-file=p'] }),
  ).toMatchObject({
    config: {
      authenticationRefusal: expect.stringContaining('set root-password-file in the file'),
    },
  });
});

describe('no error or warning has a secret', () => {
  const printed = (input: Input): string => {
    const result = load(input);
    return result.type === 'run' ? result.warnings.join() : JSON.stringify(result);
  };

  test.each([
    'discovery-password: *hunter2',
    'discovery-password: |hunter2',
    'discovery-password: "\\Uhunter2"',
    'discovery-password: !a!hunter2 x',
    'discovery-password: ]hunter2',
    'discovery-password: "a" hunter2',
    'discovery-password:hunter2\nname: a',
    '{ discovery-password:hunter2 }',
    '{ discovery-password: a,hunter2 }',
    'hunter2: a\nhunter2: b',
    '? [hunter2]\n: a',
    'client-cert-auth: hunter2',
    'snapshot-count: 5\n  hunter2',
    'listen-client-urls: http://127.0.0.1:1\n  hunter2',
    'root-password: hunter2',
  ])('in the file %j', (file) => {
    const warn = jest.spyOn(process, 'emitWarning');
    expect(printed({ file })).not.toMatch(/^$|hunter2/);
    expect(warn).not.toHaveBeenCalled();
    warn.mockRestore();
  });

  test.each([
    'nats://user:hunter2@host:1',
    'http://user:hunter2@host',
    's3://key:hunter2/hunter2@bucket',
    'nats://hunter2@host',
    'http://user:hunter2,hunter2 hunter2@hunter2"@host:1',
    'user:hunter2@host:1',
    'a=http://user:hunter2@host:1,b=http://user:hunter2@host:1',
  ])('in %s as the value of any setting', (value) => {
    const inputs = FLAGS.flatMap(({ name }): Input[] => [
      { args: [`--${name}=${value}`, '--feed-stream-replicas=1'] },
      { env: { [`ETCD_${name.toUpperCase().replaceAll('-', '_')}`]: value } },
      { file: `${name}: '${value}'` },
    ]);
    expect(inputs.map(printed).filter((text) => text.includes('hunter2'))).toEqual([]);
  });

  test('after a flag that takes a password', () => {
    expect(printed({ args: ['--discovery-user', 'root', 'hunter2'] })).toContain(
      'the argument after the value of --discovery-user',
    );
    expect(printed({ args: ['--name', 'a', 'b'] })).toContain("'b' is not a valid flag");
  });
});

import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { NodeConfig } from './node-config.js';
import { peerUrlError } from './bootstrap-config.js';
import { loadConfig } from '../../../../../apps/node/src/features.js';

// Validation reads the default data directory, which `npm start` creates in the repository.
beforeAll(() => process.chdir(tmpdir()));

function config(args: string[]): NodeConfig {
  const loaded = loadConfig(args, {});
  if (loaded.type !== 'run') throw new Error(JSON.stringify(loaded));
  return loaded.config;
}

function errors(args: string[]): string {
  const loaded = loadConfig(args, {});
  if (loaded.type !== 'error') throw new Error('expected an error');
  expect(loaded.exitCode).toBe(1);
  return loaded.text;
}

const TOKEN_URL = 'http://127.0.0.1:8087/0123456789abcdef';
const V3 = ['--discovery-token', 'tok', '--discovery-endpoints', 'h1:2379,https://h2:2379'];
const CONFLICT =
  'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", ' +
  '"discovery" or "discovery-srv"';

test('with --discovery, the URL is the cluster token, as in etcd', () => {
  const { bootstrap, initialClusterToken, initialCluster } = config([
    '--discovery',
    TOKEN_URL,
    '--name=a',
    '--initial-advertise-peer-urls=http://10.0.0.1:2380',
  ]);
  expect(bootstrap).toEqual({ type: 'v2', url: TOKEN_URL, proxy: null });
  expect(initialClusterToken).toBe(TOKEN_URL);
  expect(initialCluster).toEqual([{ name: 'a', peerURLs: ['http://10.0.0.1:2380'] }]);
});

test('with v3 discovery, the token is the cluster token and endpoints default to http', () => {
  const c = config([...V3, '--discovery-user', 'root:a:b', '--discovery-dial-timeout', '1s']);
  expect(c.initialClusterToken).toBe('tok');
  expect(c.bootstrap).toMatchObject({
    type: 'v3',
    endpoints: ['http://h1:2379', 'https://h2:2379'],
    dialTimeoutMs: 1_000,
    requestTimeoutMs: 5_000,
    user: { name: 'root', password: 'a:b' },
  });
});

test('with --discovery-srv, --initial-cluster-token still applies', () => {
  const c = config(['--discovery-srv', 'example.org.', '--discovery-srv-name', 'x']);
  expect(c.bootstrap).toEqual({ type: 'srv', domain: 'example.org', serviceName: 'x' });
  expect(c.initialClusterToken).toBe('etcd-cluster');
});

test.each([
  [['--discovery', TOKEN_URL, '--initial-cluster', 'default=http://localhost:2380'], CONFLICT],
  [['--discovery', TOKEN_URL, '--discovery-srv', 'example.org'], CONFLICT],
  [[...V3, '--discovery', TOKEN_URL], CONFLICT],
  [['--discovery-token', 'x'], 'both --discovery-token and --discovery-endpoints must be set'],
  [['--discovery-endpoints', 'x:1'], 'both --discovery-token and --discovery-endpoints must be'],
  [['--discovery-token', 'x', '--discovery-endpoints', 'a:1,'], 'must not contain empty endpoints'],
  [[...V3, '--discovery-proxy', 'http://p:1'], 'both v2 discovery settings (discovery, discovery-'],
  [[...V3, '--discovery-cert', 'c'], 'both --discovery-cert and --discovery-key must be set'],
  [['--discovery', 'nonsense'], '--discovery: URL 1 is not a valid http or https URL'],
  [['--discovery', 'http://h:1/'], '--discovery: URL 1 does not include a token'],
  [['--discovery', 'http://h:1/a,http://h:port/TOKEN'], '--discovery: URL 2 is not a valid'],
  [
    ['--discovery', 'http://h:1/a', '--discovery-proxy', 'TOKEN@h'],
    '--discovery-proxy: URL 1 is not',
  ],
])('rejects %j', (args, text) => {
  expect(errors(args)).toContain(text);
});

test('reads the discovery-config section of the config file', () => {
  const directory = mkdtempSync(join(tmpdir(), 'conclave-bootstrap-'));
  const path = join(directory, 'conf.yml');
  const client =
    '{endpoints: [h1:2379], dial-timeout: 3000000000, auth: {username: u, password: p}}';
  writeFileSync(path, `discovery-config:\n  token: tok\n  client: ${client}\n`);
  const c = config(['--config-file', path]);
  expect(c.bootstrap).toMatchObject({
    token: 'tok',
    endpoints: ['http://h1:2379'],
    dialTimeoutMs: 3_000,
    user: { name: 'u', password: 'p' },
  });
});

test.each([
  ['http://10.0.0.1:2380', null],
  ['http://[::1]:2380', null],
  ['HTTP://Etcd-0:2380', null],
  ['unix://localhost:1', null],
  ['10.0.0.1:2380', 'URL scheme must be http, https, unix, or unixs: 10.0.0.1:2380'],
  ['tcp://10.0.0.1:2380', 'URL scheme must be http, https, unix, or unixs: tcp://10.0.0.1:2380'],
  ['http://10.0.0.1', 'URL address does not have the form "host:port": http://10.0.0.1'],
  ['http://a:99999', 'URL address does not have the form "host:port": http://a:99999'],
  ['http://a b:1', 'URL address does not have the form "host:port": http://a b:1'],
  ['http://10.0.0.1:2380/x', 'URL must not contain a path: http://10.0.0.1:2380/x'],
  ['https://10.0.0.1:2380', null],
  ['unixs://', 'unixs:// does not include a socket path'],
])('validates the peer URL %s: %p', (url, error) => {
  expect(peerUrlError(url)).toBe(error);
});

describe('invalid bootstrap flags', () => {
  const directory = mkdtempSync(join(tmpdir(), 'founding-'));

  const WRONG = [
    ['--initial-cluster', 'old=http://10.0.0.1'],
    ['--initial-cluster', 'a=nonsense,=,b'],
    ['--initial-cluster', 'default=http://a:1,default=http://a:1'],
    ['--discovery', 'no-url'],
    ['--discovery-token', 'x'],
    ['--initial-cluster', 'default=http://a:1', '--discovery-srv', 'example.com'],
  ];

  test.each(WRONG)('are rejected for a new member: %s %s', (...flags) => {
    const result = loadConfig(['--data-dir', join(directory, 'none'), ...flags], {});
    expect(result).toMatchObject({ type: 'error', exitCode: 1 });
  });

  test.each(WRONG)('are ignored for a member with data: %s %s', (...flags) => {
    const dataDir = join(directory, 'member-is-there');
    mkdirSync(join(dataDir, 'member'), { recursive: true });
    writeFileSync(join(dataDir, 'member', 'identity'), '');
    expect(loadConfig(['--data-dir', dataDir, ...flags], {})).toMatchObject({ type: 'run' });
  });
});

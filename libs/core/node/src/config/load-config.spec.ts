import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { LoadResult } from './load-config.js';
import type { NodeConfig } from './node-config.js';
import { loadConfig } from '../../../../../apps/node/src/features.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-config-'));

function load(content: string | Uint8Array, args: string[] = [], environment = {}): LoadResult {
  const path = join(directory, 'conf.yml');
  writeFileSync(path, content);
  return loadConfig([...args, '--config-file', path], environment);
}

function run(content: string | Uint8Array): Extract<LoadResult, { type: 'run' }> {
  const loaded = load(content);
  if (loaded.type !== 'run') throw new Error(JSON.stringify(loaded));
  return loaded;
}

function config(content: string | Uint8Array): NodeConfig {
  return run(content).config;
}

function loadError(content: string | Uint8Array): string {
  const loaded = load(content);
  if (loaded.type !== 'error') throw new Error('expected an error');
  return loaded.text;
}

test('a config file overrides all flags and environment variables', () => {
  const text = 'name: filed\ninitial-cluster: filed=http://localhost:2380\nmax-txn-ops: 5\n';
  expect(load(text, ['--name', 'flagged'], { ETCD_MAX_TXN_OPS: '6' })).toMatchObject({
    config: { name: 'filed', maxTxnOps: 5 },
  });
});

test.each([
  [{ CONCLAVE_DRY_RUN: 'true' }, true],
  [{ CONCLAVE_DRY_RUN: '', ETCD_DRY_RUN: '1' }, true],
  [{ CONCLAVE_DRY_RUN: 'yes' }, true],
  [{ CONCLAVE_DRY_RUN: 'false', ETCD_DRY_RUN: 'true' }, false],
  [{ CONCLAVE_DRY_RUN: '' }, false],
])('%j applies with a config file too', (environment, dryRun) => {
  expect(load('name: a', [], environment)).toMatchObject({ config: { dryRun } });
});

test('an invisible character in a value is named', () => {
  expect(run('data-dir: \u00a0a\nname: a b\n').warnings).toEqual([
    'config file: data-dir has the invisible character U+00A0',
  ]);
});

test.each(['help', 'help-all', 'version'])('--%s applies with a config file too', (what) => {
  expect(load('name: a', [`--${what}`])).toEqual({ type: 'show', what });
});

test('accepts durations as nanoseconds or Go durations, and lists as sequences or strings', () => {
  expect(
    config('watch-progress-notify-interval: 5000000000\nlog-outputs: [stdout, stderr]\n'),
  ).toMatchObject({ watchProgressMs: 5_000, logOutputs: ['stdout', 'stderr'] });
  expect(config('watch-progress-notify-interval: 5s\nlog-outputs: stdout\n')).toMatchObject({
    watchProgressMs: 5_000,
    logOutputs: ['stdout'],
  });
});

test('a key without a value keeps the default', () => {
  expect(
    config('wal-dir:\ncors:\ndata-dir: ~\nmax-txn-ops:\nclient-transport-security:\n'),
  ).toMatchObject({ dataDir: 'default.etcd', maxTxnOps: 128, cors: ['*'] });
});

test.each([
  ['yes', 'no'],
  ['on', 'off'],
  ['Y', 'N'],
  ['TRUE', 'False'],
])('accepts the YAML 1.1 booleans %s and %s', (yes, no) => {
  expect(config(`enable-debug-top: ${yes}\npre-vote: ${no}\n`)).toMatchObject({
    debugTop: true,
    preVote: false,
  });
});

test('accepts numbers with underscores, an exponent or a base prefix', () => {
  expect(
    config('quota-backend-bytes: 8_589_934_592\nsnapshot-count: 1e5\nmax-txn-ops: 0x80\n'),
  ).toMatchObject({ quotaBytes: 8_589_934_592, snapshotCount: 100_000, maxTxnOps: 128 });
});

test('keys are case-insensitive, and the last duplicate wins', () => {
  expect(config('Max-Txn-Ops: 7\nmax-txn-ops: 8\nPRE-VOTE: false\n')).toMatchObject({
    maxTxnOps: 8,
    preVote: false,
  });
});

test('warns about an unknown key and suggests the closest one', () => {
  const { warnings } = run(
    'nam: x\nsocket-options:\n  reuse_port: y\nzzz:\n  deep: 1\nproxy-dial-timeout: 9\n',
  );
  expect(warnings).toEqual([
    'config file: the key in line 1 is unknown and ignored (did you mean name?)',
    'config file: the key in line 3 is unknown and ignored (did you mean socket-options.reuse-port?)',
    'config file: the key in line 4 is unknown and ignored',
    '--proxy-dial-timeout has no effect: the v2 proxy is not supported',
  ]);
});

test('accepts the sample file of etcd 3.4 and 3.5, including its proxy fallback', () => {
  const { config: loaded, warnings } = run(`
name: 'default'
wal-dir:
discovery-fallback: 'proxy'
enable-pprof: true
proxy: 'off'
proxy-failure-wait: 5000
log-outputs: [stderr]
auto-compaction-retention: "1"
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
]
tls-max-version: 'TLS1.3'
`);
  expect(loaded).toMatchObject({ autoCompaction: { periodMs: 3_600_000 } });
  expect(warnings).toEqual([expect.stringContaining('--discovery-fallback proxy has no effect')]);
});

test('warns if listen-client-urls is set without advertise-client-urls', () => {
  const { config: loaded, warnings } = run('listen-client-urls: http://127.0.0.1:1\n');
  expect(loaded.advertiseClientURLs).toEqual(['http://localhost:2379']);
  expect(warnings).toEqual([expect.stringContaining('advertising http://localhost:2379')]);
});

test('reads the client and peer TLS sections', () => {
  const { config: loaded, warnings } = run(`
client-transport-security: { cert-file: /c, key-file: /k, client-cert-auth: true, trusted-ca-file: /t }
peer-transport-security:
  cert-file: /pc
  key-file: /pk
  trusted-ca-file: /pt
  allowed-cn: member
  skip-client-san-verification: yes
listen-client-urls: https://127.0.0.1:1
listen-peer-urls: https://127.0.0.1:2
advertise-client-urls: https://127.0.0.1:1
`);
  expect(warnings).toEqual([]);
  expect(loaded).toMatchObject({
    clientTls: { certFile: '/c', keyFile: '/k', clientCertAuth: true, trustedCaFile: '/t' },
    peerTls: { certFile: '/pc', keyFile: '/pk', allowedCommonNames: ['member'] },
    peerSkipClientSan: true,
  });
});

test('accepts UTF-16 and CRLF, and rejects invalid UTF-8', () => {
  const text = 'data-dir: /Zürich\r\nmax-txn-ops: 5\r\n';
  expect(config(Buffer.from(`\ufeff${text}`, 'utf16le'))).toMatchObject({
    dataDir: '/Zürich',
    maxTxnOps: 5,
  });
  expect(loadError(Buffer.from(text, 'latin1'))).toBe(
    'cannot read the config file: line 1 is not valid UTF-8; save the file as UTF-8',
  );
});

test.each([
  ['- a\n', 'must contain a mapping'],
  ['a: [', 'cannot parse the config file'],
  ['name: {a: b}\n', 'config file: name: expected a scalar'],
  ['log-outputs: [[a], b]\n', 'config file: log-outputs: expected a scalar'],
  ['snapshot-count: many\n', 'config file: snapshot-count: parse error'],
  ['pre-vote: maybe\n', 'config file: pre-vote: parse error'],
  ['discovery-config: x\n', 'config file: discovery-config must be a mapping'],
])('rejects %j with a specific error', (text, message) => {
  expect(loadError(text)).toContain(message);
});

test('a missing file is an error', () => {
  expect(loadConfig(['--config-file', join(directory, 'none')], {})).toMatchObject({
    type: 'error',
    text: expect.stringContaining('ENOENT'),
  });
});

test('warns about a repeated key, also in a section or in another letter case', () => {
  const { config: loaded, warnings } = run(
    'data-dir: /a\ndata-dir: /b\nname: default\nName: default\n' +
      'socket-options: { reuse-address: true, reuse-address: false }\n',
  );
  expect(loaded.dataDir).toBe('/b');
  expect(warnings).toEqual(
    ['data-dir', 'name', 'socket-options.reuse-address'].map(
      (key) =>
        `config file: ${key} is set more than once; only the last value is used, so merge them`,
    ),
  );
});

test('names a comment that an environment file has made part of a value', () => {
  const load = (environment: Record<string, string>): LoadResult => loadConfig([], environment);
  expect(load({ ETCD_DATA_DIR: '/data # fast disk' })).toMatchObject({
    config: { dataDir: '/data # fast disk' },
    warnings: [expect.stringMatching(/^the value of ETCD_DATA_DIR contains a comment/)],
  });
  expect(load({ ETCD_MAX_TXN_OPS: '5\t#few' })).toMatchObject({
    text: expect.stringContaining('move it to a line of its own'),
  });
  expect(load({ ETCD_DATA_DIR: '/data#1' })).toMatchObject({ warnings: [] });
});

import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SETTINGS_DEFAULT } from '@conclave/member';
import { parseDurationMs } from '@conclave/process';
import { parseConfigFile } from './config-file.js';
import { DEFAULT_FLAGS } from './flag-table.js';
import { type ProgramConfig, loadConfig } from '../../../../../apps/node/src/features.js';

// Validation reads the default data directory, which `npm start` creates in the repository.
beforeAll(() => process.chdir(tmpdir()));

function config(args: string[], environment: Record<string, string> = {}): ProgramConfig {
  const loaded = loadConfig(args, environment);
  if (loaded.type !== 'run') throw new Error(JSON.stringify(loaded));
  return loaded.config;
}

function loadError(args: string[], environment: Record<string, string> = {}): [number, string] {
  const loaded = loadConfig(args, environment);
  if (loaded.type !== 'error') throw new Error('expected an error');
  return [loaded.exitCode, loaded.text];
}

describe('values with units', () => {
  test.each([
    ['quota-backend-bytes', '8GB', 'number of bytes without a unit; for 8 GiB, use 8589934592'],
    ['quota-backend-bytes', '8Gi', 'use 8589934592'],
    ['max-request-bytes', '1.5 mb', 'for 1.5 MiB, use 1572864'],
    ['heartbeat-interval', '100ms', 'milliseconds without a unit; for 100ms, use 100'],
    ['election-timeout', '2s', 'for 2s, use 2000'],
    ['auth-token-ttl', '5m', 'seconds without a unit; for 5m, use 300'],
    ['snapshot-count', '10,000', 'without a unit or separators'],
    ['grpc-keepalive-timeout', '20 seconds', 'such as 500ms, 30s'],
  ])('%s: %s names the fix as a flag, a variable and a file entry', (name, value, fix) => {
    const variable = `ETCD_${name.toUpperCase().replaceAll('-', '_')}`;
    expect(loadError([`--${name}`, value])).toEqual([2, expect.stringContaining(fix)]);
    expect(loadError([], { [variable]: value })).toEqual([1, expect.stringContaining(fix)]);
    expect(parseConfigFile(Buffer.from(`${name}: ${value}\n`))).toMatchObject({
      text: expect.stringContaining(fix) as string,
    });
  });
});

test.each([
  ['--backup-url=/backups', 'expected s3://BUCKET/PREFIX or file:///ABSOLUTE/PATH'],
  ['--backup-min-count=0', '--backup-min-count must be at least 1'],
  ['--restore-to-time=10m', '--restore-to-time must be a time with a zone'],
  ['--restore-to-revision=5', 'require --restore-from'],
  ['--backup-max-age=-1h', '--backup-max-age must not be negative'],
])('%s is rejected', (flag, message) => {
  expect(loadError([flag])[1]).toContain(message);
});

test('the systemd sample is valid once its lines are uncommented', () => {
  const sample = readFileSync(
    join(__dirname, '../../../../../deploy/systemd/conclave-node.default'),
  );
  const lines = [...sample.toString().matchAll(/^#(ETCD_\w+)=(.*)$/gm)];
  const variables = Object.fromEntries(lines.map((line) => line.slice(1) as [string, string]));
  // The unit sets ETCD_NAME to the host name before it reads the file.
  expect(config([], { ETCD_NAME: 'some-host', ...variables }).name).toBe('n1');
});

describe('--auto-join', () => {
  test('lets a new member list only the existing ones', () => {
    const args = ['--name=new', '--initial-cluster=old=http://old:2380'];
    expect(loadError(args)[1]).toContain("couldn't find local name");
    expect(config([...args, '--auto-join'])).toMatchObject({ joinToken: 'etcd-cluster' });
  });

  test.each([
    [['--rejoin-after-removal'], 'requires --auto-join'],
    [['--replace-dead-after=5m'], 'requires --auto-join'],
    [
      ['--auto-join', '--peer-auto-tls', '--listen-peer-urls=https://127.0.0.1:2380'],
      'requires --peer-trusted-ca-file',
    ],
  ])('rejects %j', (args, text) => expect(loadError(args)[1]).toContain(text));
});

describe('JSON logs', () => {
  test('rejects a negative scrub interval', () => {
    const [, message] = loadError(['--scrub-interval=-1h']);
    expect(message).toContain('--scrub-interval must not be negative');
  });

  test.each([
    [['--bogus', '--log-format', 'json'], {}, 'json'],
    [['--log-format=json', '--election-timeout=1'], {}, 'json'],
    [['--bogus'], { ETCD_LOG_FORMAT: 'json' }, 'json'],
    [['--bogus'], { ETCD_LOG_FORMAT: 'json', CONCLAVE_LOG_FORMAT: 'console' }, undefined],
    [['--bogus'], {}, undefined],
  ])('an error in %j with %j has the log format %s', (args, environment, format) => {
    const loaded = loadConfig(args, environment);
    expect(loaded.type === 'error' ? loaded.logFormat : loaded.type).toBe(format);
  });

  test('an error in a config file has the log format of that file', () => {
    const file = Buffer.from('pre-vote: maybe\nlog-format: json\n');
    expect(parseConfigFile(file)).toMatchObject({ type: 'error', logFormat: 'json' });
  });

  test('the welcome requires the console format or a run without settings', () => {
    const runs = [[], ['--log-format=console'], ['--log-format=json'], ['--name=default']];
    expect(runs.map((args) => config(args).allowsWelcome)).toEqual([true, true, false, false]);
  });
});

describe('compaction and lease checkpoints', () => {
  test.each([
    [[], null],
    [['--auto-compaction-retention', '0'], null],
    [['--auto-compaction-mode', 'revision'], null],
    [['--auto-compaction-retention', '2'], { mode: 'periodic', periodMs: 7_200_000 }],
    [['--auto-compaction-retention', '5m'], { mode: 'periodic', periodMs: 300_000 }],
    [
      ['--auto-compaction-mode', 'revision', '--auto-compaction-retention', '1000'],
      { mode: 'revision', keep: 1_000 },
    ],
  ])('interprets %j as etcd does', (args, policy) => {
    expect(config(args).autoCompaction).toEqual(policy);
  });

  test.each([
    [[], 0],
    [['--lease-checkpoint-interval', '1m'], 0],
    [['--experimental-enable-lease-checkpoint'], 300_000],
    [['--feature-gates', 'LeaseCheckpoint=true,,InitialCorruptCheck=true,'], 300_000],
    [['--feature-gates', 'LeaseCheckpoint=true,LeaseCheckpoint=false'], 0],
  ])('%j: a checkpoint every %d ms', (args, ms) => {
    expect(config(args).leaseCheckpointMs).toBe(ms);
  });
});

test.each([
  ['0s', 600_000, 0],
  ['-1s', 600_000, 0],
  ['1ms', 100, 1],
  ['100ms', 100, 0],
  ['5s', 5_000, 0],
])('interprets a watch progress interval of %s as etcd does', (interval, ms, warnings) => {
  for (const name of [
    'watch-progress-notify-interval',
    'experimental-watch-progress-notify-interval',
  ]) {
    const loaded = loadConfig([`--${name}`, interval], {});
    expect(loaded).toMatchObject({
      config: { watchProgressMs: ms },
      warnings: { length: warnings },
    });
  }
});

describe('flags', () => {
  test('the default is a single member on localhost', () => {
    const c = config([]);
    expect(c.listenClientURLs).toEqual(['http://localhost:2379']);
    expect(c.initialCluster).toEqual([{ name: 'default', peerURLs: ['http://localhost:2380'] }]);
    expect(c.dataDir).toBe('default.etcd');
    expect(c.quotaBytes).toBe(2 * 1024 ** 3);
  });

  test.each([
    [['--name', 'a']],
    [['--name=a']],
    [['-name', 'a']],
    [['-name=a']],
    [['--name', 'b', '--name', 'a']],
  ])('%j sets the name', (args) => {
    const c = config([...args, '--initial-cluster', 'a=http://localhost:2380']);
    expect(c.name).toBe('a');
  });

  test('a boolean flag takes no separate value', () => {
    expect(config(['--pre-vote=false']).preVote).toBe(false);
    expect(config(['--pre-vote']).preVote).toBe(true);
    expect(loadError(['--pre-vote', 'false'])[0]).toBe(1);
  });

  test('an unknown flag exits with code 2 and suggests the closest flag', () => {
    expect(loadError(['--listen-cleint-urls', 'x'])).toEqual([
      2,
      'flag provided but not defined: -listen-cleint-urls (did you mean --listen-client-urls?)\n' +
        "See 'conclave-node --help'.",
    ]);
  });

  test.each([
    [['--name'], 2, 'flag needs an argument: -name'],
    [
      ['--initial-cluster-state', 'foo'],
      2,
      'invalid value "foo" for flag -initial-cluster-state: invalid value',
    ],
    [['--heartbeat-interval', 'x'], 2, 'invalid value "x" for flag -heartbeat-interval'],
    [['--leader-priority=1001'], 1, '--leader-priority must be at most 1000, got 1001'],
    [['--auto-finalize-after=0'], 1, 'positive duration such as 72h, or never, got "0"'],
    [['--auto-finalize-after=3w'], 1, 'positive duration such as 72h, or never, got "3w"'],
    [['--peer-fallback-host=peers:2380'], 1, 'without a port, got "peers:2380"'],
    [['--pre-vote=maybe'], 2, 'invalid boolean value "maybe" for -pre-vote: parse error'],
    [['grpc-proxy', 'start', '--endpoints=a'], 1, 'use conclave-gateway'],
    [['gateway', 'start'], 1, 'use conclave-gateway'],
    [['foo'], 1, "'foo' is not a valid flag"],
    [
      ['--listen-client-urls', 'http://127.0.0.1:1'],
      1,
      '--advertise-client-urls is required when --listen-client-urls is set explicitly',
    ],
    [
      ['--listen-client-urls', 'foo', '--advertise-client-urls', 'http://x:1'],
      2,
      'URL scheme must be http, https, unix, or unixs: foo',
    ],
    [
      ['--listen-peer-urls', 'http://example.com:1'],
      1,
      'expected IP in URL for binding (http://example.com:1)',
    ],
    [
      ['--listen-peer-urls', 'http://localhost:2379'],
      1,
      '--listen-peer-urls and --listen-client-urls both use localhost:2379',
    ],
    [
      ['--listen-client-http-urls', 'unix://a:0', '--listen-metrics-urls', 'unix://a:0'],
      1,
      '--listen-client-http-urls and --listen-metrics-urls both use a:0',
    ],
    [
      ['--election-timeout', '200'],
      1,
      '--election-timeout[200ms] should be at least as 5 times as --heartbeat-interval[100ms]',
    ],
    [
      ['--election-timeout', '60000'],
      1,
      '--election-timeout[60000ms] is too long, and should be set less than 50000ms',
    ],
    [
      ['--initial-cluster', 'a=http://127.0.0.1:2380'],
      1,
      'couldn\'t find local name "default" in the initial cluster configuration',
    ],
    [['--auto-compaction-mode', 'x'], 1, 'unknown auto-compaction-mode "x"'],
    [['--auto-compaction-mode', ''], 1, 'undefined auto-compaction-mode'],
    [
      ['--auto-compaction-retention', 'x'],
      1,
      'a number of hours or a duration such as 30m, got "x"',
    ],
    [
      ['--auto-compaction-mode', 'revision', '--auto-compaction-retention', '5m'],
      1,
      'must be a number of revisions, got "5m"',
    ],
    [['--feature-gates', 'Nope=true'], 1, 'unrecognized feature gate: Nope'],
    [['--feature-gates', 'Nope'], 1, 'missing bool value for Nope'],
    [
      ['--feature-gates', ' LeaseCheckpoint = on '],
      1,
      'invalid value of LeaseCheckpoint=on, err: strconv.ParseBool: parsing "on": invalid syntax',
    ],
    [
      ['--experimental-enable-lease-checkpoint-persist'],
      1,
      'enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint',
    ],
    [['--experimental-enable-v2v3', 'v2'], 1, '--experimental-enable-v2v3 is not supported yet'],
  ])('%j exits with code %i and an explanation', (args, code, text) => {
    const [exitCode, message] = loadError(args);
    expect(message).toContain(text);
    expect(exitCode).toBe(code);
  });

  test('accepts an unsupported flag at its default value', () => {
    config(['--auto-compaction-retention', '0', '--cert-file=', '--experimental-enable-v2v3=']);
  });

  test('reports all errors at once', () => {
    const [, text] = loadError([
      '--listen-link-urls',
      'http://a:1',
      '--discovery',
      'y',
      '--election-timeout',
      '1',
    ]);
    expect(text.split('\n').filter((l) => l.startsWith('error verifying flags'))).toHaveLength(3);
  });
});

describe('environment', () => {
  test('ETCD_ and CONCLAVE_ variables set flags, and CONCLAVE_ wins', () => {
    expect(config([], { ETCD_MAX_TXN_OPS: '7' }).maxTxnOps).toBe(7);
    expect(config([], { ETCD_MAX_TXN_OPS: '7', CONCLAVE_MAX_TXN_OPS: '9' }).maxTxnOps).toBe(9);
  });

  test('rejects a flag that is also set by its variable', () => {
    const [code, text] = loadError(['--name', 'y'], { ETCD_NAME: 'x' });
    expect(code).toBe(1);
    expect(text).toContain(
      'conflicting environment variable "ETCD_NAME" is shadowed by corresponding command-line flag',
    );
  });

  test('rejects a value that ends with a carriage return', () => {
    const [code, text] = loadError([], { ETCD_DATA_DIR: '/var/lib/etcd\r' });
    expect(code).toBe(1);
    expect(text).toContain(
      'invalid value "/var/lib/etcd\\r" for ETCD_DATA_DIR: the value ends with a carri',
    );
  });

  test('an unknown variable only warns', () => {
    const loaded = loadConfig([], { ETCD_NO_SUCH_THING: '1' });
    expect(loaded).toMatchObject({
      type: 'run',
      warnings: ['unrecognized environment variable ETCD_NO_SUCH_THING'],
    });
  });
});

test.each([
  ['1m30s', 90_000],
  ['1.5h', 5_400_000],
  ['10ms', 10],
  ['0', 0],
  ['-5s', -5_000],
  ['5', null],
  ['', null],
  ['5x', null],
])('the Go duration %j is %s ms', (text, ms) => {
  expect(parseDurationMs(text)).toBe(ms);
});

describe('change feed', () => {
  test('is disabled without servers, and reads flags and variables', () => {
    expect(config([]).feed).toBeNull();
    const args = ['--feed-nats', 'nats://a:4222,b:4222', '--feed-lease-ttl', '10s'];
    expect(config(args, { CONCLAVE_FEED_PREFIX: 'app.changes' }).feed).toMatchObject({
      servers: ['nats://a:4222', 'b:4222'],
      prefix: 'app.changes',
      stream: 'CONCLAVE',
      leaseTtlS: 10,
    });
  });

  test('rejects an invalid stream name at start-up', () => {
    const [code, text] = loadError(['--feed-nats', 'a:4222', '--feed-stream', 'a.b']);
    expect(code).toBe(1);
    expect(text).toContain('--feed-stream: must contain only letters, digits, _ and -');
  });
});

test('a member without flags has the default settings of the member library', () => {
  // The capacity follows the machine.
  const memoryHost = expect.anything();
  expect(loadConfig([], {})).toMatchObject({ config: { ...SETTINGS_DEFAULT, memoryHost } });
});

test('flag names and types are checked at compile time', () => {
  // @ts-expect-error -- the name is misspelled
  expect(DEFAULT_FLAGS.text('data-dirs')).toBe('');
  // @ts-expect-error -- --heartbeat-interval is an integer
  expect(DEFAULT_FLAGS.durationMs('heartbeat-interval')).toBe(0);
});

test.each([
  ['--memory-limit=128MiB', null],
  ['--memory-limit=256MiB --max-request-bytes=10485760', null],
  ['--memory-limit=256MiB --max-request-bytes=33554432', /^--max-request-bytes .* least 640 MiB$/],
  ['--memory-limit=640MiB --max-request-bytes=33554432', null],
  ['--memory-limit=256MiB --max-txn-ops=102400', /^--max-txn-ops .* to 65536, .* least 400 MiB$/],
  ['--memory-limit=256MiB --max-txn-ops=65536', null],
  ['--memory-limit=1GiB --max-txn-ops=100000000', null],
])('warns only if a request can need more than half of the memory: %s', (flags, warning) => {
  expect(loadConfig(flags.split(' '), {})).toMatchObject({
    warnings: warning === null ? [] : [expect.stringMatching(warning)],
  });
});

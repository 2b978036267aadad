import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadConfig } from '../../../../../apps/node/src/features.js';

interface EtcdFlag {
  readonly since: string;
  readonly until: string;
  readonly name: string;
  readonly fallback: string;
}

const ETCD_FLAGS: readonly EtcdFlag[] = readFileSync(
  join(__dirname, 'testdata', 'etcd-flags.txt'),
  'utf8',
)
  .trimEnd()
  .split('\n')
  .filter((line) => !line.startsWith('#'))
  .map((line) => {
    const [releases = '', name = '', ...rest] = line.split(' ');
    const [since = '', until = since] = releases.split('-');
    return { since, until, name, fallback: rest.join(' ') };
  });

test.each(['3.4', '3.5', '3.6', '3.7', '3.8'])(
  'accepts every flag of etcd %s at its default value, also as a variable',
  (release) => {
    const flags = ETCD_FLAGS.filter(({ since, until }) => since <= release && release <= until);
    expect(flags.length).toBeGreaterThan(70);
    const given = flags.filter(({ fallback }) => fallback !== '');
    const args = given.map(({ name, fallback }) => `--${name}=${fallback}`);
    expect(loadConfig(args, {})).toMatchObject({ type: 'run' });
    const environment = Object.fromEntries(
      flags.map(({ name, fallback }) => {
        return [`ETCD_${name.toUpperCase().replaceAll('-', '_')}`, fallback];
      }),
    );
    const loaded = loadConfig([], environment);
    expect(loaded).toMatchObject({ type: 'run' });
    const warnings = loaded.type === 'run' ? loaded.warnings : [];
    expect(warnings.filter((text) => text.includes('unrecognized'))).toEqual([]);
  },
);

test.each([
  [
    ['--max-wals', '9'],
    '--max-wals has no effect: WAL retention is controlled by --snapshot-count',
  ],
  [['--unsafe-no-fsync'], '--unsafe-no-fsync has no effect: writes are always synced'],
  [['--experimental-memory-mlock'], '--memory-mlock has no effect: Conclave does not lock memory'],
  [['--backend-batch-interval', '1s'], 'has no effect: Conclave uses RocksDB'],
  [['--debug'], '--debug has no effect: the flag was removed from etcd'],
  [['--logger=capnslog'], '--logger capnslog has no effect: logs always use the zap format'],
  [['--feature-gates=PriorityRequest=true'], 'feature gate PriorityRequest=true has no effect: '],
  [['--feature-gates=FastLeaseKeepAlive=false'], 'FastLeaseKeepAlive=false has no effect: '],
])('accepts %j with a warning that it has no effect', (args, text) => {
  expect(loadConfig(args, {})).toMatchObject({
    type: 'run',
    warnings: [expect.stringContaining(text)],
  });
});

test('does not warn about an ignored flag at its default value', () => {
  const args = ['--max-wals=5', '--backend-batch-interval=0', '--feature-gates=AllBeta=true'];
  expect(loadConfig(args, {})).toMatchObject({ type: 'run', warnings: [] });
});

test('AllAlpha sets the gates that are not set by name', () => {
  const on = loadConfig(['--feature-gates', 'AllAlpha=true'], {});
  expect(on).toMatchObject({ config: { leaseCheckpointMs: 300_000 } });
  const gates = 'LeaseCheckpoint=false,LeaseCheckpointPersist=false,AllAlpha=true';
  const off = loadConfig(['--feature-gates', gates], {});
  expect(off).toMatchObject({ config: { leaseCheckpointMs: 0 } });
});

test('rejects the proxy mode of etcd 3.4 and suggests the gateway', () => {
  expect(loadConfig(['--proxy', 'on'], {})).toMatchObject({
    type: 'error',
    text: expect.stringContaining('conclave-gateway'),
  });
});

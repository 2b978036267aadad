import { type DiscoveryConfig, loadConfig, usage } from './config.js';
import { DISCOVERY_FLAGS } from './flag-table.js';

function config(args: string[], env: Record<string, string> = {}): DiscoveryConfig {
  const loaded = loadConfig(args, env);
  if (loaded.type !== 'run') throw new Error(JSON.stringify(loaded));
  return loaded.config;
}

test('defaults to port 8087 and a local registry', () => {
  expect(config([])).toMatchObject({
    listenClientUrls: ['http://localhost:8087'],
    advertiseUrl: null,
    dataDir: 'discovery.conclave',
    backend: [],
    tokenTtlMs: 168 * 3_600_000,
    waitMs: 60_000,
  });
});

test('flags override variables, and a backend URL defaults to http', () => {
  const env = { CONCLAVE_DISCOVERY_TOKEN_TTL: '1h', CONCLAVE_DISCOVERY_BACKEND: 'h1:2379,h2:2379' };
  expect(config(['-token-ttl=0', '--advertise-url', 'https://d.example.org/'], env)).toMatchObject({
    tokenTtlMs: 0,
    backend: ['http://h1:2379', 'http://h2:2379'],
    advertiseUrl: 'https://d.example.org',
  });
});

test('warns about an unknown variable', () => {
  expect(loadConfig([], { CONCLAVE_DISCOVERY_NOPE: '1' })).toMatchObject({
    warnings: ['unrecognized environment variable CONCLAVE_DISCOVERY_NOPE'],
  });
});

test.each([
  [['--data-dri', 'x'], 2, 'flag provided but not defined: -data-dri (did you mean -data-dir?)'],
  [['--backend'], 2, 'flag needs an argument: -backend'],
  [['serve'], 1, "'serve' is not a valid flag. See 'conclave-discovery --help'."],
  [['--token-ttl', 'x'], 2, 'invalid value "x" for flag -token-ttl: parse error'],
  [['--max-tokens', '-1'], 2, 'invalid value "-1" for flag -max-tokens: parse error'],
  [['--max-tokens', '0'], 1, '--max-tokens must be positive'],
  [['--token-ttl', '10ms'], 1, '--token-ttl must be 0 or at least 1s'],
  [['--wait-timeout', '10ms'], 1, '--wait-timeout must be at least 1s'],
  [['--advertise-url', 'x'], 1, '--advertise-url: x is not a valid http or https URL'],
  [['--backend', 'ftp://x'], 1, '--backend: ftp://x is not a valid http or https URL'],
  [['--backend', 'http://localhost:8087'], 1, 'own listen URL'],
  [['--backend-prefix', 'x'], 1, '--backend-prefix must start with /'],
  [['--backend-user', 'x'], 1, '--backend-user must have the form name:password'],
  [['--backend-cert', 'x'], 1, 'both --backend-cert and --backend-key must be set'],
  [
    ['--backend', '10.0.0.1:2379', '--backend-cacert', 'ca.crt'],
    1,
    '--backend-cacert, --backend-cert and --backend-key require https URLs in --backend',
  ],
  [['--data-dir='], 1, '--data-dir is required unless --backend is set'],
  [
    ['--initial-tokens', 'short=3'],
    1,
    '--initial-tokens: entry 1 is invalid; the token must have 8 to 64',
  ],
])('rejects %j with an exit code and a message', (args, exitCode, text) => {
  const loaded = loadConfig(args, {});
  expect(loaded).toMatchObject({ type: 'error', exitCode });
  expect((loaded as { text: string }).text).toContain(text);
});

test('--version and --help ignore later arguments, and the help lists every flag', () => {
  expect(loadConfig(['--version', '--nope'], {})).toEqual({ type: 'show', what: 'version' });
  expect(loadConfig(['-h'], {})).toEqual({ type: 'show', what: 'help' });
  expect(loadConfig(['--help-all'], {})).toEqual({ type: 'show', what: 'help-all' });
  for (const { name } of DISCOVERY_FLAGS) {
    expect(usage('help')).toContain(` --${name} `);
    expect(usage('help-all')).toContain(`\n  --${name} '`);
  }
});

test('--help-all groups the flags', () => {
  expect(usage('help-all')).toContain("\n\nLimits:\n  --max-tokens '");
  expect(usage('help-all')).toContain("\n\nSecurity:\n  --cert-file '");
});

test.each(DISCOVERY_FLAGS.filter((flag) => flag.security))(
  "--$name is refused under a member's name except in Compose, or misspelled",
  ({ name }) => {
    const variable = name.toUpperCase().replaceAll('-', '_');
    const own = `CONCLAVE_DISCOVERY_${variable}`;
    for (const wrong of [`CONCLAVE_${variable}`, `ETCD_${variable}`, `${own}S`]) {
      expect(() => config([], { [wrong]: 'true', HEALTH_URL: 'http://d/health' })).toThrow(
        `set ${own} `,
      );
    }
    expect(
      loadConfig([], { [`CONCLAVE_${variable}`]: 'true', STACK_SHARED_ENV: 'true' }).type,
    ).toBe('run');
  },
);

test('no error has the password of a URL, or a token', () => {
  const args = DISCOVERY_FLAGS.map(({ name }) => `--${name}=x://user:hunter2,hunter2@host`);
  const errors = [...args, '--initial-tokens=hunter2-token=0'].flatMap((arg) => {
    const loaded = loadConfig([arg], {});
    return loaded.type === 'error' ? loaded.text : [];
  });
  expect(errors).not.toEqual([]);
  expect(errors.filter((text) => text.includes('hunter2'))).toEqual([]);
});

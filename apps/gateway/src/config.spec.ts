import { type GatewayConfig, loadConfig, usage } from './config.js';
import { GATEWAY_FLAGS } from './flag-table.js';

function config(args: string[], env: Record<string, string> = {}): GatewayConfig {
  const loaded = loadConfig(args, env);
  if (loaded.type !== 'run') throw new Error(JSON.stringify(loaded));
  return loaded.config;
}

test('an empty variable keeps the default, and an invalid one is reported by name', () => {
  const variable = 'CONCLAVE_GATEWAY_MAX_REQUEST_BYTES';
  expect(config([], { [variable]: '' }).givenSettings).toEqual({});
  expect(loadConfig([], { [variable]: '2MB', CONCLAVE_GATEWAY_LOG_FORMAT: 'json' })).toMatchObject({
    text: expect.stringMatching(`for ${variable}: .* use 2097152$`) as string,
    logFormat: 'json',
  });
});

test("a flag overrides the members' value even if it has the default", () => {
  expect(config(['--election-timeout=1000']).givenSettings).toEqual({ electionMs: 1_000 });
});

test('defaults to port 2379 and a member on localhost', () => {
  expect(config([])).toMatchObject({
    endpoints: ['http://localhost:2380'],
    listenClientUrls: ['http://localhost:2379'],
    limits: { keepaliveIntervalMs: 7_200_000 },
    logLevel: 'info',
  });
});

test.each([
  [['--name', 'a']],
  [['--name=a']],
  [['-name', 'a']],
  [['-name=a']],
  [['--name', 'b', '--name', 'a']],
])('accepts the Go flag syntax %j, where the last value wins', (args) => {
  expect(config(args).name).toBe('a');
});

test('flags override variables', () => {
  const env = {
    CONCLAVE_GATEWAY_ENDPOINTS: 'http://a:1,http://b:2',
    CONCLAVE_GATEWAY_NAME: 'env',
  };
  expect(config(['--name', 'flag'], env)).toMatchObject({
    name: 'flag',
    endpoints: ['http://a:1', 'http://b:2'],
  });
});

test('rejects its own listen URL as an endpoint (CVE-2020-15114)', () => {
  const own = ['--endpoints', 'http://a:1', '--listen-client-urls', 'http://a:1'];
  const text =
    "--endpoints: http://a:1 is this gateway's own listen URL; use the peer URL of a member";
  expect(loadConfig(own, {})).toMatchObject({ exitCode: 1, text });
});

test('rejects an advertised URL without a scheme', () => {
  expect(loadConfig(['--advertise-client-urls=auto,g1:2379'], {})).toMatchObject({
    text: '--advertise-client-urls: g1:2379 is not a valid http or https URL',
  });
});

test('warns about an unknown variable', () => {
  const loaded = loadConfig([], { CONCLAVE_GATEWAY_NOPE: '1', OTHER: '2' });
  expect(loaded).toMatchObject({
    type: 'run',
    warnings: ['unrecognized environment variable CONCLAVE_GATEWAY_NOPE'],
  });
});

test.each([
  [['--endpoinst', 'x'], 2, 'flag provided but not defined: -endpoinst (did you mean -endpoints?)'],
  [['--name'], 2, 'flag needs an argument: -name'],
  [['serve'], 1, "'serve' is not a valid flag. See 'conclave-gateway --help'."],
  [
    ['--shutdown-grace', '2x'],
    2,
    'invalid value "2x" for flag -shutdown-grace: parse error: expected a duration with a unit, such as 500ms, 30s, 5m, 1h or 7d',
  ],
  [
    ['--max-request-bytes=-1'],
    2,
    'invalid value "-1" for flag -max-request-bytes: parse error: the value must not be negative',
  ],
  [['--endpoints', 'ftp://a'], 1, '--endpoints: ftp://a does not have the form http://host:port'],
  [['--endpoints='], 1, '--endpoints must list at least one member'],
])('rejects %j with an exit code and a message', (args, exitCode, text) => {
  const loaded = loadConfig(args as string[], {});
  expect(loaded).toMatchObject({ type: 'error', exitCode, text });
});

test('an endpoint defaults to http, and durations use Go syntax', () => {
  const loaded = config(['--endpoints', '10.0.0.1:2380', '--grpc-keepalive-interval', '1m30s']);
  expect(loaded.endpoints).toEqual(['http://10.0.0.1:2380']);
  expect(loaded.limits.keepaliveIntervalMs).toBe(90_000);
});

test('a discovery token replaces the default endpoints', () => {
  expect(config(['--discovery', 'http://d:8087/0123456789abcdef'])).toMatchObject({
    endpoints: [],
    discovery: { url: 'http://d:8087/0123456789abcdef' },
  });
  expect(config(['--discovery-token', 't', '--discovery-endpoints', 'h:2379'])).toMatchObject({
    endpoints: [],
    discovery: { token: 't', endpoints: ['http://h:2379'] },
  });
});

test.each([
  [
    ['--discovery', 'http://d:1/t', '--discovery-token', 't', '--discovery-endpoints', 'h:1'],
    '--discovery and --discovery-token are mutually exclusive',
  ],
  [['--discovery', 'http://d:1/'], 'does not include a token'],
  [['--discovery', 'x'], '--discovery: URL 1 is not a valid http or https URL'],
  [['--discovery-token', 't'], 'both --discovery-token and --discovery-endpoints must be set'],
])('rejects %j', (args, text) => {
  const loaded = loadConfig(args, {});
  expect(loaded).toMatchObject({ type: 'error', exitCode: 1 });
  expect((loaded as { text: string }).text).toContain(text);
});

test('--version and --help ignore later arguments', () => {
  expect(loadConfig(['--version', '--nope'], {})).toEqual({ type: 'show', what: 'version' });
  expect(loadConfig(['-h'], {})).toEqual({ type: 'show', what: 'help' });
  expect(loadConfig(['--help-all'], {})).toEqual({ type: 'show', what: 'help-all' });
  for (const { name } of GATEWAY_FLAGS) {
    expect(usage('help')).toContain(` --${name} `);
    expect(usage('help-all')).toContain(`\n  --${name} '`);
  }
});

test('accepts the same change feed flags as a member', () => {
  expect(config([]).feed).toBeNull();
  const args = ['--feed-nats', 'a:4222', '--feed-key-prefix', '/registry/'];
  expect(config(args).feed).toMatchObject({ servers: ['a:4222'], keyPrefix: '/registry/' });
  const bad = loadConfig(['--feed-nats', 'a:4222', '--feed-prefix', 'a.>'], {});
  expect(bad).toMatchObject({ type: 'error', exitCode: 1 });
});

test('combines --endpoints with a discovery token, whose members may be stale after a restore', () => {
  const loaded = config(['--discovery', 'http://d:1/t', '--endpoints', 'http://a:1']);
  expect(loaded.endpoints).toEqual(['http://a:1']);
  expect(loaded.discovery.url).toBe('http://d:1/t');
});

test.each([
  [['--enable-grpc-gateway=false', '--enable-log-rotation', '--log-outputs', 'a.log'], false],
  [['--enable-grpc-gateway', 'false', '--enable-log-rotation=1', '--log-outputs=a.log'], false],
  [['--enable-grpc-gateway', '--enable-log-rotation', 'true', '--log-outputs=a.log'], true],
])('%j: a boolean can stand alone, follow = or be the next argument', (args, jsonGateway) => {
  const loaded = loadConfig(args, {});
  expect(loaded).toMatchObject({ config: { jsonGateway, logRotation: { backupsMax: 0 } } });
});

test('rejects log rotation without a log file', () => {
  expect(loadConfig(['--enable-log-rotation'], {})).toMatchObject({
    type: 'error',
    text: expect.stringContaining('--log-outputs requires a single file path'),
  });
});

test('reads separate client and peer certificates, and requires one for an https listener', () => {
  const files = ['--cert-file=c', '--key-file=k', '--peer-cert-file=pc', '--peer-key-file=pk'];
  const urls = ['--listen-client-urls=https://127.0.0.1:1', '--endpoints=https://m:2'];
  expect(config([...files, ...urls])).toMatchObject({
    clientTls: { certFile: 'c' },
    peerTls: { certFile: 'pc' },
    peerTlsAnyServer: false,
  });
  expect(loadConfig(urls, {})).toMatchObject({
    text: expect.stringContaining('must be provided for client url https://127.0.0.1:1'),
  });
  expect(config(['--insecure-skip-tls-verify'])).toMatchObject({
    clientTls: null,
    peerTls: { certFile: '', trustedCaFile: '' },
    peerTlsAnyServer: true,
  });
});

test('--help-all groups the flags', () => {
  expect(usage('help-all')).toContain("\n\nFinding the members:\n  --endpoints '");
  expect(usage('help-all')).toContain("\n\nSecurity:\n  --cert-file '");
});

function refusal(env: Record<string, string>, args: string[] = []): string {
  const loaded = loadConfig(args, env);
  return loaded.type === 'error' ? loaded.text : 'starts';
}

test.each(GATEWAY_FLAGS.filter((flag) => flag.security))(
  "--$name is refused under a member's name, or misspelled",
  ({ name, type }) => {
    const variable = name.toUpperCase().replaceAll('-', '_');
    const [on, off] = type === 'bool' ? ['true', 'false'] : ['value', ''];
    const own = `CONCLAVE_GATEWAY_${variable}`;
    for (const wrong of [`CONCLAVE_${variable}`, `ETCD_${variable}`, `${own}S`]) {
      expect(refusal({ [wrong]: on })).toContain(`set ${own} `);
    }
    expect(refusal({ [`CONCLAVE_${variable}`]: on, [own]: off })).toBe('starts');
  },
);

test('a setting that only members have is refused under the prefix of the gateway', () => {
  expect(refusal({ CONCLAVE_GATEWAY_ROOT_PASSWORD_FILE: 'a' })).toContain('on the members');
  expect(refusal({ CONCLAVE_ROOT_PASSWORD_FILE: 'a', CONCLAVE_GATEWAY_PORT: 'tcp://a:1' })).toBe(
    'starts',
  );
});

const HEALTH_URL = 'http://127.0.0.1:2381/health';
const NO_BACKUP = { AWS_SECRET_ACCESS_KEY: '', AWS_SESSION_TOKEN: '' };

test.each([{ HEALTH_URL }, NO_BACKUP])("%j does not excuse a member's variable", (env) => {
  expect(refusal({ ...env, CONCLAVE_TLS_MIN_VERSION: 'TLS1.3' })).toContain("a member's variable");
});

test.each([
  { STACK_SHARED_ENV: 'true' },
  // The files of release 0.7.0.
  { ...NO_BACKUP, HEALTH_URL },
  { ...NO_BACKUP, HEALTH_PORT: '2383' },
])(
  "with %j, as in Compose, the members' variables are theirs unless they restrict clients",
  (marker) => {
    const env = { ...marker, CONCLAVE_TLS_MIN_VERSION: 'TLS1.3', ETCD_ACCESS_LOG_OUTPUT: 'a' };
    expect(refusal(env)).toBe('starts');
    expect(refusal({ ...env, CONCLAVE_CLIENT_CERT_ALLOWED_HOSTNAME: 'a' })).toContain(
      "a member's variable",
    );
  },
);

test('TLS files for the members or for discovery require an https URL', () => {
  const peers = '--peer-trusted-ca-file=ca';
  expect(refusal({}, [peers])).toContain('--endpoints has no https URL');
  expect(refusal({}, [peers, '--endpoints=http://a:1,https://a:1'])).toBe('starts');
  const v3 = ['--discovery-token=t', '--discovery-cacert=ca'];
  expect(refusal({}, [...v3, '--discovery-endpoints=http://d:1'])).toContain('require https URLs');
  expect(refusal({}, [...v3, '--discovery-endpoints=https://d:1'])).toBe('starts');
});

test('no error has the password of a URL', () => {
  const errors = GATEWAY_FLAGS.map(({ name }) =>
    refusal({}, [`--${name}=x://user:hunter2,hunter2@host`]),
  );
  expect(errors.join()).toContain('...@host');
  expect(errors.filter((text) => text.includes('hunter2'))).toEqual([]);
});

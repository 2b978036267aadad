/** Runs the setup of docker-compose.yml and the start of a member, with directories in place of volumes. */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { mountSource, withStackToken } from '@conclave/process';
import { composeEnvironment as gatewayEnvironment } from '../../../../gateway/src/compose-environment.js';
import { composeEnvironment } from '../../../../node/src/compose-environment.js';
import { beginStage } from './stack-certs.js';
import { setUpStack } from './stack-setup.js';

type Variables = Record<string, string>;

const ROOT = path.join(__dirname, '../../../../..');
const SECURE = { IS_SECURE: 'true' };

let directory = '';
const at = (...names: string[]): string => path.join(directory, ...names);
const read = (name: string): string => fs.readFileSync(at('stack', name), 'utf8').trim();

beforeEach(() => {
  directory = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-stack-'));
  for (const name of ['stack', 'gateway', 'discovery', 'data', 'project']) fs.mkdirSync(at(name));
  fs.cpSync(path.join(ROOT, 'deploy/secrets'), at('secrets'), { recursive: true });
  for (const file of ['docker-compose.yml', 'deploy/compose/base.yml'])
    fs.cpSync(path.join(ROOT, file), at('project', file));
});
afterEach(() => fs.rmSync(directory, { recursive: true }));

/** Returns the warnings. */
function setUp(variables: Variables = {}, securesFeed = false, hostPath = '/srv/stack'): string {
  const paths = {
    stack: at('stack'),
    gatewayDefaults: at('gateway'),
    discoveryData: at('discovery'),
    secrets: at('secrets'),
    project: at('project'),
    hostPaths: [hostPath],
  };
  const warnings = setUpStack(paths, variables, securesFeed);
  fs.writeFileSync(at('discovery', 'registry'), '');
  return warnings.join('\n');
}

/** Returns the variables that the member uses. */
function startMember(variables: Variables = {}, ...args: string[]) {
  const env = composeEnvironment(args, {
    CONCLAVECTL_DEPLOYMENT: 'compose',
    STACK_DIR: at('stack'),
    CONCLAVE_DATA_DIR: at('data'),
    ...variables,
  });
  fs.mkdirSync(at('data', 'member'), { recursive: true });
  return env;
}

const retention = (variables?: Variables) =>
  startMember(variables)['CONCLAVE_AUTO_COMPACTION_RETENTION'];

test.each([
  [{}, '1h', false],
  [{ CONCLAVE_AUTO_COMPACTION_RETENTION: '' }, '1h', false],
  [{ CONCLAVE_AUTO_COMPACTION_MODE: 'periodic' }, '1h', false],
  [{ CONCLAVE_AUTO_COMPACTION_RETENTION: '0' }, '0', false],
  [{ ETCD_AUTO_COMPACTION_RETENTION: '5h' }, undefined, false],
  [{ CONCLAVE_AUTO_COMPACTION_MODE: 'revision' }, undefined, true],
])('with %j, a new stack has the retention %s at every start', (variables, expected, warns) => {
  for (let start = 0; start < 2; start++) {
    expect(setUp(variables).includes('never compacted')).toBe(warns);
    expect(retention(variables)).toBe(expected);
  }
});

test.each([
  ['an existing stack', 'discovery/old'],
  ["a new stack with an existing member's volume", 'data/member'],
])('%s keeps its history, also on a replaced member, and warns', (_name, existing) => {
  fs.mkdirSync(at(existing));
  setUp({}, true);
  expect(retention()).toBeUndefined();
  fs.rmSync(at('data'), { recursive: true });
  fs.mkdirSync(at('data'));
  expect(retention()).toBeUndefined();
  expect(setUp({ CONCLAVE_AUTO_COMPACTION_RETENTION: '' })).toContain('never compacted');
  expect(setUp({ CONCLAVE_AUTO_COMPACTION_RETENTION: '0' })).not.toContain('compacted');
});

test.each([
  ['a new stack', {}, 'auto'],
  ['a new stack', { CONCLAVE_GATEWAY_ADVERTISE_CLIENT_URLS: '' }, ''],
  ['an existing stack', {}, undefined],
])('the gateways of %s with %j advertise %j', (kind, variables, expected) => {
  if (kind === 'an existing stack') fs.mkdirSync(at('discovery', 'old'));
  setUp({}, true);
  setUp();
  const env = { STACK_DEFAULTS_DIR: at('gateway'), STACK_GATEWAY_URLS: 'auto', ...variables };
  expect(gatewayEnvironment(env)['CONCLAVE_GATEWAY_ADVERTISE_CLIENT_URLS']).toBe(expected);
});

test.each([
  ['plain', {}, undefined],
  ['secure', SECURE, '/certs/ca.crt'],
])('a new %s stack generates its secrets once', (_name, variables, feedCa) => {
  expect(setUp(variables)).toBe('');
  const secrets = [read('nats-token'), read('grafana-password')];
  expect(secrets.join()).toMatch(/^(\w{48}),(?!\1)\w{48}$/);
  setUp(variables);
  expect([read('nats-token'), read('grafana-password')]).toEqual(secrets);
  expect(startMember()['CONCLAVE_FEED_NATS_CA_FILE']).toBe(feedCa);
  setUp(variables, true);
  expect(secrets).not.toContain(read('nats-token'));
});

test('a stack with the token change-me is not changed until that token is replaced', () => {
  const names = ['grafana-password', 'nats-token'];
  for (const name of names) fs.writeFileSync(at('stack', name), 'change-me\n');
  expect(() => setUp(SECURE)).toThrow('run: sh deploy/stack.sh secure-feed');
  expect(fs.readdirSync(at('stack')).sort()).toEqual(names);
  expect(read('nats-token')).toBe('change-me');
  setUp({}, true);
  setUp();
  expect(names.map(read).join()).toMatch(/^\w{48},\w{48}$/);
});

test('a stack that turns on TLS keeps its feed until the operator secures it', () => {
  setUp();
  const token = read('nats-token');
  expect(setUp(SECURE)).toContain('NATS does not use TLS');
  expect(read('nats-token')).toBe(token);
  expect(startMember()).not.toHaveProperty('CONCLAVE_FEED_NATS_CA_FILE');
  expect(setUp(SECURE, true)).toBe('');
});

/** Returns the tokens of a member, a gateway and the discovery service. */
function discoveryTokens(token = 'conclave-compose'): string {
  const url = `http://discovery:8087/${token}`;
  const STACK_TOKEN_FILE = at('gateway', 'discovery-token');
  const member = startMember({
    STACK_TOKEN_FILE: at('stack', 'discovery-token'),
    CONCLAVE_DISCOVERY: url,
  });
  const gateway = gatewayEnvironment({ STACK_TOKEN_FILE, CONCLAVE_GATEWAY_DISCOVERY: url });
  const service = withStackToken({
    STACK_TOKEN_FILE,
    CONCLAVE_DISCOVERY_INITIAL_TOKENS: `${token}=3`,
  });
  return [
    member['CONCLAVE_DISCOVERY']?.split('/').at(-1),
    gateway['CONCLAVE_GATEWAY_DISCOVERY']?.split('/').at(-1),
    service['CONCLAVE_DISCOVERY_INITIAL_TOKENS']?.replace(/=3$/, ''),
  ].join();
}

test("the servers of a new stack share a generated discovery token, or the operator's", () => {
  const variables = { STACK_TOKEN_FILE: '/gateway-defaults/discovery-token' };
  setUp(variables);
  const tokens = discoveryTokens();
  expect(tokens).toMatch(/^(\w{48}),\1,\1$/);
  for (const volume of ['stack', 'gateway']) {
    fs.rmSync(at(volume, 'discovery-token'));
    setUp(variables);
    expect(discoveryTokens()).toBe(tokens);
  }
  expect(discoveryTokens('own')).toBe('own,own,own');
});

test('an existing stack keeps its discovery token', () => {
  setUp();
  setUp({ STACK_TOKEN_FILE: '/gateway-defaults/discovery-token' });
  expect(discoveryTokens()).toBe('conclave-compose,conclave-compose,conclave-compose');
});

test.each([
  [{ STACK_PUBLISH_ADDRESS: '127.1.0.1' }, false],
  [{ STACK_PUBLISH_ADDRESS: '[::1]' }, false],
  [{ STACK_PUBLISH_ADDRESS: '[::]' }, true],
  [{ CONCLAVE_RESTORE_FROM: '' }, true],
  [{ IS_SECURE: 'optional' }, true],
  [{ PUBLISH_WITHOUT_AUTH: 'false' }, true],
  [{ PUBLISH_WITHOUT_AUTH: 'true' }, false],
  [{ CONCLAVE_ROOT_PASSWORD_FILE: '/password' }, false],
  [SECURE, false],
])('with %j, a new stack refuses to publish its ports: %s', (variables, refuses) => {
  const start = () => setUp({ STACK_PUBLISH_ADDRESS: '0.0.0.0', ...variables });
  if (refuses) expect(start).toThrow('set PUBLISH_WITHOUT_AUTH=true');
  else expect(start).not.toThrow();
});

test('only the profile five-members raises the limit of the token', () => {
  setUp();
  const limit = (COMPOSE_PROFILES: string) => startMember({ COMPOSE_PROFILES })['CONCLAVE_GROW_TO'];
  expect(limit('observe')).toBeUndefined();
  expect(limit('observe,five-members')).toBe('5');
});

test('a stack that requires TLS does not start without it, but can abandon the transition', () => {
  setUp({ IS_SECURE: 'optional' });
  setUp();
  setUp(SECURE);
  expect(() => setUp()).toThrow('set COMPOSE_FILE=');
});

test.each(['utf8', 'utf16le'] as const)(
  "the operator's token in %s with a byte order mark takes precedence, and an empty one changes nothing",
  (encoding) => {
    setUp(SECURE);
    fs.writeFileSync(at('secrets', 'nats-token'), '\uFEFFown\r\n', encoding);
    expect(setUp(SECURE, true)).toContain('the token is from NATS_TOKEN_FILE');
    fs.writeFileSync(at('secrets', 'nats-token'), '\n');
    expect(() => setUp(SECURE)).toThrow('nats-token is empty');
    expect(fs.readFileSync(at('stack', 'nats-token'), 'latin1')).toBe('own\n');
  },
);

test('reports exactly the variables that the Compose file overrides', () => {
  const ignored = ['CONCLAVE_FORCE_NEW_CLUSTER', 'CONCLAVE_GATEWAY_NAME', 'ETCD_DATA_DIR'];
  const passed = ['CONCLAVE_BACKUP_URL', 'ETCD_AUTO_JOIN', 'ETCD_FEED_NATS', 'CONCLAVE_TOKEN'];
  const warnings = setUp(Object.fromEntries([...ignored, ...passed].map((name) => [name, 'a'])));
  expect(warnings.match(/\w+(?= in \.env has no effect)/g)?.sort()).toEqual(ignored);
});

test('a renamed directory starts only under a project name that the operator chose', () => {
  setUp({ PROJECT_NAME: 'mystack' }, false, '/srv/My Stack');
  expect(() => setUp({ PROJECT_NAME: 'prod' }, false, '/srv/prod')).toThrow(
    'add COMPOSE_PROJECT_NAME=mystack to .env',
  );
  for (const name of ['mystack', 'another']) setUp({ PROJECT_NAME: name }, false, '/srv/prod');
  expect(fs.readFileSync(at('project', '.conclave-project'), 'utf8')).toBe('mystack\n');
  const mounts = '1 0 8:1 / / rw - ext4\n2 1 8:1 /srv/My\\040Stack /project rw - ext4\n';
  expect(mountSource('/project', mounts)).toBe('/srv/My Stack');
});

test("a member gets neither other programs' variables nor the token of a NATS that it does not use", () => {
  const given = {
    CONCLAVE_IMAGE: 'a',
    CONCLAVE_GATEWAY_LOG_LEVEL: 'a',
    CONCLAVE_FEED_NATS: 'own:1',
  };
  const env = startMember(given);
  expect(Object.keys(env).filter((name) => /IMAGE|GATEWAY|TOKEN/.test(name))).toEqual([]);
  expect(startMember({ CONCLAVE_FEED_NATS: '' })['CONCLAVE_FEED_NATS']).toBe('');
});

test("the feed's variables in base.yml of release 0.7.0 do not displace the defaults", () => {
  setUp(SECURE);
  const passed = {
    ETCD_FEED_NATS: 'nats://nats:4222',
    ETCD_FEED_NATS_TOKEN_FILE: '/stack/nats-token',
  };
  expect(startMember(passed)).toEqual(startMember());
});

test('no default conflicts with the arguments of an override file', () => {
  const env = startMember({}, '--data-dir=/data', '--feed-nats=nats://nats:4222');
  expect(Object.keys(env).filter((name) => /^(CONCLAVE|ETCD)_/.test(name) && env[name])).toEqual(
    [],
  );
});

test('a stage of a CA rotation waits until the previous one has been deployed', async () => {
  const run = (stage: string, code = 0) => beginStage(at('stack'), stage, async () => code);
  expect(await run('issue', 1)).toBe(1);
  for (let repeat = 0; repeat < 2; repeat++) expect(await run('trust')).toBe(0);
  await expect(run('issue')).rejects.toThrow('rotate-ca trust');
});

test('a member ignores the variable that `compose init` of release 0.7.0 wrote, but not its own', () => {
  setUp({});
  const env = startMember({ CONCLAVE_DISCOVERY_FIXED_SIZE: 'true', CONCLAVE_DISCOVERY_SRV: 'a' });
  expect(Object.keys(env).filter((name) => name.includes('DISCOVERY'))).toEqual([
    'CONCLAVE_DISCOVERY_SRV',
  ]);
});

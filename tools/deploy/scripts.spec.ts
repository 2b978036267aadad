/** Runs the scripts that the containers of docker-compose.yml run, with directories in place of volumes. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { ROOT } from '../workspace/files.js';

type Variables = Record<string, string>;

let directory = '';
const at = (...names: string[]): string => path.join(directory, ...names);
const read = (name: string): string => fs.readFileSync(at('stack', name), 'utf8').trim();

beforeEach(() => {
  directory = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-scripts-'));
  for (const name of ['stack', 'discovery', 'data', 'bin', 'compose']) fs.mkdirSync(at(name));
  fs.cpSync(path.join(ROOT, 'deploy/secrets'), at('secrets'), { recursive: true });
  fs.copyFileSync(path.join(ROOT, 'docker-compose.yml'), at('compose', 'docker-compose.yml'));
  fs.writeFileSync(at('bin', 'conclave-node'), '#!/bin/sh\nenv', { mode: 0o755 });
});
afterEach(() => fs.rmSync(directory, { recursive: true }));

function script(name: string, args: string[], variables: Variables) {
  const env = { PATH: `${at('bin')}:${process.env['PATH']}`, ...variables };
  const file = path.join(ROOT, 'deploy/compose', name);
  return spawnSync('sh', [file, ...args], { cwd: at('stack'), env, encoding: 'utf8' });
}

/** Returns the warnings. */
function setUp(variables: Variables = {}, ...args: string[]): string {
  const result = script(
    'setup.sh',
    [at('discovery'), at('secrets'), at('compose'), ...args],
    variables,
  );
  expect(result).toMatchObject({ status: 0 });
  fs.writeFileSync(at('discovery', 'registry'), '');
  return result.stderr;
}

/** Returns the variables that the member receives. */
function startMember(variables: Variables = {}): Variables {
  const paths = { MEMBER_DATA: at('data'), MEMBER_STACK: at('stack') };
  const { stdout } = script('start-member.sh', [], { ...paths, ...variables });
  fs.mkdirSync(at('data', 'member'), { recursive: true });
  return Object.fromEntries([...stdout.matchAll(/^(\w+)=(.*)$/gm)].map((match) => match.slice(1)));
}

const retention = (variables?: Variables): string | undefined =>
  startMember(variables)['CONCLAVE_AUTO_COMPACTION_RETENTION'];
const SECURE = { IS_SECURE: 'true' };

test('a new stack compacts at every start, unless a setting says otherwise', () => {
  for (let start = 0; start < 2; start++) {
    expect(setUp()).not.toContain('compacted');
    expect(retention()).toBe('1h');
  }
  expect(retention({ CONCLAVE_AUTO_COMPACTION_RETENTION: '0' })).toBe('0');
  expect(retention({ ETCD_AUTO_COMPACTION_RETENTION: '5h' })).toBeUndefined();
  expect(retention({ CONCLAVE_AUTO_COMPACTION_MODE: 'revision' })).toBeUndefined();
});

test.each([
  ['an existing stack', 'discovery/old'],
  ["a new stack with an existing member's volume", 'data/member'],
])('%s keeps its history, also on a replaced member, and warns', (_name, existing) => {
  fs.mkdirSync(at(existing));
  setUp();
  expect(retention()).toBeUndefined();
  fs.rmSync(at('data'), { recursive: true });
  fs.mkdirSync(at('data'));
  expect(retention()).toBeUndefined();
  expect(setUp()).toContain('the history is never compacted');
  expect(setUp({ CONCLAVE_AUTO_COMPACTION_RETENTION: '0' })).not.toContain('compacted');
});

test('a new secure stack generates its secrets once, and requires TLS for the feed', () => {
  expect(setUp(SECURE)).toBe('');
  const secrets = [read('nats-token'), read('grafana-password')];
  expect(secrets.join()).toMatch(/^(\w{48}),(?!\1)\w{48}$/);
  setUp(SECURE);
  expect([read('nats-token'), read('grafana-password')]).toEqual(secrets);
  expect(startMember()).toMatchObject({ CONCLAVE_FEED_NATS_CA_FILE: '/certs/ca.crt' });
  setUp(SECURE, 'secure-feed');
  expect(secrets).not.toContain(read('nats-token'));
});

test('a stack that turns on TLS keeps the documented token until it is replaced', () => {
  setUp();
  expect(setUp(SECURE)).toContain('NATS accepts the token change-me');
  expect(read('nats-token')).toBe('change-me');
  expect(startMember()).not.toHaveProperty('CONCLAVE_FEED_NATS_CA_FILE');
  expect(setUp(SECURE, 'secure-feed')).toBe('');
  expect(read('nats-token')).toMatch(/^\w{48}$/);
});

test('a stack that requires TLS does not start without it, but can abandon the transition', () => {
  setUp({ IS_SECURE: 'optional' });
  setUp();
  setUp(SECURE);
  const { status, stderr } = script('setup.sh', [at('discovery'), at('secrets'), ''], {});
  expect([status, stderr]).toEqual([1, expect.stringContaining('set COMPOSE_FILE=')]);
});

test("the operator's token takes precedence, and an empty one changes nothing", () => {
  setUp(SECURE);
  fs.writeFileSync(at('secrets', 'nats-token'), 'own\r\n');
  expect(setUp(SECURE, 'secure-feed')).toContain('the token is from NATS_TOKEN_FILE');
  fs.writeFileSync(at('secrets', 'nats-token'), '\n');
  expect(script('setup.sh', [at('discovery'), at('secrets'), ''], SECURE).status).toBe(1);
  expect(read('nats-token')).toBe('own');
});

test('reports exactly the variables that the Compose file overrides', () => {
  const ignored = ['CONCLAVE_FORCE_NEW_CLUSTER', 'CONCLAVE_GATEWAY_NAME', 'ETCD_LISTEN_PEER_URLS'];
  const passed = [
    'CONCLAVE_BACKUP_URL',
    'CONCLAVE_BACKUP_MAX_AGE',
    'ETCD_AUTO_JOIN',
    'CONCLAVE_TOKEN',
  ];
  const warnings = setUp(Object.fromEntries([...ignored, ...passed].map((name) => [name, 'a'])));
  expect(warnings.match(/\w+(?= in \.env has no effect)/g)?.sort()).toEqual(ignored);
});

test('a member receives its own variables, and is forced only once', () => {
  const given = { CONCLAVE_IMAGE: 'a', CONCLAVE_GATEWAY_LOG_LEVEL: 'a', CONCLAVE_FEED_NATS: '' };
  const names = (): string[] =>
    Object.keys(startMember(given)).filter((name) => name.startsWith('CONCLAVE'));
  fs.writeFileSync(at('data', '.force-once'), '');
  expect(names()).toContain('CONCLAVE_FORCE_NEW_CLUSTER');
  expect(names().sort()).toEqual(['CONCLAVE_FEED_NATS', 'CONCLAVE_METRICS']);
});

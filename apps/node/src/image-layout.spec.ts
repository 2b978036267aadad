import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { loadNodeConfig } from '@conclave/node';
import { loadInImage } from './image-layout.js';

const PASSWORD = { ETCD_ROOT_PASSWORD: 'example' };
let root = '';

function create(file: string, text = ''): void {
  fs.mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
  fs.writeFileSync(path.join(root, file), text);
}

function configOf(env: Record<string, string>) {
  const result = loadInImage(
    [],
    env,
    (given) => loadNodeConfig([], given, { flagGroups: [], read: () => ({}) }),
    root,
  );
  if (result.type !== 'run') throw new Error(JSON.stringify(result));
  return result;
}

function load(more: Record<string, string> = {}) {
  const result = configOf({ ETCD_DATA_DIR: `${root}/data`, IMAGE_DATA_DIR: 'true', ...more });
  const { dataDir, rootPassword } = result.config;
  return { dataDir: dataDir.replace(root, ''), rootPassword, warnings: result.warnings.join() };
}

beforeEach(() => {
  root = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-image-')));
  create('opt/conclave/start-node.sh');
  create('proc/self/mountinfo', '2 1 8:1 /volume /bitnami/etcd rw - ext4 /dev/sda1 rw\n');
});
afterEach(() => fs.rmSync(root, { recursive: true }));

test('a new member uses the volume and the password, also at its next start', () => {
  const expected = { dataDir: '/bitnami/etcd/data', rootPassword: 'example' };
  expect(load(PASSWORD)).toMatchObject(expected);
  create('bitnami/etcd/data/member/identity');
  expect(load(PASSWORD)).toMatchObject(expected);
});

test('a member that release 0.5.0 created with the password keeps using it', () => {
  create('bitnami/etcd/data/member/identity');
  create('bitnami/etcd/data/.uses-root-password');
  expect(load(PASSWORD).rootPassword).toBe('example');
});

test('an existing member keeps its directory, and serves only if authentication is already on', () => {
  create('data/member/identity');
  const warnings = expect.stringContaining('not in the volume');
  expect(load(PASSWORD)).toEqual({ dataDir: '/data', rootPassword: null, warnings });
  const refusal = (env: Record<string, string>) =>
    configOf({ ETCD_DATA_DIR: `${root}/data`, ...env }).config.authenticationRefusal;
  expect(refusal(PASSWORD)).toContain('set ETCD_ROOT_PASSWORD_FILE');
  expect(refusal({ ALLOW_NONE_AUTHENTICATION: 'no' })).toContain('set ETCD_ROOT_PASSWORD_FILE');
  expect(refusal({ ALLOW_NONE_AUTHENTICATION: 'yes' })).toBeNull();
  expect(refusal({ ...PASSWORD, ETCD_ROOT_PASSWORD_FILE: 'file' })).toBeNull();
});

test('a new member needs a password if ALLOW_NONE_AUTHENTICATION is off', () => {
  const env = { ALLOW_NONE_AUTHENTICATION: 'no' };
  expect(() => load(env)).toThrow('ALLOW_NONE_AUTHENTICATION forbids');
  expect(load({ ...env, ...PASSWORD }).rootPassword).toBe('example');
});

test('a dry run reports a refusal, and marks no directory', () => {
  const env = { ...PASSWORD, ETCD_DRY_RUN: 'true' };
  expect(() => load({ ...env, ETCD_INITIAL_CLUSTER_STATE: 'existing' })).toThrow('could lock out');
  load(env);
  expect(fs.existsSync(path.join(root, 'bitnami'))).toBe(false);
});

test('a member that joins a cluster refuses the password', () => {
  expect(() => load({ ...PASSWORD, ETCD_INITIAL_CLUSTER_STATE: 'existing' })).toThrow(
    'ETCD_ROOT_PASSWORD_FILE',
  );
});

test('a chosen directory is kept, and nothing changes outside the image', () => {
  expect(load({ IMAGE_DATA_DIR: '' }).dataDir).toBe('/data');
  fs.rmSync(path.join(root, 'opt'), { recursive: true });
  expect(load().dataDir).toBe('/data');
  expect(() => load(PASSWORD)).toThrow('set ETCD_ROOT_PASSWORD_FILE instead');
});

test('with a chosen directory, only a new member listens on all addresses', () => {
  const listens = (name: string): string =>
    JSON.stringify(configOf({ ETCD_DATA_DIR: `${root}/${name}` }).config.listenClientURLs);
  expect(listens('new')).toContain('0.0.0.0');
  for (const name of ['new', 'existing']) create(`${name}/member/identity`);
  expect(listens('new')).toContain('0.0.0.0');
  expect(listens('existing')).not.toContain('0.0.0.0');
});

describe("with etcd's working directory", () => {
  const IN_VOLUME = '/var/lib/etcd/default.etcd';
  const directory = process.cwd();
  const mount = (...targets: string[]): void =>
    create('proc/self/mountinfo', targets.map((one) => `2 1 8:1 /volume ${one} rw\n`).join(''));
  const start = (env: Record<string, string> = {}) => {
    process.chdir(root);
    const { config, warnings } = configOf(env);
    return [
      path.resolve(config.dataDir).replace(root, ''),
      /not in the volume/.test(warnings.join()),
    ];
  };
  beforeEach(() => {
    create('var/lib/etcd/.empty');
    mount('/var/lib/etcd');
  });
  afterEach(() => process.chdir(directory));

  test('a new member has its data in the volume, unless its directory is absolute', () => {
    expect(start()).toEqual([IN_VOLUME, false]);
    expect(start({ ALLOW_NONE_AUTHENTICATION: 'yes' })).toEqual([IN_VOLUME, false]);
    expect(start({ ETCD_DATA_DIR: 'own' })).toEqual(['/var/lib/etcd/own', false]);
    expect(start({ ETCD_DATA_DIR: `${root}/own` })).toEqual(['/own', false]);
    expect(load().dataDir).toBe(IN_VOLUME);
  });

  test.each([
    [{ ALLOW_NONE_AUTHENTICATION: 'yes' }, '0.0.0.0'],
    [{}, 'localhost'],
  ])('with %j, a new member listens at %s', (env, host) => {
    process.chdir(root);
    expect(JSON.stringify(configOf(env).config.listenClientURLs)).toContain(host);
  });

  test('an existing member keeps its directory, and warns', () => {
    for (const name of ['default.etcd', 'data']) create(`${name}/member/identity`);
    expect(start()).toEqual(['/default.etcd', true]);
    expect(load().dataDir).toBe('/data');
  });

  test('a directory in another volume is used, unless the data is in this one', () => {
    mount('/var/lib/etcd', '/default.etcd');
    expect(start()).toEqual(['/default.etcd', false]);
    create(`${IN_VOLUME}/member/identity`);
    expect(start()).toEqual([IN_VOLUME, false]);
  });

  test('nothing changes without a volume', () => {
    mount('/');
    expect(start()).toEqual(['/default.etcd', false]);
  });
});

import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { loadNodeConfig } from '@conclave/node';
import { loadInImage } from './bitnami-layout.js';

const PASSWORD = { ETCD_ROOT_PASSWORD: 'example' };
let root = '';

function create(file: string, text = ''): void {
  fs.mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
  fs.writeFileSync(path.join(root, file), text);
}

function load(more: Record<string, string> = {}) {
  const env = { ETCD_DATA_DIR: `${root}/data`, IMAGE_DATA_DIR: 'true', ...more };
  const result = loadInImage(
    [],
    env,
    (given) => loadNodeConfig([], given, { flagGroups: [], read: () => ({}) }),
    root,
  );
  if (result.type !== 'run') throw new Error(JSON.stringify(result));
  const { dataDir, rootPassword } = result.config;
  return { dataDir: dataDir.replace(root, ''), rootPassword, warnings: result.warnings.join() };
}

beforeEach(() => {
  root = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-image-'));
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

test('an existing member keeps its directory and its access, and warns', () => {
  create('data/member/identity');
  const warnings = expect.stringMatching(/not in the volume.*ETCD_ROOT_PASSWORD has no effect/);
  expect(load(PASSWORD)).toEqual({ dataDir: '/data', rootPassword: null, warnings });
});

test('a member that joins a cluster refuses the password', () => {
  expect(() => load({ ...PASSWORD, ETCD_INITIAL_CLUSTER_STATE: 'existing' })).toThrow(
    'ETCD_ROOT_PASSWORD_FILE',
  );
});

test('a chosen directory is kept, and nothing changes outside the image', () => {
  expect(load({ IMAGE_DATA_DIR: '' }).dataDir).toBe('/data');
  fs.rmSync(path.join(root, 'opt'), { recursive: true });
  expect(load(PASSWORD)).toMatchObject({ dataDir: '/data', rootPassword: null });
});

import { createHmac } from 'node:crypto';
import { CallerMetadata, type Metadata, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { ChangesService, type ChangesSinceResponse, PermissionType } from '@conclave/wire';
import type { Bench } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';

const AUTH = '/etcdserverpb.Auth';
const TOKEN_TTL_MS = 300_000;

const sign = (text: Uint8Array): Buffer => createHmac('sha256', 's').update(text).digest();
const JWT = {
  ttlMs: 60_000,
  keys: {
    algorithm: 'HS256',
    sign,
    verify: (text: Uint8Array, signature: Uint8Array) => sign(text).equals(signature),
  },
};

const certificate = (name: string): Metadata => new Map([[CallerMetadata.COMMON_NAME, name]]);
const ROOT = certificate('root');

function since(bench: Bench, clients: Metadata[], authVersion = 0): ChangesSinceResponse {
  const readers = clients.map((metadata) => ({ metadata: [...metadata].flat(), authVersion }));
  return bench.ok(ChangesService.since.path, { revision: 1, readers });
}

function readable({ readable: all }: ChangesSinceResponse): [number[], string[]][] {
  return all.map(({ readers, bounds }) => [readers, bounds.map((bound) => decodeUtf8(bound))]);
}

function grant(bench: Bench, key: string, permType: PermissionType): void {
  const perm = { permType, key: encodeUtf8(key), rangeEnd: new Uint8Array(0) };
  bench.ok(`${AUTH}/RoleGrantPermission`, { name: 'a', perm }, ROOT);
}

test('reports an open store only while authentication is disabled', () => {
  const bench = new SecuredBench();
  expect(since(bench, [])).toMatchObject({ isOpen: true, authVersion: 0 });
  const secured = since(bench.enable(), []);
  expect([secured.isOpen, secured.authVersion > 0]).toEqual([false, true]);
  bench.ok(`${AUTH}/AuthDisable`, {}, ROOT);
  expect(since(bench, [])).toMatchObject({ isOpen: true, authVersion: 0 });
});

test('returns the readable keys once per user, and rejects invalid credentials', () => {
  const bench = new SecuredBench().enable();
  grant(bench, 'write-only', PermissionType.WRITE);
  const valid = [bench.loginAs('ann'), bench.loginAs('eve'), certificate('ann'), ROOT];
  // As for a Range, a token takes precedence over a certificate even if it is empty.
  const invalid = [new Map(), certificate(''), certificate('x'), new Map([...ROOT, ['token', '']])];
  const response = since(bench, [...valid, ...invalid]);
  expect([...response.accepted]).toEqual([1, 1, 1, 1, 0, 0, 0, 0]);
  expect(readable(response)).toEqual([
    [
      [0, 2],
      ['a', 'b'],
    ],
    [[1], []],
    [[3], ['']],
  ]);
});

test('omits the readable keys until a permission changes', () => {
  const bench = new SecuredBench().enable();
  const ann = bench.loginAs('ann');
  const { authVersion } = since(bench, [ann]);
  const unchanged = since(bench, [ann], authVersion);
  expect([[...unchanged.accepted], unchanged.readable]).toEqual([[1], []]);
  bench.ok(`${AUTH}/UserRevokeRole`, { name: 'ann', role: 'a' }, ROOT);
  expect(readable(since(bench, [ann], authVersion))).toEqual([[[0], []]]);
});

describe.each([
  ['simple', null],
  ['JWT', JWT],
])('a %s token', (_kind, jwt) => {
  test.each([
    ['UserChangePassword', { name: 'ann', password: 'new' }],
    ['UserDelete', { name: 'ann' }],
  ])('is rejected after %s', (method, request) => {
    const bench = new SecuredBench(jwt).enable();
    const ann = bench.loginAs('ann');
    const { accepted, authVersion } = since(bench, [ann]);
    bench.ok(`${AUTH}/${method}`, request, ROOT);
    expect([...accepted, ...since(bench, [ann], authVersion).accepted]).toEqual([1, 0]);
  });

  test('is rejected after it expires', () => {
    const bench = new SecuredBench(jwt).enable();
    const ann = bench.loginAs('ann');
    const { accepted, authVersion } = since(bench, [ann]);
    bench.replica.advance(TOKEN_TTL_MS);
    bench.auth.nowMs += TOKEN_TTL_MS;
    expect([...accepted, ...since(bench, [ann], authVersion).accepted]).toEqual([1, 0]);
  });
});

test('renews a simple token, as a Range does', () => {
  const bench = new SecuredBench().enable();
  const [used, idle] = [bench.loginAs('ann'), bench.loginAs('ann')];
  for (let i = 0; i < 3; i++) {
    bench.replica.advance(TOKEN_TTL_MS / 2);
    since(bench, [used]);
  }
  expect([...since(bench, [used, idle]).accepted]).toEqual([1, 0]);
});

test.each([
  { limit: 'number', keyBytes: 4, bounds: 2 * 256 },
  { limit: 'size', keyBytes: 1_000, bounds: 2 * 9 },
])("limits the $limit of one user's ranges", ({ keyBytes, bounds }) => {
  const bench = new SecuredBench().enable();
  for (let i = 0; i < 300; i++) grant(bench, `k${i}`.padEnd(keyBytes, '.'), PermissionType.READ);
  expect(since(bench, [certificate('ann')]).readable[0]?.bounds).toHaveLength(bounds);
});

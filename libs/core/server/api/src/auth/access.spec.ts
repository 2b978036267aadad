import { type JwtKeys, signJwt } from '@conclave/auth';
import { CallerMetadata, type RequestHeaders, peerAt } from '@conclave/base';
import type { ProposalResult } from '@conclave/replica';
import { SecuredBench } from '../testing/secured-bench.js';
import { Access, loginIndexOf } from './access.js';

const { USER, COMMON_NAME } = CallerMetadata;
const RANGE_A = { key: 'a', end: 'b' };

function headers(metadata: Record<string, string> = {}): RequestHeaders {
  const map = new Map(Object.entries(metadata));
  return { method: '', metadata: map, timeoutMs: null, peer: peerAt('test') };
}

const enabled = () => new SecuredBench().enable().api.context.access;

test.each([
  ['AbCdEfGhIjKlMnOp.7', 7],
  [`AbCdEfGhIjKlMnOp.${Number.MAX_SAFE_INTEGER}`, Number.MAX_SAFE_INTEGER],
  [`AbCdEfGhIjKlMnOp.${2 ** 53}`, 0],
  ['AbCdEfGhIjKlMnOp.-7', 0],
  ['AbCdEfGhIjKlMnOp.7.5', 0],
  ['AbCdEfGhIjKlMnOp-7', 0],
])('the login index of %s is %d', (token, index) => {
  expect(loginIndexOf(token)).toBe(index);
});

test('a forwarded username takes precedence over a token', () => {
  expect(enabled().callerOf(headers({ [USER]: 'ann', token: 'x' }))).toMatchObject({
    username: 'ann',
  });
});

test.each(['open', 'internal'] as const)('an %s method ignores an invalid token', (permission) => {
  expect(enabled().checkMethod(permission, headers({ token: 'x' }))).toBeNull();
});

test('a method with an optional user rejects only an invalid token', () => {
  const access = enabled();
  const callers = [headers(), headers({ [COMMON_NAME]: '' }), headers({ token: 'x' })];
  expect(callers.map((one) => access.checkMethod('optional', one))).toEqual([
    null,
    null,
    'bad-token',
  ]);
});

test('every check reports an invalid token and a missing user', () => {
  const access = enabled();
  const check = (caller: RequestHeaders) => [
    access.checkSelfOrAdmin(caller, () => true),
    access.checkLease(caller, 1n, 'read'),
    access.readableKeys(caller),
  ];
  expect(check(headers({ token: 'x' }))).toEqual(Array(3).fill('bad-token'));
  expect(check(headers())).toEqual(Array(3).fill('user-empty'));
});

test('every key is readable while authentication is disabled', () => {
  expect(new SecuredBench().api.context.access.readableKeys(headers())).toBeNull();
});

test.each([{}, { token: 'x' }, { authorization: 'x' }, { [COMMON_NAME]: '' }])(
  'the credentials %j, which identify no user here, are forwarded unchanged',
  (metadata) => {
    const forwarded = enabled().credentials(headers({ ...metadata, hasleader: 'true' }));
    expect([...forwarded]).toEqual(Object.entries(metadata));
  },
);

test.each([
  ['old-auth-revision', {}, true],
  ['user-empty', { [USER]: 'ann' }, true],
  ['user-empty', {}, false],
  ['user-empty', { token: 'x' }, false],
  ['permission-denied', { [USER]: 'ann' }, false],
])('a proposal that failed with %s for %j can be retried: %s', (code, metadata, expected) => {
  const result = { ok: true, result: { ok: false, code } } as ProposalResult;
  expect(enabled().isOutdated(headers(metadata), result)).toBe(expected);
});

test.each([
  { ok: false, code: 'timeout' },
  { ok: true, result: { ok: true } },
])('a proposal with the result %j may have been applied, and is not retried', (result) => {
  expect(enabled().isOutdated(headers({ [USER]: 'ann' }), result as ProposalResult)).toBe(false);
});

test('a member without password support identifies callers by their certificates', () => {
  const access = new Access(new SecuredBench().enable().replica, undefined);
  expect(access.callerOf(headers({ [COMMON_NAME]: 'ann' }))).toMatchObject({ username: 'ann' });
});

test('a watcher is canceled for an invalid token, and in the same way while a snapshot loads', () => {
  const bench = new SecuredBench().enable();
  const create = (metadata: Record<string, string>) =>
    bench.api.context.access.watchPermissions(headers(metadata)).checkCreate(RANGE_A);
  const reason = 'rpc error: code = Unauthenticated desc = etcdserver: invalid auth token';
  expect([create({ token: 'x' }), create({ [USER]: 'ann' })]).toEqual([reason, null]);
  bench.replica.machine.auth.reset();
  expect(create({ [USER]: 'ann' })).toBe(reason);
});

describe('a JWT', () => {
  function setUp() {
    const verify = jest.fn(() => true);
    const keys: JwtKeys = { algorithm: 'HS256', sign: () => Uint8Array.of(1), verify };
    const bench = new SecuredBench({ keys, ttlMs: 1_000 }).enable();
    const { access } = bench.api.context;
    const of = (username: string, exp: number | null) =>
      headers({
        token: signJwt(keys, {
          username,
          revision: bench.replica.machine.auth.revision,
          exp,
        }) as string,
      });
    return { access, verify, of };
  }

  test.each([null, 2_000])('with exp %s is verified once', (exp) => {
    const { access, verify, of } = setUp();
    for (const name of ['ann', 'eve', 'ann']) {
      expect(access.callerOf(of(name, exp))).toMatchObject({ username: name });
    }
    expect(verify).toHaveBeenCalledTimes(2);
  });

  test('is verified again after 4 MiB of others, which bounds the cache', () => {
    const { access, verify, of } = setUp();
    for (let i = 0; i <= 16_384; i++) access.callerOf(of(`${i}`, null));
    verify.mockClear();
    access.callerOf(of('0', null));
    expect(verify).toHaveBeenCalledTimes(1);
  });

  test('is never fetched from other members', () => {
    const { access, of } = setUp();
    expect(access.simpleToken(of('ann', null))).toBeUndefined();
  });
});

/** A changed password ends the streams that were opened with the old one, and no others. */
import { type JwtKeys, signJwt } from '@conclave/auth';
import { CallerMetadata, type Metadata, Status, encodeUtf8 } from '@conclave/base';
import {
  AuthService,
  ElectionService,
  EtcdError,
  KvService,
  WatchCreateRequest,
  WatchService,
} from '@conclave/wire';
import type { TestCall } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';

const KEYS: JwtKeys = { algorithm: 'HS256', sign: () => Uint8Array.of(1), verify: () => true };
const JWT = { keys: KEYS, ttlMs: 1_000 };
const AS_ROOT = new Map([[CallerMetadata.USER, 'root']]);
const key = encodeUtf8('a/k');

function watch(bench: SecuredBench, metadata: Metadata): TestCall {
  const createRequest = WatchCreateRequest.create({ key });
  const request = { requestUnion: { $case: 'createRequest', createRequest } };
  return bench.call(WatchService.watch.path, request, metadata);
}

function changePassword(bench: SecuredBench, name: string): void {
  bench.ok(AuthService.userChangePassword.path, { name, password: 'new' }, AS_ROOT);
}

function receivesWrite(bench: SecuredBench, call: TestCall, written = key): boolean {
  const before = call.messages.length;
  bench.ok(KvService.put.path, { key: written }, AS_ROOT);
  return call.messages.length > before;
}

describe.each([
  ['a simple token', null],
  ['a JWT', JWT],
])('with %s', (_, jwt) => {
  let bench: SecuredBench;
  beforeEach(() => void (bench = new SecuredBench(jwt).enable()));

  test('a watch ends with a status that makes clients log in again', () => {
    const call = watch(bench, bench.loginAs('ann'));
    expect(receivesWrite(bench, call)).toBe(true);
    changePassword(bench, 'ann');
    expect(receivesWrite(bench, call)).toBe(false);
    expect(call.ended?.code).toBe(Status.UNAVAILABLE);
  });

  test("a watch outlives its token and other users' changes, but still not its password", () => {
    const call = watch(bench, bench.loginAs('ann'));
    bench.replica.machine.tokens.clear();
    jest.spyOn(bench.auth, 'wallMs').mockReturnValue(Number.MAX_SAFE_INTEGER);
    changePassword(bench, 'eve');
    expect(receivesWrite(bench, call)).toBe(true);
    changePassword(bench, 'ann');
    expect(receivesWrite(bench, call)).toBe(false);
  });

  test.each(['ann', 'eve'])(
    "a snapshot with %s's new password ends only that user's watch",
    (name) => {
      const call = watch(bench, bench.loginAs('ann'));
      const { auth } = bench.replica.machine;
      auth.restoreUser({ ...auth.user(name)!, password: encodeUtf8('other') });
      auth.restoreHead(true, auth.revision + 1);
      auth.restored();
      bench.replica.watches.permissionsChanged();
      expect(receivesWrite(bench, call)).toBe(name !== 'ann');
    },
  );

  test('an observer of an election ends', () => {
    // An overwritten key with such an ID is a candidate even without a lease.
    const candidate = encodeUtf8('a/694d7a1b2c3d4e5f');
    bench.ok(KvService.put.path, { key: candidate }, AS_ROOT);
    const call = bench.call(
      ElectionService.observe.path,
      { name: encodeUtf8('a') },
      bench.loginAs('ann'),
    );
    expect(receivesWrite(bench, call, candidate)).toBe(true);
    changePassword(bench, 'ann');
    expect(receivesWrite(bench, call, candidate)).toBe(false);
    expect(call.ended).not.toBeNull();
  });

  test('the old token cannot administer, although it could after other changes', () => {
    const root = bench.loginAs('root');
    changePassword(bench, 'ann');
    bench.ok(AuthService.roleAdd.path, { name: 'b' }, root);
    changePassword(bench, 'root');
    expect(bench.status(AuthService.roleAdd.path, { name: 'c' }, root)).toContain(
      jwt ? EtcdError.OLD_AUTH_REVISION : EtcdError.BAD_TOKEN,
    );
  });
});

test('a watch with a certificate is not affected', () => {
  const bench = new SecuredBench().enable();
  const call = watch(bench, new Map([[CallerMetadata.COMMON_NAME, 'ann']]));
  changePassword(bench, 'ann');
  expect(receivesWrite(bench, call)).toBe(true);
});

test('a watch continues if its JWT is for a password that the member applies later', () => {
  const bench = new SecuredBench(JWT).enable();
  const revision = bench.replica.machine.auth.revision + 1;
  const token = signJwt(KEYS, { username: 'ann', revision, exp: null }) as string;
  const call = watch(bench, new Map([['token', token]]));
  changePassword(bench, 'ann');
  expect(receivesWrite(bench, call)).toBe(true);
});

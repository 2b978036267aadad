/** Adding users, changing passwords, and logins that race with changes. */
import { EMPTY_BYTES, decodeUtf8 } from '@conclave/base';
import { InternalAuthenticateRequest } from '@conclave/wire';
import { requestBytes } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';

const AUTH = '/etcdserverpb.Auth';
const LOGIN = `${AUTH}/Authenticate`;
const ANN = { name: 'ann', password: 'ann' };
const LOGIN_FAILED = '3 etcdserver: authentication failed, invalid user ID or password';

const hashOf = ({ replica }: SecuredBench, name: string): string =>
  decodeUtf8(replica.machine.auth.user(name)?.password ?? EMPTY_BYTES);

/** Applies a change that increments the auth revision. */
function addRole({ replica }: SecuredBench): void {
  const { auth } = replica.machine;
  auth.change({ type: 'role-add', request: { name: `role-${auth.revision}` } });
}

/** Runs `during` in each password check. */
function onVerify(bench: SecuredBench, during: () => void) {
  const { verify } = bench.auth.passwords;
  const spy = jest.fn<() => void, Parameters<typeof verify>>((...args) => {
    during();
    return verify(...args);
  });
  bench.auth.passwords.verify = spy;
  return spy;
}

describe('a new user', () => {
  test('is not proposed without a name', () => {
    const bench = new SecuredBench();
    bench.replica.proposals = [];
    expect(bench.status(`${AUTH}/UserAdd`)).toBe('3 etcdserver: user name is empty');
    expect(bench.replica.proposals).toEqual([]);
  });

  test('is not proposed if the call is cancelled while the password is hashed', () => {
    const bench = new SecuredBench();
    const write = jest.spyOn(bench.api.context, 'write');
    const call = bench.open(`${AUTH}/UserAdd`);
    call.events?.message(requestBytes(`${AUTH}/UserAdd`, { name: 'bob', password: 'x' }));
    call.events?.cancelled();
    bench.replica.tasks.run();
    expect(write).not.toHaveBeenCalled();
  });

  test('without a password needs no hash, and none enters the log', () => {
    const bench = new SecuredBench();
    bench.auth.refusal = 'busy';
    const request = { name: 'bob', options: { noPassword: true } };
    bench.ok(`${AUTH}/UserAdd`, { ...request, password: 'x' });
    expect(bench.replica.proposals.at(-1)?.body).toEqual(requestBytes(`${AUTH}/UserAdd`, request));
  });

  test.each([
    ['too-long', '2 bcrypt: password length exceeds 72 bytes'],
    ['broken', expect.stringContaining('password')],
  ] as const)('is not added if hashing fails with %s', (refusal, status) => {
    const bench = new SecuredBench();
    bench.auth.refusal = refusal;
    expect(bench.status(`${AUTH}/UserAdd`, { name: 'bob', password: 'x' })).toEqual(status);
    expect(bench.replica.machine.auth.user('bob')).toBeNull();
  });
});

test.each([
  [{ password: 'new', hashedPassword: btoa('given') }, 'hash of new'],
  [{ hashedPassword: btoa('given') }, 'given'],
  [{}, ''],
])('changing a password with %j stores the hash %j', (fields, hash) => {
  const bench = new SecuredBench();
  const method = `${AUTH}/UserChangePassword`;
  bench.ok(method, { name: 'ann', ...fields });
  expect(hashOf(bench, 'ann')).toBe(hash);
  const logged = requestBytes(method, { name: 'ann', hashedPassword: btoa(hash) });
  expect(bench.replica.proposals.at(-1)?.body).toEqual(logged);
});

test.each([{ password: 'new' }, { hashedPassword: btoa('given') }])(
  'a user that was created without a password cannot get %j',
  (fields) => {
    const bench = new SecuredBench();
    bench.ok(`${AUTH}/UserAdd`, { name: 'bob', options: { noPassword: true } });
    const status = bench.status(`${AUTH}/UserChangePassword`, { name: 'bob', ...fields });
    expect(status).toMatch(/^9 conclave: the user was created without a password/);
    bench.ok(`${AUTH}/UserChangePassword`, { name: 'bob' });
  },
);

test('a hash that is not base64 does not replace a password', () => {
  const bench = new SecuredBench();
  const status = bench.status(`${AUTH}/UserChangePassword`, { name: 'ann', hashedPassword: '?' });
  expect(status).toBe('3 etcdserver: invalid auth management');
  expect(hashOf(bench, 'ann')).toBe('hash of ann');
});

test('a member without password support rejects new passwords and logins', () => {
  const bench = new SecuredBench().enable();
  const root = bench.loginAs('root');
  bench.auth.refusal = 'broken';
  const unsupported = bench.status(LOGIN, ANN);
  Object.assign(bench.api.context.ports, { auth: undefined });
  expect(bench.status(LOGIN, ANN)).toBe(unsupported);
  expect(bench.status(`${AUTH}/UserAdd`, { name: 'bob' }, root)).toBe(unsupported);
});

describe('a login', () => {
  test('fails without a password check while authentication is disabled', () => {
    const bench = new SecuredBench();
    const verify = onVerify(bench, () => undefined);
    expect(bench.status(LOGIN, ANN)).toBe('9 etcdserver: authentication is not enabled');
    expect(verify).not.toHaveBeenCalled();
  });

  test('verifies a bcrypt hash also for an unknown user or an empty hash, so that it takes as long', () => {
    const bench = new SecuredBench();
    bench.ok(`${AUTH}/UserChangePassword`, { name: 'ann' });
    const verify = onVerify(bench.enable(), () => undefined);
    for (const name of ['ann', 'bob']) expect(bench.status(LOGIN, { name })).toBe(LOGIN_FAILED);
    const bcrypt = expect.stringMatching(/^\$2a\$10\$.{53}$/);
    expect(verify.mock.calls.map(([, hash]) => hash)).toEqual([bcrypt, bcrypt]);
  });

  test('of an unknown user gets no JWT even if the password check succeeds', () => {
    const keys = { algorithm: 'HS256', sign: () => Uint8Array.of(1), verify: () => true };
    const bench = new SecuredBench({ keys, ttlMs: 1_000 }).enable();
    bench.auth.passwords.verify = (_password, _hash, done) => {
      done(null, true);
      return () => undefined;
    };
    expect(bench.status(LOGIN, { name: 'bob' })).toBe(LOGIN_FAILED);
  });

  test('gets no JWT if the password is changed while it is checked', () => {
    const keys = { algorithm: 'HS256', sign: () => Uint8Array.of(1), verify: () => true };
    const bench = new SecuredBench({ keys, ttlMs: 1_000 }).enable();
    const request = { name: 'ann', password: '', hashedPassword: btoa('hash of new') };
    onVerify(bench, () =>
      bench.replica.machine.auth.change({ type: 'user-change-password', request }),
    );
    expect(bench.status(LOGIN, ANN)).toBe(LOGIN_FAILED);
  });

  test('signs no JWT if it is cancelled while the password is checked', () => {
    const keys = { algorithm: 'HS256', sign: jest.fn(() => null), verify: () => true };
    const bench = new SecuredBench({ keys, ttlMs: 1_000 }).enable();
    const call = bench.open(LOGIN);
    const verify = onVerify(bench, () => call.events?.cancelled());
    bench.send(call, requestBytes(LOGIN, ANN));
    expect([verify.mock.calls.length, keys.sign.mock.calls.length]).toEqual([1, 0]);
  });

  test('fails after four attempts if users keep changing', () => {
    const bench = new SecuredBench().enable();
    const verify = onVerify(bench, () => addRole(bench));
    expect(bench.status(LOGIN, ANN)).toBe('3 etcdserver: revision of auth store is old');
    expect(verify).toHaveBeenCalledTimes(4);
  });

  test.each([
    ['is repeated if roles change', addRole, '0 ', 2],
    [
      'fails if its user is deleted',
      ({ replica }: SecuredBench) =>
        replica.machine.auth.change({ type: 'user-delete', request: { name: 'ann' } }),
      LOGIN_FAILED,
      1,
    ],
  ])('%s before its entry is applied', (_what, change, status, checks) => {
    const bench = new SecuredBench().enable();
    const verify = onVerify(bench, () => undefined);
    const propose = bench.replica.propose.bind(bench.replica);
    bench.replica.propose = (...args) => {
      bench.replica.propose = propose;
      change(bench);
      return propose(...args);
    };
    expect(bench.status(LOGIN, ANN)).toBe(status);
    expect(verify).toHaveBeenCalledTimes(checks);
  });

  test('reports that its proposal failed', () => {
    const bench = new SecuredBench().enable();
    bench.replica.proposalFailure = 'timeout';
    expect(bench.status(LOGIN, ANN)).toBe('14 etcdserver: request timed out');
  });

  test('proposes no password, and a token without the random bytes that would bias it', () => {
    const bench = new SecuredBench().enable();
    const draws = [Uint8Array.of(208, 255, 207, ...Array(14).keys()), Uint8Array.of(52, 53)];
    const randomBytes = jest.spyOn(bench.auth, 'randomBytes');
    for (const bytes of draws) randomBytes.mockReturnValueOnce(bytes);
    bench.ok(LOGIN, ANN);
    const { body, caller } = bench.replica.proposals.at(-1)!;
    const simpleToken = 'zABCDEFGHIJKLMNA';
    expect(InternalAuthenticateRequest.decode(body)).toEqual({ ...ANN, password: '', simpleToken });
    expect([caller?.username, randomBytes.mock.calls.length]).toEqual(['', 2]);
  });
});

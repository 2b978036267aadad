import { createHmac } from 'node:crypto';
import {
  type RequestHeaders,
  CallerMetadata,
  type Channel,
  type Metadata,
  SessionMetadata,
  encodeUtf8,
} from '@conclave/base';
import {
  AuthenticateResponse,
  DeleteRangeRequest,
  LeaseTimeToLiveResponse,
  PutRequest,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '@conclave/wire';
import { requestBytes } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';

const AUTH = '/etcdserverpb.Auth';
const RANGE = '/etcdserverpb.KV/Range';
const PUT = '/etcdserverpb.KV/Put';
const WATCH = '/etcdserverpb.Watch/Watch';
const b = encodeUtf8;
const OK = { code: 0, message: '' };

const HMAC = {
  algorithm: 'HS256',
  sign: (text: Uint8Array) => new Uint8Array(createHmac('sha256', 's').update(text).digest()),
  verify: (text: Uint8Array, signature: Uint8Array) =>
    createHmac('sha256', 's').update(text).digest().equals(signature),
};

describe('login', () => {
  test('returns a token of 16 letters and an entry index, accepted in every token header', () => {
    const bench = new SecuredBench().enable();
    const { token } = bench.ok(`${AUTH}/Authenticate`, { name: 'ann', password: 'ann' });
    expect(token).toMatch(/^[A-Za-z]{16}\.\d+$/);
    const ways = [
      ['token', token],
      ['authorization', token],
      ['authorization', `Bearer ${token}`],
    ];
    for (const way of ways as [string, string][]) {
      expect(bench.ok(RANGE, { key: b('a') }, new Map([way])).count).toBe(0);
    }
  });

  test.each([
    ['with a wrong password', { name: 'ann', password: 'x' }, 'login-failed'],
    ['for an unknown user', { name: 'bob', password: 'x' }, 'login-failed'],
    ['for a user without a password', { name: 'cert', password: '' }, 'no-password'],
  ])('fails %s', (_how, request, kind) => {
    const bench = new SecuredBench();
    bench.ok(`${AUTH}/UserAdd`, { name: 'cert', options: { noPassword: true } });
    bench.enable();
    const text =
      kind === 'no-password'
        ? '2 auth: authentication failed, password was given for no password user'
        : '3 etcdserver: authentication failed, invalid user ID or password';
    expect(bench.status(`${AUTH}/Authenticate`, request)).toBe(text);
  });

  test('is rejected immediately while too many logins are in progress', () => {
    const bench = new SecuredBench().enable();
    bench.auth.refusal = 'busy';
    const request = { name: 'ann', password: 'ann' };
    expect(bench.status(`${AUTH}/Authenticate`, request)).toBe(
      '14 conclave: too many password checks are in progress',
    );
  });

  test('does not let logins of different unknown users share a password check', () => {
    const bench = new SecuredBench().enable();
    const verify = jest.spyOn(bench.auth.passwords, 'verify');
    for (const name of ['x', 'y'])
      bench.status(`${AUTH}/Authenticate`, { name, password: 'guess' });
    expect(new Set(verify.mock.calls.map(([password]) => password)).size).toBe(2);
  });

  test('keeps passwords and client-supplied hashes out of the log', () => {
    const bench = new SecuredBench().enable();
    bench.replica.proposals = [];
    const metadata = bench.loginAs('root');
    const hashedPassword = 'c2VjcmV0';
    const secret = { name: 'bob', password: 'secret', hashedPassword };
    bench.ok(`${AUTH}/UserAdd`, secret, metadata);
    bench.ok(`${AUTH}/UserChangePassword`, secret, metadata);
    const log = bench.replica.proposals.map(({ body }) => String.fromCharCode(...body)).join();
    expect(log).toContain(Buffer.from('hash of secret').toString('base64'));
    expect(log).not.toContain('secret');
    expect(log).not.toContain(hashedPassword);
  });

  test('makes a call wait until the login that issued its token is applied', () => {
    const bench = new SecuredBench().enable();
    const { machine } = bench.replica;
    const index = machine.appliedIndex + 2;
    const token = `AbCdEfGhIjKlMnOp.${index}`;
    const call = bench.open(RANGE, new Map([['token', token]]));
    call.events?.message(requestBytes(RANGE, { key: b('a') }));
    expect(call.ended).toBeNull();
    machine.tokens.add(token, 'ann', 0);
    bench.replica.applyNow(11, new Uint8Array(0));
    bench.replica.applyNow(11, new Uint8Array(0));
    bench.replica.tasks.run();
    expect(call.ended).toEqual({ code: 0, message: '' });
  });
});

describe('JWTs', () => {
  test('are valid without a log entry until users or roles change', () => {
    const bench = new SecuredBench({ keys: HMAC, ttlMs: 60_000 }).enable();
    const ann = bench.loginAs('ann');
    const root = bench.loginAs('root');
    expect(bench.replica.machine.tokens.size).toBe(0);
    expect(bench.ok(RANGE, { key: b('a') }, ann).count).toBe(0);
    bench.ok(`${AUTH}/RoleAdd`, { name: 'new' }, root);
    const old = '3 etcdserver: revision of auth store is old';
    expect(bench.status(RANGE, { key: b('a') }, ann)).toBe(old);
    expect(bench.status(PUT, { key: b('a') }, ann)).toBe(old);
    // An administrator's token remains valid for administration.
    expect(bench.ok(`${AUTH}/RoleList`, {}, root).roles).toEqual(['a', 'new']);
  });

  test('expire after their TTL', () => {
    const bench = new SecuredBench({ keys: HMAC, ttlMs: 60_000 }).enable();
    const ann = bench.loginAs('ann');
    bench.auth.nowMs += 59_000;
    expect(bench.ok(RANGE, { key: b('a') }, ann).count).toBe(0);
    bench.auth.nowMs += 1_000;
    expect(bench.status(RANGE, { key: b('a') }, ann)).toBe('16 etcdserver: invalid auth token');
  });

  test('are not issued by a member that has only the public key', () => {
    const keys = { ...HMAC, sign: () => null };
    const bench = new SecuredBench({ keys, ttlMs: 60_000 }).enable();
    const request = { name: 'ann', password: 'ann' };
    expect(bench.status(`${AUTH}/Authenticate`, request)).toBe(
      '2 auth: token signing attempted with verify-only key',
    );
  });
});

describe('certificates', () => {
  const named = (name: string): Metadata => new Map([[CallerMetadata.COMMON_NAME, name]]);

  test('identify the user if there is no token', () => {
    const bench = new SecuredBench().enable();
    const denied = '7 etcdserver: permission denied';
    expect(bench.ok(RANGE, { key: b('a') }, named('ann')).count).toBe(0);
    expect(bench.status(RANGE, { key: b('a') }, named('eve'))).toBe(denied);
    expect(bench.status(RANGE, { key: b('a') }, named(''))).toBe(denied);
    expect(bench.status(`${AUTH}/UserList`, {}, named('bob'))).toBe(
      '9 etcdserver: user name not found',
    );
    const both = new Map([...named('root'), ...bench.loginAs('eve')]);
    expect(bench.status(RANGE, { key: b('a') }, both)).toBe(denied);
  });

  test('of a gateway do not identify a user (CVE-2018-16886)', () => {
    const bench = new SecuredBench().enable();
    const call = bench.open(RANGE);
    const certificate = { commonName: 'root', hostnames: [] };
    const peer = { address: 'gateway', certificate };
    const headers: RequestHeaders = { ...call.headers, peer };
    const ended: string[] = [];
    const events = bench.api.open({
      headers,
      send: () => true,
      end: (code, message) => void ended.push(`${code} ${message}`),
      pauseInput: () => undefined,
      resumeInput: () => undefined,
    });
    events.message(requestBytes(RANGE, { key: b('a') }));
    bench.replica.tasks.run();
    expect(ended).toEqual(['3 etcdserver: user name is empty']);
  });
});

describe('reading users and roles', () => {
  test('lets users read their own record and roles', () => {
    const bench = new SecuredBench().enable();
    const ann = bench.loginAs('ann');
    const eve = bench.loginAs('eve');
    expect(bench.ok(`${AUTH}/UserGet`, { name: 'ann' }, ann).roles).toEqual(['a']);
    expect(bench.ok(`${AUTH}/RoleGet`, { role: 'a' }, ann).perm).toEqual([
      { permType: 2, key: b('a'), rangeEnd: b('b') },
    ]);
    const denied = '7 etcdserver: permission denied';
    expect(bench.status(`${AUTH}/UserGet`, { name: 'ann' }, eve)).toBe(denied);
    expect(bench.status(`${AUTH}/RoleGet`, { role: 'a' }, eve)).toBe(denied);
  });

  test.each([
    ['UserList', { type: 'user-revoke-role', request: { name: 'ann', role: 'root' } }, 7],
    ['RoleList', { type: 'user-revoke-role', request: { name: 'ann', role: 'root' } }, 7],
    ['RoleGet', { type: 'user-delete', request: { name: 'ann' } }, 9],
  ] as const)('rejects %s if %j is applied after the call is admitted', (method, change, code) => {
    const bench = new SecuredBench();
    bench.ok(`${AUTH}/UserGrantRole`, { user: 'ann', role: 'root' });
    const { replica } = bench.enable();
    const read = replica.linearizableRead.bind(replica);
    replica.linearizableRead = (...args) => {
      replica.machine.auth.change(change);
      return read(...args);
    };
    const ann = new Map([[CallerMetadata.COMMON_NAME, 'ann']]);
    expect(bench.call(`${AUTH}/${method}`, { role: 'a' }, ann).ended?.code).toBe(code);
  });

  test('reports the root role with access to all keys once it exists', () => {
    const bench = new SecuredBench();
    const missing = '9 etcdserver: role name not found';
    expect(bench.status(`${AUTH}/RoleGet`, { role: 'root' })).toBe(missing);
    bench.ok(`${AUTH}/RoleAdd`, { name: 'root' });
    const { perm } = bench.ok(`${AUTH}/RoleGet`, { role: 'root' });
    expect(perm).toEqual([{ permType: 2, key: b(''), rangeEnd: b('\0') }]);
  });
});

test('does not extend the permission on a key to all later keys (GHSA-xg4h)', () => {
  const bench = new SecuredBench().enable();
  const call = bench.open(WATCH, bench.loginAs('ann'));
  const createRequest = WatchCreateRequest.create({ key: b('a'), rangeEnd: b('\0') });
  const create = { requestUnion: { $case: 'createRequest', createRequest } } as const;
  bench.send(call, WatchRequest.encode(create));
  const denied = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';
  expect(call.decoded(WatchResponse)).toMatchObject([{ watchId: -1, cancelReason: denied }]);
  const range = { key: b('a'), rangeEnd: b('\0') };
  expect(bench.status(RANGE, range, bench.loginAs('ann'))).toBe('7 etcdserver: permission denied');
});

describe('revoking a permission', () => {
  function watching(bench: SecuredBench, metadata: Metadata) {
    const call = bench.open(WATCH, metadata);
    const createRequest = WatchCreateRequest.create({ key: b('a1') });
    const create = { requestUnion: { $case: 'createRequest', createRequest } } as const;
    bench.send(call, WatchRequest.encode(create));
    return () => call.decoded(WatchResponse).map((r) => r.cancelReason || `${r.events.length}`);
  }

  test.each([
    [
      'RoleRevokePermission',
      { role: 'a', key: b('a'), rangeEnd: b('b') },
      'PermissionDenied desc = etcdserver: permission denied',
    ],
    [
      'UserRevokeRole',
      { name: 'ann', role: 'a' },
      'PermissionDenied desc = etcdserver: permission denied',
    ],
    ['RoleDelete', { role: 'a' }, 'PermissionDenied desc = etcdserver: permission denied'],
    ['UserDelete', { name: 'ann' }, 'PermissionDenied desc = etcdserver: permission denied'],
  ])('by %s immediately cancels the watches that depend on it', (method, request, reason) => {
    const bench = new SecuredBench().enable();
    const root = bench.loginAs('root');
    const seen = watching(bench, bench.loginAs('ann'));
    const others = watching(bench, root);
    bench.ok(PUT, { key: b('a1') }, root);
    bench.ok(`${AUTH}/${method}`, request, root);
    bench.ok(PUT, { key: b('a1') }, root);
    expect(seen()).toEqual(['0', '1', `rpc error: code = ${reason}`]);
    expect(others()).toEqual(['0', '1', '1']);
  });

  test('by a snapshot cancels the watch when the snapshot is installed', () => {
    const bench = new SecuredBench().enable();
    const seen = watching(bench, bench.loginAs('ann'));
    bench.replica.machine.auth.change({ type: 'role-delete', request: { role: 'a' } });
    bench.replica.watches.restored();
    bench.replica.tasks.run();
    expect(seen()).toEqual(['0', expect.stringContaining('permission denied')]);
  });

  test('by enabling authentication cancels anonymous watches', () => {
    const bench = new SecuredBench();
    const seen = watching(bench, new Map());
    bench.enable();
    bench.ok(PUT, { key: b('a1') }, bench.loginAs('root'));
    const reason = 'rpc error: code = InvalidArgument desc = etcdserver: user name is empty';
    expect(seen()).toEqual(['0', reason]);
  });
});

test.each([
  ['in a session', 1],
  ['without a session', 0],
])('applies a write %s once and without an error if roles change concurrently', (_how, open) => {
  const bench = new SecuredBench().enable();
  const session = new Map([
    [SessionMetadata.SESSION, '00000000000000aa'],
    [SessionMetadata.SEQUENCE, '1'],
    [SessionMetadata.LOWEST, '1'],
  ]);
  if (open) bench.ok('/conclave.Session/Open', {}, session);
  const root = bench.loginAs('root');
  const ann = new Map([...bench.loginAs('ann'), ...(open ? session : [])]);
  const change = bench.open(`${AUTH}/RoleAdd`, root);
  const put = bench.open(PUT, ann);
  change.events?.message(requestBytes(`${AUTH}/RoleAdd`, { name: 'new' }));
  bench.send(put, requestBytes(PUT, { key: b('a1') }));
  expect([change.ended, put.ended]).toEqual([OK, OK]);
  expect(bench.ok(RANGE, { key: b('a1') }, ann).kvs).toMatchObject([{ version: 1 }]);
});

test('checks the caller of a write if authentication is enabled concurrently', () => {
  const bench = new SecuredBench();
  const named = (name: string): Metadata => new Map([[CallerMetadata.COMMON_NAME, name]]);
  const enable = bench.open(`${AUTH}/AuthEnable`);
  const puts = ['ann', 'eve'].map((name) => bench.open(PUT, named(name)));
  const nameless = bench.open(PUT);
  enable.events?.message(requestBytes(`${AUTH}/AuthEnable`, {}));
  for (const put of [...puts, nameless]) put.events?.message(requestBytes(PUT, { key: b('a1') }));
  bench.replica.tasks.run();
  expect([...puts, nameless].map(({ ended }) => ended?.message)).toEqual([
    '',
    'etcdserver: permission denied',
    'etcdserver: user name is empty',
  ]);
});

describe('a call that is forwarded to the leader', () => {
  test('carries the username instead of the token', () => {
    const bench = new SecuredBench().enable();
    const ann = bench.loginAs('ann');
    const opened: Metadata[] = [];
    const leader: Channel = {
      open: (_method, metadata, _timeoutMs, events) => {
        opened.push(metadata);
        events.message(LeaseTimeToLiveResponse.encode(LeaseTimeToLiveResponse.create({ TTL: 9 })));
        events.ended(0, '');
        const nothing = (): void => undefined;
        const { pauseInput, resumeInput, cancel, halfClose } = {
          pauseInput: nothing,
          resumeInput: nothing,
          cancel: nothing,
          halfClose: nothing,
        };
        return { send: () => true, halfClose, cancel, pauseInput, resumeInput };
      },
    };
    bench.replica.leader = leader;
    bench.replica.lead(99n);
    bench.ok('/etcdserverpb.Lease/LeaseTimeToLive', { ID: 7n, keys: true }, ann);
    expect(opened[0]?.get(CallerMetadata.USER)).toBe('ann');
    expect(opened[0]?.has('token')).toBe(false);
  });

  test('returns the keys of a lease only to a user who may read them all (CVE-2023-32082)', () => {
    const bench = new SecuredBench().enable();
    const root = bench.loginAs('root');
    bench.ok('/etcdserverpb.Lease/LeaseGrant', { ID: 7n, TTL: 60 }, root);
    for (const key of ['a1', 'b1']) bench.ok(PUT, { key: b(key), lease: 7n }, root);
    const ttl = '/etcdserverpb.Lease/LeaseTimeToLive';
    const ann = bench.loginAs('ann');
    expect(bench.status(ttl, { ID: 7n, keys: true }, ann)).toBe('7 etcdserver: permission denied');
    expect(bench.ok(ttl, { ID: 7n }, ann)).toMatchObject({ TTL: 60, keys: [] });
  });
});

test('returns a response header with the token', () => {
  const bench = new SecuredBench().enable();
  const call = bench.call(`${AUTH}/Authenticate`, { name: 'ann', password: 'ann' });
  expect(call.decoded(AuthenticateResponse)[0]?.header?.revision).toBe(1);
});

test('an inverted range is proposed in a form that every release permits for its key alone', () => {
  const bench = new SecuredBench().enable();
  const ann = bench.loginAs('ann');
  bench.ok(PUT, { key: b('a1') }, ann);
  const remove = '/etcdserverpb.KV/DeleteRange';
  expect(bench.ok(remove, { key: b('a1'), rangeEnd: b('0') }, ann).deleted).toBe(0);
  const proposed = DeleteRangeRequest.decode(bench.replica.proposals.at(-1)?.body as Uint8Array);
  expect(proposed).toMatchObject({ key: b('a1'), rangeEnd: b('a1') });
  const outside = { key: b('c'), rangeEnd: b('a1') };
  expect(bench.status(remove, outside, ann)).toBe('7 etcdserver: permission denied');
});

test('an anonymous transaction is never proposed and never raises an alarm', () => {
  const bench = new SecuredBench().enable();
  bench.replica.proposals = [];
  bench.size.inUse = Number.MAX_SAFE_INTEGER;
  const txn = '/etcdserverpb.KV/Txn';
  const put = { request: { $case: 'requestPut', requestPut: PutRequest.create({ key: b('a') }) } };
  expect(bench.ok(txn).succeeded).toBe(true);
  expect(bench.status(txn, { success: [put] })).toBe('3 etcdserver: user name is empty');
  expect(bench.replica.proposals).toEqual([]);
});

test('permissions are enforced while users and roles are being loaded from a snapshot', () => {
  const bench = new SecuredBench().enable();
  const request = { key: b('a'), serializable: true };
  const openedBefore = bench.open(RANGE, bench.loginAs('eve'));
  const startedBefore = bench.open(RANGE, bench.loginAs('root'));
  startedBefore.events?.message(requestBytes(RANGE, { key: b('a') }));
  const watch = bench.open(WATCH);
  bench.replica.machine.auth.reset();
  const createRequest = WatchCreateRequest.create({ key: b('a') });
  bench.send(
    watch,
    WatchRequest.encode({ requestUnion: { $case: 'createRequest', createRequest } }),
  );
  expect(watch.decoded(WatchResponse)).toMatchObject([{ canceled: true }]);
  bench.send(openedBefore, requestBytes(RANGE, request));
  expect(startedBefore.ended?.message).toBe('etcdserver: user name is empty');
  // The fake replica does not wait, so the held calls time out.
  expect(openedBefore.ended?.message).toBe('etcdserver: request timed out');
  for (const method of [RANGE, '/etcdserverpb.Maintenance/Hash']) {
    expect(bench.status(method, request)).toBe('14 etcdserver: request timed out');
  }
});

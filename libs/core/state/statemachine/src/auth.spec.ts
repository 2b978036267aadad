import { EMPTY_BYTES, encodeUtf8 } from '@conclave/base';
import {
  AlarmAction,
  AlarmRequest,
  AlarmType,
  AuthRoleAddRequest,
  AuthRoleGrantPermissionRequest,
  AuthUserAddRequest,
  AuthUserDeleteRequest,
  AuthUserGrantRoleRequest,
  AuthenticateResponse,
  CompactionRequest,
  DeleteRangeRequest,
  type Entry,
  InternalAuthenticateRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  MemberUpdate,
  Permission,
  PermissionType,
  PutRequest,
  RequestField,
  type RequestHeader,
  TxnRequest,
} from '@conclave/wire';
import { LogWriter, Member } from './testing/member.js';
import { withAuth } from './testing/random-auth.js';
import type { ApplyResult } from './types.js';

/** A single member with users root and ann. Ann may read and write keys that start with `a`. */
class AuthFixture {
  readonly member = new Member();
  readonly log = new LogWriter();

  constructor() {
    for (const entry of withAuth(this.log, 1n)) this.member.apply(entry);
    for (const name of ['root', 'ann']) {
      this.admin(RequestField.AUTH_USER_ADD, AuthUserAddRequest.encode(named(name)));
    }
    this.admin(RequestField.AUTH_ROLE_ADD, AuthRoleAddRequest.encode({ name: 'a' }));
    const perm = {
      permType: PermissionType.READWRITE,
      key: encodeUtf8('a'),
      rangeEnd: encodeUtf8('b'),
    };
    const grant = AuthRoleGrantPermissionRequest.encode({ name: 'a', perm });
    this.admin(RequestField.AUTH_ROLE_GRANT_PERMISSION, grant);
    for (const [user, role] of [
      ['root', 'root'],
      ['ann', 'a'],
    ] as const) {
      const given = AuthUserGrantRoleRequest.encode({ user, role });
      this.admin(RequestField.AUTH_USER_GRANT_ROLE, given);
    }
    this.admin(RequestField.AUTH_ENABLE, EMPTY_BYTES);
  }

  get revision(): number {
    return this.member.machine.auth.revision;
  }

  admin(field: number, body: Uint8Array): void {
    expect(this.request('root', field, body)).toBe('ok');
  }

  /** Applies a request as this user at the current auth revision, and returns the result code. */
  request(username: string, field: number, body: Uint8Array, header: object = {}): string {
    const result = this.result(username, field, body, header);
    return result.ok ? 'ok' : result.code;
  }

  result(username: string, field: number, body: Uint8Array, header: object = {}): ApplyResult {
    const caller: Partial<RequestHeader> = { username, authRevision: this.revision, ...header };
    return this.apply(this.log.request(field, body, caller));
  }

  apply(entry: Entry): ApplyResult {
    return this.member.apply(entry).result;
  }

  put(username: string, key: string, fields: Partial<PutRequest> = {}): string {
    const request = PutRequest.create({ key: encodeUtf8(key), ...fields });
    return this.request(username, RequestField.PUT, PutRequest.encode(request));
  }
}

function named(name: string): AuthUserAddRequest {
  return AuthUserAddRequest.create({ name });
}

describe('permission checks at apply time', () => {
  test("use the header's user and the current auth revision", () => {
    const fixture = new AuthFixture();
    expect(fixture.put('ann', 'a1')).toBe('ok');
    expect(fixture.put('ann', 'b1')).toBe('permission-denied');
    expect(fixture.put('', 'a1')).toBe('user-empty');
    expect(fixture.put('nobody', 'a1')).toBe('permission-denied');
    const put = PutRequest.encode(PutRequest.create({ key: encodeUtf8('a1') }));
    const stale = { authRevision: fixture.revision - 1 };
    expect(fixture.request('ann', RequestField.PUT, put, stale)).toBe('old-auth-revision');
  });

  test('cover nested transactions (CVE-2026-33343)', () => {
    const fixture = new AuthFixture();
    const requestPut = PutRequest.create({ key: encodeUtf8('b') });
    const inner = TxnRequest.create({
      failure: [{ request: { $case: 'requestPut', requestPut } }],
    });
    const request = { $case: 'requestTxn', requestTxn: inner } as const;
    const outer = TxnRequest.encode(TxnRequest.create({ success: [{ request }] }));
    expect(fixture.request('ann', RequestField.TXN, outer)).toBe('permission-denied');
    expect(fixture.request('root', RequestField.TXN, outer)).toBe('ok');
  });

  test('cover prev_kv and the lease of a put in a transaction (CVE-2026-44283)', () => {
    const fixture = new AuthFixture();
    const perm = Permission.create({ permType: PermissionType.WRITE, key: encodeUtf8('w') });
    const grant = AuthRoleGrantPermissionRequest.encode({ name: 'a', perm });
    fixture.admin(RequestField.AUTH_ROLE_GRANT_PERMISSION, grant);
    fixture.admin(RequestField.LEASE_GRANT, LeaseGrantRequest.encode({ ID: 7n, TTL: 60 }));
    expect(fixture.put('root', 'b1', { lease: 7n })).toBe('ok');
    const txn = (fields: Partial<PutRequest>): string => {
      const requestPut = PutRequest.create({ key: encodeUtf8('w'), ...fields });
      const request = { $case: 'requestPut', requestPut } as const;
      const body = TxnRequest.encode(TxnRequest.create({ success: [{ request }] }));
      return fixture.request('ann', RequestField.TXN, body);
    };
    expect(txn({})).toBe('ok');
    expect(txn({ prevKv: true })).toBe('permission-denied');
    expect(txn({ lease: 7n })).toBe('permission-denied');
  });

  test('deny attaching to or revoking a lease that has keys the user cannot write', () => {
    const fixture = new AuthFixture();
    const grant = LeaseGrantRequest.encode({ ID: 7n, TTL: 60 });
    expect(fixture.request('ann', RequestField.LEASE_GRANT, grant)).toBe('ok');
    expect(fixture.put('ann', 'a1', { lease: 7n })).toBe('ok');
    expect(fixture.put('root', 'b1', { lease: 7n })).toBe('ok');
    expect(fixture.put('ann', 'a2', { lease: 7n })).toBe('permission-denied');
    const revoke = LeaseRevokeRequest.encode({ ID: 7n });
    expect(fixture.request('ann', RequestField.LEASE_REVOKE, revoke)).toBe('permission-denied');
    expect(fixture.request('root', RequestField.LEASE_REVOKE, revoke)).toBe('ok');
  });

  test('still run while an alarm is active (etcd issue 22386)', () => {
    const fixture = new AuthFixture();
    const raise = { action: AlarmAction.ACTIVATE, memberID: 1n, alarm: AlarmType.NOSPACE };
    fixture.admin(RequestField.ALARM, AlarmRequest.encode(raise));
    const remove = DeleteRangeRequest.create({ key: encodeUtf8('a'), rangeEnd: encodeUtf8('\0') });
    const requested: readonly [number, Uint8Array][] = [
      [RequestField.DELETE_RANGE, DeleteRangeRequest.encode(remove)],
      [RequestField.AUTH_USER_ADD, AuthUserAddRequest.encode(named('eve'))],
      [RequestField.AUTH_DISABLE, EMPTY_BYTES],
    ];
    for (const [field, body] of requested) {
      expect(fixture.request('', field, body)).toBe('user-empty');
      expect(fixture.request('ann', field, body)).toBe('permission-denied');
    }
    expect(fixture.put('ann', 'a')).toBe('no-space');
  });

  test.each([
    [
      'compaction',
      RequestField.COMPACTION,
      CompactionRequest.encode({ revision: 1, physical: false }),
    ],
    ['an alarm', RequestField.ALARM, AlarmRequest.encode({ action: 1, memberID: 1n, alarm: 1 })],
    [
      'a member’s URLs',
      RequestField.MEMBER_UPDATE,
      MemberUpdate.encode({ memberID: 1n, peerUrls: ['x'] }),
    ],
    ['a new user', RequestField.AUTH_USER_ADD, AuthUserAddRequest.encode(named('eve'))],
  ])('require the root role for %s', (_what, field, body) => {
    const fixture = new AuthFixture();
    expect(fixture.request('', field, body)).toBe('user-empty');
    expect(fixture.request('ann', field, body)).toBe('permission-denied');
    // Admin requests are not rejected for a stale auth revision.
    expect(fixture.request('root', field, body, { authRevision: 1 })).toBe('ok');
  });
});

describe('users and roles', () => {
  test('survive a restart, and produce no rows while there are none', () => {
    const fixture = new AuthFixture();
    fixture.member.write();
    const before = fixture.member.hash();
    const machine = fixture.member.load();
    expect(fixture.member.hash()).toBe(before);
    expect(machine.auth.enabled).toBe(true);
    expect(machine.auth.user('ann')?.roles).toEqual(['a']);
    expect(fixture.put('ann', 'b1')).toBe('permission-denied');
    expect(fixture.put('ann', 'a1')).toBe('ok');

    const open = new Member();
    open.apply(new LogWriter().add(1n));
    const { ops } = open.machine.takeBatch();
    const kinds = ops.flatMap((op) =>
      op.type === 'put' ? [String.fromCharCode(op.key[0] as number)] : [],
    );
    expect(kinds).toContain('m');
    expect(kinds.filter((kind) => 'Aur'.includes(kind))).toEqual([]);
  });

  test('cannot be changed below the feature number', () => {
    const member = new Member();
    const log = new LogWriter();
    member.apply(log.add(1n));
    const { result } = member.apply(
      log.message(RequestField.AUTH_USER_ADD, AuthUserAddRequest, { name: 'ann' }),
    );
    expect(result).toMatchObject({ ok: false, code: 'unknown-request' });
    expect(member.machine.auth.user('ann')).toBeNull();
  });
});

describe('a simple token', () => {
  function login(fixture: AuthFixture, header: object = {}): ApplyResult {
    const request = { name: 'ann', password: '', simpleToken: 'abcdefghijklmnop' };
    const body = InternalAuthenticateRequest.encode(request);
    return fixture.result('', RequestField.AUTHENTICATE, body, header);
  }

  test("ends with its entry's index and is valid until its user is deleted", () => {
    const fixture = new AuthFixture();
    const result = login(fixture);
    const token = `abcdefghijklmnop.${fixture.log.index}`;
    expect(
      AuthenticateResponse.decode(result.ok ? (result.body as Uint8Array) : EMPTY_BYTES),
    ).toMatchObject({ token });
    expect(fixture.member.machine.tokens.use(token, 0)).toBe('ann');
    fixture.admin(RequestField.AUTH_USER_DELETE, AuthUserDeleteRequest.encode({ name: 'ann' }));
    expect(fixture.member.machine.tokens.use(token, 0)).toBeNull();
  });

  test('is not issued if the password was checked at a stale auth revision', () => {
    const fixture = new AuthFixture();
    const result = login(fixture, { authRevision: fixture.revision - 1 });
    expect(result).toMatchObject({ ok: false, code: 'old-auth-revision' });
    expect(fixture.member.machine.tokens.size).toBe(0);
  });
});

import { EMPTY_BYTES, encodeBase64, encodeUtf8, LargeSet } from '@conclave/base';
import {
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  Permission,
  PermissionType,
} from '@conclave/wire';
import type { AuthChange } from './auth-change.js';
import { type AuthState, AuthStore, type RoleRecord, type UserRecord } from './auth-store.js';

const bytes = encodeUtf8;

function addUser(name: string, password = 'hash', noPassword = false): AuthChange {
  const hashedPassword = encodeBase64(bytes(password));
  const request = AuthUserAddRequest.create({ name, hashedPassword, options: { noPassword } });
  return { type: 'user-add', request };
}

function grant(
  role: string,
  key: string,
  rangeEnd = '',
  permType: PermissionType = PermissionType.READ,
) {
  const perm = Permission.create({ permType, key: bytes(key), rangeEnd: bytes(rangeEnd) });
  const request = AuthRoleGrantPermissionRequest.create({ name: role, perm });
  return { type: 'role-grant-permission', request } as const;
}

function revoke(role: string, key: string, rangeEnd = ''): AuthChange {
  const request = { role, key: bytes(key), rangeEnd: bytes(rangeEnd) };
  return { type: 'role-revoke-permission', request };
}

function revokeRole(name: string, role: string): AuthChange {
  return { type: 'user-revoke-role', request: { name, role } };
}

function addRole(name: string): AuthChange {
  return { type: 'role-add', request: { name } };
}

function grantRole(user: string, role: string): AuthChange {
  return { type: 'user-grant-role', request: { user, role } };
}

/** Returns a store with these changes applied. All of them must succeed. */
function storeOf(...changes: readonly AuthChange[]): AuthStore {
  const store = new AuthStore();
  for (const change of changes) expect(store.change(change)).toBeNull();
  return store;
}

function changed(users: string[], roles: string[], head = true) {
  return { users: new LargeSet(new Set(users)), roles: new LargeSet(new Set(roles)), head };
}

const ROOT_USER = [addUser('root'), grantRole('root', 'root')] as const;

describe('AuthStore', () => {
  test('cannot be enabled unless the root user has the root role', () => {
    const store = new AuthStore();
    expect(store.change({ type: 'enable' })).toBe('root-user-missing');
    store.change(addUser('root'));
    expect(store.change({ type: 'enable' })).toBe('root-role-missing');
    // The root role does not have to be created.
    expect(store.change(grantRole('root', 'root'))).toBeNull();
    expect(store.change({ type: 'enable' })).toBeNull();
    expect(store.enabled).toBe(true);
  });

  test('the root user and role can be removed only while authentication is disabled', () => {
    const store = storeOf(...ROOT_USER, addRole('root'), { type: 'enable' });
    const removals: AuthChange[] = [
      { type: 'user-revoke-role', request: { name: 'root', role: 'root' } },
      { type: 'role-delete', request: { role: 'root' } },
      { type: 'user-delete', request: { name: 'root' } },
    ];
    for (const removal of removals) expect(store.change(removal)).toBe('bad-auth-management');
    store.change({ type: 'disable' });
    for (const removal of removals) expect(store.change(removal)).toBeNull();
  });

  test('changes and disabling increment the revision, but enabling and no-ops do not', () => {
    const store = storeOf(...ROOT_USER);
    expect(store.revision).toBe(3);
    store.change({ type: 'enable' });
    store.change({ type: 'enable' });
    store.change(grantRole('root', 'root'));
    store.change(addUser('root'));
    expect(store.revision).toBe(3);
    store.change({ type: 'disable' });
    store.change({ type: 'disable' });
    expect(store.revision).toBe(4);
  });

  test.each([
    [addUser(''), 'user-empty'],
    [addUser('ann'), 'user-exists'],
    [addRole(''), 'role-empty'],
    [addRole('reader'), 'role-exists'],
    [grantRole('bob', 'reader'), 'user-not-found'],
    [grantRole('ann', 'writer'), 'role-not-found'],
    [{ type: 'user-delete', request: { name: 'bob' } }, 'user-not-found'],
    [{ type: 'role-delete', request: { role: 'writer' } }, 'role-not-found'],
    [{ type: 'user-revoke-role', request: { name: 'ann', role: 'reader' } }, 'role-not-granted'],
    [
      {
        type: 'user-change-password',
        request: { name: 'bob', password: '', hashedPassword: '' },
      },
      'user-not-found',
    ],
    [
      { type: 'role-grant-permission', request: { name: 'reader', perm: null } },
      'permission-not-given',
    ],
    [grant('writer', 'a'), 'role-not-found'],
    [grant('reader', ''), 'bad-auth-management'],
    [grant('reader', 'b', 'b'), 'bad-auth-management'],
    [grant('reader', 'b', 'a'), 'bad-auth-management'],
    [
      {
        type: 'role-revoke-permission',
        request: AuthRoleRevokePermissionRequest.create({ role: 'reader', key: bytes('a') }),
      },
      'permission-not-granted',
    ],
    [revoke('writer', 'a'), 'role-not-found'],
    [{ type: 'user-revoke-role', request: { name: 'bob', role: 'reader' } }, 'user-not-found'],
  ] as const)('rejects %j with %s', (change, code) => {
    const store = storeOf(addUser('ann'), addRole('reader'));
    expect(store.change(change)).toBe(code);
    expect(store.revision).toBe(3);
  });

  test('granting the same range replaces its type, and a different end adds a permission', () => {
    const store = storeOf(
      addRole('r'),
      grant('r', 'b'),
      grant('r', 'a', 'c'),
      grant('r', 'a', 'd'),
      grant('r', 'a', 'd', PermissionType.WRITE),
    );
    const held = store
      .role('r')
      ?.permissions.map(({ permType, key, rangeEnd }) => [
        permType,
        String.fromCharCode(...key),
        String.fromCharCode(...rangeEnd),
      ]);
    expect(held).toEqual([
      [PermissionType.READ, 'a', 'c'],
      [PermissionType.WRITE, 'a', 'd'],
      [PermissionType.READ, 'b', ''],
    ]);
  });

  test('deleting a role revokes it and its permissions from all users', () => {
    const store = storeOf(addUser('ann'), addRole('r'), grant('r', 'a'), grantRole('ann', 'r'));
    expect(store.userPermissions('ann')?.read.has('a')).toBe(true);
    store.change({ type: 'role-delete', request: { role: 'r' } });
    expect(store.user('ann')?.roles).toEqual([]);
    expect(store.userPermissions('ann')?.read.has('a')).toBe(false);
    expect(store.takeChanges().users).toContain('ann');
  });

  test('lists users and roles in byte order', () => {
    // U+FF5E sorts after U+1F600 in UTF-16, but before it in UTF-8.
    const names = ['b', '\u{1f600}', 'a', '\uff5e'];
    const sorted = ['a', 'b', '\uff5e', '\u{1f600}'];
    const store = storeOf(...names.flatMap((name) => [addUser(name), addRole(name)]));
    for (const name of names) store.change(grantRole('a', name));
    expect(store.userNames).toEqual(sorted);
    expect(store.roleNames).toEqual(sorted);
    expect(store.user('a')?.roles).toEqual(sorted);
  });

  test('ignores the password hash of a no-password user', () => {
    const store = storeOf(addUser('ann', 'hash', true));
    const request = { name: 'ann', password: '', hashedPassword: encodeBase64(bytes('hash')) };
    store.change({ type: 'user-change-password', request });
    expect(store.user('ann')).toMatchObject({ password: EMPTY_BYTES, noPassword: true });
  });

  test('ignores a clear-text password and an invalid hash', () => {
    const request = AuthUserAddRequest.create({ name: 'ann', password: 'x', hashedPassword: '?' });
    const store = storeOf({ type: 'user-add', request });
    expect(store.user('ann')?.password).toEqual(EMPTY_BYTES);
  });

  test('a permission of an unknown type grants nothing', () => {
    const store = storeOf(
      addUser('ann'),
      addRole('r'),
      grantRole('ann', 'r'),
      grant('r', 'a', '', 7),
    );
    const permissions = store.userPermissions('ann');
    expect([permissions?.read.has('a'), permissions?.write.has('a')]).toEqual([false, false]);
  });

  test('a permission grants only the access of its type', () => {
    const store = storeOf(
      addUser('ann'),
      addRole('r'),
      grantRole('ann', 'r'),
      grant('r', 'a', '', PermissionType.READ),
      grant('r', 'b', '', PermissionType.WRITE),
      grant('r', 'c', '', PermissionType.READWRITE),
    );
    const { read, write } = store.userPermissions('ann')!;
    expect(['a', 'b', 'c', 'd'].filter((key) => read.has(key))).toEqual(['a', 'c']);
    expect(['a', 'b', 'c', 'd'].filter((key) => write.has(key))).toEqual(['b', 'c']);
  });

  test("merges a user's permissions once per change", () => {
    const store = storeOf(addUser('ann'));
    expect(store.userPermissions('ann')).toBe(store.userPermissions('ann'));
  });

  test('granting the first range again replaces it, and revoking removes only that range', () => {
    const store = storeOf(addRole('r'), grant('r', 'a'), grant('r', 'a'), grant('r', 'b'));
    expect(store.change(revoke('r', 'a'))).toBeNull();
    expect(store.role('r')?.permissions).toEqual([grant('r', 'b').request.perm]);
    store.change(grant('r', 'b'));
    expect(store.role('r')?.permissions).toHaveLength(1);
  });

  test('does not retain the buffer of a request', () => {
    const change = grant('r', 'a', 'b');
    const store = storeOf(addRole('r'), change);
    change.request.perm?.key.fill(0);
    change.request.perm?.rangeEnd.fill(0);
    expect(store.role('r')?.permissions).toEqual([grant('r', 'a', 'b').request.perm]);
  });

  test('revoking or deleting a role keeps the other roles, and changes no other user', () => {
    const roles = ['p', 'q', 'r'].flatMap((role) => [addRole(role), grantRole('ann', role)]);
    const store = storeOf(addUser('ann'), addUser('bob'), ...roles, revokeRole('ann', 'p'));
    store.takeChanges();
    store.change({ type: 'role-delete', request: { role: 'q' } });
    expect(store.user('ann')?.roles).toEqual(['r']);
    expect(store.takeChanges()).toEqual(changed(['ann'], ['q']));
  });

  test('root can lose other roles, and other users the root role, while it is enabled', () => {
    const grants = [addRole('r'), grantRole('root', 'r'), addUser('ann'), grantRole('ann', 'root')];
    const store = storeOf(...ROOT_USER, ...grants, { type: 'enable' });
    expect(store.change(revokeRole('root', 'r'))).toBeNull();
    expect(store.change(revokeRole('ann', 'root'))).toBeNull();
  });

  test('reports each change once', () => {
    const store = new AuthStore();
    expect(store.takeChanges()).toEqual(changed([], [], false));
    for (const change of [...ROOT_USER, addRole('r')]) store.change(change);
    expect(store.takeChanges()).toEqual(changed(['root'], ['r']));
    store.change({ type: 'enable' });
    expect(store.takeChanges()).toEqual(changed([], []));
    store.change({ type: 'enable' });
    expect(store.takeChanges()).toEqual(changed([], [], false));
  });

  test('the version increases with a change, with enabling and with a reload', () => {
    const store = storeOf(...ROOT_USER);
    const steps = [
      () => store.change(addRole('r')),
      () => store.change({ type: 'enable' }),
      () => store.reset(),
    ];
    for (const step of steps) {
      const before = store.version;
      step();
      expect(store.version).toBeGreaterThan(before);
    }
  });

  test('skipping revisions never lowers the revision, and leaves an unused store new', () => {
    const [used, unused] = [storeOf(addUser('ann')), new AuthStore()];
    for (const store of [used, unused]) store.skipPast(100);
    expect([used.revision, unused.isNew]).toEqual([101, true]);
    used.skipPast(50);
    expect(used.revision).toBe(102);
  });
});

describe('reloading', () => {
  test('a new store is not loading, and enforces nothing even while it loads', () => {
    const store = new AuthStore();
    expect([store.isLoading, store.isEnforced]).toEqual([false, false]);
    store.reset();
    expect([store.isLoading, store.isEnforced]).toEqual([true, false]);
  });

  test('asserts that the roles of a loaded user exist', () => {
    const store = new AuthStore();
    store.restoreUser({ name: 'ann', password: EMPTY_BYTES, noPassword: true, roles: ['r'] });
    expect(() => store.userPermissions('ann')).toThrow('a granted role exists');
  });

  test('authentication stays enforced until a snapshot without it has been loaded', () => {
    const store = storeOf(...ROOT_USER, { type: 'enable' });
    // The second snapshot interrupts the first.
    store.reset();
    store.reset();
    expect([store.enabled, store.isEnforced]).toEqual([false, true]);
    store.restored();
    expect([store.isLoading, store.isEnforced]).toEqual([false, false]);
  });
});

describe("importing another cluster's users", () => {
  const user = (name: string, ...roles: string[]): UserRecord => {
    return { name, password: EMPTY_BYTES, noPassword: true, roles };
  };
  const role = (name: string, ...permissions: Permission[]): RoleRecord => ({ name, permissions });
  const state = (fields: Partial<AuthState>): AuthState => {
    return { enabled: false, revision: 0, users: [], roles: [], ...fields };
  };

  test('replaces all users and roles, and reports the old and the new ones as changed', () => {
    const store = storeOf(addUser('old'), addRole('gone'));
    store.takeChanges();
    const users = [user('ann'), user('root', 'root', 'r')];
    const imported = state({ enabled: true, revision: 40, users, roles: [role('r')] });
    expect(store.replace(imported)).toBeNull();
    expect(store).toMatchObject({ enabled: true, revision: 40, roleNames: ['r'] });
    expect(store.userNames.map((name) => store.user(name))).toEqual([
      user('ann'),
      user('root', 'r', 'root'),
    ]);
    expect(store.takeChanges()).toEqual(changed(['old', 'ann', 'root'], ['gone', 'r']));
  });

  test('needs no root user while authentication is disabled', () => {
    const store = storeOf(addUser('old'));
    expect(store.replace(state({}))).toBeNull();
    expect([store.userNames, store.isNew]).toEqual([[], true]);
  });

  test.each([
    ['role-not-found', [user('root', 'root'), user('ann', 'root', 'missing')]],
    ['root-user-missing', [user('ann', 'root')]],
    ['root-role-missing', [user('root')]],
  ])('changes nothing if it fails with %s', (code, users) => {
    const store = storeOf(addUser('old'));
    expect(store.replace(state({ enabled: true, users }))).toBe(code);
    expect([store.enabled, store.userNames]).toEqual([false, ['old']]);
  });

  test.each([
    ['', '\0'],
    ['b', 'a'],
  ])('a permission from %j to %j, which cannot be granted here, allows nothing', (key, end) => {
    const store = new AuthStore();
    const roles = [role('r', grant('r', key, end).request.perm!)];
    store.replace(state({ users: [user('ann', 'r')], roles }));
    expect(['a', 'b'].filter((one) => store.userPermissions('ann')?.read.has(one))).toEqual([]);
  });
});

describe('caller checks', () => {
  const enabled = (): AuthStore => storeOf(...ROOT_USER, addUser('ann'), { type: 'enable' });

  test('accept every caller while authentication is disabled', () => {
    const store = storeOf(...ROOT_USER);
    expect(store.checkUser({ username: '', revision: 0 })).toBeNull();
    expect(store.checkAdmin({ username: 'nobody', revision: 0 })).toBeNull();
  });

  test.each([
    ['', 'user-empty', 'user-empty', 'user-empty'],
    ['bob', 'user-not-found', 'user-not-found', 'permission-denied'],
    ['ann', null, 'permission-denied', 'permissions'],
    ['root', null, null, 'permissions'],
  ])('for user %j return %s (user), %s (admin) and %s (keys)', (username, user, admin, keys) => {
    const store = enabled();
    const caller = { username, revision: store.revision };
    expect(store.checkUser(caller)).toBe(user);
    expect(store.checkAdmin(caller)).toBe(admin);
    const permissions = store.callerPermissions(caller);
    expect(typeof permissions === 'string' ? permissions : 'permissions').toBe(keys);
  });

  test('an old auth revision is rejected for key requests but not for admin requests', () => {
    const store = enabled();
    const caller = { username: 'root', revision: store.revision - 1 };
    expect(store.callerPermissions(caller)).toBe('old-auth-revision');
    expect(store.checkAdmin(caller)).toBeNull();
  });
});

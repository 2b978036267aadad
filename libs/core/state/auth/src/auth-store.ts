/**
 * The replicated auth state: users, roles and whether authentication is enabled.
 *
 * It changes only at apply time, and reports etcd's errors in etcd's order. The auth revision
 * counts changes. A request that was authenticated at an older revision is rejected, and the client
 * retries. A user's permissions are the union of its roles' permissions, cached until the revision
 * changes.
 *
 * Invariants: while authentication is enabled, the root user exists and has the root role. A user's
 * roles are sorted, and all of them except root exist. A role's permissions are sorted by key and
 * have distinct ranges.
 */
import {
  EMPTY_BYTES,
  LargeMap,
  LargeSet,
  assertDefined,
  compareBytes,
  equalBytes,
} from '@conclave/base';
import { type Cache, MAP_ENTRY_BYTES, STRING_BYTES, TYPED_ARRAY } from '@conclave/memory';
import { keyRangeOf } from '@conclave/mvcc';
import {
  type AuthRoleGrantPermissionRequest,
  type AuthRoleRevokePermissionRequest,
  type AuthUserAddRequest,
  type Permission,
} from '@conclave/wire';
import type { AuthChange } from './auth-change.js';
import { PermissionCache } from './permission-cache.js';
import { RecordMap } from './record-map.js';
import { sortedNames } from './names.js';
import { decodePasswordHash } from './password-hash.js';
import { type AuthErrorCode, type Caller, type KeySelection, ROOT } from './types.js';
import { ALL_PERMISSIONS, type KeyPermissions } from './permission-check.js';

export interface UserRecord {
  readonly name: string;
  /** The bcrypt hash. If it is empty, password login is impossible. */
  readonly password: Uint8Array;
  /** True if the user can authenticate only with a certificate. */
  readonly noPassword: boolean;
  readonly roles: readonly string[];
}

export interface RoleRecord {
  readonly name: string;
  readonly permissions: readonly Permission[];
}

/** The complete contents of an `AuthStore`. */
export interface AuthState {
  readonly enabled: boolean;
  readonly revision: number;
  readonly users: readonly UserRecord[];
  readonly roles: readonly RoleRecord[];
}

/** The changes since the last `takeChanges`. `head` covers `enabled` and the revision. */
export interface AuthChanges {
  readonly users: Iterable<string>;
  readonly roles: Iterable<string>;
  readonly head: boolean;
}

/** The revision of a new auth store, as in etcd. */
export const FIRST_AUTH_REVISION = 1;

/** The object of a user or a role, its list and its entry in the map. */
const RECORD_BYTES = 170;
const PERMISSION_BYTES = 60 + 2 * TYPED_ARRAY.heapBytes;

function userBytes({ name, password, roles }: UserRecord): number {
  const hashBytes = password.length === 0 ? 0 : TYPED_ARRAY.heapBytes + password.length;
  return roles.reduce(
    (bytes, role) => bytes + STRING_BYTES + role.length,
    RECORD_BYTES + name.length + hashBytes,
  );
}

function roleBytes({ name, permissions }: RoleRecord): number {
  return permissions.reduce(
    (bytes, { key, rangeEnd }) => bytes + PERMISSION_BYTES + key.length + rangeEnd.length,
    RECORD_BYTES + name.length,
  );
}

export class AuthStore {
  #enabled = false;
  #isLoading = false;
  #wasEnabled = false;
  #revision = FIRST_AUTH_REVISION;
  #version = 0;
  readonly #users = new RecordMap(userBytes);
  readonly #roles = new RecordMap(roleBytes);
  readonly #permissionCache = new PermissionCache();
  /** By user, since `#loadedRevision`. Local and not stored, so not for use at apply time. */
  readonly #passwordRevisions = new LargeMap<string, number>();
  #loadedRevision = FIRST_AUTH_REVISION;
  #changedUsers = new LargeSet<string>();
  #changedRoles = new LargeSet<string>();
  #headChanged = false;

  get enabled(): boolean {
    return this.#enabled;
  }

  /** True between `reset` and `restored`, when `enabled`, users and roles are not reliable. */
  get isLoading(): boolean {
    return this.#isLoading;
  }

  /** Like `enabled`, but stays true while the store is being reloaded. Not for use at apply time. */
  get isEnforced(): boolean {
    return this.#enabled || (this.#isLoading && this.#wasEnabled);
  }

  /** True if the store has never changed, so there is nothing to persist. */
  get isNew(): boolean {
    return this.#revision === FIRST_AUTH_REVISION;
  }

  get heapBytes(): number {
    const revisionBytes = MAP_ENTRY_BYTES * this.#passwordRevisions.size;
    return this.#users.heapBytes + this.#roles.heapBytes + revisionBytes;
  }

  get cache(): Cache {
    return this.#permissionCache;
  }

  get revision(): number {
    return this.#revision;
  }

  /** A local, unreplicated counter that increases whenever any permission may have changed. */
  get version(): number {
    return this.#version;
  }

  user(name: string): UserRecord | null {
    return this.#users.get(name) ?? null;
  }

  /** The user's password has not changed after this revision. A load raises it to the loaded revision. */
  passwordRevision(name: string): number {
    return this.#passwordRevisions.get(name) ?? this.#loadedRevision;
  }

  role(name: string): RoleRecord | null {
    return this.#roles.get(name) ?? null;
  }

  /** Sorted bytewise. */
  get userNames(): string[] {
    return sortedNames(this.#users.keys());
  }

  /** Sorted bytewise. */
  get roleNames(): string[] {
    return sortedNames(this.#roles.keys());
  }

  /** Returns a user's cached, merged permissions, or null if the user does not exist. */
  userPermissions(username: string): KeyPermissions | null {
    const cached = this.#permissionCache.get(username);
    if (cached !== undefined) return cached;
    const user = this.#users.get(username);
    if (user === undefined) return null;
    if (user.roles.includes(ROOT)) return ALL_PERMISSIONS;
    const roles = user.roles.map((name) =>
      assertDefined(this.#roles.get(name), 'a granted role exists'),
    );
    // The stored name is shared, and the caller's may retain a larger string.
    return this.#permissionCache.add(user.name, roles);
  }

  /** Returns an error unless the caller is an existing user or authentication is disabled. */
  checkUser({ username }: Caller): AuthErrorCode | null {
    if (!this.#enabled) return null;
    if (username === '') return 'user-empty';
    return this.#users.has(username) ? null : 'user-not-found';
  }

  /** Like `checkUser`, but also requires the root role. The caller's revision is not checked. */
  checkAdmin(caller: Caller): AuthErrorCode | null {
    const refusal = this.checkUser(caller);
    if (refusal !== null || !this.#enabled) return refusal;
    return this.#users.get(caller.username)?.roles.includes(ROOT) ? null : 'permission-denied';
  }

  /** Returns the caller's permissions, or an error. Call it only while `enabled` is true. */
  callerPermissions({ username, revision }: Caller): KeyPermissions | AuthErrorCode {
    if (username === '') return 'user-empty';
    if (revision < this.#revision) return 'old-auth-revision';
    return this.userPermissions(username) ?? 'permission-denied';
  }

  /** Applies a committed change. Returns null on success. */
  change(change: AuthChange): AuthErrorCode | null {
    switch (change.type) {
      case 'enable':
        return this.#enable();
      case 'disable':
        return this.#disable();
      case 'user-add':
        return this.#addUser(change.request);
      case 'user-delete':
        return this.#deleteUser(change.request.name);
      case 'user-change-password':
        return this.#changePassword(change.request.name, change.request.hashedPassword);
      case 'user-grant-role':
        return this.#grantRole(change.request.user, change.request.role);
      case 'user-revoke-role':
        return this.#revokeRole(change.request.name, change.request.role);
      case 'role-add':
        return this.#addRole(change.request.name);
      case 'role-delete':
        return this.#deleteRole(change.request.role);
      case 'role-grant-permission':
        return this.#grantPermission(change.request);
      case 'role-revoke-permission':
        return this.#revokePermission(change.request);
    }
  }

  /** Replaces all users and roles with those of another cluster. On error, nothing changes. */
  replace({ enabled, revision, users, roles }: AuthState): AuthErrorCode | null {
    const known = new Set([ROOT, ...roles.map((role) => role.name)]);
    if (users.some((user) => user.roles.some((role) => !known.has(role)))) return 'role-not-found';
    const root = users.find((user) => user.name === ROOT);
    if (enabled && root === undefined) return 'root-user-missing';
    if (enabled && !root?.roles.includes(ROOT)) return 'root-role-missing';
    for (const name of this.#users.keys()) this.#changedUsers.add(name);
    for (const name of this.#roles.keys()) this.#changedRoles.add(name);
    this.#users.clear();
    this.#roles.clear();
    for (const role of roles) {
      this.#roles.set(role.name, role);
      this.#changedRoles.add(role.name);
    }
    for (const user of users) {
      this.#users.set(user.name, { ...user, roles: sortedNames(user.roles) });
      this.#changedUsers.add(user.name);
    }
    this.#bumpRevision();
    this.#enabled = enabled;
    this.#revision = Math.max(FIRST_AUTH_REVISION, revision);
    this.#forgetPasswordRevisions();
    return null;
  }

  // ---- persistence

  restoreUser(user: UserRecord): void {
    this.#users.set(user.name, user);
  }

  restoreRole(role: RoleRecord): void {
    this.#roles.set(role.name, role);
  }

  restoreHead(enabled: boolean, revision: number): void {
    this.#enabled = enabled;
    this.#revision = revision;
  }

  /** All rows have been restored. */
  restored(): void {
    this.#isLoading = false;
    this.#forgetPasswordRevisions();
  }

  #forgetPasswordRevisions(): void {
    this.#passwordRevisions.clear();
    this.#loadedRevision = this.#revision;
  }

  takeChanges(): AuthChanges {
    const changes = {
      users: this.#changedUsers,
      roles: this.#changedRoles,
      head: this.#headChanged,
    };
    this.#changedUsers = new LargeSet();
    this.#changedRoles = new LargeSet();
    this.#headChanged = false;
    return changes;
  }

  /** Discards all state before a load. */
  reset(): void {
    this.#wasEnabled = this.isEnforced;
    this.#isLoading = true;
    this.#enabled = false;
    this.#revision = FIRST_AUTH_REVISION;
    this.#version++;
    this.#users.clear();
    this.#roles.clear();
    this.#permissionCache.clear();
    this.takeChanges();
  }

  // ---- changes

  #enable(): AuthErrorCode | null {
    if (this.#enabled) return null;
    const root = this.#users.get(ROOT);
    if (root === undefined) return 'root-user-missing';
    if (!root.roles.includes(ROOT)) return 'root-role-missing';
    this.#enabled = true;
    this.#headChanged = true;
    this.#version++;
    return null;
  }

  #disable(): null {
    if (!this.#enabled) return null;
    this.#enabled = false;
    return this.#bumpRevision();
  }

  #addUser({ name, hashedPassword, options }: AuthUserAddRequest): AuthErrorCode | null {
    if (name === '') return 'user-empty';
    if (this.#users.has(name)) return 'user-exists';
    const noPassword = options?.noPassword ?? false;
    const password = noPassword ? EMPTY_BYTES : hashOf(hashedPassword);
    return this.#putPassword({ name, password, noPassword, roles: [] });
  }

  #deleteUser(name: string): AuthErrorCode | null {
    if (this.#enabled && name === ROOT) return 'bad-auth-management';
    if (!this.#users.delete(name)) return 'user-not-found';
    this.#passwordRevisions.delete(name);
    this.#changedUsers.add(name);
    return this.#bumpRevision();
  }

  #changePassword(name: string, hashedPassword: string): AuthErrorCode | null {
    const user = this.#users.get(name);
    if (user === undefined) return 'user-not-found';
    const password = user.noPassword ? EMPTY_BYTES : hashOf(hashedPassword);
    return this.#putPassword({ ...user, password });
  }

  /** The root role can be granted without having been created. */
  #grantRole(name: string, role: string): AuthErrorCode | null {
    const user = this.#users.get(name);
    if (user === undefined) return 'user-not-found';
    if (role !== ROOT && !this.#roles.has(role)) return 'role-not-found';
    if (user.roles.includes(role)) return null;
    return this.#putUser({ ...user, roles: sortedNames([...user.roles, role]) });
  }

  #revokeRole(name: string, role: string): AuthErrorCode | null {
    if (this.#enabled && name === ROOT && role === ROOT) return 'bad-auth-management';
    const user = this.#users.get(name);
    if (user === undefined) return 'user-not-found';
    if (!user.roles.includes(role)) return 'role-not-granted';
    return this.#putUser({ ...user, roles: user.roles.filter((held) => held !== role) });
  }

  #addRole(name: string): AuthErrorCode | null {
    if (name === '') return 'role-empty';
    if (this.#roles.has(name)) return 'role-exists';
    return this.#putRole({ name, permissions: [] });
  }

  #deleteRole(name: string): AuthErrorCode | null {
    if (this.#enabled && name === ROOT) return 'bad-auth-management';
    if (!this.#roles.delete(name)) return 'role-not-found';
    this.#changedRoles.add(name);
    for (const user of this.#users.values()) {
      if (!user.roles.includes(name)) continue;
      const roles = user.roles.filter((held) => held !== name);
      this.#users.set(user.name, { ...user, roles });
      this.#changedUsers.add(user.name);
    }
    return this.#bumpRevision();
  }

  #grantPermission({ name, perm }: AuthRoleGrantPermissionRequest): AuthErrorCode | null {
    if (perm === null) return 'permission-not-given';
    if (!isSelection(perm)) return 'bad-auth-management';
    const role = this.#roles.get(name);
    if (role === undefined) return 'role-not-found';
    // Copy the keys, because views would keep the whole log entry in memory.
    const granted = { ...perm, key: perm.key.slice(), rangeEnd: perm.rangeEnd.slice() };
    const at = role.permissions.findIndex((held) => isSameRange(held, perm));
    const permissions = [...role.permissions];
    if (at >= 0) permissions[at] = granted;
    else permissions.push(granted);
    permissions.sort((a, b) => compareBytes(a.key, b.key));
    return this.#putRole({ name, permissions });
  }

  #revokePermission(range: AuthRoleRevokePermissionRequest): AuthErrorCode | null {
    const role = this.#roles.get(range.role);
    if (role === undefined) return 'role-not-found';
    const permissions = role.permissions.filter((held) => !isSameRange(held, range));
    if (permissions.length === role.permissions.length) return 'permission-not-granted';
    return this.#putRole({ name: role.name, permissions });
  }

  #putPassword(user: UserRecord): null {
    this.#putUser(user);
    this.#passwordRevisions.set(user.name, this.#revision);
    return null;
  }

  #putUser(user: UserRecord): null {
    this.#users.set(user.name, user);
    this.#changedUsers.add(user.name);
    return this.#bumpRevision();
  }

  #putRole(role: RoleRecord): null {
    this.#roles.set(role.name, role);
    this.#changedRoles.add(role.name);
    return this.#bumpRevision();
  }

  /** Advances the revision past `revision`, which makes every JWT up to it outdated. */
  skipPast(revision: number): void {
    if (this.isNew) return;
    this.#revision = Math.max(this.#revision, revision);
    this.#bumpRevision();
    this.#forgetPasswordRevisions();
  }

  #bumpRevision(): null {
    this.#revision++;
    this.#version++;
    this.#headChanged = true;
    this.#permissionCache.clear();
    return null;
  }
}

/** Invalid base64 yields an empty hash, which matches no password. */
function hashOf(hashedPassword: string): Uint8Array {
  return decodePasswordHash(hashedPassword) ?? EMPTY_BYTES;
}

function isSelection({ key, rangeEnd }: Permission): boolean {
  return key.length > 0 && keyRangeOf(key, rangeEnd) !== null;
}

function isSameRange(a: KeySelection, b: KeySelection): boolean {
  return equalBytes(a.key, b.key) && equalBytes(a.rangeEnd, b.rangeEnd);
}

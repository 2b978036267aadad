/**
 * Persists the auth store. Users and roles are stored as etcd's messages. A store that has never
 * changed has no rows.
 */
import type { AuthStore, RoleRecord, UserRecord } from '@conclave/auth';
import { type EngineOp, type EngineRow, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { Role, User } from '@conclave/wire';
import { AUTH_KEY, decodeNumbers, encodeNumbers, roleKey, userKey } from './rows.js';

/** Appends the changes since the last call to `ops`. */
export function takeAuthOps(auth: AuthStore, ops: EngineOp[]): void {
  const { users, roles, head } = auth.takeChanges();
  if (head) ops.push({ type: 'put', key: AUTH_KEY, value: encodeHead(auth) });
  for (const name of users) {
    const user = auth.user(name);
    const key = userKey(name);
    if (user === null) ops.push({ type: 'delete', key });
    else ops.push({ type: 'put', key, value: encodeUser(user) });
  }
  for (const name of roles) {
    const role = auth.role(name);
    const key = roleKey(name);
    if (role === null) ops.push({ type: 'delete', key });
    else ops.push({ type: 'put', key, value: encodeRole(role) });
  }
}

/** Returns all rows, sorted by name within each kind. */
export function authRows(auth: AuthStore): EngineRow[] {
  if (auth.isNew) return [];
  const rows: EngineRow[] = [{ key: AUTH_KEY, value: encodeHead(auth) }];
  for (const name of auth.userNames) {
    const user = auth.user(name) as UserRecord;
    rows.push({ key: userKey(name), value: encodeUser(user) });
  }
  for (const name of auth.roleNames) {
    const role = auth.role(name) as RoleRecord;
    rows.push({ key: roleKey(name), value: encodeRole(role) });
  }
  return rows;
}

/** Restores the enabled flag and the revision. Returns an error message, or null. */
export function restoreAuth(row: EngineRow, auth: AuthStore): string | null {
  const [enabled, revision] = decodeNumbers(row.value, 2) ?? [];
  if (row.key.length !== 1 || enabled === undefined || revision === undefined) {
    return 'state: invalid auth row';
  }
  auth.restoreHead(enabled !== 0, revision);
  return null;
}

/** Returns an error message, or null. Throws DecodeError. */
export function restoreUser(row: EngineRow, auth: AuthStore): string | null {
  const user = toUserRecord(User.decode(row.value));
  if (user.name === '') return 'state: invalid user row';
  auth.restoreUser(user);
  return null;
}

/** Returns an error message, or null. Throws DecodeError. */
export function restoreRole(row: EngineRow, auth: AuthStore): string | null {
  const role = toRoleRecord(Role.decode(row.value));
  if (role.name === '') return 'state: invalid role row';
  auth.restoreRole(role);
  return null;
}

export function toUserRecord({ name, password, roles, options }: User): UserRecord {
  const noPassword = options?.noPassword ?? false;
  return { name: decodeUtf8(name), password: password.slice(), noPassword, roles };
}

export function toRoleRecord({ name, keyPermission }: Role): RoleRecord {
  return { name: decodeUtf8(name), permissions: keyPermission };
}

function encodeHead(auth: AuthStore): Uint8Array {
  return encodeNumbers(auth.enabled ? 1 : 0, auth.revision);
}

function encodeUser({ name, password, noPassword, roles }: UserRecord): Uint8Array {
  const options = { noPassword };
  return User.encode({ name: encodeUtf8(name), password, roles: [...roles], options });
}

function encodeRole({ name, permissions }: RoleRecord): Uint8Array {
  return Role.encode({ name: encodeUtf8(name), keyPermission: [...permissions] });
}

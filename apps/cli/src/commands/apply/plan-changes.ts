/**
 * Compares a declaration with a cluster, and orders the requests that remove the differences.
 *
 * Invariants, which hold after every request:
 * - A credential has no access that it neither had before nor has at the end. So permissions are revoked
 *   first, then passwords change, and then permissions are granted.
 * - While authentication is enabled, root can log in.
 * - No existing key is changed, and another run would plan the rest.
 */
import { escapeText, fromByteString } from '@conclave/base';
import { AuthService } from '@conclave/wire';
import { type Change, change, shown } from './change.js';
import {
  ACCESS,
  type ClusterState,
  type Declaration,
  type Permission,
  ROOT,
  type StoredPermission,
  type User,
  prefixOf,
  rangeId,
} from './declaration.js';
import type { PasswordAction } from './passwords.js';
import { planData, pruneQuotas } from './plan-data.js';

export interface PlanOptions {
  readonly prunes: boolean;
  /** By the name of an existing user. */
  readonly passwords: ReadonlyMap<string, PasswordAction>;
  /** The user that this command acts as, if any. */
  readonly caller: string | undefined;
}

export interface ChangePlan {
  readonly changes: readonly Change[];
  /** The deletions that were left out because they need `--prune`. */
  readonly unpruned: number;
}

export function planChanges(
  wanted: Declaration,
  state: ClusterState,
  options: PlanOptions,
): ChangePlan {
  const { prunes, passwords, caller } = options;
  const isEnabling = wanted.authentication === true && !state.authentication;
  const users = new Map(wanted.users);
  if (isEnabling && !users.has(ROOT)) users.set(ROOT, { roles: [ROOT] });
  const roles = new Map(wanted.roles);
  // The role root has every permission, and does not report any that are granted to it.
  if (roles.has(ROOT) || [...users.values()].some((user) => user.roles.includes(ROOT)))
    roles.set(ROOT, []);
  const ofRoles = [...roles].map(([name, all]) => planRole(name, all, state.roles.get(name)));
  const [accessDeletions, quotaDeletions] = [
    pruneAccess(wanted, state),
    pruneQuotas(wanted, state),
  ];
  const revocations = [
    ...(prunes ? accessDeletions : []),
    ...ofRoles.flatMap((role) => role.revocations),
  ];
  const data = [...(prunes ? quotaDeletions : []), ...planData(wanted, state)];
  const [recreations, additions, ownPassword] = [[] as Change[], [] as Change[], [] as Change[]];
  for (const [name, user] of users) {
    const [action, current] = [passwords.get(name), state.users.get(name)];
    if (action === 'recreate') {
      const text = `- user ${escapeText(name)}, to create it again ${user.password ? 'with its' : 'without a'} password`;
      recreations.push(change(text, AuthService.userDelete, { name }));
      const held = new Set([...user.roles, ...(prunes ? [] : (current?.roles ?? []))]);
      additions.push(...addUser(name, { ...user, roles: [...held] }, undefined));
    } else additions.push(...addUser(name, user, current));
    if (action !== 'set') continue;
    const login = { name, password: user.password ?? '' };
    const set = change(
      `~ user ${escapeText(name)}: password`,
      AuthService.userChangePassword,
      login,
    );
    // The caller has all access already. Its password changes last, so that the same command can be repeated.
    if (name === caller && state.authentication) ownPassword.push({ ...set, nextLogin: login });
    else revocations.push(set);
  }
  const grants = [...recreations, ...ofRoles.flatMap((role) => role.grants), ...additions];
  // A new user finds its keys and quotas in place. But an open store is closed first, because a key may be
  // secret, or be rejected. Its grants precede that, so that running clients are never denied.
  const changes = isEnabling
    ? [...revocations, ...grants, enableAuthentication(users.get(ROOT)?.password), ...data]
    : [...revocations, ...data, ...grants, ...ownPassword];
  return { changes, unpruned: prunes ? 0 : accessDeletions.length + quotaDeletions.length };
}

function enableAuthentication(password: string | undefined): Change {
  const nextLogin = password === undefined ? null : { name: ROOT, password };
  return { ...change('+ authentication', AuthService.authEnable, {}), nextLogin };
}

export function permissionText(role: string, permission: StoredPermission): string {
  const { key, rangeEnd, access } = permission;
  const prefix = prefixOf(permission);
  const range = rangeEnd === '' ? `key ${shown(key)}` : `range [${shown(key)}, ${shown(rangeEnd)})`;
  const keys = prefix === null ? range : prefix === '' ? 'all keys' : `prefix ${shown(prefix)}`;
  return `role ${escapeText(role)}: ${access} on ${keys}`;
}

function grant(sign: '+' | '~', name: string, one: Permission): Change {
  const perm = {
    permType: ACCESS[one.access],
    key: fromByteString(one.key),
    rangeEnd: fromByteString(one.rangeEnd),
  };
  return change(`${sign} ${permissionText(name, one)}`, AuthService.roleGrantPermission, {
    name,
    perm,
  });
}

function revoke(role: string, one: StoredPermission): Change {
  const range = { key: fromByteString(one.key), rangeEnd: fromByteString(one.rangeEnd) };
  return change(`- ${permissionText(role, one)}`, AuthService.roleRevokePermission, {
    role,
    ...range,
  });
}

function planRole(
  name: string,
  wanted: readonly Permission[],
  current: readonly StoredPermission[] | undefined,
): { revocations: Change[]; grants: Change[] } {
  const revocations: Change[] = [];
  const grants = current
    ? []
    : [change(`+ role ${escapeText(name)}`, AuthService.roleAdd, { name })];
  const held = new Map(current?.map((one) => [rangeId(one), one]));
  for (const one of wanted) {
    const old = held.get(rangeId(one));
    if (old?.access === one.access) continue;
    if (old === undefined || one.access === 'readwrite')
      grants.push(grant(old ? '~' : '+', name, one));
    else if (old.access === 'readwrite' && !old.isRepeated) revocations.push(grant('~', name, one));
    else {
      revocations.push(revoke(name, old));
      grants.push(grant('+', name, one));
    }
  }
  return { revocations, grants };
}

function addUser(name: string, { roles, password }: User, current: User | undefined): Change[] {
  const label = `+ user ${escapeText(name)}`;
  const grants = roles
    .filter((role) => !current?.roles.includes(role))
    .map((role) =>
      change(`${label}: role ${escapeText(role)}`, AuthService.userGrantRole, { user: name, role }),
    );
  if (current) return grants;
  const noPassword = password === undefined;
  const request = { name, password: password ?? '', options: { noPassword } };
  return [
    change(`${label}, ${noPassword ? 'without' : 'with'} a password`, AuthService.userAdd, request),
    ...grants,
  ];
}

function pruneAccess({ users, roles }: Declaration, state: ClusterState): Change[] {
  const ofUsers = [...(users ? state.users : [])].flatMap(([name, user]) => {
    const kept = users?.get(name)?.roles;
    const label = `- user ${escapeText(name)}`;
    if (kept === undefined)
      return name === ROOT ? [] : change(label, AuthService.userDelete, { name });
    return user.roles
      .filter((role) => !kept.includes(role))
      .map((role) =>
        change(`${label}: role ${escapeText(role)}`, AuthService.userRevokeRole, { name, role }),
      );
  });
  const ofRoles = [...(roles ? state.roles : [])].flatMap(([role, all]) => {
    const kept = roles?.get(role);
    if (kept === undefined)
      return role === ROOT
        ? []
        : change(`- role ${escapeText(role)}`, AuthService.roleDelete, { role });
    const ranges = new Set(kept.map(rangeId));
    return all.filter((one) => !ranges.has(rangeId(one))).map((one) => revoke(role, one));
  });
  return [...ofUsers, ...ofRoles];
}

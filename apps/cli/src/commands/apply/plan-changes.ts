/**
 * Compares a declaration with a cluster, and orders the requests that remove the differences.
 *
 * Invariants, which hold after every request:
 * - The access of users follows the rules of `order-steps.ts`.
 * - While authentication is enabled, root can log in.
 * - No existing key is changed, and another run would plan the rest.
 */
import { escapeText, fromByteString } from '@conclave/base';
import { AuthService } from '@conclave/wire';
import type { AccessStep } from './access-model.js';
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
import { type StepOrder, isGrant, orderSteps } from './order-steps.js';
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
  readonly interruptions: StepOrder['interruptions'];
}

export function planChanges(
  wanted: Declaration,
  state: ClusterState,
  options: PlanOptions,
): ChangePlan {
  const { prunes, passwords } = options;
  const isEnabling = wanted.authentication === true && !state.authentication;
  const users = new Map(wanted.users);
  if (isEnabling && !users.has(ROOT)) users.set(ROOT, { roles: [ROOT] });
  const roles = new Map(wanted.roles);
  // The role root has every permission, and does not report any that are granted to it.
  if (roles.has(ROOT) || [...users.values()].some((user) => user.roles.includes(ROOT)))
    roles.set(ROOT, []);
  const ofRoles = [...roles].flatMap(([name, all]) => planRole(name, all, state.roles.get(name)));
  const ofUsers = planUsers(users, state, options);
  const omitted = findOmitted(wanted, state);
  const pruned = prunes ? omitted : { users: [], steps: [], quotas: [] };
  const remaining = new Map(state.users);
  for (const name of pruned.users) remaining.delete(name);
  const all = [
    ...planRevocations(wanted, state, passwords),
    ...pruned.steps,
    ...ofRoles,
    ...ofUsers.steps,
  ];
  const revocationsFirst = [...all.filter((step) => !isGrant(step)), ...all.filter(isGrant)];
  const { steps, interruptions } = state.authentication
    ? orderSteps(revocationsFirst, { roles: state.roles, users: remaining })
    : { steps: revocationsFirst, interruptions: new Map<string, AccessStep>() };
  // A key may be secret, or be rejected. So keys follow all revocations, and the end of any interruption.
  const cut = interruptions.size > 0 ? steps.length : steps.map(isGrant).lastIndexOf(false) + 1;
  const first = [
    ...pruned.users.map((name) =>
      change(`- user ${escapeText(name)}`, AuthService.userDelete, { name }),
    ),
    ...steps.slice(0, cut).flatMap((step) => step.changes),
  ];
  const grants = [...steps.slice(cut).flatMap((step) => step.changes), ...ofUsers.additions];
  const data = [...pruned.quotas, ...planData(wanted, state)];
  // A new user finds its keys and quotas in place. But an open store is closed first, and its grants
  // precede that, so that running clients are never denied.
  const changes = isEnabling
    ? [...first, ...grants, enableAuthentication(users.get(ROOT)?.password), ...data]
    : [...first, ...data, ...grants, ...ofUsers.ownPassword];
  return { changes, interruptions, unpruned: prunes ? 0 : Object.values(omitted).flat().length };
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

function roleStep(
  action: 'grant' | 'revoke',
  role: string,
  permissions: readonly StoredPermission[],
  request: Change,
): AccessStep {
  return { type: `${action}-permissions`, role, permissions, changes: [request] };
}

function planRole(
  name: string,
  wanted: readonly Permission[],
  current: readonly StoredPermission[] | undefined,
): AccessStep[] {
  const add = change(`+ role ${escapeText(name)}`, AuthService.roleAdd, { name });
  const steps = current ? [] : [roleStep('grant', name, [], add)];
  const held = new Map(current?.map((one) => [rangeId(one), one]));
  for (const one of wanted) {
    const old = held.get(rangeId(one));
    if (old?.access === one.access) continue;
    if (old === undefined || one.access === 'readwrite')
      steps.push(roleStep('grant', name, [one], grant(old ? '~' : '+', name, one)));
    else if (old.access === 'readwrite' && !old.isRepeated) {
      const access = one.access === 'read' ? 'write' : 'read';
      steps.push(roleStep('revoke', name, [{ ...one, access }], grant('~', name, one)));
    } else {
      const after = roleStep('revoke', name, [old], revoke(name, old));
      steps.push(after, { ...roleStep('grant', name, [one], grant('+', name, one)), after });
    }
  }
  return steps;
}

/** `steps` change existing users, and `additions` create the others. */
function planUsers(
  users: ReadonlyMap<string, User>,
  state: ClusterState,
  { passwords, caller }: PlanOptions,
): { steps: AccessStep[]; additions: Change[]; ownPassword: Change[] } {
  const [steps, additions, ownPassword] = [[] as AccessStep[], [] as Change[], [] as Change[]];
  for (const [name, { roles, password }] of users) {
    const [action, held] = [passwords.get(name), state.users.get(name)?.roles];
    if (held === undefined) {
      const grants = roles.flatMap((role) => grantRole(name, role).changes);
      additions.push(addUser(name, password), ...grants);
    } else if (action === 'recreate') {
      const text = `- user ${escapeText(name)}, to create it again ${password ? 'with its' : 'without a'} password`;
      const changes = [change(text, AuthService.userDelete, { name }), addUser(name, password)];
      const after: AccessStep = { type: 'recreate-user', user: name, changes };
      steps.push(after, ...roles.map((role) => ({ ...grantRole(name, role), after })));
    } else
      steps.push(...roles.flatMap((role) => (held.includes(role) ? [] : grantRole(name, role))));
    if (action !== 'set') continue;
    const login = { name, password: password ?? '' };
    const text = `~ user ${escapeText(name)}: password`;
    const set = change(text, AuthService.userChangePassword, login);
    // The caller has all access already. Its password changes last, so that the same command can be repeated.
    if (name === caller && state.authentication) ownPassword.push({ ...set, nextLogin: login });
    else steps.push({ type: 'set-password', user: name, changes: [set] });
  }
  return { steps, additions, ownPassword };
}

function addUser(name: string, password: string | undefined): Change {
  const noPassword = password === undefined;
  const text = `+ user ${escapeText(name)}, ${noPassword ? 'without' : 'with'} a password`;
  const request = { name, password: password ?? '', options: { noPassword } };
  return change(text, AuthService.userAdd, request);
}

function grantRole(user: string, role: string): AccessStep {
  const text = `+ user ${escapeText(user)}: role ${escapeText(role)}`;
  const changes = [change(text, AuthService.userGrantRole, { user, role })];
  return { type: 'grant-role', user, role, changes };
}

function revokeRole(user: string, role: string): AccessStep {
  const text = `- user ${escapeText(user)}: role ${escapeText(role)}`;
  const changes = [change(text, AuthService.userRevokeRole, { name: user, role })];
  return { type: 'revoke-role', user, role, changes };
}

/** Takes from the declared users and roles whatever the file does not give them. */
function planRevocations(
  { users, roles }: Declaration,
  state: ClusterState,
  passwords: PlanOptions['passwords'],
): AccessStep[] {
  const ofUsers = [...(users ?? [])].flatMap(([name, user]) => {
    const held = passwords.get(name) === 'recreate' ? [] : (state.users.get(name)?.roles ?? []);
    return held.filter((role) => !user.roles.includes(role)).map((role) => revokeRole(name, role));
  });
  const ofRoles = [...(roles ?? [])].flatMap(([role, kept]) => {
    const ranges = new Set(kept.map(rangeId));
    return (state.roles.get(role) ?? [])
      .filter((one) => !ranges.has(rangeId(one)))
      .map((one) => roleStep('revoke', role, [one], revoke(role, one)));
  });
  return [...ofUsers, ...ofRoles];
}

/** Finds what `--prune` deletes. */
function findOmitted(
  wanted: Declaration,
  state: ClusterState,
): { users: string[]; steps: AccessStep[]; quotas: Change[] } {
  const { users, roles } = wanted;
  const steps = [...state.roles]
    .filter(([role]) => role !== ROOT && roles?.has(role) === false)
    .map(([role, all]) => {
      const deletion = change(`- role ${escapeText(role)}`, AuthService.roleDelete, { role });
      return roleStep('revoke', role, all, deletion);
    });
  return {
    users: [...state.users.keys()].filter((name) => name !== ROOT && users?.has(name) === false),
    steps,
    quotas: pruneQuotas(wanted, state),
  };
}

/**
 * Who may do what, and what a change would take away. It is not judged here: the users and roles that the
 * cluster told go into the same store that members have, and its one walker of rights is asked.
 */
import {
  type AuthChange,
  type AuthErrorCode,
  AuthStore,
  type KeyRequest,
  ROOT,
  type RoleRecord,
  type UserRecord,
  allows,
} from '@conclave/auth';
import { listOf } from '@conclave/diagnostics';
import { DeleteRangeRequest, PermissionType, PutRequest, RangeRequest } from '@conclave/wire';
import { type Selection, haveCommon, rangeText } from './range-words.js';

/** What the cluster told of users and roles. */
export interface AccessState {
  readonly enabled: boolean;
  /** False: only whoever asks, with the roles they have. */
  readonly isWhole: boolean;
  readonly users: readonly UserRecord[];
  readonly roles: readonly RoleRecord[];
  /** Users and roles that were not asked for, because there are so many. */
  readonly unread: number;
}

export type Deed = 'read' | 'write';

export interface Verdict {
  readonly isAllowed: boolean;
  /** A sentence without its end. */
  readonly reason: string;
}

const DOING: Readonly<Record<Deed, string>> = { read: 'reading', write: 'writing' };
/** A plain request hangs keys on no lease. */
const NO_KEYS = (): [] => [];

export function userOf(state: AccessState, name: string): UserRecord | undefined {
  return state.users.find((user) => user.name === name);
}

export function roleOf(state: AccessState, name: string): RoleRecord | undefined {
  return state.roles.find((role) => role.name === name);
}

export function verdictOf(state: AccessState, name: string, deed: Deed, range: Selection): Verdict {
  const user = userOf(state, name);
  if (user === undefined) return { isAllowed: false, reason: `user ${name} does not exist` };
  if (user.roles.includes(ROOT)) {
    return { isAllowed: true, reason: 'the root role has full access' };
  }
  const roles = user.roles.flatMap((role) => roleOf(state, role) ?? []);
  const asked = requestOf(deed, range);
  if (allow(roles, asked)) return { isAllowed: true, reason: reasonFor(roles, deed, asked) };
  return { isAllowed: false, reason: reasonAgainst(name, roles, deed, range) };
}

/** Why no key of `range` may be written; null: one may, at least. */
export function whyNotWrite(state: AccessState, name: string, range: Selection): string | null {
  const { roles = [] } = userOf(state, name) ?? {};
  const given = roles.flatMap((role) => roleOf(state, role)?.permissions ?? []);
  const isSome = given.some((permission) => {
    return deedsOf(permission.permType).includes('write') && haveCommon(permission, range);
  });
  if (isSome || roles.includes(ROOT)) return null;
  return verdictOf(state, name, 'write', range).reason;
}

/** The smallest part of the roles that is enough by itself. */
function reasonFor(roles: readonly RoleRecord[], deed: Deed, asked: KeyRequest): string {
  for (const role of roles) {
    for (const permission of role.permissions) {
      if (allow([{ name: role.name, permissions: [permission] }], asked)) {
        return `role ${role.name} allows ${DOING[deed]} ${rangeText(permission)}`;
      }
    }
  }
  const whole = roles.find((role) => allow([role], asked));
  if (whole !== undefined) return `the combined permissions of role ${whole.name} cover this range`;
  return `the combined permissions of roles ${namesText(roles.map(({ name }) => name))} cover this range`;
}

function reasonAgainst(
  user: string,
  roles: readonly RoleRecord[],
  deed: Deed,
  range: Selection,
): string {
  if (roles.length === 0) return `${user} has no roles`;
  const other = deed === 'read' ? 'write' : 'read';
  const half = roles.find((role) => allow([role], requestOf(other, range)));
  if (half !== undefined) return `role ${half.name} grants ${other}-only access`;
  const names = namesText(roles.map(({ name }) => name));
  const [subject, verb] = roles.length === 1 ? [`role ${names}`, 'does'] : [`roles ${names}`, 'do'];
  const isMany = range.rangeEnd.length > 0;
  const keys = isMany ? rangeText(range).replace(/^keys/, 'all keys') : rangeText(range);
  return `${subject} ${verb} not allow ${DOING[deed]} ${keys}`;
}

/** Whether these roles together are enough. */
function allow(roles: readonly RoleRecord[], asked: KeyRequest): boolean {
  const probe = { name: '', password: new Uint8Array(0), noPassword: true };
  const user = { ...probe, roles: roles.map(({ name }) => name) };
  const rights = storeOf({ enabled: true, users: [user], roles }).rightsOf('');
  return rights !== null && allows(rights, asked, NO_KEYS);
}

function requestOf(deed: Deed, range: Selection): KeyRequest {
  const { key, rangeEnd } = range;
  if (deed === 'read') return { type: 'range', request: RangeRequest.create({ key, rangeEnd }) };
  if (rangeEnd.length === 0) return { type: 'put', request: PutRequest.create({ key }) };
  return { type: 'delete-range', request: DeleteRangeRequest.create({ key, rangeEnd }) };
}

function storeOf({
  enabled,
  users,
  roles,
}: Pick<AccessState, 'enabled' | 'users' | 'roles'>): AuthStore {
  const store = new AuthStore();
  store.restoreHead(enabled, 1);
  for (const role of roles) store.restoreRole(role);
  const isThere = (role: string): boolean => role === ROOT || store.role(role) !== null;
  for (const user of users) {
    // Between two answers a role may have gone.
    const isWhole = user.roles.every(isThere);
    store.restoreUser(isWhole ? user : { ...user, roles: user.roles.filter(isThere) });
  }
  return store;
}

export interface Outcome {
  /** Why the cluster would refuse it. */
  readonly refusal: AuthErrorCode | null;
  /** Who can no longer do what: a sentence each, without its end. */
  readonly losses: readonly string[];
}

/** What comes of changes that are made one after the other. */
export function outcomeOf(state: AccessState, changes: readonly AuthChange[]): Outcome {
  const before = storeOf(state);
  const after = storeOf(state);
  for (const change of changes) {
    const refusal = after.change(change);
    if (refusal !== null) return { refusal, losses: [] };
  }
  const losers = new Map<string, string[]>();
  for (const { name } of state.users) {
    for (const loss of lossesOf(name, before, after)) {
      const names = losers.get(loss) ?? [];
      losers.set(loss, names);
      names.push(name);
    }
  }
  const losses = [...losers].map(
    ([loss, names]) => `${namesText(names)} will no longer be able to ${loss}`,
  );
  return { refusal: null, losses };
}

function lossesOf(name: string, before: AuthStore, after: AuthStore): string[] {
  const user = before.user(name);
  const still = after.user(name);
  const isSame = (role: string): boolean => before.role(role) === after.role(role);
  // Nearly all of them, and there may be thousands.
  if (user !== null && user.roles === still?.roles && user.roles.every(isSame)) return [];
  const losses = still === null ? ['log in'] : [];
  if (
    user === null ||
    (still !== null && user.roles.includes(ROOT) && still.roles.includes(ROOT))
  ) {
    return losses;
  }
  if (user.roles.includes(ROOT)) losses.push('administer the cluster');
  const rights = after.rightsOf(name);
  for (const role of user.roles) {
    for (const permission of before.role(role)?.permissions ?? []) {
      const lost = deedsOf(permission.permType).filter((deed) => {
        return rights === null || !allows(rights, requestOf(deed, permission), NO_KEYS);
      });
      const loss = `${lost.join(' or ')} ${rangeText(permission)}`;
      if (lost.length > 0 && !losses.includes(loss)) losses.push(loss);
    }
  }
  return losses;
}

export function deedsOf(type: PermissionType): Deed[] {
  switch (type) {
    case PermissionType.READ:
      return ['read'];
    case PermissionType.WRITE:
      return ['write'];
    case PermissionType.READWRITE:
      return ['read', 'write'];
    default:
      return [];
  }
}

const NAMES_MAX = 3;

/** `ann`, `ann and bob`, `ann, bob, eve and 5 more` */
export function namesText(names: readonly string[]): string {
  const shown = names.slice(0, NAMES_MAX);
  const rest = names.length - shown.length;
  return listOf(rest > 0 ? [...shown, `${rest} more`] : shown);
}

/**
 * Evaluates permissions and previews changes to them. Users and roles are loaded into the
 * `AuthStore` that members use, so the console has no permission rules of its own.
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
import { compareBytes, encodeUtf8, equalBytes, escapeBytes } from '@conclave/base';
import { listOf } from '@conclave/diagnostics';
import { prefix } from '@conclave/sdk';
import { DeleteRangeRequest, PermissionType, PutRequest, RangeRequest } from '@conclave/wire';

/** The users and roles reported by the cluster. */
export interface AccessState {
  readonly enabled: boolean;
  /** False if the state contains only the current user and its roles. */
  readonly isComplete: boolean;
  readonly users: readonly UserRecord[];
  readonly roles: readonly RoleRecord[];
  /** The number of users and roles that were not loaded because of the limit. */
  readonly unread: number;
}

export type KeyOperation = 'read' | 'write';

export interface PermissionDecision {
  readonly isAllowed: boolean;
  /** A sentence without its final period. */
  readonly reason: string;
}

const GERUNDS: Readonly<Record<KeyOperation, string>> = { read: 'reading', write: 'writing' };
/** The simulated requests involve no leases. */
const NO_KEYS = (): [] => [];

export function findUser(state: AccessState, name: string): UserRecord | undefined {
  return state.users.find((user) => user.name === name);
}

export function findRole(state: AccessState, name: string): RoleRecord | undefined {
  return state.roles.find((role) => role.name === name);
}

export function checkPermission(
  state: AccessState,
  name: string,
  operation: KeyOperation,
  range: KeySelection,
): PermissionDecision {
  const user = findUser(state, name);
  if (user === undefined) return { isAllowed: false, reason: `user ${name} does not exist` };
  if (user.roles.includes(ROOT)) {
    return { isAllowed: true, reason: 'the root role has full access' };
  }
  const roles = user.roles.flatMap((role) => findRole(state, role) ?? []);
  const request = toKeyRequest(operation, range);
  if (rolesAllow(roles, request))
    return { isAllowed: true, reason: explainAllowed(roles, operation, request) };
  return { isAllowed: false, reason: explainDenied(name, roles, operation, range) };
}

/** Returns why no key in `range` is writable, or null if at least one is. */
export function writeDenialReason(
  state: AccessState,
  name: string,
  range: KeySelection,
): string | null {
  const { roles = [] } = findUser(state, name) ?? {};
  const permissions = roles.flatMap((role) => findRole(state, role)?.permissions ?? []);
  const isPartlyWritable = permissions.some((permission) => {
    return (
      allowedOperations(permission.permType).includes('write') && rangesOverlap(permission, range)
    );
  });
  if (isPartlyWritable || roles.includes(ROOT)) return null;
  return checkPermission(state, name, 'write', range).reason;
}

/** Names the smallest sufficient grant: one permission, one role, or all roles. */
function explainAllowed(
  roles: readonly RoleRecord[],
  operation: KeyOperation,
  request: KeyRequest,
): string {
  for (const role of roles) {
    for (const permission of role.permissions) {
      if (rolesAllow([{ name: role.name, permissions: [permission] }], request)) {
        return `role ${role.name} allows ${GERUNDS[operation]} ${rangeText(permission)}`;
      }
    }
  }
  const sufficient = roles.find((role) => rolesAllow([role], request));
  if (sufficient !== undefined)
    return `the combined permissions of role ${sufficient.name} cover this range`;
  return `the combined permissions of roles ${namesText(roles.map(({ name }) => name))} cover this range`;
}

function explainDenied(
  user: string,
  roles: readonly RoleRecord[],
  operation: KeyOperation,
  range: KeySelection,
): string {
  if (roles.length === 0) return `${user} has no roles`;
  const other = operation === 'read' ? 'write' : 'read';
  const otherOnly = roles.find((role) => rolesAllow([role], toKeyRequest(other, range)));
  if (otherOnly !== undefined) return `role ${otherOnly.name} grants ${other}-only access`;
  const names = namesText(roles.map(({ name }) => name));
  const [subject, verb] = roles.length === 1 ? [`role ${names}`, 'does'] : [`roles ${names}`, 'do'];
  const isMany = range.rangeEnd.length > 0;
  const keys = isMany ? rangeText(range).replace(/^keys/, 'all keys') : rangeText(range);
  return `${subject} ${verb} not allow ${GERUNDS[operation]} ${keys}`;
}

/** Reports whether the roles together allow the request. */
function rolesAllow(roles: readonly RoleRecord[], request: KeyRequest): boolean {
  const probe = { name: '', password: new Uint8Array(0), noPassword: true };
  const user = { ...probe, roles: roles.map(({ name }) => name) };
  const permissions = toAuthStore({ enabled: true, users: [user], roles }).userPermissions('');
  return permissions !== null && allows(permissions, request, NO_KEYS);
}

function toKeyRequest(operation: KeyOperation, range: KeySelection): KeyRequest {
  const { key, rangeEnd } = range;
  if (operation === 'read')
    return { type: 'range', request: RangeRequest.create({ key, rangeEnd }) };
  if (rangeEnd.length === 0) return { type: 'put', request: PutRequest.create({ key }) };
  return { type: 'delete-range', request: DeleteRangeRequest.create({ key, rangeEnd }) };
}

function toAuthStore({
  enabled,
  users,
  roles,
}: Pick<AccessState, 'enabled' | 'users' | 'roles'>): AuthStore {
  const store = new AuthStore();
  store.restoreHead(enabled, 1);
  for (const role of roles) store.restoreRole(role);
  const exists = (role: string): boolean => role === ROOT || store.role(role) !== null;
  for (const user of users) {
    // A role may have been deleted between two requests.
    const isComplete = user.roles.every(exists);
    store.restoreUser(isComplete ? user : { ...user, roles: user.roles.filter(exists) });
  }
  return store;
}

export interface AuthChangePreview {
  /** The error that the cluster would return, or null. */
  readonly rejection: AuthErrorCode | null;
  /** One sentence, without its final period, for each kind of access that is lost. */
  readonly losses: readonly string[];
}

/** Simulates the changes in order. */
export function previewChanges(
  state: AccessState,
  changes: readonly AuthChange[],
): AuthChangePreview {
  const before = toAuthStore(state);
  const after = toAuthStore(state);
  for (const change of changes) {
    const rejection = after.change(change);
    if (rejection !== null) return { rejection, losses: [] };
  }
  const usersByLoss = new Map<string, string[]>();
  for (const { name } of state.users) {
    for (const loss of lostAccess(name, before, after)) {
      const names = usersByLoss.get(loss) ?? [];
      usersByLoss.set(loss, names);
      names.push(name);
    }
  }
  const losses = [...usersByLoss].map(
    ([loss, names]) => `${namesText(names)} will no longer be able to ${loss}`,
  );
  return { rejection: null, losses };
}

function lostAccess(name: string, before: AuthStore, after: AuthStore): string[] {
  const user = before.user(name);
  const remaining = after.user(name);
  const isSame = (role: string): boolean => before.role(role) === after.role(role);
  // Fast path: most users are unaffected, and there may be thousands.
  if (user !== null && user.roles === remaining?.roles && user.roles.every(isSame)) return [];
  const losses = remaining === null ? ['log in'] : [];
  if (
    user === null ||
    (remaining !== null && user.roles.includes(ROOT) && remaining.roles.includes(ROOT))
  ) {
    return losses;
  }
  if (user.roles.includes(ROOT)) losses.push('administer the cluster');
  const permissions = after.userPermissions(name);
  for (const role of user.roles) {
    for (const permission of before.role(role)?.permissions ?? []) {
      const lost = allowedOperations(permission.permType).filter((operation) => {
        return (
          permissions === null || !allows(permissions, toKeyRequest(operation, permission), NO_KEYS)
        );
      });
      const loss = `${lost.join(' or ')} ${rangeText(permission)}`;
      if (lost.length > 0 && !losses.includes(loss)) losses.push(loss);
    }
  }
  return losses;
}

export function allowedOperations(type: PermissionType): KeyOperation[] {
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

// Key ranges and their descriptions, such as `keys with prefix app/`.

/** A key or range, as encoded in requests and permissions. */
export interface KeySelection {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

export const NO_KEY = new Uint8Array(0);
const ALL = prefix('');

export function keySelection(key: Uint8Array): KeySelection {
  return { key, rangeEnd: NO_KEY };
}

export function prefixSelection(start: Uint8Array): KeySelection {
  const { key, end } = prefix(start);
  return { key, rangeEnd: end };
}

export function rangesOverlap(one: KeySelection, other: KeySelection): boolean {
  return startsBeforeEnd(one, other) && startsBeforeEnd(other, one);
}

/** Reports whether the first range starts before the second one ends. */
function startsBeforeEnd({ key }: KeySelection, { key: first, rangeEnd }: KeySelection): boolean {
  if (rangeEnd.length === 0) return compareBytes(key, first) <= 0;
  return equalBytes(rangeEnd, ALL.end) || compareBytes(key, rangeEnd) < 0;
}

/** Keys are separate parts, so that they can be styled differently. */
export type RangeDescription = readonly (string | { readonly key: string })[];

export function describeRange({ key, rangeEnd }: KeySelection): RangeDescription {
  const name = { key: escapeBytes(key) };
  if (rangeEnd.length === 0) return [name];
  const isOpen = equalBytes(rangeEnd, ALL.end);
  if (isOpen && (key.length === 0 || equalBytes(key, ALL.key))) return ['all keys'];
  if (equalBytes(rangeEnd, prefix(key).end)) return ['keys with prefix ', name];
  if (isOpen) return ['keys from ', name, ' onward'];
  return ['keys in range [', name, ', ', { key: escapeBytes(rangeEnd) }, ')'];
}

export function rangeText(range: KeySelection): string {
  return describeRange(range)
    .map((part) => (typeof part === 'string' ? part : part.key))
    .join('');
}

/** Returns null if the input is incomplete or the range is empty. */
export function parseRangeInput(
  kind: 'below' | 'one' | 'between' | 'all',
  first: string,
  last: string,
): KeySelection | null {
  if (kind === 'all') return prefixSelection(NO_KEY);
  if (first === '') return null;
  const key = encodeUtf8(first);
  if (kind === 'below') return prefixSelection(key);
  if (kind === 'one') return keySelection(key);
  return last > first ? { key, rangeEnd: encodeUtf8(last) } : null;
}

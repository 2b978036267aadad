/**
 * Compares a declaration with a cluster, and orders the requests that remove the differences.
 *
 * Invariants: no change touches an existing key, or takes the user or role root away from a cluster that has
 * authentication. Authentication is enabled last. After an interruption, the next run plans the rest.
 */
import { isDeepStrictEqual } from 'node:util';
import { type ByteString, escapeBytes, escapeText, fromByteString } from '@conclave/base';
import {
  AuthService,
  Compare,
  CompareTarget,
  KvService,
  type MethodDescriptor,
  PutRequest,
  QuotaPriority,
  QuotaService,
  RequestOp,
} from '@conclave/wire';
import {
  ACCESS,
  type ClusterState,
  type Declaration,
  PRIORITIES,
  type Permission,
  type Quota,
  ROOT,
  type User,
  prefixOf,
} from './declaration.js';

export interface Change {
  /** One line of the diff. It starts with `+`, `~` or `-`. */
  readonly text: string;
  readonly method: MethodDescriptor<never, unknown>;
  readonly request: object;
}

export interface PlanOptions {
  readonly prunes: boolean;
  /** The users whose password differs from the declared one, or cannot be compared with it. */
  readonly otherPasswords: ReadonlySet<string>;
  /** The user whose password this command has logged in with, if any. */
  readonly caller: string | undefined;
}

export interface ChangePlan {
  readonly changes: readonly Change[];
  /** The deletions that were left out because they need `--prune`. */
  readonly unpruned: number;
}

function change<Q, R>(text: string, method: MethodDescriptor<Q, R>, request: Partial<Q>): Change {
  return { text, method: method as unknown as Change['method'], request };
}

const shown = (bytes: ByteString): string => escapeBytes(fromByteString(bytes));

export function planChanges(
  wanted: Declaration,
  state: ClusterState,
  options: PlanOptions,
): ChangePlan {
  const { prunes, otherPasswords, caller } = options;
  const isEnabling = wanted.authentication === true && !state.authentication;
  const users = new Map(wanted.users);
  if (isEnabling && !users.has(ROOT)) users.set(ROOT, { roles: [ROOT] });
  const roles = new Map(wanted.roles);
  if (!roles.has(ROOT) && [...users.values()].some((user) => user.roles.includes(ROOT)))
    roles.set(ROOT, []);
  const [current, recreated] = [new Map(state.users), [] as Change[]];
  const oldRoot = state.users.get(ROOT);
  const newRoot = users.get(ROOT);
  // A user who was created without a password cannot get one, and only a login would reveal that.
  if (isEnabling && oldRoot !== undefined && newRoot?.password !== undefined) {
    recreated.push(
      change(`- user ${ROOT}, to create it again with its password`, AuthService.userDelete, {
        name: ROOT,
      }),
    );
    current.delete(ROOT);
    users.set(ROOT, {
      ...newRoot,
      roles: [...new Set([...newRoot.roles, ...(prunes ? [] : oldRoot.roles)])],
    });
  }
  const password = (name: string): Change[] =>
    current.has(name) && otherPasswords.has(name)
      ? [
          change(`~ user ${escapeText(name)}: password`, AuthService.userChangePassword, {
            name,
            password: users.get(name)?.password ?? '',
          }),
        ]
      : [];
  const deletions = planDeletions(wanted, { ...state, users: current });
  const changes = [
    ...[...roles].flatMap(([name, all]) => addRole(name, all, state.roles.get(name))),
    ...recreated,
    ...[...users].flatMap(([name, user]) => addUser(name, user, current.get(name))),
    ...[...(wanted.quotas ?? [])].flatMap(([prefix, quota]) =>
      setQuota(prefix, quota, state.quotas.get(prefix)),
    ),
    ...[...(wanted.keys ?? [])].flatMap(([key, value]) =>
      state.keys.has(key) ? [] : createKey(key, value),
    ),
    ...[...users.keys()].filter((name) => name !== caller).flatMap(password),
    ...(prunes ? deletions : []),
    // This ends the caller's session.
    ...(caller === undefined ? [] : password(caller)),
    ...(isEnabling ? [change('+ authentication', AuthService.authEnable, {})] : []),
  ];
  return { changes, unpruned: prunes ? 0 : deletions.length };
}

function isSameRange(a: Permission, b: Permission): boolean {
  return a.key === b.key && a.rangeEnd === b.rangeEnd;
}

function permissionText(role: string, permission: Permission): string {
  const { key, rangeEnd, access } = permission;
  const prefix = prefixOf(permission);
  const range = rangeEnd === '' ? `key ${shown(key)}` : `range [${shown(key)}, ${shown(rangeEnd)})`;
  const keys = prefix === null ? range : prefix === '' ? 'all keys' : `prefix ${shown(prefix)}`;
  return `role ${escapeText(role)}: ${access} on ${keys}`;
}

function addRole(
  name: string,
  wanted: readonly Permission[],
  current: readonly Permission[] | undefined,
): Change[] {
  const grants = wanted.flatMap((one) => {
    const existing = current?.find((other) => isSameRange(one, other));
    if (existing?.access === one.access) return [];
    const perm = {
      permType: ACCESS[one.access],
      key: fromByteString(one.key),
      rangeEnd: fromByteString(one.rangeEnd),
    };
    return change(
      `${existing ? '~' : '+'} ${permissionText(name, one)}`,
      AuthService.roleGrantPermission,
      { name, perm },
    );
  });
  return current
    ? grants
    : [change(`+ role ${escapeText(name)}`, AuthService.roleAdd, { name }), ...grants];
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

function setQuota(prefix: ByteString, wanted: Quota, current: Quota | undefined): Change[] {
  if (current && isDeepStrictEqual({ ...current, ...wanted }, current)) return [];
  const { bytes: maxBytes = 0, keys: maxKeys = 0, writesPerSecond = 0, priority } = wanted;
  const limits = Object.entries(wanted).map(([name, value]) => `${name} ${value}`);
  const request = {
    prefix: fromByteString(prefix),
    maxBytes,
    maxKeys,
    writesPerSecond,
    priority: priority ? PRIORITIES[priority] : QuotaPriority.INHERIT,
  };
  return [
    change(
      `${current ? '~' : '+'} quota ${shown(prefix)}: ${limits.join(', ') || 'no limits'}`,
      QuotaService.set,
      request,
    ),
  ];
}

/** The comparison leaves a key alone that a client has created since it was read. */
function createKey(name: ByteString, value: ByteString): Change {
  const key = fromByteString(name);
  const compare = [
    Compare.create({
      key,
      target: CompareTarget.CREATE,
      targetUnion: { $case: 'createRevision', createRevision: 0 },
    }),
  ];
  const requestPut = PutRequest.create({ key, value: fromByteString(value) });
  const success = [RequestOp.create({ request: { $case: 'requestPut', requestPut } })];
  return change(`+ key ${shown(name)}`, KvService.txn, { compare, success });
}

const CLEAR = {
  bytes: 'clearMaxBytes',
  keys: 'clearMaxKeys',
  writesPerSecond: 'clearWritesPerSecond',
  priority: 'clearPriority',
} as const;

function planDeletions({ users, roles, quotas }: Declaration, state: ClusterState): Change[] {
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
    return all
      .filter((one) => !kept.some((other) => isSameRange(one, other)))
      .map((one) =>
        change(`- ${permissionText(role, one)}`, AuthService.roleRevokePermission, {
          role,
          key: fromByteString(one.key),
          rangeEnd: fromByteString(one.rangeEnd),
        }),
      );
  });
  const ofQuotas = [...(quotas ? state.quotas : [])].flatMap(([name, quota]) => {
    const [kept, prefix, label] = [
      quotas?.get(name),
      fromByteString(name),
      `- quota ${shown(name)}`,
    ];
    if (kept === undefined) return change(label, QuotaService.remove, { prefix });
    return (Object.keys(quota) as (keyof Quota)[])
      .filter((limit) => kept[limit] === undefined)
      .map((limit) =>
        change(`${label}: ${limit}`, QuotaService.set, { prefix, [CLEAR[limit]]: true }),
      );
  });
  return [...ofQuotas, ...ofRoles, ...ofUsers];
}

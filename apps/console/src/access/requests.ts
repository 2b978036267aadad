/** Reads users and roles from the cluster, and applies changes to them. */
import type { AuthChange, RoleRecord, UserRecord } from '@conclave/auth';
import { AuthService, type Client, ClientError } from '@conclave/sdk';
import type { AccessState } from './permissions.js';

/** Limits users and roles separately. Each one costs a request. */
const READ_MAX = 10_000;
const BATCH_SIZE = 500;
/** The cluster never returns passwords or their hashes. */
const PASSWORD_PLACEHOLDER = { password: new Uint8Array(0), noPassword: false };

const METHODS = {
  enable: AuthService.authEnable,
  disable: AuthService.authDisable,
  'user-add': AuthService.userAdd,
  'user-delete': AuthService.userDelete,
  'user-change-password': AuthService.userChangePassword,
  'user-grant-role': AuthService.userGrantRole,
  'user-revoke-role': AuthService.userRevokeRole,
  'role-add': AuthService.roleAdd,
  'role-delete': AuthService.roleDelete,
  'role-grant-permission': AuthService.roleGrantPermission,
  'role-revoke-permission': AuthService.roleRevokePermission,
} as const;

/** Returns all users and roles, or only those of `me` if the user may not list the others. */
export async function fetchAccessState(client: Client, me: string): Promise<AccessState> {
  const enabled = await client.auth.isEnabled();
  const names = await client.auth.users().catch((error: unknown) => {
    if (error instanceof ClientError && error.code === 'permission-denied') return null;
    throw error;
  });
  if (names === null) return { ...(await fetchOwnAccess(client, me)), enabled };
  const roleNames = await client.auth.roles();
  const users = await fetchInBatches(names.slice(0, READ_MAX), (name) => fetchUser(client, name));
  const roles = await fetchInBatches(roleNames.slice(0, READ_MAX), (role) =>
    fetchRole(client, role),
  );
  const unread = Math.max(0, names.length - READ_MAX) + Math.max(0, roleNames.length - READ_MAX);
  return { enabled, isComplete: true, users, roles, unread };
}

/** Returns the user `me` and its roles, which every authenticated user may read. */
export async function fetchOwnAccess(client: Client, me: string): Promise<AccessState> {
  const users = await fetchInBatches([me], (name) => fetchUser(client, name));
  const held = (users[0]?.roles ?? []).filter((role) => role !== 'root');
  const roles = await fetchInBatches(held, (role) => fetchRole(client, role));
  return { enabled: true, isComplete: false, users, roles, unread: 0 };
}

async function fetchUser(client: Client, name: string): Promise<UserRecord> {
  return { ...PASSWORD_PLACEHOLDER, name, roles: await client.auth.rolesOf(name) };
}

async function fetchRole(client: Client, name: string): Promise<RoleRecord> {
  const { perm } = await client.request(AuthService.roleGet, { role: name });
  return { name, permissions: perm };
}

/** Omits users and roles that were deleted after they were listed. */
async function fetchInBatches<T>(
  names: readonly string[],
  fetchOne: (name: string) => Promise<T>,
): Promise<T[]> {
  const found: T[] = [];
  for (let at = 0; at < names.length; at += BATCH_SIZE) {
    const responses = names.slice(at, at + BATCH_SIZE).map((name) =>
      fetchOne(name).catch((error: unknown) => {
        if (error instanceof ClientError && error.message.endsWith('name not found')) return null;
        throw error;
      }),
    );
    for (const response of await Promise.all(responses))
      if (response !== null) found.push(response);
  }
  return found;
}

/** Applies the changes in order, and stops at the first error. */
export async function applyAuthChanges(
  client: Client,
  changes: readonly AuthChange[],
): Promise<void> {
  for (const change of changes) {
    const request = 'request' in change ? change.request : {};
    await client.request<object, unknown>(METHODS[change.type], request);
  }
}

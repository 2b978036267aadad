/** Reads the users, roles, quotas and keys of a cluster. */
import { type ByteString, fromByteString, toByteString } from '@conclave/base';
import {
  AuthService,
  KvService,
  type Permission,
  type QuotaLimits,
  QuotaService,
} from '@conclave/wire';
import { type Endpoints, hasCode } from '../../shared/connection/endpoints.js';
import {
  ACCESS,
  type ClusterState,
  PRIORITIES,
  type Quota,
  ROOT,
  type StoredPermission,
  type User,
  nameOf,
  rangeId,
} from './declaration.js';
import { INITIAL_ROLE } from './initial-run.js';

const CONCURRENCY = 32;

/** Of the keys, it reads only those in `keys`. */
export async function readClusterState(
  endpoints: Endpoints,
  keys: readonly ByteString[],
): Promise<ClusterState> {
  const { enabled } = await endpoints.request(AuthService.authStatus, {});
  const { roles } = await endpoints.request(AuthService.roleList, {});
  // The role root is always reported with one implicit permission.
  const readRole = async (role: string): Promise<StoredPermission[]> =>
    role === ROOT
      ? []
      : mergeByRange((await endpoints.request(AuthService.roleGet, { role })).perm);
  const readUser = async (name: string): Promise<User> => ({
    roles: (await endpoints.request(AuthService.userGet, { name })).roles,
  });
  const readKey = async (key: ByteString): Promise<ByteString | undefined> => {
    const [found] = (await endpoints.request(KvService.range, { key: fromByteString(key) })).kvs;
    return found && toByteString(found.value);
  };
  return {
    authentication: enabled,
    roles: await readEach(
      roles.filter((name) => name !== INITIAL_ROLE),
      readRole,
    ),
    users: await readEach((await endpoints.request(AuthService.userList, {})).users, readUser),
    ...(await readQuotas(endpoints)),
    keys: await readEach(keys, readKey),
  };
}

function mergeByRange(entries: readonly Permission[]): StoredPermission[] {
  const merged = new Map<string, StoredPermission>();
  for (const entry of entries) {
    const [key, rangeEnd] = [toByteString(entry.key), toByteString(entry.rangeEnd)];
    const isEmpty = key === '' || (rangeEnd > '\0' && rangeEnd <= key);
    const own = isEmpty ? 'nothing' : (nameOf(ACCESS, entry.permType) ?? 'nothing');
    const id = rangeId({ key, rangeEnd, access: own });
    const other = merged.get(id)?.access ?? 'nothing';
    const access =
      other === 'nothing' || other === own ? own : own === 'nothing' ? other : 'readwrite';
    merged.set(id, { key, rangeEnd, access, isRepeated: merged.has(id) });
  }
  return [...merged.keys()].sort().flatMap((id) => merged.get(id) ?? []);
}

async function readEach<T>(
  names: readonly string[],
  read: (name: string) => Promise<T | undefined>,
): Promise<Map<string, T>> {
  const found = new Map<string, T>();
  for (let at = 0; at < names.length; at += CONCURRENCY) {
    const batch = names.slice(at, at + CONCURRENCY);
    for (const [i, value] of (await Promise.all(batch.map(read))).entries()) {
      if (value !== undefined) found.set(batch[i] as string, value);
    }
  }
  return found;
}

/** etcd has no quotas. */
async function readQuotas(endpoints: Endpoints): Promise<Pick<ClusterState, 'quotas' | 'usage'>> {
  const response = await endpoints.request(QuotaService.list, {}).catch((error: unknown) => {
    if (hasCode(error, 'unimplemented')) return { quotas: [] };
    throw error;
  });
  const all = response.quotas.flatMap(({ limits, usedBytes: bytes, usedKeys: keys }) =>
    limits ? { prefix: toByteString(limits.prefix), limits, used: { bytes, keys } } : [],
  );
  return {
    quotas: new Map(all.map(({ prefix, limits }) => [prefix, quotaOf(limits)])),
    usage: new Map(all.map(({ prefix, used }) => [prefix, used])),
  };
}

function quotaOf({ maxBytes, maxKeys, writesPerSecond, priority: number }: QuotaLimits): Quota {
  const priority = nameOf(PRIORITIES, number);
  return {
    ...(maxBytes > 0 && { bytes: maxBytes }),
    ...(maxKeys > 0 && { keys: maxKeys }),
    ...(writesPerSecond > 0 && { writesPerSecond }),
    ...(priority !== undefined && { priority }),
  };
}

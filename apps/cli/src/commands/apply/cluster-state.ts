/** Reads the users, roles, quotas and keys of a cluster. */
import { type ByteString, fromByteString, toByteString } from '@conclave/base';
import { AuthService, KvService, type QuotaLimits, QuotaService } from '@conclave/wire';
import { type Endpoints, hasCode } from '../../shared/connection/endpoints.js';
import {
  ACCESS,
  type ClusterState,
  PRIORITIES,
  type Permission,
  type Quota,
  type User,
  nameOf,
} from './declaration.js';

const CONCURRENCY = 32;

/** Of the keys, it reads only those in `keys`. */
export async function readClusterState(
  endpoints: Endpoints,
  keys: readonly ByteString[],
): Promise<ClusterState> {
  const { enabled } = await endpoints.request(AuthService.authStatus, {});
  const readRole = async (role: string): Promise<Permission[]> =>
    (await endpoints.request(AuthService.roleGet, { role })).perm
      // The role root has an implicit permission for all keys, which is reported with an empty key.
      .filter(({ key }) => key.length > 0)
      .map(({ key, rangeEnd, permType }) => ({
        key: toByteString(key),
        rangeEnd: toByteString(rangeEnd),
        access: nameOf(ACCESS, permType) ?? 'read',
      }));
  const readUser = async (name: string): Promise<User> => ({
    roles: (await endpoints.request(AuthService.userGet, { name })).roles,
  });
  const readKey = async (key: ByteString): Promise<ByteString | undefined> => {
    const [found] = (await endpoints.request(KvService.range, { key: fromByteString(key) })).kvs;
    return found && toByteString(found.value);
  };
  return {
    authentication: enabled,
    roles: await readEach((await endpoints.request(AuthService.roleList, {})).roles, readRole),
    users: await readEach((await endpoints.request(AuthService.userList, {})).users, readUser),
    quotas: await readQuotas(endpoints),
    keys: await readEach(keys, readKey),
  };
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
async function readQuotas(endpoints: Endpoints): Promise<ClusterState['quotas']> {
  const response = await endpoints.request(QuotaService.list, {}).catch((error: unknown) => {
    if (hasCode(error, 'unimplemented')) return { quotas: [] };
    throw error;
  });
  const all = response.quotas.flatMap(({ limits }) => limits ?? []);
  return new Map(all.map((limits) => [toByteString(limits.prefix), quotaOf(limits)]));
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

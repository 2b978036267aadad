/** Clients that leak stored data, each with the clean-up from "Free memory" in the emergency guide. */
import { createHash } from 'node:crypto';
import { encodeUtf8 } from '@conclave/base';
import { AuthService, KvService, LeaseService, type TxnRequest } from '@conclave/wire';
import type { RawClient } from '../clients/raw-client.js';
import { forEachConcurrently } from './leak.js';
import type { Limit, LimitedCluster } from './limited-cluster.js';

export interface StoredCase {
  /** The limit that this data reaches first. */
  readonly limit: Limit;
  /** A pattern for the kind of data that the log names. */
  readonly kind: string;
  create(client: RawClient, index: number): Promise<unknown>;
  free(client: RawClient, site: LimitedCluster): Promise<unknown>;
}

const PREFIX = 'leak/';
/** The default of `--max-txn-ops`. */
export const TXN_PUTS = 128;
/** No lease expires during a case. */
export const TTL_SECONDS = 3_600;
/** Long names fill the memory with fewer requests. */
const NAME_LENGTH = 2_000;

/** Returns a name that shares only `PREFIX` with others, so that the index cannot compress it. */
function uniqueName(index: number, length: number): string {
  const digest = createHash('sha1').update(String(index)).digest('hex');
  return PREFIX.padEnd(length, digest);
}

function puts(keyOf: (position: number) => string, lease = 0n): Partial<TxnRequest> {
  const success = Array.from({ length: TXN_PUTS }, (_, position) => {
    const requestPut = KvService.put.request.create({ key: encodeUtf8(keyOf(position)), lease });
    return { request: { $case: 'requestPut' as const, requestPut } };
  });
  return { success };
}

/** Returns the transaction with this index in a series that never repeats a key. */
export function newKeys(index: number, length: number, lease = 0n): Partial<TxnRequest> {
  return puts((position) => uniqueName(index * TXN_PUTS + position, length), lease);
}

const SAME_KEYS = KvService.txn.request.encode(
  KvService.txn.request.create(puts((position) => `${PREFIX}${position}`)),
);

async function compact(client: RawClient, site: LimitedCluster): Promise<void> {
  const { header } = await client.range({ key: encodeUtf8('any-key') });
  await site.compact(Number(header?.revision));
}

async function revokeLeases(client: RawClient): Promise<void> {
  const { leases } = await client.call(LeaseService.leaseLeases, {});
  // The bystander's lease has a random ID, and may expire meanwhile.
  const leaked = leases.filter(({ ID }) => ID < 2n ** 32n);
  await forEachConcurrently(leaked, ({ ID }) => client.leaseRevoke(ID));
}

async function v2(client: RawClient, method: string, path: string, body?: string): Promise<void> {
  const headers = { 'content-type': 'application/x-www-form-urlencoded' };
  const url = `http://${client.endpoint}/v2/keys/${path}`;
  const response = await fetch(url, { method, headers, body: body ?? null });
  const { message, cause } = (await response.json()) as { message?: string; cause?: string };
  if (!response.ok) throw new Error(`HTTP ${response.status}: ${message}: ${cause}`);
}

export const STORED_CASES = {
  versions: {
    limit: 'container',
    kind: 'versions',
    create: (client) => client.callBytes(KvService.txn.path, SAME_KEYS),
    free: compact,
  },
  keys: {
    limit: 'container',
    kind: 'keys',
    create: (client, index) => client.txn(newKeys(index, 200)),
    free: (_client, site) => site.cli('del', '--prefix', PREFIX, '--batch-and-compact'),
  },
  leases: {
    limit: 'heap',
    kind: 'leases',
    create: (client, index) => client.leaseGrant(BigInt(index + 1), TTL_SECONDS),
    free: revokeLeases,
  },
  'leases-with-keys': {
    limit: 'heap',
    kind: '(leases|keys)',
    async create(client, index) {
      const { ID } = await client.leaseGrant(BigInt(index + 1), TTL_SECONDS);
      await client.put({ key: encodeUtf8(uniqueName(index, 500)), lease: ID });
    },
    async free(client, site) {
      await revokeLeases(client);
      await compact(client, site);
    },
  },
  'v2-keys': {
    limit: 'heap',
    kind: 'v2-keys',
    create: (client, index) => v2(client, 'PUT', `${PREFIX}${index}`, `value=${'v'.repeat(8_000)}`),
    free: (client) => v2(client, 'DELETE', `${PREFIX}?recursive=true`),
  },
  users: {
    limit: 'heap',
    kind: 'users-and-roles',
    create: (client, index) =>
      client.call(AuthService.userAdd, {
        name: uniqueName(index, NAME_LENGTH),
        options: { noPassword: true },
      }),
    async free(client) {
      const { users } = await client.call(AuthService.userList, {});
      await forEachConcurrently(users, (name) => client.call(AuthService.userDelete, { name }));
    },
  },
  roles: {
    limit: 'heap',
    kind: 'users-and-roles',
    async create(client, index) {
      const name = `role-${index}`;
      await client.call(AuthService.roleAdd, { name });
      const key = encodeUtf8(uniqueName(index, NAME_LENGTH));
      const perm = { permType: 0, key, rangeEnd: Uint8Array.of(...key, 0) };
      await client.call(AuthService.roleGrantPermission, { name, perm });
    },
    async free(client) {
      const { roles } = await client.call(AuthService.roleList, {});
      await forEachConcurrently(roles, (role) => client.call(AuthService.roleDelete, { role }));
    },
  },
} satisfies Record<string, StoredCase>;

/** A token's `_config/cluster` key in an etcd v3 cluster, for `ClusterStore` and v3 discovery. */
import { type Client, type Entry, put, when } from '@conclave/sdk';
import { LeaseService } from '@conclave/wire';
import type { Publication } from '../published-cluster.js';
import type { RegistryChange } from './registry-store.js';

export function publicationOf(row: Entry): Publication {
  return { value: row.text(), createdIndex: row.createRevision, modifiedIndex: row.revision };
}

/**
 * Replaces the publication of the token at `root` if it still has `modifiedIndex`, and then renews
 * the token's lease, if any.
 */
export async function swapPublication(
  client: Client,
  root: string,
  value: string,
  modifiedIndex: number,
): Promise<RegistryChange> {
  const size = await client.kv.get(`${root}/_config/size`);
  if (size === null) return { ok: false, code: 'no-token', index: 0 };
  const key = `${root}/_config/cluster`;
  const { succeeded, revision: index } = await client.kv.txn({
    if: [when(size.key).revision.is(size.revision), when(key).revision.is(modifiedIndex)],
    do: [put(key, value, { lease: size.lease })],
  });
  if (!succeeded) return { ok: false, code: 'publication-changed', index };
  if (size.lease !== 0n) await client.request(LeaseService.leaseKeepAlive, { ID: size.lease });
  return { ok: true, index, member: null, before: null };
}

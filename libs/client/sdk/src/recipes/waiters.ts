/** Reads the waiters of a lock or an election. Nested locks and data under its name are skipped. */
import { toByteString } from '@conclave/base';
import { isWaiter } from '@conclave/wire';
import type { RequestOptions } from '../calls/request-options.js';
import { ClientError } from '../client-error.js';
import type { Entry } from '../entry.js';
import { type KeyRange, type KeySpace, prefix, textOf } from '../key-space.js';
import type { ListOptions, ListResult } from '../operations.js';
import { when } from '../transaction.js';
import { isCompacted } from './follow.js';
import type { RecipeClient } from './recipe-client.js';

/** Selects the oldest or the newest waiters. */
export interface WaiterQuery extends Pick<ListOptions, 'maxCreateRevision'> {
  readonly sort: { readonly by: 'createRevision'; readonly descending?: boolean };
  readonly limit: number;
}

export interface Waiters extends Omit<ListResult, 'more'> {
  /** True if the read has met a key that is not a waiter. */
  readonly hasOtherKeys: boolean;
}

/** The keys under a name. JavaScript callers can pass bytes, which must convert to text without loss. */
export function queueOf(name: string): KeyRange {
  const given: unknown = name;
  if (ArrayBuffer.isView(given) && textOf(given as Uint8Array) !== String(name)) {
    const message =
      'the name of a lock or election must be a string; for a binary name, use a namespace';
    throw new ClientError('invalid-argument', message);
  }
  return prefix(`${name}/`);
}

export function isWaiterOf(
  space: KeySpace,
  name: string,
  { keyBytes, lease, version }: Entry,
): boolean {
  const storedPrefix = toByteString(space.toStoredKey(queueOf(name).key));
  return isWaiter(storedPrefix, { key: space.toStoredKey(keyBytes), lease, version });
}

/**
 * Returns the waiters at one revision. It takes one read unless other keys come first. `listed` is the
 * result of that read if a transaction has already made it.
 */
export async function listWaiters(
  client: RecipeClient,
  name: string,
  query: WaiterQuery,
  options: RequestOptions = {},
  listed?: ListResult,
): Promise<Waiters> {
  const first = listed ?? (await client.kv.list(queueOf(name), { ...options, ...query }));
  const { count, revision } = first;
  const entries = first.entries.filter((entry) => isWaiterOf(client.space, name, entry));
  const hasOtherKeys = entries.length < first.entries.length;
  if (!hasOtherKeys || !first.more) return { entries, count, revision, hasOtherKeys };
  try {
    const waiters = await scan(client, name, query, { ...options, revision });
    return { entries: waiters, count, revision, hasOtherKeys };
  } catch (error) {
    if (!isCompacted(error)) throw error;
    return listWaiters(client, name, query, options);
  }
}

/** Reads all keys in pages, and the values of only the selected waiters, because data can be large. */
async function scan(
  client: RecipeClient,
  name: string,
  { sort, limit, ...filter }: WaiterQuery,
  options: RequestOptions & { readonly revision: number },
  keysOnly = true,
): Promise<Entry[]> {
  const { kv, space } = client;
  const queue = queueOf(name);
  const direction = sort.descending === true ? -1 : 1;
  const waiters: Entry[] = [];
  let hasLeases = false;
  for await (const entry of kv.stream(queue, { ...options, ...filter, keysOnly })) {
    hasLeases ||= entry.lease !== 0n;
    if (!isWaiterOf(space, name, entry)) continue;
    waiters.push(entry);
    waiters.sort((a, b) => direction * (a.createRevision - b.createRevision)).splice(limit);
  }
  if (!keysOnly) return waiters;
  const { revision: _, ...requestOptions } = options;
  // etcd 3.7 omits the leases together with the values.
  if (!hasLeases && !(await kv.txn({ if: [when(queue).lease.is(0n)] }, requestOptions)).succeeded) {
    return scan(client, name, { sort, limit, ...filter }, options, false);
  }
  return Promise.all(waiters.map(async (one) => (await kv.get(one.keyBytes, options)) ?? one));
}

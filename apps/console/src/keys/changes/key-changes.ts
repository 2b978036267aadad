/** Changes to a single key. Each succeeds only if the key is unchanged since the user read it. */
import { equalBytes, escapeBytes } from '@conclave/base';
import {
  type Client,
  ClientError,
  type Entry,
  type Operation,
  del,
  get,
  list,
  put,
  when,
} from '@conclave/sdk';

export type SaveResult =
  | { readonly isSaved: true; readonly revision: number }
  /** Another client changed the key first. `theirs` is null if the key was deleted. */
  | { readonly isSaved: false; readonly theirs: Entry | null };

export interface KeyWrite {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The entry that was read, or null if the key did not exist. */
  readonly base: Entry | null;
  /** Applies only to a new key. An existing key keeps its lease. */
  readonly lease?: bigint;
}

export async function saveKey(client: Client, write: KeyWrite): Promise<SaveResult> {
  const { key, value, base } = write;
  const lease = base?.lease ?? write.lease ?? 0n;
  const { succeeded, revision, results } = await client.kv.txn({
    if: [when(key).revision.is(base?.revision ?? 0)],
    do: [put(key, value, base === null ? { lease } : { keepLease: true })],
    else: [get(key)],
  });
  if (succeeded) return { isSaved: true, revision };
  const theirs = results[0];
  // An edit has succeeded if the key has its value and lease, as when Save is repeated after a lost response.
  const isSame =
    base !== null && theirs !== null && theirs.lease === lease && equalBytes(theirs.value, value);
  return isSame ? { isSaved: true, revision: theirs.revision } : { isSaved: false, theirs };
}

/** Reports whether `saveKey` has failed because the lease of a new key no longer exists. */
export function isLeaseExpired(error: unknown): boolean {
  return error instanceof ClientError && error.code === 'not-found';
}

export function deleteKey(client: Client, entry: Entry): Promise<number> {
  return ifUnchanged(client, entry, del(entry.keyBytes));
}

/** A `lease` of 0n detaches the key. */
export function changeLease(client: Client, entry: Entry, lease: bigint): Promise<number> {
  return ifUnchanged(client, entry, put(entry.keyBytes, entry.value, { lease }));
}

export function copyKey(
  client: Client,
  entry: Entry,
  { to, keepsLease }: { readonly to: Uint8Array; readonly keepsLease: boolean },
): Promise<number> {
  const lease = keepsLease ? entry.lease : 0n;
  return ifUnchangedAndFree(client, entry, to, [put(to, entry.value, { lease })]);
}

/** The key keeps its lease. Its history stays under the old name. */
export function moveKey(client: Client, entry: Entry, to: Uint8Array): Promise<number> {
  const { keyBytes: key, value, lease } = entry;
  return ifUnchangedAndFree(client, entry, to, [put(to, value, { lease }), del(key)]);
}

async function ifUnchanged(client: Client, entry: Entry, operation: Operation): Promise<number> {
  const { keyBytes: key, revision } = entry;
  const done = await client.kv.txn({ if: [when(key).revision.is(revision)], do: [operation] });
  if (!done.succeeded) throw conflictError(key);
  return done.revision;
}

/** Also requires that the key `to` does not exist. */
async function ifUnchangedAndFree(
  client: Client,
  { keyBytes: key, revision }: Entry,
  to: Uint8Array,
  operations: Operation[],
): Promise<number> {
  const done = await client.kv.txn({
    if: [when(key).revision.is(revision), when(to).isMissing()],
    do: operations,
    else: [list(to, { keysOnly: true })],
  });
  if (done.succeeded) return done.revision;
  if (done.results[0].entries.length === 0) throw conflictError(key);
  const text = `Key ${escapeBytes(to)} already exists. Choose another name, or delete that key first.`;
  throw new ClientError('failed-precondition', text);
}

function conflictError(key: Uint8Array): ClientError {
  const text = `Key ${escapeBytes(key)} was modified by another client. Close this dialog, review the key and try again.`;
  return new ClientError('failed-precondition', text);
}

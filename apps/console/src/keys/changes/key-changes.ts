/** What can be done with one key. Each only if the key is still as it was when somebody looked at it. */
import { equalBytes, shownBytes } from '@conclave/base';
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
  /** Somebody else was faster: what is there now. Null: it was deleted. */
  | { readonly isSaved: false; readonly theirs: Entry | null };

export interface KeyWrite {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** As it was read; null: there was no such key. */
  readonly base: Entry | null;
  /** For a key that is made; one that is there keeps its own. */
  readonly lease?: bigint;
}

export async function saveKey(client: Client, write: KeyWrite): Promise<SaveResult> {
  const { key, value, base, lease = 0n } = write;
  const { succeeded, revision, results } = await client.kv.txn({
    if: [when(key).revision.is(base?.revision ?? 0)],
    do: [put(key, value, base === null ? { lease } : { keepLease: true })],
    else: [get(key)],
  });
  if (succeeded) return { isSaved: true, revision };
  const theirs = results[0];
  // Also when the answer to a first try was lost.
  const isSame = theirs !== null && equalBytes(theirs.value, value);
  return isSame ? { isSaved: true, revision: theirs.revision } : { isSaved: false, theirs };
}

export function deleteKey(client: Client, entry: Entry): Promise<number> {
  return ifUnchanged(client, entry, del(entry.keyBytes));
}

/** `lease` 0n: it stays until it is deleted. */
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

/** With its lease; its history stays where it was. */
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
  const text = `Key ${shownBytes(to)} already exists. Choose another name, or delete that key first.`;
  throw new ClientError('failed-precondition', text);
}

function conflictError(key: Uint8Array): ClientError {
  const text = `Key ${shownBytes(key)} was modified by another client. Close this dialog, review the key and try again.`;
  return new ClientError('failed-precondition', text);
}

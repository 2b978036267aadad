/** What can be done with one key. Each only if the key is still as it was when somebody looked at it. */
import { equalBytes, shownBytes } from '@conclave/base';
import { type Client, ClientError, type Entry, del, get, list, put, when } from '@conclave/sdk';

export type Saved =
  | { readonly isSaved: true; readonly revision: number }
  /** Somebody else was faster: what is there now. Null: it was deleted. */
  | { readonly isSaved: false; readonly theirs: Entry | null };

export interface Write {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** As it was read; null: there was no such key. */
  readonly base: Entry | null;
  /** For a key that is made; one that is there keeps its own. */
  readonly lease?: bigint;
}

export async function saveKey(client: Client, write: Write): Promise<Saved> {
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

export async function deleteKey(client: Client, entry: Entry): Promise<number> {
  const { keyBytes: key } = entry;
  const done = await client.kv.txn({ if: [unchanged(entry)], do: [del(key)] });
  if (!done.succeeded) throw changedMeanwhile(key);
  return done.revision;
}

/** `lease` 0n: it stays until it is deleted. */
export async function changeLease(client: Client, entry: Entry, lease: bigint): Promise<number> {
  const { keyBytes: key, value } = entry;
  const done = await client.kv.txn({ if: [unchanged(entry)], do: [put(key, value, { lease })] });
  if (!done.succeeded) throw changedMeanwhile(key);
  return done.revision;
}

export async function copyKey(
  client: Client,
  entry: Entry,
  { to, keepsLease }: { readonly to: Uint8Array; readonly keepsLease: boolean },
): Promise<number> {
  const done = await client.kv.txn({
    if: [unchanged(entry), when(to).isMissing()],
    do: [put(to, entry.value, { lease: keepsLease ? entry.lease : 0n })],
    else: [list(to, { keysOnly: true })],
  });
  if (!done.succeeded) throw refusal(entry.keyBytes, to, done.results[0].entries.length > 0);
  return done.revision;
}

/** With its lease; its history stays where it was. */
export async function moveKey(client: Client, entry: Entry, to: Uint8Array): Promise<number> {
  const { keyBytes: key, value, lease } = entry;
  const done = await client.kv.txn({
    if: [unchanged(entry), when(to).isMissing()],
    do: [put(to, value, { lease }), del(key)],
    else: [list(to, { keysOnly: true })],
  });
  if (!done.succeeded) throw refusal(key, to, done.results[0].entries.length > 0);
  return done.revision;
}

function unchanged({ keyBytes, revision }: Entry): ReturnType<ReturnType<typeof when>['exists']> {
  return when(keyBytes).revision.is(revision);
}

function refusal(key: Uint8Array, to: Uint8Array, isTaken: boolean): ClientError {
  if (!isTaken) return changedMeanwhile(key);
  const text = `Key ${shownBytes(to)} already exists. Choose another name, or delete that key first.`;
  return new ClientError('failed-precondition', text);
}

function changedMeanwhile(key: Uint8Array): ClientError {
  const text = `Key ${shownBytes(key)} was modified by another client. Close this dialog, review the key and try again.`;
  return new ClientError('failed-precondition', text);
}

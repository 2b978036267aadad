/**
 * Deletes the keys with a prefix that the user previewed. Keys written after the preview are
 * skipped. Each transaction is small, so a large deletion does not block other clients.
 */
import { concatBytes } from '@conclave/base';
import { type Client, type Entry, type KeyRange, between, del, when } from '@conclave/sdk';

/** The maximum number of keys per transaction. */
const KEYS_MAX = 1_000;
const ZERO = Uint8Array.of(0);

export interface PrefixDeletion {
  readonly range: KeyRange;
  /** The revision of the preview. */
  readonly revision: number;
}

export interface DeletionProgress {
  deleted: number;
  /** Keys that were written after the preview. */
  skipped: number;
}

/** Aborting `signal` stops the deletion after the current batch. */
export async function deletePrefix(
  client: Client,
  { range, revision }: PrefixDeletion,
  onProgress: (done: DeletionProgress) => void,
  signal: AbortSignal,
): Promise<DeletionProgress> {
  const done: DeletionProgress = { deleted: 0, skipped: 0 };
  /** `entries` are sorted. If their range contains a newer key, each half is tried separately. */
  const remove = async (entries: readonly Entry[]): Promise<void> => {
    const [first, last] = [entries[0], entries.at(-1)];
    if (first === undefined || last === undefined) return;
    const target =
      first === last ? first.keyBytes : between(first.keyBytes, keyAfter(last.keyBytes));
    const response = await client.kv.txn({
      if: [when(target).revision.isBelow(revision + 1)],
      do: [del(target)],
    });
    if (response.succeeded) done.deleted += response.results[0].deleted;
    else if (first === last) done.skipped++;
    else {
      const middle = entries.length >> 1;
      await remove(entries.slice(0, middle));
      await remove(entries.slice(middle));
    }
  };
  let from = range.key;
  while (!signal.aborted) {
    const rest = { key: from, end: range.end };
    const { entries, more } = await client.kv.list(rest, { keysOnly: true, limit: KEYS_MAX });
    await remove(entries);
    onProgress({ ...done });
    const last = entries.at(-1);
    if (!more || last === undefined) break;
    from = keyAfter(last.keyBytes);
  }
  return done;
}

function keyAfter(key: Uint8Array): Uint8Array {
  return concatBytes([key, ZERO]);
}

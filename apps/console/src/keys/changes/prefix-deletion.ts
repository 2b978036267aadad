/**
 * Deletes what is below a prefix, as somebody has seen it: a key that was written since then stays. However
 * many there are, each transaction is small, so that others wait for none of them.
 */
import { concatBytes } from '@conclave/base';
import { type Client, type Entry, type KeyRange, between, del, when } from '@conclave/sdk';

/** Keys that one transaction deletes at most. */
const KEYS_MAX = 1_000;
const ZERO = Uint8Array.of(0);

export interface PrefixDeletion {
  readonly range: KeyRange;
  /** Of the look that was taken. */
  readonly revision: number;
}

export interface DeletionProgress {
  deleted: number;
  /** Written since, and left. */
  skipped: number;
}

/** Ends early, in good order, if `signal` says so. */
export async function deletePrefix(
  client: Client,
  { range, revision }: PrefixDeletion,
  onProgress: (done: DeletionProgress) => void,
  signal: AbortSignal,
): Promise<DeletionProgress> {
  const done: DeletionProgress = { deleted: 0, skipped: 0 };
  /** In order. Where a newer key is among them, in halves. */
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

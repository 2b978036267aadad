/**
 * Deletes what is below a prefix, as somebody has seen it: a key that was written since then stays. However
 * many there are, each transaction is small, so that others wait for none of them.
 */
import { concatBytes } from '@conclave/base';
import { type Client, type Entry, type KeyRange, between, del, when } from '@conclave/sdk';

/** Keys that one transaction deletes at most. */
const KEYS_MAX = 1_000;
const ZERO = Uint8Array.of(0);

export interface Deletion {
  readonly range: KeyRange;
  /** Of the look that was taken. */
  readonly revision: number;
}

export interface Deleted {
  deleted: number;
  /** Written since, and left. */
  left: number;
}

/** Ends early, in good order, if `signal` says so. */
export async function deletePrefix(
  client: Client,
  { range, revision }: Deletion,
  tell: (done: Deleted) => void,
  signal: AbortSignal,
): Promise<Deleted> {
  const done: Deleted = { deleted: 0, left: 0 };
  /** In order. Where a newer key is among them, in halves. */
  const remove = async (entries: readonly Entry[]): Promise<void> => {
    const [first, last] = [entries[0], entries.at(-1)];
    if (first === undefined || last === undefined) return;
    const place = first === last ? first.keyBytes : between(first.keyBytes, behind(last.keyBytes));
    const answer = await client.kv.txn({
      if: [when(place).revision.isBelow(revision + 1)],
      do: [del(place)],
    });
    if (answer.succeeded) done.deleted += answer.results[0].deleted;
    else if (first === last) done.left++;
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
    tell({ ...done });
    const last = entries.at(-1);
    if (!more || last === undefined) break;
    from = behind(last.keyBytes);
  }
  return done;
}

function behind(key: Uint8Array): Uint8Array {
  return concatBytes([key, ZERO]);
}

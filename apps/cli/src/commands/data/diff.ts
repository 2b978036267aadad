/**
 * `conclavectl diff --rev A [--rev B] [KEY]`: lists the keys that were added, changed or deleted
 * between two revisions.
 *
 * It reads only the keys at both revisions, and fetches values only for keys that differ. It holds
 * one page of each revision in memory.
 */
import { changesBetween, differenceKind } from '@conclave/diff-export';
import type { KeyValue } from '@conclave/wire';
import { UsageError } from '../../shared/subcommand/errors.js';
import {
  nativeCommand,
  readKeyRange,
  readRevision,
} from '../../shared/subcommand/native-command.js';
import { changeJson, changeText, diffStyle } from './change-text.js';
import { DIFF } from './flags.js';
import { keyAt, keysOf, newestRevision, suggestPrefix } from './key-pages.js';

/** The number of keys whose values are fetched concurrently. */
const CONCURRENCY = 16;

export const diffCommand = nativeCommand(DIFF, async (context) => {
  const { flags, endpoints, isJson, out, err } = context;
  const range = readKeyRange(flags);
  const [first, second, ...more] = flags.all('rev');
  if (first === undefined)
    throw new UsageError('diff requires --rev, the revision to compare from');
  if (more.length > 0) throw new UsageError('--rev can be given at most twice');
  const from = readRevision(first);
  const to = readRevision(second) || (await newestRevision(endpoints, range));
  const keysOnly = flags.bool('keys-only');
  const counts = { added: 0, changed: 0, deleted: 0 };
  const keys = (revision: number): AsyncIterable<KeyValue> =>
    keysOf(endpoints, range, { revision, keysOnly: true });
  const withValue = async (kv: KeyValue | null, revision: number): Promise<KeyValue | null> =>
    kv === null || keysOnly ? kv : keyAt(endpoints, kv.key, revision);
  const changes = mapConcurrently(
    changesBetween(keys(from), keys(to)),
    CONCURRENCY,
    async (change) => {
      const { before, after } = change;
      const [old, now] = await Promise.all([withValue(before, from), withValue(after, to)]);
      return { before: old, after: now };
    },
  );
  for await (const change of changes) {
    counts[differenceKind(change)]++;
    if (isJson) out.line(changeJson(change, keysOnly));
    else out.line(await changeText(change, keysOnly, diffStyle(context)));
    if (out.gone) return;
  }
  out.flush();
  const { added, changed, deleted } = counts;
  err.print(`revision ${from} to ${to}: ${added} added, ${changed} changed, ${deleted} deleted`);
  if (added + changed + deleted === 0) await suggestPrefix(endpoints, range, err);
});

/**
 * Maps items concurrently and yields the results in order. At most `width` are running or buffered.
 */
export async function* mapConcurrently<T, R>(
  items: AsyncIterable<T>,
  width: number,
  work: (item: T) => Promise<R>,
): AsyncGenerator<R, void> {
  const begun: Promise<R>[] = [];
  const next = (): Promise<R> => begun.shift() as Promise<R>;
  for await (const item of items) {
    const result = work(item);
    // It is awaited below. Until then, a failure must not count as an unhandled rejection.
    result.catch(() => undefined);
    begun.push(result);
    if (begun.length >= width) yield await next();
  }
  while (begun.length > 0) yield await next();
}

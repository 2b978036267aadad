/** What became of keys from one revision to another, by the index in memory alone. */
import type { ByteString, Revision } from '@conclave/base';
import type { KeyRange, Store, Version } from './types.js';

type Walked = Pick<Store, 'walk' | 'compactRevision'>;

/**
 * What a key became at its newest revisions up to `max`, the newest first, at most `limit` of them, as
 * far as they are not compacted. Tombstones tell when it was deleted.
 */
export function changesOf(
  store: Walked,
  key: ByteString,
  max: Revision,
  limit: number,
): readonly Version[] {
  let versions: readonly Version[] = [];
  store.walk(key, `${key}\0`, 1, (history) => {
    versions = history.changes(max, limit, store.compactRevision);
    return false;
  });
  return versions;
}

export interface KeyChange {
  readonly key: ByteString;
  /** Null: it was not there. */
  readonly before: Version | null;
  /** Null: it is not there any more. */
  readonly after: Version | null;
}

export interface Comparison {
  readonly before: Revision;
  readonly after: Revision;
  /** Changes to be found at most. */
  readonly limit: number;
  /** Keys to be looked at, so that nobody else waits long. */
  readonly keysMax: number;
}

export interface Compared {
  readonly changes: readonly KeyChange[];
  /** Where to go on; null: that was all. */
  readonly next: ByteString | null;
  /** Keys that were looked at. */
  readonly keys: number;
}

/** Keys of `range` that are not the same at both revisions. */
export function changesBetween(
  store: Walked,
  range: KeyRange,
  { before, after, limit, keysMax }: Comparison,
): Compared {
  const changes: KeyChange[] = [];
  let full: ByteString | null = null;
  let keys = 0;
  const next = store.walk(range.key, range.end, keysMax, (history) => {
    keys++;
    const [was, is] = [history.aliveAt(before), history.aliveAt(after)];
    if (was === is) return true;
    if (changes.length === limit) {
      full = history.key;
      return false;
    }
    changes.push({
      key: history.key,
      before: was < 0 ? null : history.version(was),
      after: is < 0 ? null : history.version(is),
    });
    return true;
  });
  return { changes, next: full ?? next, keys };
}

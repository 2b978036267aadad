/** Queries for key changes between revisions. They use only the in-memory key index. */
import type { ByteString, Revision } from '@conclave/base';
import type { KeyRange, MvccStore, Version } from '@conclave/mvcc';

type IndexedStore = Pick<MvccStore, 'index' | 'compactRevision'>;

/**
 * Returns up to `limit` uncompacted versions of a key at or before revision `max`, newest first.
 * Deletions appear as tombstones.
 */
export function changesOf(
  store: IndexedStore,
  key: ByteString,
  max: Revision,
  limit: number,
): readonly Version[] {
  let versions: readonly Version[] = [];
  store.index.walk(key, `${key}\0`, 1, (history) => {
    versions = history.changes(max, limit, store.compactRevision);
    return false;
  });
  return versions;
}

export interface KeyChange {
  readonly key: ByteString;
  /** Null if the key did not exist. */
  readonly before: Version | null;
  /** Null if the key was deleted. */
  readonly after: Version | null;
}

export interface ChangesQuery {
  readonly before: Revision;
  readonly after: Revision;
  /** Maximum number of changes to return. */
  readonly limit: number;
  /** Maximum number of keys to examine. Bounds the time spent in one call. */
  readonly keysMax: number;
}

export interface ChangesPage {
  readonly changes: readonly KeyChange[];
  /** The key to continue from, or null at the end of the range. */
  readonly next: ByteString | null;
  /** Number of keys examined. */
  readonly keys: number;
}

/** Returns the keys in `range` that differ between the two revisions. */
export function changesBetween(
  store: IndexedStore,
  range: KeyRange,
  { before, after, limit, keysMax }: ChangesQuery,
): ChangesPage {
  const changes: KeyChange[] = [];
  let full: ByteString | null = null;
  let keys = 0;
  const next = store.index.walk(range.key, range.end, keysMax, (history) => {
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

import { toByteString } from '@conclave/base';
import type { Author, LockPlace } from '@conclave/wire';
import { useRef } from 'preact/hooks';
import { useRerender } from '../components/hooks.js';
import { keyToParam } from '../key-param.js';
import { useQuery } from '../query.js';
import { useClientEffect } from '../login-session.js';
import { fetchAuthors } from './authors.js';

/** Returns the author of a change. Returns null while loading, or if no member has a record of it. */
export function useAuthor(key: Uint8Array, revision: number): Author | null {
  const { value } = useQuery(
    (client) => fetchAuthors(client, { key, revisions: [revision] }),
    [keyToParam(key), revision],
  );
  return value?.authors.find((author) => author.revision === revision) ?? null;
}

// Looks up and caches the authors of lock keys.

const CACHE_MAX = 5_000;
const CONCURRENCY = 8;

/** Returns null if the author is unknown or still loading. */
export type AuthorLookup = (entry: LockPlace) => Author | null;

export function useAuthors(places: readonly LockPlace[]): AuthorLookup {
  const known = useRef(new Map<string, Author | null>());
  const rerender = useRerender();
  useClientEffect(
    (client) => {
      const { current: all } = known;
      if (all.size > CACHE_MAX) all.clear();
      const missing = places.filter((entry) => !all.has(cacheKey(entry)));
      for (const entry of missing) all.set(cacheKey(entry), null);
      const worker = async (): Promise<void> => {
        for (let entry = missing.shift(); entry !== undefined; entry = missing.shift()) {
          const { key, createRevision } = entry;
          const request = { key, revisions: [createRevision] };
          const response = await fetchAuthors(client, request).catch(() => null);
          const author = response?.authors[0] ?? null;
          if (author === null || author.timeMs === 0) continue;
          all.set(cacheKey(entry), author);
          rerender();
        }
      };
      for (let i = 0; i < CONCURRENCY; i++) void worker();
    },
    [places],
  );
  return (entry) => known.current.get(cacheKey(entry)) ?? null;
}

function cacheKey({ key, createRevision }: LockPlace): string {
  return `${createRevision} ${toByteString(key)}`;
}

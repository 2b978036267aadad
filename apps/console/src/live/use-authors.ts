/** Looks up and caches the authors of lock keys. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { toByteString } from '@conclave/base';
import type { Author, LockPlace } from '@conclave/wire';
import { fetchAuthors } from '../authors/fetch-authors.js';
import { currentClient } from '../session.js';

const CACHE_MAX = 5_000;
const CONCURRENCY = 8;

/** Returns null if the author is unknown or still loading. */
export type AuthorLookup = (entry: LockPlace) => Author | null;

export function useAuthors(places: readonly LockPlace[]): AuthorLookup {
  const known = useRef(new Map<string, Author | null>());
  const [, setLoadedCount] = useState(0);
  const client = currentClient();
  useEffect(() => {
    if (client === null) return;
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
        setLoadedCount((count) => count + 1);
      }
    };
    for (let i = 0; i < CONCURRENCY; i++) void worker();
  }, [client, places]);
  return (entry) => known.current.get(cacheKey(entry)) ?? null;
}

function cacheKey({ key, createRevision }: LockPlace): string {
  return `${createRevision} ${toByteString(key)}`;
}

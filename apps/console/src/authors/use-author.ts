import type { Author } from '@conclave/wire';
import { useQuery } from '../query.js';
import { keyToParam } from '../key-param.js';
import { fetchAuthors } from './fetch-authors.js';

/** Returns the author of a change. Returns null while loading, or if no member has a record of it. */
export function useAuthor(key: Uint8Array, revision: number): Author | null {
  const { value } = useQuery(
    (client) => fetchAuthors(client, { key, revisions: [revision] }),
    [keyToParam(key), revision],
  );
  return value?.authors.find((author) => author.revision === revision) ?? null;
}

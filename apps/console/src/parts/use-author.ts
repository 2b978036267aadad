import type { Author } from '@conclave/wire';
import { useQuery } from '../asked.js';
import { keyToParam } from '../key-text.js';
import { fetchAuthors } from './ask-authors.js';

/** Returns the author of a change. Returns null while loading, or if no member has a record of it. */
export function useAuthor(key: Uint8Array, revision: number): Author | null {
  const { value } = useQuery(
    (client) => fetchAuthors(client, { key, revisions: [revision] }),
    [keyToParam(key), revision],
  );
  return value?.authors.find((author) => author.revision === revision) ?? null;
}

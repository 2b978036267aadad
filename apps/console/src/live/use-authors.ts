/** Who put some keys, asked once for each. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { toByteString } from '@conclave/base';
import type { Author, LockPlace } from '@conclave/wire';
import { askAuthors } from '../parts/ask-authors.js';
import { currentClient } from '../session.js';

const KEPT_MAX = 5_000;
const AT_ONCE = 8;

/** Null: nobody remembers, or it was not answered yet. */
export type AuthorOf = (place: LockPlace) => Author | null;

export function useAuthors(places: readonly LockPlace[]): AuthorOf {
  const known = useRef(new Map<string, Author | null>());
  const [, setAnswered] = useState(0);
  const client = currentClient();
  useEffect(() => {
    if (client === null) return;
    const { current: all } = known;
    if (all.size > KEPT_MAX) all.clear();
    const missing = places.filter((place) => !all.has(nameOf(place)));
    for (const place of missing) all.set(nameOf(place), null);
    const ask = async (): Promise<void> => {
      for (let place = missing.shift(); place !== undefined; place = missing.shift()) {
        const { key, createRevision } = place;
        const asked = { key, revisions: [createRevision] };
        const answer = await askAuthors(client, asked).catch(() => null);
        const author = answer?.authors[0] ?? null;
        if (author === null || author.timeMs === 0) continue;
        all.set(nameOf(place), author);
        setAnswered((count) => count + 1);
      }
    };
    for (let i = 0; i < AT_ONCE; i++) void ask();
  }, [client, places]);
  return (place) => known.current.get(nameOf(place)) ?? null;
}

function nameOf({ key, createRevision }: LockPlace): string {
  return `${createRevision} ${toByteString(key)}`;
}

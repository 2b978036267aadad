/** The tree that the address asks for, followed while it is on the page. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { InsightService } from '@conclave/wire';
import { failureOf } from '../../asked.js';
import { paramToKey } from '../../key-text.js';
import { place, revisionOfPlace } from '../../place.js';
import { currentClient } from '../../session.js';
import { doneCount } from '../said.js';
import { RecentRevisions } from './recent-revisions.js';
import { TreeFollower } from './tree-follower.js';
import { questionOf, stepTowards } from './tree-question.js';

interface Shown {
  readonly follower: TreeFollower | null;
  /** What of the address it answers. */
  readonly about: string;
}

/**
 * `moved`: so many rows came in above the first one that is seen. What was shown before stays until there is
 * something to show in its place.
 */
export function useTree(moved: (rows: number) => void): {
  readonly follower: TreeFollower | null;
  readonly recent: RecentRevisions;
  /** What is shown is not what the address asks for: that is on its way. */
  readonly isAsking: boolean;
} {
  const { at = '', find = '', key = '' } = place.value.params;
  const revision = revisionOfPlace();
  const client = currentClient();
  const about = JSON.stringify([at, find, revision]);
  const [shown, setShown] = useState<Shown>({ follower: null, about });
  const [, setChanges] = useState(0);
  const onMoved = useRef(moved);
  onMoved.current = moved;
  const left = useRef(at);
  const recent = useRef(new RecentRevisions()).current;
  useEffect(() => {
    if (client === null) return undefined;
    const end = new AbortController();
    const folder = paramToKey(at);
    const below = stepTowards(folder, paramToKey(left.current));
    left.current = at;
    const next = new TreeFollower(
      {
        ask: (request) => client.request(InsightService.tree, request, { signal: end.signal }),
        changed: () => {
          setShown((last) => (last.follower === next ? last : { follower: next, about }));
          setChanges((count) => count + 1);
        },
        moved: (rows) => onMoved.current(rows),
        failed: failureOf,
        isHidden: () => document.hidden,
        nowMs: () => performance.now(),
        recent,
      },
      questionOf(folder, find),
      revision,
      // Only looked for when the list is new: whoever chooses a key in it sees it already.
      below ?? paramToKey(key),
    );
    void next.run();
    return () => {
      next.end();
      end.abort();
    };
  }, [client, at, find, revision]);
  const { value: done } = doneCount;
  useEffect(() => shown.follower?.lookNow(), [done]);
  return { follower: shown.follower, recent, isAsking: shown.about !== about };
}

/** The tree that the address asks for, followed while it is on the page. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { InsightService } from '@conclave/wire';
import { toClientError } from '../../query.js';
import { paramToKey } from '../../key-param.js';
import { route, routeRevision } from '../../route.js';
import { currentClient } from '../../session.js';
import { completedActions } from '../action-notice.js';
import { RecentRevisions } from './recent-revisions.js';
import { TreeFollower } from './tree-follower.js';
import { buildTreeQuery, childFolderTowards } from './tree-query.js';

interface DisplayedTree {
  readonly follower: TreeFollower | null;
  /** What of the address it answers. */
  readonly queryKey: string;
}

/**
 * `moved`: so many rows came in above the first one that is seen. What was shown before stays until there is
 * something to show in its place.
 */
export function useTree(moved: (rows: number) => void): {
  readonly follower: TreeFollower | null;
  readonly recent: RecentRevisions;
  /** What is shown is not what the address asks for: that is on its way. */
  readonly isLoading: boolean;
} {
  const { at = '', find = '', key = '' } = route.value.params;
  const revision = routeRevision();
  const client = currentClient();
  const queryKey = JSON.stringify([at, find, revision]);
  const [shown, setShown] = useState<DisplayedTree>({ follower: null, queryKey });
  const [, setChanges] = useState(0);
  const onMoved = useRef(moved);
  onMoved.current = moved;
  const previousFolder = useRef(at);
  const recent = useRef(new RecentRevisions()).current;
  useEffect(() => {
    if (client === null) return undefined;
    const end = new AbortController();
    const folder = paramToKey(at);
    const below = childFolderTowards(folder, paramToKey(previousFolder.current));
    previousFolder.current = at;
    const next = new TreeFollower(
      {
        fetchTree: (request) =>
          client.request(InsightService.tree, request, { signal: end.signal }),
        changed: () => {
          setShown((last) => (last.follower === next ? last : { follower: next, queryKey }));
          setChanges((count) => count + 1);
        },
        moved: (rows) => onMoved.current(rows),
        failed: toClientError,
        isHidden: () => document.hidden,
        nowMs: () => performance.now(),
        recent,
      },
      buildTreeQuery(folder, find),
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
  const { value: done } = completedActions;
  useEffect(() => shown.follower?.refreshNow(), [done]);
  return { follower: shown.follower, recent, isLoading: shown.queryKey !== queryKey };
}

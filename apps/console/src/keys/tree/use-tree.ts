/** Runs a `TreeFollower` for the query in the URL. */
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
  /** Identifies the query that `follower` belongs to. */
  readonly queryKey: string;
}

/**
 * `moved` receives the number of rows inserted above the first visible row. The previous tree stays
 * visible until the new one has loaded.
 */
export function useTree(moved: (rows: number) => void): {
  readonly follower: TreeFollower | null;
  readonly recent: RecentRevisions;
  /** The displayed tree belongs to the previous query. */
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
      // Reveal the key only in a new list. A key that the user clicks is already visible.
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

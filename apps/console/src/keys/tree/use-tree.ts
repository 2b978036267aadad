/** The hooks of the key list. */
import { InsightService } from '@conclave/wire';
import type { RefObject } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useRerender } from '../../components/hooks.js';
import { paramToKey } from '../../key-param.js';
import { restartOnLeaderLoss } from '../../leader.js';
import { toClientError } from '../../query.js';
import { route, routeRevision } from '../../route.js';
import { permissionsVersion, useClientEffect } from '../../login-session.js';
import { completedActions } from '../action-notice.js';
import { LongScroll } from './long-scroll.js';
import { RecentRevisions, TreeFollower } from './tree-follower.js';
import { buildTreeQuery, childFolderTowards } from './tree-query.js';

interface DisplayedTree {
  readonly follower: TreeFollower | null;
  /** Identifies the query that `follower` belongs to. */
  readonly queryKey: string;
}

/**
 * Runs a `TreeFollower` for the query in the URL.
 *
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

  const queryKey = JSON.stringify([at, find, revision]);
  const [shown, setShown] = useState<DisplayedTree>({ follower: null, queryKey });
  const rerender = useRerender();
  const onMoved = useRef(moved);
  onMoved.current = moved;
  const previousFolder = useRef(at);
  const recent = useRef(new RecentRevisions()).current;
  useClientEffect(
    (client, signal) => {
      const folder = paramToKey(at);
      const below = childFolderTowards(folder, paramToKey(previousFolder.current));
      previousFolder.current = at;
      const next = new TreeFollower(
        {
          fetchTree: (request) =>
            restartOnLeaderLoss(signal, (attempt) =>
              client.request(InsightService.tree, request, { signal: attempt }),
            ),
          changed: () => {
            setShown((last) => (last.follower === next ? last : { follower: next, queryKey }));
            rerender();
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
      signal.addEventListener('abort', () => next.end());
    },
    [at, find, revision, permissionsVersion.value],
  );
  const { value: done } = completedActions;
  useEffect(() => shown.follower?.refreshNow(), [done]);
  return { follower: shown.follower, recent, isLoading: shown.queryKey !== queryKey };
}

// Synchronizes a `LongScroll` with the scrolling element.

export interface LongList {
  readonly scroll: LongScroll;
  readonly viewPx: number;
  goTo(top: number): void;
  /** The element's scroll handler. */
  scrolled(): void;
}

export function useLongScroll(list: RefObject<HTMLElement | null>, heightPx: number): LongList {
  const scroll = useRef(new LongScroll()).current;
  /** The element's position when `scroll` was last synchronized with it. */
  const knownTop = useRef(0);
  const rerender = useRerender();
  const viewPx = list.current?.clientHeight ?? 0;
  scroll.resize(heightPx, viewPx);
  const goTo = (top: number): void => {
    if (list.current !== null) list.current.scrollTop = scroll.goTo(top);
    knownTop.current = list.current?.scrollTop ?? 0;
    rerender();
  };
  const scrolled = (): void => {
    knownTop.current = list.current?.scrollTop ?? 0;
    scroll.scrolled(knownTop.current);
    rerender();
  };

  // Realign the element when the list is resized and when scrolling stops.
  const element = list.current;
  useLayoutEffect(() => {
    if (element === null) return undefined;
    const settle = (): void => {
      // The browser delivers scroll events once per frame, so one may still be pending.
      if (element.scrollTop !== knownTop.current) scrolled();
      if (element.scrollTop !== scroll.settle()) goTo(scroll.top);
    };
    settle();
    const observer = new ResizeObserver(rerender);
    observer.observe(element);
    element.addEventListener('scrollend', settle);
    return () => {
      observer.disconnect();
      element.removeEventListener('scrollend', settle);
    };
  }, [scroll.elementHeight, element]);
  return { scroll, viewPx, goTo, scrolled };
}

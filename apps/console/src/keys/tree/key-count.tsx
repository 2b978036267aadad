/** The status line above the key tree. */
import type { VNode } from 'preact';
import { countOf, countText } from '../../format/units.js';
import { routeRevision } from '../../route.js';

interface KeyCountProps {
  readonly keys: number;
  /** A different query is loading. */
  readonly isLoading: boolean;
  /** `keys` is only a lower bound so far. */
  readonly isCounting: boolean;
  readonly revision: number;
  readonly hidesSome: boolean;
}

export function KeyCount(props: KeyCountProps): VNode {
  const { keys, isLoading, isCounting, revision, hidesSome } = props;
  if (isLoading) {
    return (
      <div class="key-count" role="status">
        Loading…
      </div>
    );
  }
  return (
    <div class="key-count" role="status">
      <span>
        {isCounting ? `more than ${countOf(keys, 'key')} (counting…)` : countOf(keys, 'key')}
      </span>
      {routeRevision() !== 0 && <span class="warn-text">as of revision {countText(revision)}</span>}
      {hidesSome && <span>filtered by your permissions</span>}
    </div>
  );
}

/** How much there is, and what of it one sees. */
import type { VNode } from 'preact';
import { countOf, countText } from '../../format/units.js';
import { routeRevision } from '../../route.js';

interface KeyCountProps {
  readonly keys: number;
  /** Others are on their way. */
  readonly isLoading: boolean;
  /** There are more. */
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

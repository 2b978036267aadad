/** Finds the revision that was current at a given time, from the members' audit logs. */
import type { Moment, MomentsRequest } from '@conclave/wire';

const SAMPLES = 1_000;
/** Each request narrows the search by a factor of `SAMPLES`, so three are usually enough. */
const REQUESTS_MAX = 10;
/** The revision of a store that has never been written to. */
const EMPTY_REVISION = 1;

/**
 * Returns null if the audit logs do not cover the time. They record whole seconds, so the result is
 * the last revision before the second that contains `timeMs`.
 */
export async function revisionAtTime(
  fetchMoments: (request: MomentsRequest) => Promise<readonly Moment[]>,
  timeMs: number,
): Promise<number | null> {
  const secondMs = timeMs - (timeMs % 1_000);
  let [minRevision, maxRevision] = [0, 0];
  for (let requests = 0; requests < REQUESTS_MAX; requests++) {
    const moments = await fetchMoments({ minRevision, maxRevision, limit: SAMPLES });
    const last = moments.findLastIndex((moment) => moment.timeMs < secondMs);
    const [before, after] = [moments[last]?.revision, moments[last + 1]?.revision];
    if (before === undefined) return after === EMPTY_REVISION + 1 ? EMPTY_REVISION : null;
    if (after === before + 1 || (after === undefined && maxRevision === 0)) return before;
    // No member has recorded the revisions in between.
    if (before === minRevision && after === maxRevision) return null;
    // `after` is missing if an earlier sample had its time from a member that applied it late.
    [minRevision, maxRevision] = [before, after ?? 0];
  }
  return null;
}

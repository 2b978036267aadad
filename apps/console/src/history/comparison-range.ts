/** Resolves the History page's parameters to exact revisions. A rollback uses them, so none is sampled. */
import { revisionAtTime } from '@conclave/diff-export';
import type { Client } from '@conclave/sdk';
import { InsightService, type MomentsRequest, type MomentsResponse } from '@conclave/wire';
import type { Moment } from '../components/timeline.js';

export interface RangeSelection {
  /** The revision that the user entered, or 0 to use `spanMs`. */
  readonly since: number;
  /** Infinite for all history. */
  readonly spanMs: number;
  /** The revision at which the span ends, or 0 for the present. */
  readonly selected: number;
}

export interface ComparisonRange {
  readonly from: Moment;
  /** Null for the latest revision. */
  readonly to: Moment | null;
  /** The start of the span is compacted or has no recorded time, so the range begins later. */
  readonly isShortened: boolean;
}

type FetchMoments = (request: Partial<MomentsRequest>) => Promise<MomentsResponse>;

/** `clusterTimeMs` returns the time on a member, because the browser's clock may be wrong. */
export async function resolveRange(
  client: Pick<Client, 'request'>,
  { since, spanMs, selected }: RangeSelection,
  clusterTimeMs: () => Promise<number>,
): Promise<ComparisonRange> {
  const moments: FetchMoments = (request) => client.request(InsightService.moments, request);
  const momentOf = async (revision: number): Promise<Moment> => {
    const response = await moments({ minRevision: revision, maxRevision: revision });
    return { revision, timeMs: response.moments[0]?.timeMs ?? 0 };
  };
  const end = selected === 0 ? null : await momentOf(selected);
  let start = { revision: since, isShortened: false };
  if (since === 0) {
    const endMs = end === null ? await clusterTimeMs() : end.timeMs;
    const isUndated = endMs === 0 && Number.isFinite(spanMs);
    start = isUndated
      ? { revision: selected, isShortened: true }
      : await startOfSpan(moments, endMs - spanMs);
  }
  const other = await momentOf(start.revision);
  const { isShortened } = start;
  const isReversed = end !== null && end.revision < other.revision;
  return isReversed ? { from: end, to: other, isShortened } : { from: other, to: end, isShortened };
}

/** If in doubt, returns a later revision, so that a rollback never undoes a change before `timeMs`. */
async function startOfSpan(
  moments: FetchMoments,
  timeMs: number,
): Promise<{ readonly revision: number; readonly isShortened: boolean }> {
  const sample = await moments({});
  const oldest = Math.max(1, sample.compactRevision);
  if (!Number.isFinite(timeMs)) return { revision: oldest, isShortened: false };
  const exact = await revisionAtTime(async (request) => (await moments(request)).moments, timeMs);
  const latest = sample.header?.revision ?? 1;
  const known = exact ?? sample.moments.find((one) => one.timeMs >= timeMs)?.revision ?? latest;
  const revision = Math.max(oldest, known);
  return { revision, isShortened: revision !== exact && latest > 1 };
}

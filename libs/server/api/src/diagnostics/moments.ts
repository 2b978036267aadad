/** Insight.Moments: maps revisions to times, using the audit logs of all members. */
import { NUMBER_MAX } from '@conclave/base';
import { type Moment, MomentsRequest, MomentsResponse } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import type { UnaryCall } from '../call/unary-call.js';
import { queryOtherMembers } from '../forwarding/to-all-members.js';

const ROWS_MAX = 1_000;
const ROWS_DEFAULT = 200;
const CODECS = { request: MomentsRequest, response: MomentsResponse };

export function moments(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = MomentsRequest.decode(body);
  const limit = Math.min(request.limit || ROWS_DEFAULT, ROWS_MAX);
  const { store } = api.replica.machine;
  const own = api.ports.trail?.sample(
    request.minRevision,
    request.maxRevision || NUMBER_MAX,
    limit,
  );
  const known: Moment[] = (own ?? []).map(({ revision, time }) => ({
    revision,
    timeMs: time * 1_000,
  }));
  queryOtherMembers(api, call, CODECS, request, (responses) => {
    for (const { moments: others } of responses) known.push(...others);
    const response = MomentsResponse.create({
      moments: [...spread(inOrder(known), limit)],
      compactRevision: Math.max(0, store.compactRevision),
    });
    api.reply(call, MomentsResponse.encode(response));
  });
}

/**
 * Sorts by revision and removes duplicates. A member that was down applied its entries late, so
 * each time is capped by the times of later revisions.
 */
function inOrder(known: readonly Moment[]): readonly Moment[] {
  const newestFirst = [...known].sort((a, b) => b.revision - a.revision);
  const out: Moment[] = [];
  let earliestMs = Number.POSITIVE_INFINITY;
  for (const { revision, timeMs } of newestFirst) {
    earliestMs = Math.min(earliestMs, timeMs);
    const last = out[out.length - 1];
    if (last?.revision === revision) out.pop();
    out.push({ revision, timeMs: earliestMs });
  }
  return out.reverse();
}

/** Selects `limit` evenly spaced rows, including the first and the last. */
function spread(rows: readonly Moment[], limit: number): readonly Moment[] {
  if (rows.length <= limit) return rows;
  const step = (rows.length - 1) / Math.max(1, limit - 1);
  return Array.from({ length: limit }, (_, i) => rows[Math.round(i * step)] as Moment);
}

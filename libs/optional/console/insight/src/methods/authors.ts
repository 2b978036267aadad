/**
 * Insight.Authors: reports who changed a key, and when. The store provides the revisions that are
 * not compacted, and the members' revision metadata provides the users. Only the member that received a
 * request knows the client's address.
 */
import { NUMBER_MAX, Status, toByteString } from '@conclave/base';
import type { Version } from '@conclave/mvcc';
import { changesOf } from '../browse/key-changes.js';
import type { RevisionRecord } from '../revision-metadata/metadata-segment.js';
import {
  type Author,
  AuthorsRequest,
  AuthorsResponse,
  type Moment,
  MomentsRequest,
  MomentsResponse,
  RangeRequest,
} from '@conclave/wire';
import { type ApiContext, type UnaryCall, queryOtherMembers, wasForwarded } from '@conclave/api';
import type { InsightContext } from '../insight-context.js';

const ROWS_MAX = 1_000;
const ROWS_DEFAULT = 100;
const CODECS = { request: AuthorsRequest, response: AuthorsResponse };
const LEASE_EXPIRE = 'LeaseExpire';

export function authors(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  const request = AuthorsRequest.decode(body);
  if (request.key.length === 0) return call.fail('empty-key');
  if (request.revisions.length > ROWS_MAX) {
    const text = `conclave: too many revisions in request: ${request.revisions.length} (limit ${ROWS_MAX})`;
    return call.end(Status.INVALID_ARGUMENT, text);
  }
  if (wasForwarded(call.headers.metadata)) listAuthors(api, insight, call, request);
  else api.readAsRequested(call, () => listAuthors(api, insight, call, request));
}

function listAuthors(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  request: AuthorsRequest,
): void {
  const { key } = request;
  const denial = api.access.checkKeys(call.headers, 'range', RangeRequest.create({ key }));
  if (denial !== null) return call.fail(denial);
  const { store } = api.replica.machine;
  const { revisionMetadata } = insight;
  const { changes, more } = rowsOf(api, request);
  const rows = new Map(
    changes.map((one) => [one.main, author(one, revisionMetadata.at(one.main))]),
  );
  let sinceMs = revisionMetadata.since * 1_000;
  const respond = (partial = false): void => {
    const response = AuthorsResponse.create({
      authors: [...rows.values()].map(withoutInternalUser),
      sinceMs,
      more,
      compactRevision: Math.max(0, store.compactRevision),
      partial,
    });
    api.reply(call, AuthorsResponse.encode(response));
  };
  const revisions = [...rows.values()].filter(isIncomplete).map(({ revision }) => revision);
  if (revisions.length === 0) return respond();
  const query = AuthorsRequest.create({ key, revisions });
  queryOtherMembers(api, call, CODECS, query, (responses, isPartial) => {
    for (const other of responses) {
      if (other.sinceMs > 0) sinceMs = Math.min(sinceMs || other.sinceMs, other.sinceMs);
      for (const row of other.authors) {
        const own = rows.get(row.revision);
        if (own !== undefined && isBetter(row, own)) rows.set(row.revision, row);
      }
    }
    respond(isPartial && [...rows.values()].some(isIncomplete));
  });
}

/**
 * Omits revisions that did not change the key, because the caller may not be allowed to see what
 * they changed.
 */
function rowsOf(
  { replica }: ApiContext,
  { key, revisions, maxRevision, limit }: AuthorsRequest,
): { readonly changes: readonly Version[]; readonly more: boolean } {
  const { store } = replica.machine;
  const name = toByteString(key);
  if (revisions.length > 0) {
    const changes = [...new Set(revisions)]
      .sort((a, b) => b - a)
      .flatMap((revision) =>
        changesOf(store, name, revision, 1).filter((v) => v.main === revision),
      );
    return { changes, more: false };
  }
  const rows = Math.min(limit || ROWS_DEFAULT, ROWS_MAX);
  const changes = changesOf(store, name, maxRevision || store.revision, rows + 1);
  return { changes: changes.slice(0, rows), more: changes.length > rows };
}

function author({ main, tombstone, version }: Version, change: RevisionRecord | null): Author {
  const [address = '', gateway = ''] = (change?.client ?? '').split(/ ?gateway (.*)/);
  return {
    revision: main,
    timeMs: (change?.time ?? 0) * 1_000,
    user: change?.user ?? '',
    address,
    method: change?.operation ?? '',
    gateway,
    deleted: tombstone,
    version,
  };
}

/**
 * The leader proposes lease expiry as root in order to pass the permission check, but no user requested it.
 * This is corrected on output because saved revision metadata can also name root.
 */
function withoutInternalUser(row: Author): Author {
  return row.method === LEASE_EXPIRE ? { ...row, user: '' } : row;
}

/** Reports whether another member may have more details. */
function isIncomplete({ timeMs, address, gateway, method }: Author): boolean {
  return timeMs === 0 || (address === '' && gateway === '' && method !== LEASE_EXPIRE);
}

/**
 * Prefers the record of the member that received the request, and otherwise the earliest, because a
 * member that was down applies entries late.
 */
function isBetter(row: Author, than: Author): boolean {
  if (row.timeMs === 0 || than.timeMs === 0) return row.timeMs > 0;
  if (isIncomplete(row) !== isIncomplete(than)) return isIncomplete(than);
  return row.timeMs < than.timeMs;
}

const MOMENTS_DEFAULT = 200;
const MOMENTS_CODECS = { request: MomentsRequest, response: MomentsResponse };

/** Insight.Moments: maps revisions to times, using the revision metadata of all members. */
export function moments(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  const request = MomentsRequest.decode(body);
  const limit = Math.min(request.limit || MOMENTS_DEFAULT, ROWS_MAX);
  const { store } = api.replica.machine;
  const own = insight.revisionMetadata.sample(
    request.minRevision,
    request.maxRevision || NUMBER_MAX,
    limit,
  );
  const known: Moment[] = own.map(({ revision, time }) => ({
    revision,
    timeMs: time * 1_000,
    skipped: 0,
  }));
  queryOtherMembers(api, call, MOMENTS_CODECS, request, (responses) => {
    for (const { moments: others } of responses) known.push(...others);
    const response = MomentsResponse.create({
      moments: spread(inOrder(known), limit).map(({ revision, timeMs }, i, all) => {
        const previous = all[i - 1]?.revision ?? 1;
        return {
          revision,
          timeMs,
          skipped: revision - previous - store.gaps.writesBetween(previous, revision),
        };
      }),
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
    out.push({ revision, timeMs: earliestMs, skipped: 0 });
  }
  return out.reverse();
}

/** Selects `limit` evenly spaced rows, including the first and the last. */
function spread(rows: readonly Moment[], limit: number): readonly Moment[] {
  if (rows.length <= limit) return rows;
  const step = (rows.length - 1) / Math.max(1, limit - 1);
  return Array.from({ length: limit }, (_, i) => rows[Math.round(i * step)] as Moment);
}

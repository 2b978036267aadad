/**
 * Insight.Leases: searches the leases and their keys. The scan is spread over event-loop
 * iterations, and only the matches are returned.
 *
 * The leader serves it, because only the leader knows the deadlines.
 */
import { type ByteString, fromByteString, toByteString, yieldToBackground } from '@conclave/base';
import { LeaseRow, LeasesRequest, LeasesResponse } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { serveAtLessor } from '../lease/lease.js';
import type { UnaryCall } from '../call/unary-call.js';

/** The number of leases and keys to scan per event-loop iteration, which takes about 0.5 ms. */
const SLICE_ROWS = 500;
const LIMIT_DEFAULT = 100;
const LIMIT_MAX = 1_000;
const KEYS_MAX = 20;

export function leases(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = LeasesRequest.decode(body);
  const find = toByteString(request.find);
  const limit = Math.min(request.limit || LIMIT_DEFAULT, LIMIT_MAX);
  serveAtLessor(api, call, body, LeasesResponse, () => {
    const response = LeasesResponse.create({ leaseCount: api.replica.machine.leases.size });
    const visit: LeaseVisit = (id, keys) => {
      // Independent of the search text. Otherwise a caller could discover hidden keys letter by
      // letter.
      if (api.access.checkLease(call.headers, id, 'read') !== null) {
        response.hidesSome = true;
        return true;
      }
      const row = rowOf(api, id, keys, find);
      if (row === null) return true;
      if (response.leases.length < limit) response.leases.push(row);
      else response.more = true;
      return !response.more;
    };
    walkLeases(api, call, visit, () => api.reply(call, LeasesResponse.encode(response)));
  });
}

/** Returns null if the lease does not match or has just been revoked. */
function rowOf(
  api: ApiContext,
  id: bigint,
  keys: readonly ByteString[],
  find: ByteString,
): LeaseRow | null {
  const matchesId = id.toString(16).startsWith(find);
  const found: ByteString[] = [];
  for (const key of keys) {
    if (found.length === KEYS_MAX) break;
    if (matchesId || key.includes(find)) found.push(key);
  }
  if (!matchesId && found.length === 0) return null;
  const view = api.replica.machine.leases.view(id, api.replica.nowMs);
  if (view === null) return null;
  return LeaseRow.create({
    lease: id,
    grantedTtl: view.ttl,
    ttl: view.remaining,
    keys: found.sort().map(fromByteString),
    keyCount: keys.length,
  });
}

/** Returns false to stop the scan. */
export type LeaseVisit = (id: bigint, keys: readonly ByteString[]) => boolean;

/** Visits each lease. Stops without calling `done` if the call finishes first. */
export function walkLeases(
  api: ApiContext,
  call: UnaryCall,
  visit: LeaseVisit,
  done: () => void,
): void {
  const { leases: all } = api.replica.machine;
  const ids = all.walk();
  const slice = (): void => {
    if (call.isFinished) return;
    for (let left = SLICE_ROWS; left > 0; left--) {
      const next = ids.next();
      if (next.done === true) return done();
      const keys = [...all.attached(next.value)];
      if (!visit(next.value, keys)) return done();
      left -= keys.length;
    }
    yieldToBackground(api.ports.scheduler, slice);
  };
  slice();
}

/**
 * Insight: Leases. What is on the leases of the cluster, in one answer, however many there are: they are
 * looked at in slices, and only what was found is told.
 *
 * The leader answers: it alone knows when a lease ends.
 */
import { type ByteString, fromByteString, toByteString } from '@conclave/base';
import {
  type Codec,
  LeaseRow,
  LeasesRequest,
  LeasesResponse,
  type ResponseHeader,
} from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { forwardUnary } from '../forward.js';
import type { UnaryCall } from '../unary.js';

/** Leases and their keys that are looked at in one turn: half a millisecond. */
const SLICE_ROWS = 500;
const LIMIT_DEFAULT = 100;
const LIMIT_MAX = 1_000;
const KEYS_MAX = 20;
const APPLIED_WAIT_MS = 1_000;

export function leases(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = LeasesRequest.decode(body);
  const find = toByteString(request.find);
  const limit = Math.min(request.limit || LIMIT_DEFAULT, LIMIT_MAX);
  atLessor(api, call, body, LeasesResponse, () => {
    const response = LeasesResponse.create({ leaseCount: api.replica.machine.leases.size });
    const visit: LeaseVisit = (id, keys) => {
      // Whatever is looked for: else one could find out, letter by letter, which keys there are.
      if (api.access.leaseRefusal(call.head, id, 'read') !== null) {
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

/** Null: it was not asked for, or has just gone. */
function rowOf(
  api: ApiContext,
  id: bigint,
  keys: readonly ByteString[],
  find: ByteString,
): LeaseRow | null {
  const isMeant = id.toString(16).startsWith(find);
  const found: ByteString[] = [];
  for (const key of keys) {
    if (found.length === KEYS_MAX) break;
    if (isMeant || key.includes(find)) found.push(key);
  }
  if (!isMeant && found.length === 0) return null;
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

/** Runs `answer` if this member leads and has applied what it committed; else the leader is asked. */
export function atLessor<T extends { header: ResponseHeader | null }>(
  api: ApiContext,
  call: UnaryCall,
  body: Uint8Array,
  codec: Codec<T>,
  answer: () => void,
): void {
  const { replica } = api;
  if (!replica.isLeader) {
    return forwardUnary(api, call, body, codec, (response) => {
      api.reply(call, codec.encode({ ...response, header: null }));
    });
  }
  call.hold(() =>
    replica.whenApplied(replica.commitIndex, APPLIED_WAIT_MS, (applied) => {
      if (call.isFinished) return;
      if (!applied) call.fail('applied-index-slow');
      else if (!replica.machine.leases.primary) call.fail('no-leader');
      else answer();
    }),
  );
}

/** False: that was enough. */
export type LeaseVisit = (id: bigint, keys: readonly ByteString[]) => boolean;

/** Shows the leases one by one; nothing follows once the client has gone. */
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
    api.ports.scheduler.yieldTo(slice);
  };
  slice();
}

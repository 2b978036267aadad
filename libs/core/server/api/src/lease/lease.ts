/**
 * The unary methods of the Lease service. `keep-alive.ts` implements LeaseKeepAlive.
 *
 * The proposing member chooses a grant's ID and applies the minimum TTL, because every member must
 * apply the same TTL regardless of its own election timeout.
 */
import { EMPTY_BYTES, concatBytes, fromByteString, yieldToBackground } from '@conclave/base';
import { MAX_TTL_SECONDS } from '@conclave/lease';
import {
  type Codec,
  type ResponseHeader,
  LeaseGrantRequest,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  RequestField,
  usualLeaseId,
} from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { forwardUnary } from '../forwarding/to-leader.js';
import { LEASE_COST_BYTES } from '../kv/validation.js';
import type { UnaryCall } from '../call/unary-call.js';

/** How long to wait for the leader to apply its commit index. */
const APPLIED_WAIT_MS = 1_000;
/** Longer lists of leases or keys are returned unsorted, because sorting would block the member. */
const SORTED_ITEMS_MAX = 10_000;
const SLICE_ITEMS = 1_000;

/** The minimum lease TTL: 1.5 election timeouts, rounded up to whole seconds. */
export function minTtlSeconds(electionMs: number): number {
  return Math.max(1, Math.ceil((1.5 * electionMs) / 1_000));
}

export function leaseGrant(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = LeaseGrantRequest.decode(body);
  if (!api.space.admit(call, LEASE_COST_BYTES)) return;
  const ID = request.ID === 0n ? newLeaseId(api) : request.ID;
  const TTL = Math.max(request.TTL, minTtlSeconds(api.replica.electionMs));
  // An excessive TTL is rejected when the entry is applied, so that the order of errors is etcd's.
  const bounded = Math.min(TTL, MAX_TTL_SECONDS + 1);
  const encoded = LeaseGrantRequest.encode({ ID, TTL: bounded });
  api.write(call, RequestField.LEASE_GRANT, encoded);
}

/**
 * Returns a random positive int64 that no lease on this member uses. It includes the time, because a
 * process with the same random state would otherwise repeat the IDs of leases that a recovery lost.
 */
export function newLeaseId(api: ApiContext): bigint {
  const time = BigInt(Math.floor(api.replica.clock.wallMs()));
  for (;;) {
    const id = usualLeaseId(BigInt.asUintN(63, api.ports.random.uint64() + time));
    if (!api.replica.machine.leases.exists(id)) return id;
  }
}

export function leaseRevoke(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  LeaseRevokeRequest.decode(body);
  api.write(call, RequestField.LEASE_REVOKE, body);
}

/** Served by the leader, because only the leader knows the deadlines. */
export function leaseTimeToLive(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = LeaseTimeToLiveRequest.decode(body);
  serveAtLessor(api, call, body, LeaseTimeToLiveResponse, () => {
    const denial = request.keys ? api.access.checkLease(call.headers, request.ID, 'read') : null;
    if (denial !== null) return call.fail(denial);
    replyWithRemaining(api, call, request);
  });
}

/**
 * Runs `serve` on the leader once it has applied its commit index. A follower forwards the request.
 */
export function serveAtLessor<T extends { header: ResponseHeader | null }>(
  api: ApiContext,
  call: UnaryCall,
  body: Uint8Array,
  codec: Codec<T>,
  serve: () => void,
): void {
  const { replica } = api;
  const again = (): void => serveAtLessor(api, call, body, codec, serve);
  if (!replica.isLeader) {
    const onResponse = (response: T): void =>
      api.reply(call, codec.encode({ ...response, header: null }));
    return forwardUnary(api, call, body, { codec, onResponse, serve: again });
  }
  call.hold(() =>
    replica.whenApplied(replica.commitIndex, APPLIED_WAIT_MS, (applied) => {
      if (call.isFinished) return;
      if (!applied) call.fail('applied-index-slow');
      else if (!replica.isLeader) again();
      else if (!replica.machine.leases.primary) call.fail('no-leader');
      else serve();
    }),
  );
}

/** Reports TTL -1 for an unknown or expired lease. */
function replyWithRemaining(
  api: ApiContext,
  call: UnaryCall,
  request: LeaseTimeToLiveRequest,
): void {
  const { ID } = request;
  const { leases } = api.replica.machine;
  const encode = (fields: Partial<LeaseTimeToLiveResponse>): Uint8Array =>
    LeaseTimeToLiveResponse.encode(LeaseTimeToLiveResponse.create(fields));
  const view = leases.view(ID, api.replica.nowMs);
  if (view === null || view.remaining < 0) return api.reply(call, encode({ ID, TTL: -1 }));
  const head = encode({ ID, TTL: view.remaining, grantedTTL: view.ttl });
  const keys = request.keys ? [...leases.attached(ID)] : [];
  if (keys.length <= SORTED_ITEMS_MAX) keys.sort();
  replyInSlices(api, call, head, keys, (slice) => encode({ keys: slice.map(fromByteString) }));
}

/**
 * Reads local state, as etcd does. Waits if a snapshot is being loaded, during which the applied
 * index is 0.
 */
export function leaseLeases(api: ApiContext, call: UnaryCall): void {
  call.hold(() =>
    api.replica.whenApplied(1, APPLIED_WAIT_MS, (applied) => {
      if (call.isFinished) return;
      if (!applied) return call.fail('applied-index-slow');
      const { leases } = api.replica.machine;
      const ids = leases.size <= SORTED_ITEMS_MAX ? leases.ids() : [...leases.walk()];
      replyInSlices(api, call, EMPTY_BYTES, ids, (slice) => {
        for (const id of slice) {
          const denial = api.access.checkLease(call.headers, id, 'read');
          if (denial === null) continue;
          call.fail(denial);
          return EMPTY_BYTES;
        }
        const response = LeaseLeasesResponse.create({ leases: slice.map((ID) => ({ ID })) });
        return LeaseLeasesResponse.encode(response);
      });
    }),
  );
}

/**
 * Responds with `head` and a repeated field that is encoded over several event-loop iterations.
 * `encode` may fail the call.
 */
function replyInSlices<T>(
  api: ApiContext,
  call: UnaryCall,
  head: Uint8Array,
  items: readonly T[],
  encode: (slice: readonly T[]) => Uint8Array,
): void {
  const parts = [head];
  const step = (from: number): void => {
    const to = from + SLICE_ITEMS;
    parts.push(encode(items.slice(from, to)));
    if (call.isFinished) return;
    if (to >= items.length) api.reply(call, concatBytes(parts));
    else yieldToBackground(api.ports.scheduler, () => step(to));
  };
  step(0);
}

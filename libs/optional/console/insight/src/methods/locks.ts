/** Insight.Leases and Insight.Locks, which both scan the leases, by default on the leader. */
import {
  type ByteString,
  fromByteString,
  hexId,
  sortSliced,
  toByteString,
  yieldToBackground,
} from '@conclave/base';
import { lockNameOf } from '../revision-metadata/lock-capacities.js';
import {
  type KeyValue,
  LeaseRow,
  LeasesRequest,
  LeasesResponse,
  LockPlace,
  LockQueue,
  LocksRequest,
  LocksResponse,
  RangeRequest,
  RangeResponse,
  type ReadRange,
  firstUnder,
  readWaiters,
} from '@conclave/wire';
import { type ApiContext, type UnaryCall, serveAtLessor } from '@conclave/api';
import type { InsightContext } from '../insight-context.js';

/** The number of leases and keys to scan per event-loop iteration, which takes about 0.5 ms. */
const SLICE_ROWS = 500;
const LIMIT_DEFAULT = 100;
const LIMIT_MAX = 1_000;
const KEYS_MAX = 20;

/**
 * Insight.Leases: searches the leases and their keys. The scan is spread over event-loop
 * iterations, and only the matches are returned.
 *
 * The leader serves it, because only the leader knows the deadlines.
 */
export function leases(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = LeasesRequest.decode(body);
  const find = toByteString(request.find);
  const limit = Math.min(request.limit || LIMIT_DEFAULT, LIMIT_MAX);
  serveLeases(api, call, body, LeasesResponse, () => {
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

/** Only the leader tracks deadlines. A serializable read on another member reports full TTLs. */
const serveLeases: typeof serveAtLessor = (api, call, body, codec, serve) => {
  if (call.scope.isSerializable) serve();
  else serveAtLessor(api, call, body, codec, serve);
};

/** Returns null if the lease does not match or has just been revoked. */
function rowOf(
  api: ApiContext,
  id: bigint,
  keys: readonly ByteString[],
  find: ByteString,
): LeaseRow | null {
  // etcdctl pads an ID with zeros.
  const hex = hexId(id);
  const matchesId = hex.startsWith(find) || hex.padStart(16, '0').startsWith(find);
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
function walkLeases(api: ApiContext, call: UnaryCall, visit: LeaseVisit, done: () => void): void {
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

const LOCKS_DEFAULT = 50;
const LOCKS_MAX = 200;
const ENTRIES_MAX = 20;
const VALUE_BYTES_MAX = 1_000;
/** The number of distinct names to collect. Others can still be found by searching. */
const NAMES_MAX = 100_000;

/**
 * Insight.Locks: lists locks, semaphores and elections. All three consist of keys with a lease,
 * so scanning the leases finds every queue without scanning the keys.
 */
export function locks(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  const request = LocksRequest.decode(body);
  const find = toByteString(request.find);
  const limit = Math.min(request.limit || LOCKS_DEFAULT, LOCKS_MAX);
  serveLeases(api, call, body, LocksResponse, () => {
    const response = LocksResponse.create({ leaseCount: api.replica.machine.leases.size });
    const waiting = new Map<ByteString, number>();
    const visit: LeaseVisit = (id, keys) => {
      for (const key of keys) {
        const name = lockNameOf(key, id);
        if (name === null) continue;
        const isFound = name.includes(find);
        const places = waiting.get(name);
        if (places !== undefined) waiting.set(name, places + 1);
        // Independent of the search text. Otherwise a caller could discover hidden locks letter by
        // letter.
        else if ((isFound || !response.hidesSome) && isHidden(api, call, name)) {
          response.hidesSome = true;
        } else if (isFound) waiting.set(name, 1);
      }
      return waiting.size < NAMES_MAX;
    };
    walkLeases(api, call, visit, () => {
      response.lockCount = waiting.size;
      sortSliced([...waiting], longestFirst, api.ports.scheduler, (queues) => {
        const shown = queues.slice(0, limit).sort(([a], [b]) => (a < b ? -1 : 1));
        readQueues(api, insight, call, shown, response);
      });
    });
  });
}

function isHidden(api: ApiContext, { headers }: UnaryCall, name: ByteString): boolean {
  return api.access.checkKeys(headers, 'range', queueRange(name)) !== null;
}

type Waiting = readonly [name: ByteString, places: number];

function longestFirst([a, more]: Waiting, [b, less]: Waiting): number {
  return less - more || (a < b ? -1 : 1);
}

/** Reads the queues sequentially, to limit the memory held by large responses. */
function readQueues(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  queues: readonly Waiting[],
  response: LocksResponse,
): void {
  const [first, ...rest] = queues;
  if (first === undefined) return api.reply(call, LocksResponse.encode(response));
  const [name, count] = first;
  const read: ReadRange = (request, next) => {
    api.replica.machine.store.range(request, (result) => {
      if (call.isFinished) return;
      if (result.ok) next(RangeResponse.decode(result.body), result.revision);
      else call.fail(result.code);
    });
  };
  readWaiters(read, queueRange(name), (kvs) => {
    // The queue may have changed since the leases were scanned.
    if (kvs !== null && kvs.length > 0) {
      const placeCount = kvs.length < ENTRIES_MAX ? kvs.length : Math.max(ENTRIES_MAX, count);
      const places = kvs.map((kv) => queueEntry(api, kv));
      const maxHolders = insight.revisionMetadata.lockCapacities.get(name);
      const queue = { name: fromByteString(name), places, placeCount, maxHolders };
      response.locks.push(LockQueue.create(queue));
    }
    yieldToBackground(api.ports.scheduler, () => readQueues(api, insight, call, rest, response));
  });
}

function queueRange(name: ByteString): RangeRequest {
  return { ...firstUnder(`${name}/`), limit: ENTRIES_MAX };
}

function queueEntry(api: ApiContext, { key, lease, createRevision, value }: KeyValue): LockPlace {
  const view = api.replica.machine.leases.view(lease, api.replica.nowMs);
  // Copies, so that the large buffer that was read is not retained.
  return LockPlace.create({
    key: key.slice(),
    lease,
    createRevision,
    value: value.slice(0, VALUE_BYTES_MAX),
    grantedTtl: view?.ttl ?? 0,
    ttl: view?.remaining ?? 0,
  });
}

/**
 * Insight: Locks. Locks, semaphores and elections of etcd's clients leave the same trace: keys
 * `name/<lease in hex>`, each on that very lease. So the leases tell where the queues are, without a look
 * at any other key.
 */
import { type ByteString, fromByteString, sortSliced, toByteString } from '@conclave/base';
import { lockNameOf } from '@conclave/replica';
import {
  type KeyValue,
  LockPlace,
  LockQueue,
  LocksRequest,
  LocksResponse,
  RangeRequest,
  RangeResponse,
} from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { firstUnder } from '../recipe.js';
import type { UnaryCall } from '../unary.js';
import { type LeaseVisit, atLessor, walkLeases } from './leases.js';

const LIMIT_DEFAULT = 50;
const LIMIT_MAX = 200;
const PLACES_MAX = 20;
const VALUE_BYTES_MAX = 1_000;
/** Of different names; whoever has more finds theirs by name. */
const NAMES_MAX = 100_000;

export function locks(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = LocksRequest.decode(body);
  const find = toByteString(request.find);
  const limit = Math.min(request.limit || LIMIT_DEFAULT, LIMIT_MAX);
  atLessor(api, call, body, LocksResponse, () => {
    const response = LocksResponse.create({ leaseCount: api.replica.machine.leases.size });
    const waiting = new Map<ByteString, number>();
    const visit: LeaseVisit = (id, keys) => {
      for (const key of keys) {
        const name = lockNameOf(key, id);
        if (name === null) continue;
        const isFound = name.includes(find);
        const places = waiting.get(name);
        if (places !== undefined) waiting.set(name, places + 1);
        // Whatever is looked for: else one could find out, letter by letter, which locks there are.
        else if ((isFound || !response.hidesSome) && isHidden(api, call, name)) {
          response.hidesSome = true;
        } else if (isFound) waiting.set(name, 1);
      }
      return waiting.size < NAMES_MAX;
    };
    walkLeases(api, call, visit, () => {
      response.lockCount = waiting.size;
      sortSliced([...waiting], longestFirst, api.ports.scheduler, (queues) => {
        const names = queues.slice(0, limit).map(([name]) => name);
        readQueues(api, call, names.sort(), response);
      });
    });
  });
}

function isHidden(api: ApiContext, { head }: UnaryCall, name: ByteString): boolean {
  return api.access.keyRefusal(head, 'range', queueOf(name)) !== null;
}

type Waiting = readonly [name: ByteString, places: number];

function longestFirst([a, more]: Waiting, [b, less]: Waiting): number {
  return less - more || (a < b ? -1 : 1);
}

/** One after the other: many large answers at a time would be much to hold. */
function readQueues(
  api: ApiContext,
  call: UnaryCall,
  names: readonly ByteString[],
  response: LocksResponse,
): void {
  const [name, ...rest] = names;
  if (name === undefined) return api.reply(call, LocksResponse.encode(response));
  api.replica.machine.store.range(queueOf(name), (result) => {
    if (call.isFinished) return;
    if (!result.ok) return call.fail(result.code);
    const { kvs, count } = RangeResponse.decode(result.body);
    // It may have become empty since the leases were looked at.
    if (kvs.length > 0) {
      const places = kvs.map((kv) => placeOf(api, kv));
      const maxHolders = api.ports.trail?.lockCapacities.get(name) ?? 0;
      const queue = { name: fromByteString(name), places, placeCount: count, maxHolders };
      response.locks.push(LockQueue.create(queue));
    }
    api.ports.scheduler.yieldTo(() => readQueues(api, call, rest, response));
  });
}

function queueOf(name: ByteString): RangeRequest {
  return { ...firstUnder(`${name}/`), limit: PLACES_MAX };
}

function placeOf(api: ApiContext, { key, lease, createRevision, value }: KeyValue): LockPlace {
  const view = api.replica.machine.leases.view(lease, api.replica.nowMs);
  // Copies, which hold nothing of the large values that were read with them.
  return LockPlace.create({
    key: key.slice(),
    lease,
    createRevision,
    value: value.slice(0, VALUE_BYTES_MAX),
    grantedTtl: view?.ttl ?? 0,
    ttl: view?.remaining ?? 0,
  });
}

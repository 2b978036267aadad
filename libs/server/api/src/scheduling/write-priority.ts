/** Determines which methods are scheduled, and the priority of a request from its keys. */
import type { Priority, QuotaView } from '@conclave/statemachine';
import {
  DecodeError,
  DeleteRangeRequest,
  KvService,
  LeaseService,
  PutRequest,
  type RequestOp,
  TxnRequest,
} from '@conclave/wire';

/** Other writes are rare, or wait for other clients as Lock does, and start at once. */
export const SCHEDULED_METHODS: ReadonlySet<string> = new Set([
  KvService.put.path,
  KvService.deleteRange.path,
  KvService.txn.path,
  LeaseService.leaseGrant.path,
  LeaseService.leaseRevoke.path,
]);

const ASCENDING: readonly Priority[] = ['low', 'normal', 'high'];

type Priorities = Pick<QuotaView, 'hasPriorities' | 'priorityOf'>;

/** A transaction has the lowest priority of the keys that it may write. */
export function writePriority(quotas: Priorities, path: string, body: Uint8Array): Priority {
  if (!quotas.hasPriorities) return 'normal';
  try {
    if (path === KvService.put.path) return quotas.priorityOf(PutRequest.decode(body).key);
    if (path === KvService.deleteRange.path) {
      const { key, rangeEnd } = DeleteRangeRequest.decode(body);
      return quotas.priorityOf(key, rangeEnd);
    }
    if (path !== KvService.txn.path) return 'normal';
    const found = txnPriorities(quotas, TxnRequest.decode(body));
    return ASCENDING.find((priority) => found.includes(priority)) ?? 'normal';
  } catch (error) {
    // The method reports the error.
    if (error instanceof DecodeError) return 'normal';
    throw error;
  }
}

function txnPriorities(quotas: Priorities, { success, failure }: TxnRequest): Priority[] {
  return [...success, ...failure].flatMap((operation) => operationPriorities(quotas, operation));
}

function operationPriorities(quotas: Priorities, { request }: RequestOp): Priority[] {
  if (request?.$case === 'requestPut') return [quotas.priorityOf(request.requestPut.key)];
  if (request?.$case === 'requestTxn') return txnPriorities(quotas, request.requestTxn);
  if (request?.$case !== 'requestDeleteRange') return [];
  const { key, rangeEnd } = request.requestDeleteRange;
  return [quotas.priorityOf(key, rangeEnd)];
}

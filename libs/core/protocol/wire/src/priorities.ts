/** The priority of a write, which members and gateways derive from the quotas. */
import { type ByteString, EMPTY_BYTES, prefixEnd, toByteString } from '@conclave/base';
import {
  DeleteRangeRequest,
  KvService,
  PutRequest,
  type RequestOp,
  TxnRequest,
} from './generated/index.js';
import { DecodeError } from './protobuf/decode-error.js';
import { exceedsTxnOperations } from './protobuf/txn-lists.js';

export type Priority = 'low' | 'normal' | 'high';

/** In ascending order. Links carry the index. */
export const PRIORITY_LEVELS: readonly Priority[] = ['low', 'normal', 'high'];

/** The prefixes whose quotas set a priority, longest first. */
export type PriorityTable = readonly { readonly prefix: ByteString; readonly priority: Priority }[];

/**
 * Returns the priority of the longest prefix that has one and contains the whole key or range.
 * `rangeEnd` has the same meaning as in a request.
 */
export function priorityOf(
  table: PriorityTable,
  key: Uint8Array,
  rangeEnd: Uint8Array = EMPTY_BYTES,
): Priority {
  const [start, end] = [toByteString(key), toByteString(rangeEnd)];
  if (end > '\0' && end <= start) return 'normal';
  for (const { prefix, priority } of table) {
    if (!start.startsWith(prefix)) continue;
    const limit = end === '' ? null : prefixEnd(prefix);
    if (limit === null || (end !== '\0' && end <= limit)) return priority;
  }
  return 'normal';
}

/** A transaction has the lowest priority of the keys that it may write. */
export function writePriority(
  table: PriorityTable,
  path: string,
  body: Uint8Array,
  maxTxnOps: number,
): Priority {
  if (table.length === 0) return 'normal';
  try {
    if (path === KvService.put.path) return priorityOf(table, PutRequest.decode(body).key);
    if (path === KvService.deleteRange.path) {
      const { key, rangeEnd } = DeleteRangeRequest.decode(body);
      return priorityOf(table, key, rangeEnd);
    }
    if (path !== KvService.txn.path || exceedsTxnOperations(body, maxTxnOps)) return 'normal';
    const found = txnPriorities(table, TxnRequest.decode(body));
    return PRIORITY_LEVELS.find((priority) => found.includes(priority)) ?? 'normal';
  } catch (error) {
    // The method reports the error.
    if (error instanceof DecodeError) return 'normal';
    throw error;
  }
}

function txnPriorities(table: PriorityTable, { success, failure }: TxnRequest): Priority[] {
  return [...success, ...failure].flatMap((operation) => operationPriorities(table, operation));
}

function operationPriorities(table: PriorityTable, { request }: RequestOp): Priority[] {
  if (request?.$case === 'requestPut') return [priorityOf(table, request.requestPut.key)];
  if (request?.$case === 'requestTxn') return txnPriorities(table, request.requestTxn);
  if (request?.$case !== 'requestDeleteRange') return [];
  const { key, rangeEnd } = request.requestDeleteRange;
  return [priorityOf(table, key, rangeEnd)];
}

/**
 * Bounds what applying one entry may read and hold (I33). Every member pays this cost, also when it
 * replays its log, so it must not depend on the size of the values that a response returns.
 */
import type { MvccEvent, WriteRequest } from '@conclave/mvcc';
import { type Applied, decodeCommand } from '@conclave/statemachine';
import {
  CompareTarget,
  type Entry,
  EntryType,
  type TxnRequest,
  decodeInternalRaftRequest,
} from '@conclave/wire';
import { failSafety } from '../../failure.js';

/** An upper bound on the response to one operation, without keys and values. */
const OPERATION_BYTES = 32;
/** An upper bound on the overlay's memory per row, in addition to its key and record. */
const ROW_BYTES = 256;
/** The metadata rows that one entry may add. */
const META_ROWS = 4;

/** The total over all calls of `prefetch` and `apply` for one entry. */
export interface ApplyCost {
  /** The number of keys before the entry. */
  readonly keyCount: number;
  valueReads: number;
  overlayBytes: number;
}

interface Allowance {
  valueReads: number;
  operations: number;
}

/** `applied.events` must also list the events of a large revision. */
export function checkApplyCost(
  member: string,
  entry: Entry,
  { result, events }: Pick<Applied, 'result' | 'events'>,
  cost: ApplyCost,
): void {
  const check = (resource: string, amount: number, max: number): void => {
    if (amount <= max) return;
    failSafety(
      'I33',
      `${member} used ${amount} ${resource} for index ${entry.index}, limit ${max}`,
    );
  };
  const write = writeOf(entry);
  const allowance = { valueReads: 0, operations: 1 };
  if (write?.type === 'txn') allowTxn(write.request, cost.keyCount, allowance);
  else if (write?.type === 'put' && write.request.ignoreValue) allowance.valueReads++;
  check('value reads', cost.valueReads, allowance.valueReads);
  check('overlay bytes', cost.overlayBytes, overlayBytesMax(events));
  if (write === null || !result.ok) return;
  check('response bytes', result.body?.length ?? 0, allowance.operations * OPERATION_BYTES);
}

function writeOf({ type, data }: Entry): WriteRequest | null {
  if (type !== EntryType.NORMAL || data.length === 0) return null;
  const { field, body } = decodeInternalRaftRequest(data);
  const command = decodeCommand(field, body);
  return command.type === 'write' ? command.write : null;
}

/** Counts both branches. A compare over a range may cover every key. */
function allowTxn(txn: TxnRequest, keyCount: number, allowance: Allowance): void {
  for (const { target, rangeEnd } of txn.compare) {
    if (target === CompareTarget.VALUE) allowance.valueReads += rangeEnd.length > 0 ? keyCount : 1;
  }
  for (const { request } of [...txn.success, ...txn.failure]) {
    allowance.operations++;
    if (request?.$case === 'requestTxn') allowTxn(request.requestTxn, keyCount, allowance);
    if (request?.$case === 'requestPut' && request.requestPut.ignoreValue) allowance.valueReads++;
  }
}

function overlayBytesMax(events: readonly MvccEvent[]): number {
  let bytes = META_ROWS * ROW_BYTES;
  for (const { key, kv } of events) bytes += key.length + kv.length + ROW_BYTES;
  return bytes;
}

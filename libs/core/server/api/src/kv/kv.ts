/**
 * The KV service: Range, Put, DeleteRange, Txn and Compact.
 *
 * A write is decoded only for validation. Its original bytes go into the log, unless it has an
 * inverted range (see `withoutInvertedRanges`). As in etcd, the quota is checked before the request
 * is validated.
 */
import { hasInvertedRange, withoutInvertedRanges } from '@conclave/auth';
import { ExtensionMetadata, Status, announceAllocation } from '@conclave/base';
import type { KeyGlob, PendingRead, RangeResult, ResponseResult } from '@conclave/mvcc';
import {
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestField,
  TxnRequest,
  TxnResponse,
} from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { withCompareProbes, withFailedCompares } from './failed-compares.js';
import { GLOB_READS_ONLY, narrowToGlob } from './key-glob.js';
import {
  checkDelete,
  checkEncodedTxn,
  checkPut,
  checkRange,
  checkTxn,
  isReadOnly,
  isSerializable,
  putCost,
  txnCost,
} from './validation.js';
import type { UnaryCall } from '../call/unary-call.js';

export function range(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = RangeRequest.decode(body);
  if (!request.serializable && api.replica.isLearner) return call.fail('not-for-learner');
  const error = checkRange(request);
  if (error !== null) return call.fail(error);
  const { glob } = call.scope;
  if (typeof glob === 'string') return call.end(Status.INVALID_ARGUMENT, glob);
  call.range = narrowToGlob(request, glob);
  call.metricType = 'Range';
  if (request.serializable) scheduleRange(api, call, call.startMs);
  else api.linearizable(call, scheduleRange);
}

function scheduleRange(api: ApiContext, call: UnaryCall, nowMs: number): void {
  api.scheduleRead(call, readRange, (call.range as RangeRequest).rangeEnd.length > 0, nowMs);
}

function readRange(api: ApiContext, call: UnaryCall, startMs: number): void {
  const request = call.range as RangeRequest;
  const { headers, glob } = call.scope;
  // Checked after the read is confirmed, because permissions may have changed in the meantime.
  const denial = api.access.checkKeys(headers, 'range', request);
  if (denial !== null) return call.fail(denial);
  const span = headers.trace?.child('engine read');
  const done = (result: RangeResult): void => {
    span?.end(result.ok ? '' : result.code);
    const { nowMs } = api.replica;
    const bytes = result.ok ? (result.stream ?? result.body).length : 0;
    api.recordRead(call, 'range', nowMs - startMs, bytes, result.ok);
    if (!result.ok) return call.fail(result.code);
    api.replyWith(call, result, nowMs);
  };
  holdRead(call, api.replica.machine.store.range(request, done, glob as KeyGlob | null, true));
}

/** Cancels the read if the client goes away, so that its result always has a receiver. */
function holdRead(call: UnaryCall, read: PendingRead | null): void {
  if (read !== null && !call.isFinished) call.hold(() => () => read.cancel());
}

export function put(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = PutRequest.decode(body);
  if (api.quotas.isActive && api.quotas.admit(call, { type: 'put', request }) === null) return;
  if (!api.space.admit(call, putCost(request))) return;
  const error = checkPut(request);
  if (error !== null) return call.fail(error);
  api.write(call, RequestField.PUT, body);
}

export function deleteRange(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  if (call.scope.hasGlob) return call.end(Status.INVALID_ARGUMENT, GLOB_READS_ONLY);
  const request = DeleteRangeRequest.decode(body);
  const error = checkDelete(request);
  if (error !== null) return call.fail(error);
  if (!api.writeMemory.admitDeletes(call, { type: 'delete-range', request })) return;
  const write = api.access.isEnforced ? ({ type: 'delete-range', request } as const) : null;
  const isRewritten = write !== null && hasInvertedRange(write);
  const entry = isRewritten
    ? DeleteRangeRequest.encode(withoutInvertedRanges(write).request)
    : body;
  api.write(call, RequestField.DELETE_RANGE, entry);
}

export function txn(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const denial = api.access.checkMethod('keys', call.scope.headers);
  if (denial !== null) {
    // As in etcd, a transaction without operations needs no user.
    const isAllowed = denial !== 'bad-token' && body.length === 0;
    return isAllowed ? serveTxn(api, call, TxnRequest.create()) : call.fail(denial);
  }
  if (call.scope.hasGlob) return call.end(Status.INVALID_ARGUMENT, GLOB_READS_ONLY);
  const excess = checkEncodedTxn(body, api.options.maxTxnOps);
  if (excess !== null) return call.fail(excess);
  announceAllocation(body.length);
  const request = TxnRequest.decode(body);
  if (api.quotas.isActive && api.quotas.admit(call, { type: 'txn', request }) === null) return;
  if (!api.space.admit(call, txnCost(request))) return;
  const error = checkTxn(request, api.options.maxTxnOps);
  if (error !== null) return call.fail(error);
  // A small request can make every member hold copies of large values.
  const copiedBytes = api.replica.machine.store.copiedBytes({ type: 'txn', request });
  if (copiedBytes > api.options.copiedBytesMax) return call.fail('copied-values-too-large');
  if (!api.writeMemory.admitDeletes(call, { type: 'txn', request })) return;
  const proposed = api.access.isEnforced
    ? withoutInvertedRanges({ type: 'txn', request }).request
    : request;
  if (call.scope.headers.metadata.get(ExtensionMetadata.FAILED_COMPARES) === 'true')
    return txnWithFailedCompares(api, call, proposed);
  if (!isReadOnly(request)) {
    const entry = proposed === request ? body : TxnRequest.encode(proposed);
    return api.write(call, RequestField.TXN, entry);
  }
  startReadTxn(api, call, request);
}

function startReadTxn(api: ApiContext, call: UnaryCall, request: TxnRequest): void {
  call.metricType = 'ReadonlyTxn';
  // It was scheduled as a write, because it had not been decoded.
  call.scheduler?.finished(call, 0, api.nowMs);
  const schedule = (): void =>
    api.scheduleRead(call, () => readTxn(api, call, request), true, api.nowMs);
  if (isSerializable(request)) schedule();
  else api.linearizable(call, schedule);
}

/**
 * Uses the log even for a read-only transaction, because the rewritten request has nested
 * transactions.
 */
function txnWithFailedCompares(api: ApiContext, call: UnaryCall, request: TxnRequest): void {
  const body = TxnRequest.encode(withCompareProbes(request));
  api.write(call, RequestField.TXN, body, (result, revision) => {
    const response = withFailedCompares(request, TxnResponse.decode(result), revision);
    call.reply(api.encodeResponse(revision, TxnResponse.encode(response)));
  });
}

function readTxn(api: ApiContext, call: UnaryCall, request: TxnRequest): void {
  const denial = api.access.checkKeys(call.scope.headers, 'txn', request);
  if (denial !== null) call.fail(denial);
  else serveTxn(api, call, request);
}

function serveTxn(api: ApiContext, call: UnaryCall, request: TxnRequest): void {
  const startMs = api.replica.nowMs;
  const span = call.scope.headers.trace?.child('engine read');
  const done = (result: ResponseResult): void => {
    span?.end(result.ok ? '' : result.code);
    const bytes = result.ok ? (result.stream ?? result.body).length : 0;
    api.recordRead(call, 'txn', api.replica.nowMs - startMs, bytes);
    if (!result.ok) return call.fail(result.code);
    api.replyWith(call, result);
  };
  holdRead(call, api.replica.machine.store.readTxn(request, done, true));
}

/** A physical compaction responds once this member has removed the compacted data. */
export function compact(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = CompactionRequest.decode(body);
  const { store } = api.replica.machine;
  // A job that subtracts from the current revision can arrive at a skipped one.
  const revision = store.gaps.atOrBefore(request.revision);
  const entry =
    revision === request.revision ? body : CompactionRequest.encode({ ...request, revision });
  api.write(call, RequestField.COMPACTION, entry, (result, appliedAt) => {
    const reply = (): void => call.reply(api.encodeResponse(appliedAt, result));
    if (request.physical) store.whenCompacted(revision, reply);
    else reply();
  });
}

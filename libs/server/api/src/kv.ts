/**
 * KV: Range, Put, DeleteRange, Txn, Compact.
 *
 * A write's own bytes go into the log unchanged, except for inverted ranges (see
 * `withoutInvertedRanges`); they are decoded once, for the checks. The size part
 * of the quota comes before every other check, as at etcd.
 */
import { hasInvertedRange, withoutInvertedRanges } from '@conclave/auth';
import { ExtensionMetadata, Status } from '@conclave/base';
import type { KeyGlob, RangeResult } from '@conclave/mvcc';
import {
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestField,
  TxnRequest,
  TxnResponse,
} from '@conclave/wire';
import type { ApiContext } from './context.js';
import { askingWhich, tellingWhich } from './failed-compares.js';
import { GLOB_READS_ONLY, globOf, hasGlob, narrowed } from './key-glob.js';
import {
  checkDelete,
  checkPut,
  checkRange,
  checkTxn,
  isReadOnly,
  isSerializable,
  putCost,
  txnCost,
} from './kv-check.js';
import type { UnaryCall } from './unary.js';

export function range(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const asked = RangeRequest.decode(body);
  if (api.replica.isLearner && !asked.serializable) return call.fail('not-for-learner');
  const fault = checkRange(asked);
  if (fault !== null) return call.fail(fault);
  const glob = globOf(call.head.metadata);
  if (typeof glob === 'string') return call.end(Status.INVALID_ARGUMENT, glob);
  const request = narrowed(asked, glob);
  call.measure('Range');
  if (request.serializable) readRange(api, call, request, glob);
  else api.linearizable(call, () => readRange(api, call, request, glob));
}

function readRange(
  api: ApiContext,
  call: UnaryCall,
  request: RangeRequest,
  glob: KeyGlob | null,
): void {
  const refusal = api.access.keyRefusal(call.head, 'range', request);
  if (refusal !== null) return call.fail(refusal);
  const startMs = api.replica.nowMs;
  const span = call.head.trace?.child('engine read');
  const done = (result: RangeResult): void => {
    span?.end(result.ok ? '' : result.code);
    const bytes = result.ok ? (result.long ?? result.body).length : 0;
    api.readDone(call, 'range', api.replica.nowMs - startMs, bytes, result.ok);
    if (call.ended) return;
    if (!result.ok) call.fail(result.code);
    else if (result.long === undefined) call.reply(api.answer(result.revision, result.body));
    else call.replyLong(result.long.behind(api.answer(result.revision, result.body)));
  };
  api.replica.machine.store.range(request, done, glob, true);
}

export function put(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = PutRequest.decode(body);
  if (!api.hasRoomFor(call, putCost(request))) return;
  const fault = checkPut(request);
  if (fault !== null) return call.fail(fault);
  api.write(call, RequestField.PUT, body);
}

export function deleteRange(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  if (hasGlob(call.head.metadata)) return call.end(Status.INVALID_ARGUMENT, GLOB_READS_ONLY);
  const request = DeleteRangeRequest.decode(body);
  const fault = checkDelete(request);
  if (fault !== null) return call.fail(fault);
  const write = { type: 'delete-range', request } as const;
  const isRewritten = api.access.isOn && hasInvertedRange(write);
  const entry = isRewritten
    ? DeleteRangeRequest.encode(withoutInvertedRanges(write).request)
    : body;
  api.write(call, RequestField.DELETE_RANGE, entry);
}

export function txn(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const refusal = api.access.methodRefusal('keys', call.head);
  if (refusal !== null) {
    // As in etcd, a transaction without operations needs no user.
    const isAllowed = refusal !== 'bad-token' && body.length === 0;
    return isAllowed ? serveTxn(api, call, TxnRequest.create()) : call.fail(refusal);
  }
  if (hasGlob(call.head.metadata)) return call.end(Status.INVALID_ARGUMENT, GLOB_READS_ONLY);
  const request = TxnRequest.decode(body);
  if (!api.hasRoomFor(call, txnCost(request))) return;
  const fault = checkTxn(request, api.options.maxTxnOps);
  if (fault !== null) return call.fail(fault);
  const write = { type: 'txn', request } as const;
  const proposed = api.access.isOn ? withoutInvertedRanges(write).request : request;
  if (call.head.metadata.get(ExtensionMetadata.FAILED_COMPARES) === 'true')
    return txnTelling(api, call, proposed);
  if (!isReadOnly(request)) {
    const entry = proposed === request ? body : TxnRequest.encode(proposed);
    return api.write(call, RequestField.TXN, entry);
  }
  call.measure('ReadonlyTxn');
  if (isSerializable(request)) readTxn(api, call, request);
  else api.linearizable(call, () => readTxn(api, call, request));
}

/** Goes through the log also if it only reads, for there nested transactions are known. */
function txnTelling(api: ApiContext, call: UnaryCall, request: TxnRequest): void {
  const body = TxnRequest.encode(askingWhich(request));
  api.write(call, RequestField.TXN, body, (answer, revision) => {
    const response = tellingWhich(request, TxnResponse.decode(answer), revision);
    call.reply(api.answer(revision, TxnResponse.encode(response)));
  });
}

function readTxn(api: ApiContext, call: UnaryCall, request: TxnRequest): void {
  const refusal = api.access.keyRefusal(call.head, 'txn', request);
  if (refusal !== null) call.fail(refusal);
  else serveTxn(api, call, request);
}

function serveTxn(api: ApiContext, call: UnaryCall, request: TxnRequest): void {
  const startMs = api.replica.nowMs;
  const span = call.head.trace?.child('engine read');
  api.replica.machine.store.readTxn(request, (result) => {
    span?.end(result.ok ? '' : result.code);
    const bytes = result.ok ? (result.body?.length ?? 0) : 0;
    api.readDone(call, 'txn', api.replica.nowMs - startMs, bytes);
    if (call.ended) return;
    if (!result.ok) call.fail(result.code);
    else call.reply(api.answer(result.revision, result.body));
  });
}

/** The answer of a physical compaction waits for this member's own purge. */
export function compact(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = CompactionRequest.decode(body);
  api.write(call, RequestField.COMPACTION, body, (answer) => {
    if (!request.physical) return api.reply(call, answer);
    const { store } = api.replica.machine;
    store.whenCompacted(request.revision, () => api.reply(call, answer));
  });
}

/** Validates and applies one write request. A rejected request changes nothing. */
import type { DeleteRangeRequest, PutRequest, TxnRequest } from '@conclave/wire';
import { keyRangeOf } from '../ranges/key-range.js';
import { deleteBody, putBody } from '../encoding/response.js';
import type { StoreState } from '../state.js';
import {
  type LeaseExists,
  checkPath,
  needsMissingKey,
  needsMissingLease,
  choosePath,
} from './txn-path.js';
import type { WriteRequest, CheckedWriteResult } from '../types.js';
import { checkPutLimits, checkTxnLimits } from '../usage/size-limits.js';
import { WriteTxn } from './write-txn.js';

export function applyWrite(
  state: StoreState,
  request: WriteRequest,
  leaseExists: LeaseExists,
): CheckedWriteResult {
  const { counts, records } = state;
  const before = counts.ops;
  const result = dispatch(state, request, leaseExists);
  if (counts.ops > before + 1) counts.txns++;
  records.unpin();
  return result;
}

function dispatch(
  state: StoreState,
  request: WriteRequest,
  leaseExists: LeaseExists,
): CheckedWriteResult {
  switch (request.type) {
    case 'put':
      return put(state, request.request, leaseExists);
    case 'delete-range':
      return deleteRange(state, request.request);
    case 'txn':
      return runTxn(state, request.request, leaseExists);
    case 'delete-keys': {
      const txn = new WriteTxn(state);
      txn.deleteKeys(request.keys);
      return commit(state, txn, deleteBody(0, 0, []));
    }
  }
}

function put(state: StoreState, request: PutRequest, leaseExists: LeaseExists): CheckedWriteResult {
  const code = needsMissingLease(request, leaseExists) ?? needsMissingKey(state, request);
  if (code !== null) return { ok: false, code };
  const violation = checkPutLimits(state, request);
  if (violation !== null) return { ok: false, code: 'quota-exceeded', violation };
  const txn = new WriteTxn(state);
  return commit(state, txn, putBody(0, txn.put(request)));
}

function deleteRange(state: StoreState, request: DeleteRangeRequest): CheckedWriteResult {
  const txn = new WriteTxn(state);
  const range = keyRangeOf(request.key, request.rangeEnd);
  const deleted = txn.deleteRange(range, request.rangeEnd.length === 0, request.prevKv);
  return commit(state, txn, deleteBody(0, deleted.count, deleted.previous));
}

function runTxn(
  state: StoreState,
  request: TxnRequest,
  leaseExists: LeaseExists,
): CheckedWriteResult {
  const path = choosePath(state.index, request, state.revision, (main, sub) =>
    state.records.now(main, sub),
  );
  const code = checkPath(state, path, leaseExists);
  if (code !== null) return { ok: false, code };
  const violation = checkTxnLimits(state, path);
  if (violation !== null) return { ok: false, code: 'quota-exceeded', violation };
  const txn = new WriteTxn(state);
  return commit(state, txn, txn.run(path, false));
}

function commit(state: StoreState, txn: WriteTxn, body: Uint8Array): CheckedWriteResult {
  const revision = txn.revision;
  state.revision = revision;
  return { ok: true, revision, body, events: txn.events, leaseMoves: txn.leaseMoves };
}

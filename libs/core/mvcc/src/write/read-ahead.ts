/** Estimates, before a write runs, which current values it reads. */
import { toByteString } from '@conclave/base';
import { CompareTarget, type RequestOp, type TxnRequest } from '@conclave/wire';
import type { StoreState } from '../state.js';
import type { Version, WriteRequest } from '../types.js';

/** A write that needs more gains little from sharing an engine read with others. */
const RECORDS_MAX = 16;
const BYTES_MAX = 64 * 1024;

/** See `MvccStore.readAhead`. */
export function readAhead(state: StoreState, write: WriteRequest): boolean {
  const keys = copiedKeys(write);
  for (const { key, rangeEnd, target } of write.type === 'txn' ? write.request.compare : []) {
    if (target === CompareTarget.VALUE && rangeEnd.length === 0) keys.push(key);
  }
  if (keys.length > RECORDS_MAX) return false;
  const versions = currentVersions(state, keys);
  if (totalSize(versions) > BYTES_MAX) return false;
  // Entries before the write may replace these versions and compact them.
  const read = { floor: state.compactRevision, restart: () => undefined };
  state.reads.add(read);
  state.records.fetch(versions, () => state.reads.remove(read));
  return true;
}

/** See `MvccStore.copiedBytes`. */
export function copiedBytes(state: StoreState, write: WriteRequest): number {
  return totalSize(currentVersions(state, copiedKeys(write)));
}

/** Returns the keys of the puts with `ignore_value`, in all branches. */
function copiedKeys(write: WriteRequest): Uint8Array[] {
  if (write.type === 'put') return write.request.ignoreValue ? [write.request.key] : [];
  return write.type === 'txn' ? addCopiedKeys(write.request, []) : [];
}

function addCopiedKeys(txn: TxnRequest, keys: Uint8Array[]): Uint8Array[] {
  const add = ({ request }: RequestOp): void => {
    if (request?.$case === 'requestTxn') addCopiedKeys(request.requestTxn, keys);
    if (request?.$case === 'requestPut' && request.requestPut.ignoreValue) {
      keys.push(request.requestPut.key);
    }
  };
  txn.success.forEach(add);
  txn.failure.forEach(add);
  return keys;
}

function currentVersions(state: StoreState, keys: readonly Uint8Array[]): Version[] {
  const versions: Version[] = [];
  for (const key of keys) {
    const history = state.index.get(toByteString(key));
    const at = history?.aliveAt(state.revision) ?? -1;
    if (history !== undefined && at >= 0) versions.push(history.version(at));
  }
  return versions;
}

function totalSize(versions: readonly Version[]): number {
  return versions.reduce((bytes, { size }) => bytes + size, 0);
}

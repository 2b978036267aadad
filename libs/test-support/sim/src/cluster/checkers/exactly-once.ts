/**
 * Checks that each operation takes effect at most once, and exactly once if it was acknowledged
 * (I24). It uses only values, not the revisions in responses.
 *
 * Every value is written by a single operation, so a value that was committed twice was applied
 * twice. A key that is written only once must have version 1.
 */
import { toByteString } from '@conclave/base';
import { PutRequest, TxnRequest, TxnResponse } from '@conclave/wire';
import type { Commit, Finding, Operation } from './history.js';

export function checkExactlyOnce(
  operations: readonly Operation[],
  commits: readonly Commit[],
  isPutOnce: (key: string) => boolean,
): Finding[] {
  const findings: Finding[] = [];
  const committed = new Map<string, number>();
  for (const { revision, events, isInternal } of commits) {
    if (isInternal) continue;
    const inThis = new Set<string>();
    for (const { type, key, kv } of events) {
      if (type !== 'put') continue;
      const value = toByteString(kv.value);
      if (isPutOnce(key) && kv.version !== 1) {
        findings.push({ rule: 'I24', text: `${key} was put once and has version ${kv.version}` });
      }
      const before = committed.get(value);
      if (before !== undefined && !inThis.has(value)) {
        const text = `${value} was committed at revision ${before} and at ${revision}`;
        findings.push({ rule: 'I24', text });
      }
      inThis.add(value);
      committed.set(value, revision);
    }
  }
  for (const op of operations) {
    if (op.outcome.type === 'unknown') continue;
    for (const value of valuesOf(op)) {
      const has = committed.has(value);
      const isDone = op.outcome.type === 'ok';
      if (has === isDone) continue;
      const what = isDone ? 'was acknowledged but never applied' : 'was rejected but applied';
      findings.push({ rule: 'I24', text: `${value} of operation ${op.id} ${what}` });
    }
  }
  return findings.slice(0, 20);
}

/**
 * Returns the values that the operation committed, assuming that it ran as its response reports.
 */
function valuesOf(op: Operation): string[] {
  if (op.method === '/etcdserverpb.KV/Put') {
    return [toByteString(PutRequest.decode(op.request).value)];
  }
  if (op.method !== '/etcdserverpb.KV/Txn') return [];
  const { success, failure } = TxnRequest.decode(op.request);
  const response = op.outcome.type === 'ok' ? TxnResponse.decode(op.outcome.response) : null;
  const branches =
    response === null ? [...success, ...failure] : response.succeeded ? success : failure;
  const values: string[] = [];
  for (const { request } of branches) {
    if (request?.$case === 'requestPut') values.push(toByteString(request.requestPut.value));
  }
  return values;
}

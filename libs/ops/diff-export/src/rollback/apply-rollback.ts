/**
 * Writes the steps of a rollback, one transaction at a time. Each key has its own comparison, so a
 * conflict skips only that key, and the store may repeat a request after a failover.
 */
import { encodeUtf8 } from '@conclave/base';
import {
  DeleteRangeRequest,
  EtcdError,
  PutRequest,
  type RequestOp,
  TxnRequest,
  type TxnResponse,
} from '@conclave/wire';
import { unchangedSince } from '../import-batch.js';
import { beginsWith } from '../import-file.js';
import { OP_BYTES, TxnBatch } from '../txn-batch.js';
import {
  type RollbackStep,
  type RollbackStore,
  cachedLeaseLookup,
  hasSameContent,
} from './rollback-plan.js';

export interface StepResult {
  readonly key: Uint8Array;
  readonly outcome: 'restored' | 'deleted' | 'conflict' | 'lease-expired';
}

/**
 * Kubernetes uses the revision as an object's resource version, and its clients resume a watch after
 * the last version that they received. If objects shared a revision, a client could miss some.
 */
const KUBERNETES_PREFIX = encodeUtf8('/registry/');

/**
 * Yields the results of each transaction. If the caller stops iterating, the remaining steps are not
 * written. `txnOps` is the cluster's limit on operations per transaction.
 */
export async function* applyRollback(
  store: RollbackStore,
  steps: AsyncIterable<RollbackStep> | Iterable<RollbackStep>,
  txnOps: number,
): AsyncGenerator<readonly StepResult[], void> {
  let batch = new TxnBatch(txnOps, sizeOf);
  for await (const step of steps) {
    const needsOwnRevision = batch.entries.length > 0 && beginsWith(step.key, KUBERNETES_PREFIX);
    if (!needsOwnRevision && batch.add(step)) continue;
    yield await write(store, batch.entries);
    batch = new TxnBatch(txnOps, sizeOf);
    batch.add(step);
  }
  if (batch.entries.length > 0) yield await write(store, batch.entries);
}

async function write(store: RollbackStore, steps: readonly RollbackStep[]): Promise<StepResult[]> {
  const request = TxnRequest.create({ success: steps.map(toOperation) });
  const puts = steps.flatMap(({ key, target }) => (target ? [{ key, value: target.value }] : []));
  let response: TxnResponse;
  try {
    response = await store.commit(request, puts);
  } catch (error) {
    if (!(error instanceof Error) || error.message !== EtcdError.LEASE_NOT_FOUND) throw error;
    return writeWithoutExpired(store, steps, error);
  }
  const results: StepResult[] = [];
  for (const [at, { key, target }] of steps.entries()) {
    const nested = response.responses[at]?.response;
    const succeeded = nested?.$case === 'responseTxn' && nested.responseTxn.succeeded;
    // The comparison also fails if an earlier attempt succeeded and its response was lost.
    const isDone = succeeded || hasSameContent(await store.getKey(key), target);
    results.push({ key, outcome: !isDone ? 'conflict' : target === null ? 'deleted' : 'restored' });
  }
  return results;
}

/** A lease that expired after the preview fails the whole transaction. */
async function writeWithoutExpired(
  store: RollbackStore,
  steps: readonly RollbackStep[],
  failure: Error,
): Promise<StepResult[]> {
  const leaseExists = cachedLeaseLookup(store);
  const expired: StepResult[] = [];
  const remaining: RollbackStep[] = [];
  for (const step of steps) {
    if (await leaseExists(step.target?.lease ?? 0n)) remaining.push(step);
    else expired.push({ key: step.key, outcome: 'lease-expired' });
  }
  if (expired.length === 0) throw failure;
  return remaining.length === 0 ? expired : [...expired, ...(await write(store, remaining))];
}

function sizeOf({ key, target }: RollbackStep): number {
  return 2 * key.length + (target?.value.length ?? 0) + OP_BYTES;
}

function toOperation({ key, modRevision, target }: RollbackStep): RequestOp {
  const request: RequestOp['request'] =
    target === null
      ? { $case: 'requestDeleteRange', requestDeleteRange: DeleteRangeRequest.create({ key }) }
      : {
          $case: 'requestPut',
          requestPut: PutRequest.create({ key, value: target.value, lease: target.lease }),
        };
  const compare = [unchangedSince(key, modRevision)];
  const requestTxn = TxnRequest.create({ compare, success: [{ request }] });
  return { request: { $case: 'requestTxn', requestTxn } };
}

/**
 * Writes the steps of a rollback, one transaction at a time. Each key has its own comparison, so a
 * conflict skips only that key, and the store may repeat a request after a failover.
 */
import { encodeUtf8, escapeBytes, hexId } from '@conclave/base';
import {
  DeleteRangeRequest,
  EtcdError,
  PutRequest,
  QuotaError,
  type RequestOp,
  TxnRequest,
  type TxnResponse,
} from '@conclave/wire';
import { beginsWith } from './import-file.js';
import { unchangedSince } from './importer.js';
import {
  type RollbackStep,
  type RollbackStore,
  cachedLeaseLookup,
  hasSameContent,
} from './rollback.js';
import { OP_BYTES, TxnBatch } from './txn-batch.js';

const RATE_LIMIT_PAUSE_MS = 200;
/** Ten minutes. At one write per second, the previous transaction uses up two. */
const RATE_LIMIT_TRIES = 3_000;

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
 *
 * `steps` is iterated twice. The steps that free space come first, so the prefix stays within any quota
 * that the result fits.
 */
export async function* applyRollback(
  store: RollbackStore,
  steps: Iterable<RollbackStep>,
  txnOps: number,
): AsyncGenerator<readonly StepResult[], void> {
  let batch = new TxnBatch(txnOps, sizeOf);
  for (const step of growingLast(steps)) {
    const needsOwnRevision = batch.entries.length > 0 && beginsWith(step.key, KUBERNETES_PREFIX);
    if (!needsOwnRevision && batch.add(step)) continue;
    yield await write(store, batch.entries);
    batch = new TxnBatch(txnOps, sizeOf);
    batch.add(step);
  }
  if (batch.entries.length > 0) yield await write(store, batch.entries);
}

function* growingLast(steps: Iterable<RollbackStep>): Generator<RollbackStep, void> {
  for (const step of steps) if (!step.grows) yield step;
  for (const step of steps) if (step.grows) yield step;
}

/** Waits while the write rate limit of a quota rejects the transaction. */
async function commit(store: RollbackStore, steps: readonly RollbackStep[]): Promise<TxnResponse> {
  const request = TxnRequest.create({ success: steps.map(toOperation) });
  const puts = steps.flatMap(({ key, target }) => (target ? [{ key, value: target.value }] : []));
  for (let tries = 1; ; tries++) {
    try {
      return await store.commit(request, puts);
    } catch (error) {
      if (!isError(error, QuotaError.RATE_LIMITED) || tries === RATE_LIMIT_TRIES) throw error;
      await store.pause(RATE_LIMIT_PAUSE_MS);
    }
  }
}

function isError(error: unknown, message: string): error is Error {
  return error instanceof Error && error.message.startsWith(message);
}

/**
 * The cluster does not report which operation it denied. It also checks an operation whose comparison
 * fails, so each one can be tested without writing.
 */
async function explainDenial(
  store: RollbackStore,
  steps: readonly RollbackStep[],
  denial: Error,
): Promise<Error> {
  const isDenied = (step: RollbackStep): Promise<boolean> =>
    commit(store, [{ ...step, modRevision: Number.MAX_SAFE_INTEGER }]).then(
      () => false,
      (error: unknown) => isError(error, EtcdError.PERMISSION_DENIED),
    );
  for (const step of steps) {
    if (!(await isDenied(step))) continue;
    const key = escapeBytes(step.key);
    const reason = (await isDenied({ ...step, target: null }))
      ? `key ${key} requires read and write permission`
      : `attaching key ${key} to lease ${hexId(step.target?.lease ?? 0n)} requires write permission for all keys of that lease`;
    return new Error(`${denial.message}: ${reason}`, { cause: denial });
  }
  return denial;
}

async function write(store: RollbackStore, steps: readonly RollbackStep[]): Promise<StepResult[]> {
  let response: TxnResponse;
  try {
    response = await commit(store, steps);
  } catch (error) {
    if (isError(error, EtcdError.PERMISSION_DENIED)) throw await explainDenial(store, steps, error);
    if (!isError(error, EtcdError.LEASE_NOT_FOUND)) throw error;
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

/**
 * Writes the steps of a rollback. Each key has its own comparison, so a conflict skips only that key, and
 * the store may repeat a request after a failover.
 */
import { encodeUtf8, escapeBytes, hexId } from '@conclave/base';
import {
  DeleteRangeRequest,
  EtcdError,
  PutRequest,
  type RequestOp,
  TxnRequest,
  type TxnResponse,
  txnOp,
} from '@conclave/wire';
import { beginsWith } from './import-file.js';
import { unchangedSince } from './importer.js';
import { commitWithinRate, isError } from './rate-limit.js';
import {
  type RollbackStep,
  type RollbackStore,
  cachedLeaseLookup,
  hasSameContent,
} from './rollback.js';
import { OP_BYTES, TxnBatch } from './txn-batch.js';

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
 * Yields the results of each transaction, in order. `txnOps` is the cluster's limit on operations per
 * transaction, and `concurrency` limits the transactions in flight. If the caller stops iterating or a
 * transaction fails, no further one starts. The results of those in flight are yielded before the error.
 *
 * `steps` is iterated twice. The steps that free space are written first, so the prefix stays within any
 * quota that the result fits.
 */
export async function* applyRollback(
  store: RollbackStore,
  steps: Iterable<RollbackStep>,
  txnOps: number,
  concurrency = 1,
): AsyncGenerator<readonly StepResult[], void> {
  /** Oldest first. */
  const inFlight: Promise<StepResult[]>[] = [];
  try {
    let mayFreeSpace = true;
    let hasFailed = false;
    for (const batch of batchesOf(growingLast(steps), txnOps)) {
      // The cluster can reorder transactions, so one that needs space waits for those that free it.
      const limit = mayFreeSpace && batch.at(-1)?.grows === true ? 0 : concurrency - 1;
      mayFreeSpace = batch[0]?.grows === false;
      while (inFlight.length > limit) yield await (inFlight.shift() as Promise<StepResult[]>);
      if (hasFailed) break;
      const written = write(store, batch, inFlight.at(-1));
      // The error is thrown later, in order.
      written.catch(() => (hasFailed = true));
      inFlight.push(written);
    }
    while (inFlight.length > 0) yield await (inFlight.shift() as Promise<StepResult[]>);
  } catch (error) {
    for (const result of await Promise.allSettled(inFlight)) {
      if (result.status === 'fulfilled') yield result.value;
    }
    throw error;
  }
}

function* growingLast(steps: Iterable<RollbackStep>): Generator<RollbackStep, void> {
  for (const step of steps) if (!step.grows) yield step;
  for (const step of steps) if (step.grows) yield step;
}

function* batchesOf(
  steps: Iterable<RollbackStep>,
  txnOps: number,
): Generator<readonly RollbackStep[], void> {
  let batch = new TxnBatch(txnOps, sizeOf);
  for (const step of steps) {
    const needsOwnRevision = batch.entries.length > 0 && beginsWith(step.key, KUBERNETES_PREFIX);
    if (!needsOwnRevision && batch.add(step)) continue;
    yield batch.entries;
    batch = new TxnBatch(txnOps, sizeOf);
    batch.add(step);
  }
  if (batch.entries.length > 0) yield batch.entries;
}

function commit(
  store: RollbackStore,
  steps: readonly RollbackStep[],
  requestOf: (steps: readonly RollbackStep[]) => TxnRequest,
  previous?: Promise<unknown>,
): Promise<TxnResponse> {
  const request = requestOf(steps);
  const puts = steps.flatMap(({ key, target }) => (target ? [{ key, value: target.value }] : []));
  return commitWithinRate(store, () => store.commit(request, puts), previous);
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
    commit(store, [{ ...step, modRevision: Number.MAX_SAFE_INTEGER }], allOrNone).then(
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

async function write(
  store: RollbackStore,
  steps: readonly RollbackStep[],
  previous?: Promise<unknown>,
): Promise<StepResult[]> {
  let response: TxnResponse;
  try {
    response = await commit(store, steps, allOrNone, previous);
    if (response.succeeded) return steps.map(resultOf);
    response = await commit(store, steps, eachSeparately, previous);
  } catch (error) {
    if (isError(error, EtcdError.PERMISSION_DENIED)) throw await explainDenial(store, steps, error);
    if (!isError(error, EtcdError.LEASE_NOT_FOUND)) throw error;
    return writeWithoutExpired(store, steps, error);
  }
  const results: StepResult[] = [];
  for (const [at, step] of steps.entries()) {
    const { key, target } = step;
    const nested = response.responses[at]?.response;
    const succeeded = nested?.$case === 'responseTxn' && nested.responseTxn.succeeded;
    // The comparison also fails if an earlier attempt succeeded and its response was lost.
    const isDone = succeeded || hasSameContent(await store.getKey(key), target);
    results.push(isDone ? resultOf(step) : { key, outcome: 'conflict' });
  }
  return results;
}

function resultOf({ key, target }: RollbackStep): StepResult {
  return { key, outcome: target === null ? 'deleted' : 'restored' };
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

/** Conflicts are rare, and nested transactions cost the cluster about twice as much. */
function allOrNone(steps: readonly RollbackStep[]): TxnRequest {
  return TxnRequest.create({
    compare: steps.map(({ key, modRevision }) => unchangedSince(key, modRevision)),
    success: steps.map(toOperation),
  });
}

function eachSeparately(steps: readonly RollbackStep[]): TxnRequest {
  return TxnRequest.create({ success: steps.map((step) => txnOp(allOrNone([step]))) });
}

function toOperation({ key, target }: RollbackStep): RequestOp {
  const request: RequestOp['request'] =
    target === null
      ? { $case: 'requestDeleteRange', requestDeleteRange: DeleteRangeRequest.create({ key }) }
      : {
          $case: 'requestPut',
          requestPut: PutRequest.create({ key, value: target.value, lease: target.lease }),
        };
  return { request };
}

/**
 * Determines the writes that return a range of keys to an earlier state.
 *
 * Keys are compared by value and lease. Revisions are not comparable if the earlier state comes
 * from another cluster, and they also differ after a rollback, which would then never converge.
 */
import { assertDefined, encodeUtf8, equalBytes } from '@conclave/base';
import {
  DeleteRangeRequest,
  EtcdError,
  type KeyValue,
  type Moment,
  type MomentsRequest,
  PutRequest,
  type RequestOp,
  TxnRequest,
  type TxnResponse,
} from '@conclave/wire';
import { type KeyDifference, changesBetween } from './changes.js';
import { beginsWith } from './import-file.js';
import { type ImportStore, unchangedSince } from './importer.js';
import { OP_BYTES, TxnBatch } from './txn-batch.js';

export interface RollbackStore extends ImportStore {
  leaseExists(id: bigint): Promise<boolean>;
}

export interface RollbackRules {
  /** Do not delete keys that were created after the target. */
  readonly keepNew: boolean;
  /** Restore keys whose lease has expired, without a lease. */
  readonly restoreExpired: boolean;
}

/**
 * - `lease-expired`: the key's lease at the target no longer exists.
 * - `new-with-lease`: the key is newer than the target and is attached to a lease. It is typically a
 *   lock or the registration of a running process.
 * - `new`: the key is newer than the target, and `keepNew` is set.
 * - `conflict`: another client changed the key after the preview.
 */
export type SkipReason = 'lease-expired' | 'new-with-lease' | 'new' | 'conflict';

export const SKIP_REASON_TEXTS: Readonly<Record<SkipReason, string>> = {
  'lease-expired': 'its lease has expired or was revoked',
  'new-with-lease': 'it was created later and is attached to a lease',
  new: 'it was created later',
  conflict: 'it changed after the preview',
};

/** `before` is the current state of the key, and `after` is its state after the rollback. */
export interface PlannedChange extends KeyDifference {
  readonly key: Uint8Array;
  /** Null if the rollback makes this change. */
  readonly skipReason: SkipReason | null;
}

/** One conditional write. */
export interface RollbackStep {
  readonly key: Uint8Array;
  /** The key's modification revision in the preview, or 0 if it did not exist. */
  readonly modRevision: number;
  /** Null deletes the key. */
  readonly target: KeyContent | null;
}

type KeyContent = Pick<KeyValue, 'value' | 'lease'>;

const CACHED_LEASES_MAX = 10_000;

/** Both states must be sorted by key and include values. Neither is held in memory. */
export async function* planRollback(
  store: Pick<RollbackStore, 'leaseExists'>,
  states: { readonly current: AsyncIterable<KeyValue>; readonly target: AsyncIterable<KeyValue> },
  { keepNew, restoreExpired }: RollbackRules,
): AsyncGenerator<PlannedChange, void> {
  const leaseExists = cachedLeaseLookup(store);
  for await (const change of changesBetween(states.current, states.target, hasSameContent)) {
    const { before, after } = change;
    const { key, lease } = assertDefined(after ?? before, 'a change has a key');
    if (after === null) {
      const skipReason = keepNew ? 'new' : lease === 0n ? null : 'new-with-lease';
      yield { key, before, after, skipReason };
    } else if (await leaseExists(lease)) {
      yield { key, before, after, skipReason: null };
    } else {
      const detached = { ...after, lease: 0n };
      if (hasSameContent(before, detached)) continue;
      if (restoreExpired) yield { key, before, after: detached, skipReason: null };
      else yield { key, before, after, skipReason: 'lease-expired' };
    }
  }
}

export function stepOf({ key, before, after }: PlannedChange): RollbackStep {
  return { key, modRevision: before?.modRevision ?? 0, target: after };
}

/** Null means that the key does not exist. */
export function hasSameContent(a: KeyContent | null, b: KeyContent | null): boolean {
  if (a === null || b === null) return a === b;
  return a.lease === b.lease && equalBytes(a.value, b.value);
}

/** The returned function reports true for 0, which means no lease. */
export function cachedLeaseLookup(
  store: Pick<RollbackStore, 'leaseExists'>,
): (id: bigint) => Promise<boolean> {
  const cache = new Map<bigint, boolean>();
  return async (id) => {
    if (id === 0n) return true;
    const exists = cache.get(id) ?? (await store.leaseExists(id));
    if (cache.size >= CACHED_LEASES_MAX) cache.clear();
    cache.set(id, exists);
    return exists;
  };
}

// Writes the steps of a rollback, one transaction at a time. Each key has its own comparison, so a
// conflict skips only that key, and the store may repeat a request after a failover.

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

// Finds the revision that was current at a given time, from the members' audit logs.

const SAMPLES = 1_000;
/** Each request narrows the search by a factor of `SAMPLES`, so three are usually enough. */
const REQUESTS_MAX = 10;
/** The revision of a store that has never been written to. */
const EMPTY_REVISION = 1;

/**
 * Returns null if the audit logs do not cover the time. They record whole seconds, so the result is
 * the last revision before the second that contains `timeMs`.
 */
export async function revisionAtTime(
  fetchMoments: (request: MomentsRequest) => Promise<readonly Moment[]>,
  timeMs: number,
): Promise<number | null> {
  const secondMs = timeMs - (timeMs % 1_000);
  let [minRevision, maxRevision] = [0, 0];
  for (let requests = 0; requests < REQUESTS_MAX; requests++) {
    const moments = await fetchMoments({ minRevision, maxRevision, limit: SAMPLES });
    const last = moments.findLastIndex((moment) => moment.timeMs < secondMs);
    const [before, after] = [moments[last]?.revision, moments[last + 1]?.revision];
    if (before === undefined) return after === EMPTY_REVISION + 1 ? EMPTY_REVISION : null;
    if (after === before + 1 || (after === undefined && maxRevision === 0)) return before;
    // No member has recorded the revisions in between.
    if (before === minRevision && after === maxRevision) return null;
    // `after` is missing if an earlier sample had its time from a member that applied it late.
    [minRevision, maxRevision] = [before, after ?? 0];
  }
  return null;
}

/**
 * Determines the writes that return a range of keys to an earlier state.
 *
 * Keys are compared by value and lease. Revisions are not comparable if the earlier state comes
 * from another cluster, and they also differ after a rollback, which would then never converge.
 */
import { assertDefined, equalBytes } from '@conclave/base';
import type { KeyValue, Moment, MomentsRequest } from '@conclave/wire';
import { type KeyDifference, changesBetween } from './changes.js';
import type { ImportStore } from './importer.js';

export interface RollbackStore extends ImportStore {
  leaseExists(id: bigint): Promise<boolean>;
}

export interface RollbackRules {
  /** Do not delete keys that were created after the target. */
  readonly keepNew: boolean;
  /** Restore keys whose lease has expired, without a lease. */
  readonly restoreExpired: boolean;
  /** The leases whose keys are rolled back like any other, even if they were attached after the target. */
  readonly deleteLeased?: readonly bigint[] | 'all';
}

/**
 * - `lease-expired`: the key's lease at the target no longer exists.
 * - `new-with-lease`: the key was attached to its lease after the target. It is typically a
 *   lock or the registration of a running process.
 * - `new`: the key is newer than the target, and `keepNew` is set.
 * - `conflict`: another client changed the key after the preview.
 */
export type SkipReason = 'lease-expired' | 'new-with-lease' | 'new' | 'conflict';

export const SKIP_REASON_TEXTS: Readonly<Record<SkipReason, string>> = {
  'lease-expired': 'its lease has expired or was revoked',
  'new-with-lease': 'it was attached to a lease later',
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
  /** Whether the step adds a key or enlarges a value. */
  readonly grows: boolean;
  /** Whether the target's lease differs from the key's lease in the preview. */
  readonly changesLease: boolean;
}

type KeyContent = Pick<KeyValue, 'value' | 'lease'>;

const CACHED_LEASES_MAX = 10_000;

/** Both states must be sorted by key and include values. Neither is held in memory. */
export async function* planRollback(
  store: Pick<RollbackStore, 'leaseExists'>,
  states: { readonly current: AsyncIterable<KeyValue>; readonly target: AsyncIterable<KeyValue> },
  { keepNew, restoreExpired, deleteLeased = [] }: RollbackRules,
): AsyncGenerator<PlannedChange, void> {
  const leaseExists = cachedLeaseLookup(store);
  for await (const change of changesBetween(states.current, states.target, hasSameContent)) {
    const { before, after } = change;
    const { key, lease } = assertDefined(after ?? before, 'a change has a key');
    const owner = before?.lease ?? 0n;
    const hasNewOwner = owner !== 0n && owner !== after?.lease;
    if (after === null && keepNew) {
      yield { key, before, after, skipReason: 'new' };
    } else if (hasNewOwner && deleteLeased !== 'all' && !deleteLeased.includes(owner)) {
      yield { key, before, after, skipReason: 'new-with-lease' };
    } else if (after === null || (await leaseExists(lease))) {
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
  const grows = (after?.value.length ?? -1) > (before?.value.length ?? -1);
  const changesLease = (after?.lease ?? 0n) !== (before?.lease ?? 0n);
  return { key, modRevision: before?.modRevision ?? 0, target: after, grows, changesLease };
}

/** Returns the lease that an undo of this step must name in `deleteLeased`, or 0n. */
export function leaseToUndo({ changesLease, target }: RollbackStep): bigint {
  return changesLease ? (target?.lease ?? 0n) : 0n;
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

// Finds the revision that was current at a given time, from the members' revision metadata.

const SAMPLES = 1_000;
/** Each request narrows the search by a factor of `SAMPLES`, so three are usually enough. */
const REQUESTS_MAX = 10;
/** The revision of a store that has never been written to. */
const EMPTY_REVISION = 1;

/**
 * Returns null if the revision metadata does not cover the time. It records whole seconds, so the result is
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
    const step = 1 + (moments[last + 1]?.skipped ?? 0);
    if (before === undefined) return after === EMPTY_REVISION + step ? EMPTY_REVISION : null;
    if (after === before + step || (after === undefined && maxRevision === 0)) return before;
    // No member has recorded the revisions in between.
    if (before === minRevision && after === maxRevision) return null;
    // `after` is missing if an earlier sample had its time from a member that applied it late.
    [minRevision, maxRevision] = [before, after ?? 0];
  }
  return null;
}

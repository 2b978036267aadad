/**
 * The target of a live migration: a Conclave cluster, or any etcd-compatible server that has the
 * source's history.
 */
import { CLIENT_MEMORY_FULL } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import {
  type Event,
  EventType,
  type HashKVResponse,
  ImportVersion,
  type KeyValue,
  type WatchResponse,
} from '@conclave/wire';

/**
 * The TTL, in seconds, for a lease that no longer exists on the source. Later revisions delete its
 * keys.
 */
export const ORPHAN_TTL = 60;

export interface MigrationTarget {
  /** The last revision that it has completely. */
  readonly revision: number;
  readonly compactRevision: number;
  /** What the operator must do if the copy does not match the source. */
  readonly recopyAdvice: string;
  /** Writes the following revisions in order. It is idempotent. */
  write(revisions: readonly RevisionChanges[]): Promise<void>;
  compact(revision: number): Promise<void>;
  /** Replaces all leases with these, given as TTLs in seconds by ID. */
  setLeases(leases: ReadonlyMap<bigint, number>): Promise<void>;
  /**
   * Copies the source's users and roles. If the target's API cannot do that, returns instructions
   * for the operator.
   */
  setUsers(): Promise<string | null>;
  /** Returns HashKV at the current revision. */
  hash(): Promise<HashKVResponse>;
  /**
   * Enables client writes. `revision` is the revision at which both clusters were found to be
   * equal.
   */
  open(revision: number): Promise<void>;
  /** Whether another command has completed the migration. Throws if one has aborted it. */
  isOpen(): Promise<boolean>;
  close(): void;
}

/** Whether two hashes of one revision cover the same history. A compaction at 0 or 1 deletes nothing. */
export function areComparable(a: HashKVResponse, b: HashKVResponse): boolean {
  return Math.max(1, a.compactRevision) === Math.max(1, b.compactRevision);
}

/** Replication cannot continue, and the target needs a new initial copy. */
export class StaleTargetError extends Error {}

// Groups watch events into complete revisions. Their changes keep their order, so that they get the
// same sub-revisions on the target.

/** All changes of one revision, ordered by sub-revision. */
export interface RevisionChanges {
  readonly main: number;
  readonly versions: readonly ImportVersion[];
}

/** The source has compacted revisions that were not yet replicated. */
export class SourceCompactedError extends Error {}

/**
 * Yields the revisions of each response, or an empty list for a progress notification. Fragments
 * must already be merged.
 */
export async function* revisionsOf(
  responses: AsyncIterable<WatchResponse>,
): AsyncGenerator<readonly RevisionChanges[]> {
  for await (const response of responses) {
    if (response.canceled) {
      if (response.compactRevision > 0) {
        throw new SourceCompactedError(
          `--from was compacted at revision ${response.compactRevision} before --to caught up`,
        );
      }
      if (response.cancelReason === CLIENT_MEMORY_FULL)
        throw new ClientError('resource-exhausted', CLIENT_MEMORY_FULL);
      return;
    }
    yield byRevision(response.events);
  }
}

function byRevision(events: readonly Event[]): RevisionChanges[] {
  const revisions: { readonly main: number; readonly versions: ImportVersion[] }[] = [];
  for (const { type, kv } of events) {
    if (kv === null) continue;
    const { modRevision: main } = kv;
    let last = revisions.at(-1);
    if (last?.main !== main) revisions.push((last = { main, versions: [] }));
    const version = type === EventType.DELETE ? deleted(kv) : kv;
    last.versions.push({ kv: version, sub: last.versions.length });
  }
  return revisions;
}

function deleted(kv: KeyValue): KeyValue {
  return { ...kv, createRevision: 0, version: 0, lease: 0n };
}

/** Returns the approximate size of a version in a request. */
export function bytesOf({ kv }: ImportVersion): number {
  return kv === null ? 0 : kv.key.length + kv.value.length + 64;
}

/** Returns the IDs of the leases that the keys in `revisions` are attached to. */
export function leasesIn(revisions: readonly RevisionChanges[]): Set<bigint> {
  const ids = new Set<bigint>();
  for (const { versions } of revisions) {
    for (const { kv } of versions) if (kv !== null && kv.lease !== 0n) ids.add(kv.lease);
  }
  return ids;
}

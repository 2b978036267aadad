/**
 * The target of a live migration: a Conclave cluster, or any etcd-compatible server that has the
 * source's history.
 */
import type { HashKVResponse } from '@conclave/wire';
import type { RevisionChanges } from './history.js';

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

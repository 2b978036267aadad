/**
 * Where a migration writes: a Conclave that takes the place of the source, or any server with its
 * history.
 */
import type { HashKVResponse } from '@conclave/wire';
import type { Revision } from './history.js';

/** Seconds of a lease that its source has forgotten: what hangs on it is deleted by what comes next. */
export const ORPHAN_TTL = 60;

export interface Target {
  /** The last revision that it holds whole. */
  readonly revision: number;
  readonly compactRevision: number;
  /** What the operator must do if the copy does not match the source. */
  readonly recopyAdvice: string;
  /** Writes revisions behind it, in order. Done twice is done once. */
  write(revisions: readonly Revision[]): Promise<void>;
  compact(revision: number): Promise<void>;
  /** These leases are there, with their seconds, and no others. */
  setLeases(leases: ReadonlyMap<bigint, number>): Promise<void>;
  /**
   * Users and roles as the source has them. A text tells what the operator has to do where that
   * cannot be done from outside.
   */
  setUsers(): Promise<string | null>;
  /** HashKV of this moment. */
  hash(): Promise<HashKVResponse>;
  /** Clients may write. `revision`: at which both were found equal. */
  open(revision: number): Promise<void>;
  /** Whether another command has completed the migration. Throws if one has aborted it. */
  isOpen(): Promise<boolean>;
  close(): void;
}

/** Whether two hashes of one revision cover the same history. A compaction at 0 or 1 deletes nothing. */
export function areComparable(a: HashKVResponse, b: HashKVResponse): boolean {
  return Math.max(1, a.compactRevision) === Math.max(1, b.compactRevision);
}

/** The target cannot go on from where it is: it has to be filled anew. */
export class StaleTargetError extends Error {}

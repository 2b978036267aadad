/** The state of one lease. */
import type { ByteString, HeapItem } from '@conclave/base';
import type { LeaseView } from './types.js';

export class Lease implements HeapItem {
  readonly id: bigint;
  readonly ttl: number;
  /** When the lease expires. Valid only on the primary. */
  deadlineMs = 0;
  /** The sort key in the expiry queue: a current or earlier deadline, the next retry, or a rank. */
  dueMs = 0;
  slot = -1;
  /** Selects the heap of the expiry queue that `slot` refers to. */
  isOverdue = false;
  /** Replicated. See `LeaseView`. */
  checkpointed = 0;
  /** The next scheduled checkpoint on the primary, or null if none was ever scheduled. */
  nextCheckpoint: HeapItem | null = null;
  /** Replicated. See `LeaseView`. */
  freshIndex = 0;
  /** True on the primary if a checkpoint was proposed since the last reset. */
  proposed = false;
  /** Allocated with the first key, because many leases have none. */
  keys: Set<ByteString> | null = null;

  constructor(id: bigint, ttl: number) {
    this.id = id;
    this.ttl = ttl;
  }

  sortedKeys(): ByteString[] {
    return this.keys === null ? [] : [...this.keys].sort();
  }
}

/** A view of a lease. `keys` is computed on access, from the lease's current keys. */
export class LiveLeaseView implements LeaseView {
  readonly id: bigint;
  readonly ttl: number;
  readonly checkpointed: number;
  readonly freshIndex: number;
  readonly remaining: number;
  readonly #lease: Lease;

  constructor(lease: Lease, remaining: number) {
    this.id = lease.id;
    this.ttl = lease.ttl;
    this.checkpointed = lease.checkpointed;
    this.freshIndex = lease.freshIndex;
    this.remaining = remaining;
    this.#lease = lease;
  }

  get keys(): readonly ByteString[] {
    return this.#lease.sortedKeys();
  }
}

export function compareIds(a: Lease, b: Lease): number {
  return a.id < b.id ? -1 : a.id > b.id ? 1 : 0;
}

export function compareDeadlines(a: Lease, b: Lease): number {
  return a.deadlineMs - b.deadlineMs || compareIds(a, b);
}

/** The state of one lease. */
import { type ByteString, type HeapItem, LargeSet, hasRoom } from '@conclave/base';
import { MAP_ENTRY_BYTES, STRING_BYTES } from '@conclave/memory';
import type { LeaseView } from './types.js';

/** The object, its ID, its deadlines and its entries in the map and the expiry queue. */
const LEASE_BYTES = 178 + MAP_ENTRY_BYTES;
const SET_BYTES = 130;
/** An entry takes 20 bytes, and the table is between half full and full. */
const SET_ENTRY_BYTES = 28;

const NO_KEYS: readonly ByteString[] = Object.freeze([]);

/** Returns the memory of a key's attachment to a lease that has many keys. */
export function attachmentBytes(key: ByteString): number {
  return STRING_BYTES + key.length + SET_ENTRY_BYTES;
}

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
  /** Most leases have at most one key, and a set would double their size. */
  private attached: ByteString | Set<ByteString> | LargeSet<ByteString> | null = null;

  constructor(id: bigint, ttl: number) {
    this.id = id;
    this.ttl = ttl;
  }

  get keyCount(): number {
    const { attached } = this;
    return attached === null ? 0 : typeof attached === 'string' ? 1 : attached.size;
  }

  get keys(): Iterable<ByteString> {
    const { attached } = this;
    return typeof attached === 'string' ? [attached] : (attached ?? NO_KEYS);
  }

  sortedKeys(): ByteString[] {
    return [...this.keys].sort();
  }

  /** Its memory, without the characters of its keys. */
  get fixedBytes(): number {
    const { attached } = this;
    if (attached === null) return LEASE_BYTES;
    if (typeof attached === 'string') return LEASE_BYTES + STRING_BYTES;
    return LEASE_BYTES + SET_BYTES + attached.size * attachmentBytes('');
  }

  /** Returns false if the key was already attached. */
  attach(key: ByteString): boolean {
    if (this.attached instanceof Set && !hasRoom(this.attached))
      this.attached = new LargeSet(this.attached);
    const { attached, keyCount } = this;
    if (attached !== null && typeof attached !== 'string') attached.add(key);
    else this.attached = attached === null || attached === key ? key : new Set([attached, key]);
    return this.keyCount > keyCount;
  }

  /** Returns false if the key was not attached. */
  detach(key: ByteString): boolean {
    const { attached } = this;
    if (attached !== null && typeof attached !== 'string') return attached.delete(key);
    if (attached === key) this.attached = null;
    return attached === key;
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

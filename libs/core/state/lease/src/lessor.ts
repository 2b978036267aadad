import {
  type ByteString,
  DeadlineHeap,
  type HeapItem,
  LargeMap,
  assert,
  assertDefined,
  assertLe,
} from '@conclave/base';
import { LeaseExpiryQueue } from './lease-expiry.js';
import { Lease, LiveLeaseView, compareDeadlines, compareIds } from './lease.js';
import type { Checkpoint, GrantResult, LeaseView, Leases, Renewal } from './types.js';

/**
 * The lessor holds a member's leases. On the primary, it also tracks deadlines (lease-expiry.ts).
 *
 * Replicated state changes only at apply time: the ID, TTL, attached keys and the remaining TTL at
 * the last checkpoint. Deadlines are local to the primary (the Raft leader), use the caller's
 * monotonic clock, and are never persisted. A new primary gives each lease its checkpointed time or
 * its full TTL, plus an extension for the election, so a leader change never expires a lease early.
 *
 * A checkpoint must never outlive an acknowledged renewal. A lease with an applied or proposed
 * checkpoint is therefore renewed only after a reset (a checkpoint of 0) has been applied. A
 * checkpoint is valid only in the term in which it was measured, and only if the leader had applied
 * the lease's `freshIndex`. The primary calls `promote` again once the first entry of its term is
 * applied, because only then has it seen all resets by earlier leaders.
 *
 * `expired` only reports leases. A lease is revoked when the expiry is applied from the log.
 * Callers must renew only after a linearizable read that started after the request. The first entry
 * of the leader's term is applied by then, so an expiry proposed by an earlier leader cannot follow
 * an acknowledged renewal.
 *
 * Invariants:
 * - Leases are in the queue only while this member is primary. `promote` does not visit every lease:
 *   one that is not in the queue yet is adopted before its deadline or its checkpoint is used.
 * - A checkpoint is between 1 and the TTL, or 0 for none.
 * - A key is attached to at most one lease. The store ensures this through `move`.
 */

/** Bounds a scan in which most leases need no checkpoint, as happens after an election. */
const SCANS_PER_CHECKPOINT = 4;
/** The number of leases that a new primary adopts per step, which takes about 2 ms. */
const ADOPTIONS_PER_STEP = 5_000;

/** The memory of a scheduled checkpoint. */
const CHECKPOINT_BYTES = 76;

/** A promotion whose deadlines have not all been assigned yet. */
interface Promotion {
  readonly nowMs: number;
  readonly extendMs: number;
  readonly unvisited: Iterator<Lease>;
}

export interface LessorOptions {
  /**
   * Shorter TTLs, including zero and negative ones, are raised to this: ceil(1.5 * election
   * timeout).
   */
  readonly minTtlSeconds: number;
  /** Longer TTLs are rejected. */
  readonly maxTtlSeconds: number;
}

/** etcd's maximum lease TTL. */
export const MAX_TTL_SECONDS = 9_000_000_000;

const NO_KEYS: readonly ByteString[] = Object.freeze([]);

export class Lessor implements Leases {
  readonly #options: LessorOptions;
  readonly #leases = new LargeMap<bigint, Lease>();
  readonly #expiry = new LeaseExpiryQueue();
  readonly #checkpoints = new DeadlineHeap<HeapItem>();
  /** The checkpoint interval. 0 disables checkpoints. */
  #checkpointMs = 0;
  #heapBytes = 0;
  #primary = false;
  #promotion: Promotion | null = null;
  #enforcedUntilMs = Number.POSITIVE_INFINITY;

  constructor(options: LessorOptions) {
    assert(options.minTtlSeconds >= 1, 'minTtlSeconds is at least 1');
    assertLe(options.minTtlSeconds, options.maxTtlSeconds, 'minTtlSeconds <= maxTtlSeconds');
    assertLe(options.maxTtlSeconds, MAX_TTL_SECONDS, 'deadlines stay safe integers');
    this.#options = options;
  }

  get size(): number {
    return this.#leases.size;
  }

  get heapBytes(): number {
    return this.#heapBytes + CHECKPOINT_BYTES * this.#checkpoints.size;
  }

  get primary(): boolean {
    return this.#primary;
  }

  exists(id: bigint): boolean {
    return this.#leases.has(id);
  }

  /** Sorted by deadline on the primary, and by signed ID elsewhere. O(n log n). */
  ids(): readonly bigint[] {
    const all = [...this.#leases.values()];
    for (const lease of all) this.#adopt(lease);
    return all.sort(this.#primary ? compareDeadlines : compareIds).map((lease) => lease.id);
  }

  walk(): IterableIterator<bigint> {
    return this.#leases.keys();
  }

  view(id: bigint, nowMs: number): LeaseView | null {
    const lease = this.#get(id);
    if (lease === undefined) return null;
    if (!this.#primary) return new LiveLeaseView(lease, lease.ttl);
    const remaining = Math.floor((lease.deadlineMs - nowMs) / 1_000);
    const isInGrace = lease.deadlineMs > this.#enforcedUntilMs;
    return new LiveLeaseView(lease, isInGrace ? Math.max(0, remaining) : remaining);
  }

  attached(id: bigint): Iterable<ByteString> {
    return this.#leases.get(id)?.keys ?? NO_KEYS;
  }

  // ---- at apply time

  /** Checks in etcd's order: ID 0, TTL too large, ID in use. */
  grant(id: bigint, ttl: number, nowMs: number, index = 0): GrantResult {
    if (id === 0n) return { ok: false, code: 'lease-not-found' };
    if (ttl > this.#options.maxTtlSeconds) return { ok: false, code: 'lease-ttl-too-large' };
    if (this.#leases.has(id)) return { ok: false, code: 'lease-exists' };
    const granted = Math.max(ttl, this.#options.minTtlSeconds);
    const lease = new Lease(id, granted);
    lease.freshIndex = index;
    this.#leases.set(id, lease);
    this.#heapBytes += lease.fixedBytes;
    if (this.#primary) {
      this.#expiry.setDeadline(lease, nowMs + granted * 1_000);
      this.#scheduleCheckpoint(lease, nowMs);
    }
    return { ok: true, ttl: granted };
  }

  revoke(id: bigint): readonly ByteString[] | null {
    const lease = this.#leases.get(id);
    if (lease === undefined) return null;
    this.#leases.delete(id);
    this.#expiry.remove(lease);
    if (lease.nextCheckpoint !== null) this.#checkpoints.remove(lease.nextCheckpoint);
    const keys = lease.sortedKeys();
    this.#heapBytes -= keys.reduce((bytes, key) => bytes + key.length, lease.fixedBytes);
    return keys;
  }

  /**
   * `from` may no longer exist, because a revoke removes the lease before its keys are deleted.
   * `to` must exist, which the store checks before it writes.
   */
  move(key: ByteString, from: bigint, to: bigint): void {
    if (from === to) return;
    const source = from === 0n ? undefined : this.#leases.get(from);
    if (source !== undefined) {
      const before = source.fixedBytes;
      assert(source.detach(key), 'the key is attached to the source lease');
      this.#heapBytes += source.fixedBytes - before - key.length;
    }
    if (to !== 0n)
      this.#attachKey(assertDefined(this.#leases.get(to), 'the target lease exists'), key);
  }

  /** `remaining` is clamped to [0, TTL]. */
  checkpoint(id: bigint, remaining: number, measuredIndex: number, index: number): boolean {
    assertLe(measuredIndex, index, 'a checkpoint is measured before it is applied');
    const lease = this.#get(id);
    if (lease === undefined) return false;
    const left = Math.max(0, Math.min(remaining, lease.ttl));
    if (left > 0 && lease.freshIndex > measuredIndex) return false;
    lease.checkpointed = left;
    if (left === 0) {
      // Invalidate all earlier measurements, even those that appear later in the log.
      lease.freshIndex = index;
      lease.proposed = false;
    }
    return true;
  }

  // ---- loading after a restart or a snapshot

  /** Restores a stored lease. Its TTL was validated when it was granted. */
  restore(id: bigint, ttl: number, checkpointed = 0, freshIndex = 0): void {
    assert(id !== 0n && !this.#leases.has(id), 'a restored lease is new');
    assert(!this.#primary, 'a member restores before it leads');
    const lease = new Lease(id, ttl);
    lease.checkpointed = Math.max(0, Math.min(checkpointed, ttl));
    lease.freshIndex = freshIndex;
    this.#leases.set(id, lease);
    this.#heapBytes += lease.fixedBytes;
  }

  /** Restores a key's attachment. Returns false if the lease does not exist. */
  attach(key: ByteString, id: bigint): boolean {
    const lease = this.#leases.get(id);
    if (lease === undefined) return false;
    this.#attachKey(lease, key);
    return true;
  }

  /** Discards all leases and demotes this member, before a load. */
  reset(): void {
    this.demote();
    this.#leases.clear();
    this.#heapBytes = 0;
  }

  // ---- on the primary

  promote(nowMs: number, extendMs: number, checkpointMs = 0): void {
    assertLe(0, extendMs, 'extendMs is not negative');
    assertLe(0, checkpointMs, 'checkpointMs is not negative');
    this.demote();
    this.#primary = true;
    this.#checkpointMs = checkpointMs;
    this.#promotion = { nowMs, extendMs, unvisited: this.#leases.values() };
    this.#continuePromotion();
  }

  restart(nowMs: number): void {
    if (this.#primary) this.promote(nowMs, 0, this.#checkpointMs);
  }

  demote(): void {
    this.#primary = false;
    this.#promotion = null;
    this.#expiry.clear();
    this.#checkpoints.clear();
  }

  enforceDeadlines(untilMs: number): void {
    this.#enforcedUntilMs = untilMs;
  }

  renew(id: bigint, nowMs: number): Renewal {
    if (!this.#primary) return 'not-primary';
    const lease = this.#get(id);
    if (lease === undefined) return 'not-found';
    if (lease.deadlineMs <= Math.min(nowMs, this.#enforcedUntilMs)) return 'expired';
    const isRenewed = !needsReset(lease);
    if (isRenewed) this.#expiry.setDeadline(lease, nowMs + lease.ttl * 1_000);
    // On a slow cluster, a new checkpoint could otherwise follow each reset, until the lease expires.
    this.#scheduleCheckpoint(lease, nowMs);
    return isRenewed ? lease.ttl : 'checkpointed';
  }

  expired(nowMs: number, costMax: number, retryMs: number): readonly bigint[] {
    assertLe(1, retryMs, 'retryMs is positive');
    if (!this.#primary) return [];
    this.#continuePromotion();
    return this.#expiry.expired(nowMs, Math.min(nowMs, this.#enforcedUntilMs), costMax, retryMs);
  }

  hasExpiryBacklog(nowMs: number): boolean {
    if (this.#promotion !== null) return true;
    return this.#expiry.hasBacklog(Math.min(nowMs, this.#enforcedUntilMs));
  }

  /** O(max log n). The scan is bounded, so an empty result does not mean that none are due. */
  dueCheckpoints(nowMs: number, max: number): readonly Checkpoint[] {
    if (!this.#primary) return [];
    const due: Checkpoint[] = [];
    for (let scans = 0; due.length < max && scans < SCANS_PER_CHECKPOINT * max; scans++) {
      const item = this.#checkpoints.peek();
      if (item === undefined || item.dueMs > nowMs) break;
      this.#checkpoints.remove(item);
      const lease = assertDefined(
        this.#leases.get(item.id),
        'a lease with a scheduled checkpoint exists',
      );
      const remaining = Math.ceil((lease.deadlineMs - nowMs) / 1_000);
      // Skip a lease that has expired, or whose extension still leaves it a full TTL.
      if (remaining <= 0) continue;
      this.#scheduleCheckpoint(lease, nowMs);
      if (remaining >= lease.ttl) continue;
      lease.proposed = true;
      due.push({ id: lease.id, remaining });
    }
    return due;
  }

  needsReset(id: bigint): boolean {
    const lease = this.#get(id);
    return lease !== undefined && needsReset(lease);
  }

  #get(id: bigint): Lease | undefined {
    const lease = this.#leases.get(id);
    if (lease !== undefined) this.#adopt(lease);
    return lease;
  }

  #continuePromotion(): void {
    for (let i = 0; i < ADOPTIONS_PER_STEP && this.#promotion !== null; i++) {
      const next = this.#promotion.unvisited.next();
      if (next.done === true) this.#promotion = null;
      else this.#adopt(next.value);
    }
  }

  /** Assigns the deadline that follows from the last promotion, unless the lease already has one. */
  #adopt(lease: Lease): void {
    if (this.#promotion === null || this.#expiry.has(lease)) return;
    const { nowMs, extendMs } = this.#promotion;
    const left = lease.checkpointed === 0 ? lease.ttl : lease.checkpointed;
    lease.deadlineMs = nowMs + left * 1_000 + extendMs;
    lease.proposed = false;
    this.#expiry.setDeadline(lease, lease.deadlineMs);
    this.#scheduleCheckpoint(lease, nowMs);
  }

  /** As in etcd, only a lease that outlives the next interval gets a checkpoint. */
  #scheduleCheckpoint(lease: Lease, nowMs: number): void {
    const isLong = lease.deadlineMs - nowMs > this.#checkpointMs;
    if (this.#checkpointMs > 0 && isLong) {
      lease.nextCheckpoint ??= { id: lease.id, dueMs: 0, slot: -1 };
      this.#checkpoints.schedule(lease.nextCheckpoint, nowMs + this.#checkpointMs);
    } else if (lease.nextCheckpoint !== null) this.#checkpoints.remove(lease.nextCheckpoint);
  }

  #attachKey(lease: Lease, key: ByteString): void {
    const before = lease.fixedBytes;
    if (lease.attach(key)) this.#heapBytes += lease.fixedBytes - before + key.length;
  }
}

function needsReset(lease: Lease): boolean {
  return lease.checkpointed > 0 || lease.proposed;
}

/**
 * Finds the leases that have expired. Only the primary uses it. The leader proposes the expiries,
 * and the state machine revokes the leases when it applies them.
 *
 * If more leases expire than the leader can revoke at once, they are reported in order of deadline
 * plus TTL. A lock with a short TTL therefore overtakes a backlog of longer leases, but a lease that
 * is overdue by its own TTL is never overtaken by one that expires later.
 */
import { DeadlineHeap, assertLe } from '@conclave/base';
import type { Lease } from './lease.js';

/** The number of due leases that one call of `expired` examines, which takes about a millisecond. */
const SCAN_LEASES_MAX = 2_000;
/** Deleting this many keys costs about as much as the log entry of an expiry. */
const KEYS_PER_COST_UNIT = 8;

export class LeaseExpiryQueue {
  /** Ordered by the time at which a lease must next be examined. */
  readonly #waiting = new DeadlineHeap<Lease>();
  /** Leases that have expired and are waiting to be reported. */
  readonly #overdue = new DeadlineHeap<Lease>();

  has(lease: Lease): boolean {
    return lease.slot >= 0;
  }

  /** A later deadline enters the heap lazily, because most leases are renewed again before it. */
  setDeadline(lease: Lease, deadlineMs: number): void {
    if (lease.isOverdue) this.remove(lease);
    lease.deadlineMs = deadlineMs;
    if (lease.slot < 0 || deadlineMs < lease.dueMs) this.#waiting.schedule(lease, deadlineMs);
  }

  remove(lease: Lease): void {
    (lease.isOverdue ? this.#overdue : this.#waiting).remove(lease);
    lease.isOverdue = false;
  }

  clear(): void {
    this.#waiting.clear();
    this.#overdue.clear();
  }

  hasBacklog(untilMs: number): boolean {
    return this.#overdue.size > 0 || (this.#waiting.peek()?.dueMs ?? Infinity) <= untilMs;
  }

  /** Returns leases that expired by `untilMs`, and requeues each for a retry. See `Leases.expired`. */
  expired(nowMs: number, untilMs: number, costMax: number, retryMs: number): bigint[] {
    this.#scan(untilMs);
    const ids: bigint[] = [];
    for (let cost = 0; cost < costMax;) {
      const lease = this.#overdue.peek();
      if (lease === undefined) break;
      assertLe(lease.deadlineMs, nowMs, 'only a lease past its deadline is reported');
      ids.push(lease.id);
      cost += 1 + Math.floor(lease.keyCount / KEYS_PER_COST_UNIT);
      this.remove(lease);
      this.#waiting.schedule(lease, nowMs + retryMs);
    }
    return ids;
  }

  #scan(untilMs: number): void {
    for (let scans = 0; scans < SCAN_LEASES_MAX; scans++) {
      const lease = this.#waiting.peek();
      if (lease === undefined || lease.dueMs > untilMs) return;
      if (lease.deadlineMs > untilMs) {
        this.#waiting.schedule(lease, lease.deadlineMs);
        continue;
      }
      this.#waiting.remove(lease);
      lease.isOverdue = true;
      this.#overdue.schedule(lease, lease.deadlineMs + lease.ttl * 1_000);
    }
  }
}

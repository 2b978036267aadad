/**
 * Finds the leases that have expired. Only the primary uses it. The leader proposes the expiries,
 * and the state machine revokes the leases when it applies them.
 */
import { DeadlineHeap, assertLe } from '@conclave/base';
import { type Lease, compareDeadlines } from './lease.js';

/** `rebuild` spreads deadlines at this many leases or more. It is etcd's revoke rate per second. */
const SPREAD_LEASES_MIN = 1_000;
/** Maximum deadlines per second after spreading: three quarters of the revoke rate. */
const SPREAD_PER_SECOND_MAX = 750;

export class LeaseExpiryQueue {
  readonly #heap = new DeadlineHeap<Lease>();

  /** Replaces the contents with `leases`. It may reorder them and delay their deadlines. */
  rebuild(leases: Lease[]): void {
    this.#heap.clear();
    if (leases.length >= SPREAD_LEASES_MIN) spread(leases);
    for (const lease of leases) this.#heap.schedule(lease, lease.deadlineMs);
  }

  /** A later deadline enters the heap lazily, because most leases are renewed again before it. */
  setDeadline(lease: Lease, deadlineMs: number): void {
    lease.deadlineMs = deadlineMs;
    if (lease.slot < 0 || deadlineMs < lease.dueMs) this.#heap.schedule(lease, deadlineMs);
  }

  remove(lease: Lease): void {
    this.#heap.remove(lease);
  }

  clear(): void {
    this.#heap.clear();
  }

  /** Returns up to `max` leases that expired by `untilMs`, and requeues each for a retry. */
  expired(nowMs: number, untilMs: number, max: number, retryMs: number): bigint[] {
    const ids: bigint[] = [];
    while (ids.length < max) {
      const lease = this.#heap.peek();
      if (lease === undefined || lease.dueMs > untilMs) break;
      if (lease.dueMs < lease.deadlineMs) {
        this.#heap.schedule(lease, lease.deadlineMs);
        continue;
      }
      assertLe(lease.deadlineMs, nowMs, 'only a lease past its deadline is reported');
      ids.push(lease.id);
      this.#heap.schedule(lease, nowMs + retryMs);
    }
    return ids;
  }
}

/**
 * Delays deadlines, preserving their order, so that at most `SPREAD_PER_SECOND_MAX` fall in any one
 * second.
 */
function spread(leases: Lease[]): void {
  leases.sort(compareDeadlines);
  for (let i = SPREAD_PER_SECOND_MAX; i < leases.length; i++) {
    const lease = leases[i] as Lease;
    const floor = (leases[i - SPREAD_PER_SECOND_MAX] as Lease).deadlineMs + 1_000;
    if (lease.deadlineMs < floor) lease.deadlineMs = floor;
  }
}

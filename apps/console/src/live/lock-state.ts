/** Describes the holders and waiters of a lock. */
import { hexId, escapeBytes } from '@conclave/base';
import type { Author, LockPlace, LockQueue } from '@conclave/wire';
import { countText } from '../format/units.js';

/** Prefers the key's value, then the key's author, then the lease ID. */
export function describeOwner({ value, lease }: LockPlace, author: Author | null): string {
  if (value.length > 0) return escapeBytes(value);
  const { user = '', address = '' } = author ?? {};
  if (user !== '' || address !== '')
    return [user, address].filter((part) => part !== '').join(' at ');
  return lease === 0n ? 'key without a lease' : `lease ${hexId(lease)}`;
}

/**
 * Clients renew a lease three times per TTL, so after half of it the client is probably dead or
 * disconnected.
 */
export function isLeaseOverdue({ lease, ttl, grantedTtl }: LockPlace): boolean {
  return lease !== 0n && ttl < grantedTtl / 2;
}

export type QueueEntryState = 'holding' | 'waiting' | 'unknown';

/** The first entry always holds the lock. The state of the others depends on `maxHolders`. */
export function queueEntryState({ maxHolders }: LockQueue, index: number): QueueEntryState {
  if (index < Math.max(1, maxHolders)) return 'holding';
  return maxHolders === 0 ? 'unknown' : 'waiting';
}

export function queueSummary({ placeCount, maxHolders }: LockQueue): string {
  if (maxHolders === 0 && placeCount > 1) return `${countText(placeCount)} holding or waiting`;
  const holders = Math.min(placeCount, Math.max(1, maxHolders));
  const waiters = placeCount - holders;
  const waiting = waiters > 0 ? `${countText(waiters)} waiting` : 'no waiters';
  return maxHolders > 1 ? `${holders} of ${maxHolders} permits held, ${waiting}` : waiting;
}

/** Records when each lock changes its holder while the page is open. */
export class HolderTracker {
  readonly #holders = new Map<string, { readonly revision: number; readonly sinceMs: number }>();

  update(locks: readonly LockQueue[], nowMs: number): void {
    const isFirst = this.#holders.size === 0;
    const names = new Set<string>();
    for (const { name, places, maxHolders } of locks) {
      // The new first entry of a semaphore was probably a holder already.
      if (maxHolders > 1) continue;
      const lock = escapeBytes(name);
      const revision = places[0]?.createRevision ?? 0;
      const last = this.#holders.get(lock);
      names.add(lock);
      if (last?.revision === revision) continue;
      // For a lock that is seen for the first time, the key's creation time is more accurate.
      this.#holders.set(lock, { revision, sinceMs: isFirst || last === undefined ? 0 : nowMs });
    }
    for (const lock of this.#holders.keys()) if (!names.has(lock)) this.#holders.delete(lock);
  }

  /** Returns the Unix time in milliseconds of the last handover, or 0 if none was observed. */
  since({ name }: LockQueue): number {
    return this.#holders.get(escapeBytes(name))?.sinceMs ?? 0;
  }
}

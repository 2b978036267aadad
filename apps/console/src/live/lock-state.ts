/** Who has a lock and who waits, in words. Pure. */
import { decodeUtf8, hexId, shownBytes, textOf } from '@conclave/base';
import type { Author, LockPlace, LockQueue } from '@conclave/wire';
import { countText } from '../format/units.js';

/** What its owner says of itself, else who put the key, else the lease. */
export function describeOwner({ value, lease }: LockPlace, author: Author | null): string {
  if (value.length > 0) return shownBytes(value);
  const { user = '', address = '' } = author ?? {};
  if (user !== '' || address !== '')
    return [user, address].filter((part) => part !== '').join(' at ');
  return lease === 0n ? 'key without a lease' : `lease ${hexId(lease)}`;
}

/**
 * Clients renew a lease three times within its time. Who has let half of it pass is dead, or cut off.
 */
export function isLeaseOverdue({ lease, ttl, grantedTtl }: LockPlace): boolean {
  return lease !== 0n && ttl < grantedTtl / 2;
}

/** The key is not `name/<its lease>`: somebody keeps data where a queue is. */
export function isForeignKey({ name }: LockQueue, { key, lease }: LockPlace): boolean {
  const text = textOf(key);
  return text === null || text !== `${decodeUtf8(name)}/${lease.toString(16)}`;
}

export type QueueEntryState = 'holding' | 'waiting' | 'unknown';

/** The first place always holds the lock. The others depend on the number of holders that it admits. */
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

/** Who had which lock when the page looked first, and who has come to have one since. */
export class HolderTracker {
  readonly #holders = new Map<string, { readonly revision: number; readonly sinceMs: number }>();

  update(locks: readonly LockQueue[], nowMs: number): void {
    const isFirst = this.#holders.size === 0;
    const names = new Set<string>();
    for (const { name, places, maxHolders } of locks) {
      // The new first place of a semaphore was probably a holder already.
      if (maxHolders > 1) continue;
      const lock = shownBytes(name);
      const revision = places[0]?.createRevision ?? 0;
      const last = this.#holders.get(lock);
      names.add(lock);
      if (last?.revision === revision) continue;
      // Of a lock that was not there either the time of its key tells more.
      this.#holders.set(lock, { revision, sinceMs: isFirst || last === undefined ? 0 : nowMs });
    }
    for (const lock of this.#holders.keys()) if (!names.has(lock)) this.#holders.delete(lock);
  }

  /** Milliseconds since 1970; 0: nobody saw how the turn came. */
  since({ name }: LockQueue): number {
    return this.#holders.get(shownBytes(name))?.sinceMs ?? 0;
  }
}

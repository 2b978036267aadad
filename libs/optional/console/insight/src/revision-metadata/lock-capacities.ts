/**
 * Tracks how many holders each lock admits, for Insight.Locks.
 *
 * A mutex and a semaphore store identical keys, so the store cannot distinguish them. The transaction
 * that joins the queue can: it puts `name/<lease in hex>` and then lists the oldest keys under `name/`,
 * with the number of holders as the limit. This table is in memory and is not replicated state.
 */
import { type ByteString, toByteString } from '@conclave/base';
import { SortOrder, SortTarget, type TxnRequest, isKnownWaiter } from '@conclave/wire';

export const LOCK_NAMES_MAX = 4_096;
const KEY_BYTES_MAX = 512;

/** Returns the name of the lock if `key` is recognizably in its queue, and null otherwise. */
export function lockNameOf(key: ByteString, lease: bigint): ByteString | null {
  const slash = key.lastIndexOf('/');
  const isQueued = slash > 0 && isKnownWaiter(key.slice(0, slash + 1), key.slice(slash + 1), lease);
  return isQueued ? key.slice(0, slash) : null;
}

export class LockCapacities {
  /** Least recently joined first. */
  readonly #byName = new Map<ByteString, number>();

  /** Returns 0 if the capacity is unknown. */
  get(name: ByteString): number {
    return this.#byName.get(name) ?? 0;
  }

  /** Call with each applied transaction that changed a key. */
  observe({ success }: TxnRequest): void {
    // The Lock service and the HTTP API begin with a nested transaction.
    const first = success[success[0]?.request?.$case === 'requestTxn' ? 1 : 0]?.request;
    if (first?.$case !== 'requestPut') return;
    const put = first.requestPut;
    if (put.lease === 0n || put.key.length > KEY_BYTES_MAX) return;
    const name = lockNameOf(toByteString(put.key), put.lease);
    if (name === null) return;
    const second = success[1]?.request;
    const range = second?.$case === 'requestRange' ? second.requestRange : null;
    // A waiter that has become a holder writes its key again, and lists its predecessors.
    if (range?.sortOrder === SortOrder.DESCEND) return;
    const listsHolders =
      range?.sortTarget === SortTarget.CREATE && toByteString(range.key) === `${name}/`;
    // An election lists nothing and has one leader. A list without a limit gives 0, or unknown.
    const capacity = listsHolders ? Math.min(Math.max(0, range.limit), 0xffff_ffff) : 1;
    this.#byName.delete(name);
    this.#byName.set(name, capacity);
    if (this.#byName.size <= LOCK_NAMES_MAX) return;
    const [oldest = name] = this.#byName.keys();
    this.#byName.delete(oldest);
  }
}

/**
 * Removes the key of a `Lock` or `Campaign` that has ended without the lock (ADR 32).
 *
 * A removal may be delayed for as long as the cluster has no leader, while the client repeats its call
 * elsewhere and acquires the lock. So every call writes its key, and the removal requires that the key is
 * unchanged. The call that has written the key last is therefore the one that must remove it, unless
 * it found the key at the head of the queue.
 */
import { TxnRequest } from '../generated/index.js';
import { deleteOp, modifiedAt } from './queue-requests.js';

/** Runs a transaction until it is applied or permanently rejected. */
export type RunRemoval = (request: TxnRequest, done: () => void) => void;

const GRANTS_MAX = 16_384;

/** The state that the calls of one member or gateway share. */
export class QueueKeys {
  /** The writes and removals in flight. A process waits for them before it stops. */
  pendingWrites = 0;
  /** The modification revisions of the keys with which calls have succeeded, oldest first. */
  readonly #grants = new Set<number>();

  granted(modRevision: number): void {
    this.#grants.add(modRevision);
    if (this.#grants.size > GRANTS_MAX)
      this.#grants.delete(this.#grants.values().next().value ?? 0);
  }

  /** If true, no removal of this version of the key is pending, so a repeated call need not write it. */
  wasGranted(modRevision: number): boolean {
    return this.#grants.has(modRevision);
  }
}

/** The key of one call. */
export class QueueEntry {
  readonly #keys: QueueKeys;
  readonly #key: Uint8Array;
  readonly #remove: RunRemoval;
  /** The revision at which the call wrote the key, or 0. */
  #revision = 0;
  #isAbandoned = false;

  constructor(keys: QueueKeys, key: Uint8Array, remove: RunRemoval) {
    this.#keys = keys;
    this.#key = key;
    this.#remove = remove;
  }

  /** Call the result once, even if the call has ended: with the revision of the write, or else with 0. */
  beginWrite(): (revision: number) => void {
    this.#keys.pendingWrites++;
    return (revision) => {
      this.#keys.pendingWrites--;
      if (revision === 0) return;
      this.#revision = revision;
      if (this.#isAbandoned) this.abandon();
    };
  }

  /** Records that the call has ended without the lock. */
  abandon(): void {
    this.#isAbandoned = true;
    if (this.#revision === 0) return;
    const compare = [modifiedAt(this.#key, this.#revision)];
    this.#keys.pendingWrites++;
    const request = TxnRequest.create({ compare, success: [deleteOp(this.#key)] });
    this.#remove(request, () => void this.#keys.pendingWrites--);
  }
}
